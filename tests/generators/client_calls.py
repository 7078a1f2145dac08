"""Generates the SDK's typed calls from the OpenAPI document.

The calls that all resource kinds share are written by hand, in the SDK's `kinds.py`.
"""

from __future__ import annotations

import json
import keyword
import re
import subprocess
import sys
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from tests.generators.sdk_names import METHOD_NAMES, TYPE_NAMES

ROOT: Final = Path(__file__).parents[2]
DOCUMENT: Final = ROOT / "docs" / "reference" / "openapi.json"
PACKAGE: Final = ROOT / "app" / "sdk" / "chronos_client"

Schema = dict[str, Any]

EXCLUDED_PATHS: Final = re.compile(
    r"/(ping|hooks|chat|echo|live|ready)\b"
    r"|/api/v1/(workers|heartbeats)/"
    r"|/api/v1/executions/{execution_id}/(complete|heartbeat|log)$"
    r"|/(files|code)/download$"
)
"""Paths used by targets, workers, chat services and probes, and those that return no JSON."""
COMMON_KIND_PATHS: Final = re.compile(r"/-/(versions|versions/{number}|rollback/{number})$")
CLIENT_MANAGED_PARAMETERS: Final = frozenset({"consistency", "cursor", "idempotency-key"})
"""Parameters that the client sets itself."""
RENAMED: Final = {"Exception": "PolicyException"} | TYPE_NAMES
PLAIN: Final = {
    "string": "str",
    "integer": "int",
    "number": "float",
    "boolean": "bool",
    "null": "None",
}
GENERATED_NOTICE: Final = "Generated from the OpenAPI document by `make generate`. Do not edit."


class Call(NamedTuple):
    """One operation of the API."""

    group: str
    name: str
    method: str
    path: str
    operation: Schema

    @property
    def envelopes(self) -> list[str]:
        """The names of the envelope schemas of its successful responses."""
        names = []
        for status, response in self.operation["responses"].items():
            for content in (response.get("content") or {}).values() if status[0] == "2" else ():
                name = content.get("schema", {}).get("$ref", "").rpartition("/")[2]
                if name.startswith("Envelope_"):
                    names.append(name)
        return list(dict.fromkeys(names))

    @property
    def body(self) -> Schema | None:
        """The schema of the request body."""
        content = (self.operation.get("requestBody") or {}).get("content") or {}
        media = content.get("application/json") or next(iter(content.values()), None)
        return media and media["schema"]


class Kind(NamedTuple):
    """A resource kind, with the type names of its document, patch and response."""

    plural: str
    request: str
    patch: str
    response: str


class Api:
    """The OpenAPI document, parsed into the SDK's calls and resource kinds."""

    def __init__(self, document: Schema):
        self.schemas: dict[str, Schema] = document["components"]["schemas"]
        self.calls: list[Call] = []
        self.kinds: list[Kind] = []
        self.used: dict[str, None] = {}
        by_group: dict[str, list[tuple[str, str, Schema]]] = defaultdict(list)
        for path, methods in document["paths"].items():
            if not EXCLUDED_PATHS.search(path):
                group = path.removeprefix("/api/v1").strip("/").partition("/")[0]
                by_group[group] += [
                    (method, path, operation) for method, operation in methods.items()
                ]
        for group, operations in by_group.items():
            self._add_group(group.replace("-", "_"), operations)

    def _add_group(self, group: str, operations: list[tuple[str, str, Schema]]) -> None:
        paths = {path for _, path, _ in operations}
        is_kind = {f"/api/v1/{group}/{{ref}}", f"/api/v1/{group}/{{ref}}/-/versions"} <= paths
        if is_kind:
            self.kinds.append(self._kind(group, operations))
            operations = [
                operation
                for operation in operations
                if not COMMON_KIND_PATHS.search(operation[1])
                and operation[1] not in (f"/api/v1/{group}", f"/api/v1/{group}/{{ref}}")
            ]
        is_alone = len(operations) == 1 and not is_kind
        for method, path, operation in operations:
            name = operation["operationId"]
            if not is_alone:
                name = _short(name, group)
                name = METHOD_NAMES.get(f"{group}.{name}", name)
            call = Call("" if is_alone else group, name, method.upper(), path, operation)
            if call.envelopes:
                self.calls.append(call)

    def _kind(self, group: str, operations: list[tuple[str, str, Schema]]) -> Kind:
        def call(method: str, path: str) -> Call:
            match = next(operation for operation in operations if operation[:2] == (method, path))
            return Call(group, "", method, path, match[2])

        item_path = f"/api/v1/{group}/{{ref}}"
        created = call("post", f"/api/v1/{group}")
        read = call("get", item_path)
        if created.envelopes != read.envelopes:  # a new API key also has its secret
            comment = {"name": "comment", "in": "query", "schema": {"type": "string"}}
            operation = created.operation | {"parameters": [comment]}  # as in the overridden method
            self.calls.append(created._replace(name="create", method="POST", operation=operation))
        return Kind(
            group,
            self.typed(created.body or {}),
            self.typed(call("patch", item_path).body or {}),
            self.data(read.envelopes[0]),
        )

    def data(self, envelope: str) -> str:
        """Return the type annotation of an envelope's `data`."""
        return self.typed(self.schemas[envelope]["properties"]["data"])

    def items(self, call: Call) -> tuple[str, str] | None:
        """Return the key and type of a paged call's rows, or None if it is not paged."""
        if "cursor" not in {
            parameter["name"] for parameter in call.operation.get("parameters", ())
        }:
            return None
        data = self.schemas[call.envelopes[0]]["properties"]["data"]["$ref"].rpartition("/")[2]
        fields = self.schemas[data]["properties"]
        if "next_cursor" not in fields:
            return None
        for name, field in fields.items():
            if "$ref" in field.get("items", {}):
                return name, self.typed(field["items"])
        return None

    def typed(self, schema: Schema, inside: str = "types.") -> str:
        """Return the Python type annotation for a schema."""
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            if not self.schemas[name].get("properties"):
                return self.typed(self.schemas[name], inside)
            self.used.setdefault(name)
            return inside + RENAMED.get(name, name)
        if "const" in schema:
            return f"Literal[{schema['const']!r}]"
        if "enum" in schema:
            return f"Literal[{', '.join(map(repr, schema['enum']))}]"
        for several in ("anyOf", "oneOf"):
            if several in schema:
                alternatives = dict.fromkeys(
                    self.typed(alternative, inside) for alternative in schema[several]
                )
                return "Any" if "Any" in alternatives else " | ".join(alternatives)
        kind = schema.get("type")
        if kind == "array":  # a group's `list` method shadows the builtin
            many = "Sequence" if inside else "list"
            return f"{many}[{self.typed(schema.get('items') or {}, inside)}]"
        if kind == "object":
            values = schema.get("additionalProperties")
            return f"dict[str, {self.typed(values, inside) if isinstance(values, dict) else 'Any'}]"
        return PLAIN.get(kind, "Any") if isinstance(kind, str) else "Any"


def _short(name: str, group: str) -> str:
    """Return an operation's name without the name of its group.

    >>> _short("list_jobs", "jobs"), _short("job_next_fires", "jobs"), _short("roll_back", "jobs")
    ('list', 'next_fires', 'roll_back')
    """
    for variant in (group, group.removesuffix("s"), re.sub("ies$", "y", group)):
        short = re.sub(rf"(?:^|_){variant}(?=_|$)", "", name).strip("_")
        if short and short != name and not keyword.iskeyword(short):
            return short
    return name


def types_text(api: Api) -> str:
    """Return the source of the module that defines the document types."""
    done: dict[str, str] = {}
    job = api.schemas["JobDocument"]
    excluded = ("name", "schedule", "webhook", "dispatch", "enabled", "tags", "timeout")
    options = {name: field for name, field in job["properties"].items() if name not in excluded}
    summary = "The optional fields of a job, other than its name, schedule and target."
    done["JobOptions"] = _type(api, "JobOptions", {"properties": options, "description": summary})
    for name in ("JobDocument", "ResourceVersions", "RolledBackResource"):
        api.used.setdefault(name)
    while pending := [name for name in api.used if name not in done]:
        for name in pending:
            done[name] = _type(api, name, api.schemas[name])
    head = f'''"""Typed dictionaries for the requests and responses of the REST API.

{GENERATED_NOTICE}
"""

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypedDict

'''
    classes = "\n\n".join(text for _, text in sorted(done.items()))
    return f"{head}{classes}"


def _type(api: Api, name: str, schema: Schema) -> str:
    needed = set(schema.get("required", ()))
    fields = {}
    for field, field_schema in schema["properties"].items():
        kind = api.typed(field_schema, "")
        fields[field] = kind if field in needed else f"NotRequired[{kind}]"
    named, summary = RENAMED.get(name, name), schema.get("description", "")
    if not all(field.isidentifier() and not keyword.iskeyword(field) for field in fields):
        rows = "".join(f"{field!r}: {kind!r}, " for field, kind in fields.items())
        return f"{named} = TypedDict({named!r}, {{{rows}}})\n{_doc(summary, 0)}"
    lines = [f"class {named}(TypedDict):", _doc(summary, 4)]
    for field, kind in fields.items():
        lines.append(f"    {field}: {kind}")
        if description := schema["properties"][field].get("description"):
            lines.append(_doc(description, 4).rstrip())
    return "\n".join(lines) + "\n"


def _doc(text: str, indent: int, extra_lines: list[str] | None = None) -> str:
    """Return `text` as a wrapped docstring, or nothing if it is empty."""
    if not text:
        return ""
    parts = [" ".join(paragraph.split()) for paragraph in text.replace("\\", "").split("\n\n")]
    if not parts[0].endswith((".", "?", "!")):
        parts[0] += "."
    wide = 99 - indent
    lines = textwrap.wrap(parts[0], wide - 6, break_long_words=False, break_on_hyphens=False)
    for part in parts[1:]:
        lines += ["", *textwrap.wrap(part, wide, break_long_words=False, break_on_hyphens=False)]
    lines += extra_lines or []
    pad = " " * indent
    body = f"\n{pad}".join(lines)
    end = '"""' if len(lines) == 1 else f'\n{pad}"""'
    return re.sub(r"[ ]+\n", "\n", f'{pad}"""{body}{end}\n')


def calls_text(api: Api, *, is_async: bool) -> str:
    """Return the source of the module that defines the client's methods."""
    a, prefix = ("Async", "async ") if is_async else ("", "")
    title = "asynchronous" if is_async else "synchronous"
    groups: dict[str, list[Call]] = defaultdict(list)
    for call in api.calls:
        groups[call.group].append(call)
    kinds = {kind.plural: kind for kind in api.kinds}
    group_names = sorted({*groups, *kinds} - {""})
    out = [
        f'"""The methods of the {title} client, grouped by resource.\n\n{GENERATED_NOTICE}\n"""\n',
        *(["# ruff: noqa: ASYNC109\n"] if is_async else []),  # the API has a `timeout` parameter
        "from __future__ import annotations\n",
        "from collections.abc import Sequence",
        "from datetime import timedelta",
        "from typing import TYPE_CHECKING, Any, Literal\n",
        f"from .asking import {a}Asking, {a}Asks",
        f"from .kinds import {a}Kind",
        f"from .pages import {a}Pages",
        "from .values import job_ref\n",
        "if TYPE_CHECKING:\n    from . import types\n",
    ]
    for group in group_names:
        if not groups[group]:
            continue
        kind = kinds.get(group)
        base = f"{a}Asking"
        if kind:
            base = f'{a}Kind["{kind.request}", "{kind.patch}", "{kind.response}"]'
        out.append(f"\nclass {a}{_title(group)}({base}):")
        out.append(f'    """The methods of `client.{group}`."""\n')
        out += [_method(api, call, prefix, a) for call in groups[group]]
    out.append(f"\nclass {a}Calls({a}Asking):")
    out.append('    """All API calls: top-level methods, and a group for each resource."""\n')
    out.append(f"    def __init__(self, asks: {a}Asks):\n        super().__init__(asks)")
    for group in group_names:
        kind = kinds.get(group)
        if groups[group]:
            constructor = f"{a}{_title(group)}(asks"
        else:
            assert kind is not None
            types = f'"{kind.request}", "{kind.patch}", "{kind.response}"'
            constructor = f"{a}Kind[{types}](asks"
        constructor += f', "{group}")' if kind else ")"
        out.append(f"        self.{group} = {constructor}")
    out.append("")
    out += [_method(api, call, prefix, a) for call in groups[""]]
    return "\n".join(out)


def _title(group: str) -> str:
    return group.title().replace("_", "")


def _method(api: Api, call: Call, prefix: str, a: str) -> str:
    path, arguments, query, arg_docs = call.path, ["self"], {}, []
    options: list[str] = []
    items = api.items(call)
    for parameter in call.operation.get("parameters", ()):
        name, schema = parameter["name"], parameter["schema"]
        if name in CLIENT_MANAGED_PARAMETERS or (name == "offset" and items):
            continue
        identifier = name.replace("-", "_")
        identifier += "_" if keyword.iskeyword(identifier) else ""
        kind = api.typed(schema).removesuffix(" | None")
        if parameter["in"] == "path":
            arguments.append(f"{identifier}: {kind}")
            is_job = name == "ref" and call.group in ("jobs", "workflows")
            value = f"job_ref({identifier})" if is_job else identifier
            path = path.replace(f"{{{name}}}", f"{{{value}}}")
            continue
        if name == "if-match":
            options.append("if_match: int | str | None = None")
            continue
        if name == "wait":
            kind += " | timedelta"
        options.append(f"{identifier}: {kind} | None = None")
        query[name] = identifier
        if summary := schema.get("description") or parameter.get("description"):
            text = f"{identifier}: {summary}" + ("" if summary.endswith(".") else ".")
            arg_docs += textwrap.wrap(
                text, 91, initial_indent="    ", subsequent_indent=" " * 8, break_on_hyphens=False
            )
    passed = [f'"{call.method}"', f'{"f" if "{" in path else ""}"{path}"']
    if query:
        passed.append(
            "{" + ", ".join(f'"{name}": {variable}' for name, variable in query.items()) + "}"
        )
    if call.body is not None:
        is_needed = call.operation["requestBody"].get("required", False)
        kind, document = api.typed(call.body), "document"
        if call.body.get("format") == "binary":  # the client sends bytes as they are
            kind = "bytes | str"
            document = "document.encode() if isinstance(document, str) else document"
        arguments.append(f"document: {kind}" + ("" if is_needed else " | None = None"))
        passed.append(f"document={document}")
    if call.method != "GET":
        options.append("idempotency_key: str | None = None")
        passed.append("key=idempotency_key")
    if any(option.startswith("if_match") for option in options):
        passed.append("if_match=if_match")
    if options:
        arguments += ["*", *options]
    summary = call.operation.get("description") or call.operation["summary"]
    doc = _doc(summary, 8, ["", "Args:", *arg_docs] if arg_docs else None)
    if items:
        key, row = items
        page_type = api.data(call.envelopes[0])
        page_arguments = ", ".join(passed[1:]) + ("" if query else ", {}")
        kind = f"{a}Pages[{row}, {page_type}]"
        return (
            f"    def {call.name}({', '.join(arguments)}) -> {kind}:\n{doc}"
            f'        return {a}Pages(self._asks, {page_arguments}, "{key}")\n'
        )
    kind = " | ".join(dict.fromkeys(api.data(envelope) for envelope in call.envelopes))
    wait = "await " if prefix else ""
    return (
        f"    {prefix}def {call.name}({', '.join(arguments)}) -> {kind}:\n{doc}"
        f"        result: {kind} = {wait}self._asks({', '.join(passed)})\n        return result\n"
    )


def modules() -> Iterator[tuple[Path, str]]:
    """Yield the path and source of each generated module."""
    api = Api(json.loads(DOCUMENT.read_text(encoding="utf-8")))
    texts = {
        "calls.py": calls_text(api, is_async=False),
        "async_calls.py": calls_text(api, is_async=True),
    }
    texts["types.py"] = types_text(api)  # last, once the used types are known
    for name, text in texts.items():
        yield PACKAGE / name, _formatted(text, PACKAGE / name)


def _formatted(text: str, path: Path) -> str:
    for command in (
        ("check", "--fix", "--quiet", "--exit-zero", "--select", "I,F401"),
        ("format",),
    ):
        arguments = [sys.executable, "-m", "ruff", *command, "--stdin-filename", path, "-"]
        done = subprocess.run(arguments, input=text, capture_output=True, text=True, check=True)
        text = done.stdout
    return text


def write() -> None:
    """Write the generated modules."""
    for path, text in modules():
        path.write_text(text, encoding="utf-8")
