"""Lists the ways in which a newer interface breaks programs written for an older one.

Descriptions are nested mappings. Every old key must still exist with an equal value, and new keys
are allowed unless they are `"required": True`. The keys `ACCEPTS` and `RETURNS` hold JSON schemas,
which are compared by structure, so a schema can be renamed.
"""

ACCEPTS, RETURNS = "$accepts", "$returns"
METHODS = ("get", "put", "post", "delete", "patch", "head", "options")
UPPER_LIMITS = ("maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties")
LOWER_LIMITS = ("minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties")


def breaking_changes(old, new, path=""):
    for key, value in old.items():
        location = f"{path}{key}"
        if key == "required" and isinstance(value, bool):
            continue  # what was required may become optional
        if key not in new:
            yield f"{location} is gone"
        elif key in (ACCEPTS, RETURNS):
            comparison = SchemaComparison(value, new[key], is_request=key == ACCEPTS)
            yield from (location + change for change in comparison.changes(value, new[key]))
        elif isinstance(value, dict) and isinstance(new[key], dict) and key != "default":
            yield from breaking_changes(value, new[key], f"{location} > ")
        elif key == "arguments" and isinstance(value, list):  # a CLI command's positional arguments
            before, after = dict(enumerate(value)), dict(enumerate(new[key]))
            last = len(new[key]) - 1
            if last in before and after[last].get("many"):  # the last one may take more values
                before[last] = before[last] | {"many": True}
            yield from breaking_changes(before, after, f"{location} > ")
        elif new[key] != value:
            yield f"{location} was {value!r} and is {new[key]!r}"
    for key, value in new.items():
        # The first release recorded only the names of parameters, each with an empty entry.
        if _is_required(value) and old.get(key) != {} and not _is_required(old.get(key)):
            yield f"{path}{key} is now required"


def _is_required(entry):
    return isinstance(entry, dict) and entry.get("required") is True


def breaking_api_changes(old, new):
    """Yield the breaking changes between two OpenAPI documents."""
    requests = SchemaComparison(old, new, is_request=True)
    responses = SchemaComparison(old, new, is_request=False)
    for path, operations in old["paths"].items():
        for method in filter(operations.__contains__, METHODS):
            before, after = operations[method], new["paths"].get(path, {}).get(method)
            if after is None:
                changes = [" is gone"]
            else:
                changes = [
                    *_parameter_changes(before, after, requests),
                    *_body_changes(before, after, requests),
                    *_response_changes(_responses(before, old), _responses(after, new), responses),
                ]
            yield from (f"{method.upper()} {path}{change}" for change in changes)


def _parameter_changes(old, new, comparison):
    before, after = (
        {(entry["in"], entry["name"]): entry for entry in operation.get("parameters", [])}
        for operation in (old, new)
    )
    for key, parameter in before.items():
        if key not in after:
            yield f" > {key[1]} is gone"
            continue
        for change in comparison.changes(parameter["schema"], after[key]["schema"]):
            yield f" > {key[1]}{change}"
    for key, parameter in after.items():
        if _is_required(parameter) and not _is_required(before.get(key)):
            yield f" > {key[1]} is now required"


def _body_changes(old, new, comparison):
    before, after = (operation.get("requestBody", {}) for operation in (old, new))
    if _is_required(after) and not _is_required(before):
        yield " > body is now required"
    yield from _content_changes("body", before, after, comparison)


def _responses(operation, document):
    """Return an operation's responses by status, with references to shared ones resolved."""
    responses = {}
    for status, response in operation["responses"].items():
        name = response.get("$ref", "").rpartition("/")[2]
        responses[status] = document["components"]["responses"][name] if name else response
    return responses


def _response_changes(old, new, comparison):
    for status, response in old.items():
        if status in new:
            yield from _content_changes(status, response, new[status], comparison)
        else:
            yield f" > {status} is gone"


def _content_changes(name, old, new, comparison):
    for media_type, content in old.get("content", {}).items():
        if media_type not in new.get("content", {}):
            yield f" > {name} as {media_type} is gone"
            continue
        schemas = content.get("schema", {}), new["content"][media_type].get("schema", {})
        yield from (f" > {name}{change}" for change in comparison.changes(*schemas))


class SchemaComparison:
    """Compares JSON schemas of two documents. A request may widen, and a response may narrow."""

    def __init__(self, old_document, new_document, *, is_request):
        self._old_document, self._new_document = old_document, new_document
        self._is_request = is_request
        self._cache = {}

    def changes(self, old, new):
        """Return each breaking change as a path relative to the schema, followed by a phrase."""
        before, after = (
            _alternatives(old, self._old_document),
            _alternatives(new, self._new_document),
        )
        old_types, new_types = ({schema["type"] for schema in side} for side in (before, after))
        changes = []
        if self._is_request:
            if after and (lost := _uncovered(old_types or {"any"}, new_types)):
                changes.append(f" no longer accepts {lost}")
            if old.get("default") is not None and old["default"] != new.get("default"):
                changes.append(" has another default")
        elif before and (added := _uncovered(new_types, old_types)):
            changes.append(f" can now be {added}")
        for schema in before:
            # An alternative is kept if any new one of its type is compatible with it.
            candidates = [candidate for candidate in after if candidate["type"] == schema["type"]]
            changes += min((self._cached(schema, c) for c in candidates), key=len, default=[])
        return changes

    def _cached(self, old, new):
        key = id(old), id(new)
        if key not in self._cache:
            self._cache[key] = []  # ends the recursion of a schema that contains itself
            self._cache[key] = [*self._constraint_changes(old, new), *self._part_changes(old, new)]
        return self._cache[key]

    def _constraint_changes(self, old, new):
        old_required, new_required = (set(side.get("required", ())) for side in (old, new))
        if not self._is_request:
            optional = (old_required - new_required) & set(new.get("properties", ()))
            yield from (f".{name} may now be absent" for name in sorted(optional))
            return
        yield from (f".{name} is now required" for name in sorted(new_required - old_required))
        if _values(new) and (lost := (_values(old) or {"any"}) - _values(new)):
            yield f" no longer accepts {', '.join(sorted(map(str, lost)))}"
        for limit in UPPER_LIMITS + LOWER_LIMITS:
            if limit in old and limit in new:
                sign = 1 if limit in UPPER_LIMITS else -1
                if sign * new[limit] < sign * old[limit]:
                    yield f" has a stricter {limit}"

    def _part_changes(self, old, new):
        for name, schema in old.get("properties", {}).items():
            if name in new.get("properties", {}):
                changes = self.changes(schema, new["properties"][name])
                yield from (f".{name}{change}" for change in changes)
            else:
                yield f".{name} is gone"
        for key, suffix in (("items", "[]"), ("additionalProperties", ".*")):
            if isinstance(old.get(key), dict) and isinstance(new.get(key), dict):
                yield from (suffix + change for change in self.changes(old[key], new[key]))


def _uncovered(types, allowed):
    covered = allowed | ({"integer"} if "number" in allowed else set())
    return ", ".join(sorted(types - covered))


def _values(schema):
    return {schema["const"]} if "const" in schema else set(schema.get("enum", ()))


def _alternatives(schema, document):
    """Return the typed alternatives of a schema, or none if it allows any value."""
    while "$ref" in schema:
        path, schema = schema["$ref"], document
        for key in path.split("/")[1:]:
            schema = schema[key]
    parts = schema.get("anyOf", schema.get("oneOf", ()))
    alternatives = [alternative for part in parts for alternative in _alternatives(part, document)]
    return [*alternatives, schema] if isinstance(schema.get("type"), str) else alternatives
