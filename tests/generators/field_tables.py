"""Generates the reference of job fields and resource kinds from their JSON Schemas."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from engine.model.kinds import KINDS, Kind
from engine.model.targets.workflow import CONFIGS, Node
from tests.generators.client_calls import DOCUMENT
from tests.generators.markdown import code_list, prose, table

Schema = dict[str, Any]

HEAD: Final = ("Field", "Type", "Default", "Description")


def job_fields() -> str:
    """Return one section for a job's own fields, and one for each object nested in a job."""
    models = json.loads(DOCUMENT.read_bytes())["components"]["schemas"]
    models["Node"] = Node.model_json_schema()  # its serializer hides its fields from OpenAPI
    job = models["JobDocument"]
    paths = _nested_models(job, models)
    links = {name: f"[object](#{path.replace('.', '')})" for name, path in paths.items()}
    sections = [f"## Top-level fields\n\n{_field_table(job, models, links)}"]
    for name, path in sorted(paths.items(), key=lambda item: _section_order(item[1])):
        level = "###" if "." in path else "##"
        about = prose(models[name]["description"])
        sections.append(f"{level} {path}\n\n{about}\n\n{_field_table(models[name], models, links)}")
        if name == "Node":
            sections += _step_sections()
    return "\n".join(sections)


def _step_sections() -> Iterator[str]:
    """Yield the fields of `config` for each type of workflow step that is not a protocol."""
    for config in dict.fromkeys(CONFIGS.values()):
        if config.model_fields:
            schema = config.model_json_schema()
            types = ", ".join(name for name in CONFIGS if CONFIGS[name] is config)
            yield f"#### Step config: {types}\n\n{prose(schema['description'])}\n"
            yield _field_table(schema, {}, {})


def resource_kinds() -> str:
    """Return one section for each built-in resource kind."""
    kinds = (kind for _, kind in sorted(KINDS.items()))
    return "\n".join(
        section
        for kind in kinds
        if kind.spec.__module__.startswith("engine.")
        for section in _kind_sections(kind)
    )


def _kind_sections(kind: Kind) -> Iterator[str]:
    schema = kind.spec.model_json_schema()
    models = schema.get("$defs", {})
    paths = {name: f"{kind.name}.{path}" for name, path in _nested_models(schema, models).items()}
    links = {name: f"[object](#{path.replace('.', '')})" for name, path in paths.items()}
    facts = [
        "Cluster-wide." if kind.is_global else "Namespaced.",
        f"REST path: `/api/v1/{kind.plural}`.",
    ]
    if kind.identity != "name":
        facts.append(f"Identified by `{kind.identity}`.")
    yield f"## {kind.name}\n\n{prose(kind.description)}\n\n{' '.join(facts)}\n"
    yield _field_table(schema, models, links)
    for name, path in paths.items():
        yield f"### {path}\n\n{prose(models[name]['description'])}\n"
        yield _field_table(models[name], models, links)


def _section_order(path: str) -> tuple[bool, str]:
    """Sort by path, with the many sections of `dispatch` last."""
    return path.startswith("dispatch"), path


def _nested_models(root: Schema, models: Schema) -> dict[str, str]:
    """Return the shortest field path to each model with fields that is nested in a model."""
    paths: dict[str, str] = {}
    queue = [("", root)]
    for prefix, model in queue:
        for field_name, field in model["properties"].items():
            for name in _references(field):
                if name not in paths and "properties" in models[name]:
                    paths[name] = prefix + field_name
                    queue.append((f"{paths[name]}.", models[name]))
    return paths


def _references(field: Schema) -> Iterator[str]:
    """Yield the names of the models that a field or its items refer to."""
    if "$ref" in field:
        yield field["$ref"].rpartition("/")[2]
    for part in filter(None, (*field.get("anyOf", ()), _item_schema(field))):
        yield from _references(part)


def _item_schema(field: Schema) -> Schema | None:
    """Return the schema of a list's items or a map's values."""
    patterns = field.get("patternProperties", {}).values()
    candidates = (field.get("items"), field.get("additionalProperties"), *patterns)
    return next((part for part in candidates if isinstance(part, dict)), None)


def _field_table(model: Schema, models: Schema, links: dict[str, str]) -> str:
    rows = (
        (
            f"`{name}`",
            _type(field, models, links),
            "Required" if name in model.get("required", ()) else _default(field),
            " ".join([_description(model, name), *_constraints(field, models)]),
        )
        for name, field in model["properties"].items()
    )
    return table(HEAD, rows)


def _type(field: Schema, models: Schema, links: dict[str, str]) -> str:
    if "$ref" in field:
        name = field["$ref"].rpartition("/")[2]
        return links.get(name) or _type(models[name], models, links)
    if "anyOf" in field:
        types = dict.fromkeys(_type(part, models, links) for part in field["anyOf"])
        return " or ".join(name for name in types if name != "null")
    if (item := _item_schema(field)) is not None:
        container = "list" if field["type"] == "array" else "map"
        return f"{container} of {_type(item, models, links)}"
    return "secret" if field.get("format") == "password" else field.get("type", "any")


def _default(field: Schema) -> str:
    """Return a field's default, unless it is empty or the nested fields show it."""
    default = field.get("default")
    if default in (None, "", [], {}) or (isinstance(default, dict) and "$ref" in field):
        return ""
    if isinstance(default, list) and not any(isinstance(item, dict) for item in default):
        return code_list(default)
    is_one_line = isinstance(default, str) and "\n" not in default
    return prose(f"`{default if is_one_line else json.dumps(default)}`")


def _description(model: Schema, name: str) -> str:
    path = f"{model['title']}.{name}"
    text = model["properties"][name].get("description")
    assert text, f"{path} has no description: add one to the field in its model"
    return prose(text[0].upper() + text[1:])


def _constraints(field: Schema, models: Schema) -> Iterator[str]:
    """Yield sentences that give a field's allowed values."""
    if "$ref" in field:
        field = models[field["$ref"].rpartition("/")[2]]
    if "enum" in field:
        yield f"Values: {code_list(field['enum'])}."
    if "minimum" in field and "maximum" in field:
        yield f"Range: {field['minimum']:,.12g} to {field['maximum']:,.12g}."
    for part in filter(None, (*field.get("anyOf", ()), field.get("items"))):
        yield from _constraints(part, models)
