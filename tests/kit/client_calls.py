"""The typed calls of the SDK, from the OpenAPI document.

`python -m tests.kit.client_calls` writes them anew; `tests.kit.reference` does so, too. What is
the same for each kind of resource is written by hand, in `kinds.py` of the SDK.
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

ROOT: Final = Path(__file__).parents[2]
DOCUMENT: Final = ROOT / "docs" / "reference" / "openapi.json"
PACKAGE: Final = ROOT / "app" / "sdk" / "chronos_client"

Schema = dict[str, Any]

LEFT_OUT: Final = re.compile(
    r"/(ping|hooks|chat|echo|live|ready)\b"
    r"|/api/v1/(workers|heartbeats)/"
    r"|/api/v1/executions/{execution_id}/(complete|heartbeat|log)$"
)
"""What others than programs call: targets, workers, chats and probes."""
KIND: Final = ("list", "create", "read", "update", "patch", "delete")
OF_EACH_KIND: Final = re.compile(r"/-/(versions|versions/{number}|rollback/{number})$")
OWN_PARAMETERS: Final = frozenset({"consistency", "cursor", "offset", "idempotency-key"})
"""What the client itself says."""
RENAMED: Final = {"Exception": "PolicyException"}
PLAIN: Final = {
    "string": "str",
    "integer": "int",
    "number": "float",
    "boolean": "bool",
    "null": "None",
}
BY_HAND: Final = "Written by `python -m tests.kit.client_calls`; change what declares it."


class Call(NamedTuple):
    """One operation of the API."""

    group: str
    name: str
    method: str
    path: str
    says: Schema

    @property
    def answers(self) -> list[str]:
        """The names of the schemas of its `data`."""
        found = []
        for status, one in self.says["responses"].items():
            for content in (one.get("content") or {}).values() if status[0] == "2" else ():
                name = content.get("schema", {}).get("$ref", "").rpartition("/")[2]
                if name.startswith("Envelope_"):
                    found.append(name)
        return list(dict.fromkeys(found))

    @property
    def body(self) -> Schema | None:
        """The schema of what is sent."""
        content = (self.says.get("requestBody") or {}).get("content") or {}
        wanted = content.get("application/json") or next(iter(content.values()), None)
        return wanted and wanted["schema"]


class Kind(NamedTuple):
    """A kind of resource: the types of what is written, changed and read."""

    plural: str
    written: str
    patch: str
    found: str


class Api:
    """The OpenAPI document, as the SDK sees it."""

    def __init__(self, document: Schema):
        self.schemas: dict[str, Schema] = document["components"]["schemas"]
        self.calls: list[Call] = []
        self.kinds: list[Kind] = []
        self.used: dict[str, None] = {}
        by_place: dict[str, list[tuple[str, str, Schema]]] = defaultdict(list)
        for path, methods in document["paths"].items():
            if not LEFT_OUT.search(path):
                place = path.removeprefix("/api/v1").strip("/").partition("/")[0]
                by_place[place] += [(method, path, one) for method, one in methods.items()]
        for place, operations in by_place.items():
            self._take(place.replace("-", "_"), operations)

    def _take(self, place: str, operations: list[tuple[str, str, Schema]]) -> None:
        paths = {path for _, path, _ in operations}
        is_kind = f"/api/v1/{place}/{{ref}}/-/versions" in paths
        if is_kind:
            self.kinds.append(self._kind(place, operations))
            operations = [
                one
                for one in operations
                if not OF_EACH_KIND.search(one[1])
                and one[1] not in (f"/api/v1/{place}", f"/api/v1/{place}/{{ref}}")
            ]
        is_alone = len(operations) == 1 and not is_kind
        for method, path, says in operations:
            name = says["operationId"]
            if not is_alone:
                name = _short(name, place)
            call = Call("" if is_alone else place, name, method.upper(), path, says)
            if call.answers:
                self.calls.append(call)

    def _kind(self, place: str, operations: list[tuple[str, str, Schema]]) -> Kind:
        def call(method: str, path: str) -> Call:
            found = next(one for one in operations if one[:2] == (method, path))
            return Call(place, "", method, path, found[2])

        one = f"/api/v1/{place}/{{ref}}"
        created = call("post", f"/api/v1/{place}")
        return Kind(
            place,
            self.typed(created.body or {}),
            self.typed(call("patch", one).body or {}),
            self.data(created.answers[0]),
        )

    def data(self, envelope: str) -> str:
        """The type of what an envelope holds."""
        return self.typed(self.schemas[envelope]["properties"]["data"])

    def items(self, call: Call) -> tuple[str, str] | None:
        """The key and the type of the rows of a call that answers in pages."""
        if "cursor" not in {one["name"] for one in call.says.get("parameters", ())}:
            return None
        data = self.schemas[call.answers[0]]["properties"]["data"]["$ref"].rpartition("/")[2]
        fields = self.schemas[data]["properties"]
        if "next_cursor" not in fields:
            return None
        for name, field in fields.items():
            if "$ref" in field.get("items", {}):
                return name, self.typed(field["items"])
        return None

    def typed(self, schema: Schema, inside: str = "types.") -> str:
        """A schema as an annotation."""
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
                found = dict.fromkeys(self.typed(one, inside) for one in schema[several])
                return "Any" if "Any" in found else " | ".join(found)
        kind = schema.get("type")
        if kind == "array":  # a group has a method `list`
            many = "Sequence" if inside else "list"
            return f"{many}[{self.typed(schema.get('items') or {}, inside)}]"
        if kind == "object":
            more = schema.get("additionalProperties")
            return f"dict[str, {self.typed(more, inside) if isinstance(more, dict) else 'Any'}]"
        return PLAIN.get(kind, "Any") if isinstance(kind, str) else "Any"


def _short(name: str, place: str) -> str:
    """An operation's name without that of its group.

    >>> _short("list_jobs", "jobs"), _short("job_next_fires", "jobs"), _short("roll_back", "jobs")
    ('list', 'next_fires', 'roll_back')
    """
    for word in (place, place.removesuffix("s"), re.sub("ies$", "y", place)):
        short = re.sub(rf"(?:^|_){word}(?=_|$)", "", name).strip("_")
        if short and short != name and not keyword.iskeyword(short):
            return short
    return name


def types_text(api: Api) -> str:
    """The module with the types of documents."""
    done: dict[str, str] = {}
    job = api.schemas["JobDocument"]
    own = ("name", "schedule", "webhook", "dispatch", "enabled", "tags", "timeout")
    options = {name: one for name, one in job["properties"].items() if name not in own}
    says = "What a job's document may say besides its name, its schedule and its target."
    done["JobOptions"] = _type(api, "JobOptions", {"properties": options, "description": says})
    for name in ("JobDocument", "ResourceVersions", "RolledBackResource"):
        api.used.setdefault(name)
    while left := [name for name in api.used if name not in done]:
        for name in left:
            done[name] = _type(api, name, api.schemas[name])
    head = f'''"""The documents of the REST API, as dictionaries with known keys.

{BY_HAND}
"""

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypedDict

'''
    return head + "\n\n".join(text for _, text in sorted(done.items()))


def _type(api: Api, name: str, schema: Schema) -> str:
    needed = set(schema.get("required", ()))
    fields = {}
    for field, one in schema["properties"].items():
        kind = api.typed(one, "")
        fields[field] = kind if field in needed else f"NotRequired[{kind}]"
    named, says = RENAMED.get(name, name), schema.get("description") or f"See {name}."
    if not all(field.isidentifier() and not keyword.iskeyword(field) for field in fields):
        rows = "".join(f"{field!r}: {kind!r}, " for field, kind in fields.items())
        return f"{named} = TypedDict({named!r}, {{{rows}}})\n{_doc(says, 0)}"
    lines = [f"class {named}(TypedDict):", _doc(says, 4)]
    for field, kind in fields.items():
        lines.append(f"    {field}: {kind}")
        if words := schema["properties"][field].get("description"):
            lines.append(_doc(words, 4).rstrip())
    return "\n".join(lines) + "\n"


def _doc(text: str, indent: int, more: list[str] | None = None) -> str:
    """A docstring, wrapped."""
    parts = [" ".join(one.split()) for one in text.replace("\\", "").split("\n\n")]
    if not parts[0].endswith((".", "?", "!")):
        parts[0] += "."
    wide = 99 - indent
    lines = textwrap.wrap(parts[0], wide - 6, break_long_words=False, break_on_hyphens=False)
    for part in parts[1:]:
        lines += ["", *textwrap.wrap(part, wide, break_long_words=False, break_on_hyphens=False)]
    lines += more or []
    pad = " " * indent
    body = f"\n{pad}".join(lines)
    end = '"""' if len(lines) == 1 else f'\n{pad}"""'
    return re.sub(r"[ ]+\n", "\n", f'{pad}"""{body}{end}\n')


def calls_text(api: Api, *, is_async: bool) -> str:
    """The module with the methods of the client."""
    a, word = ("Async", "async ") if is_async else ("", "")
    title = "that are awaited" if is_async else "of the REST API"
    groups: dict[str, list[Call]] = defaultdict(list)
    for call in api.calls:
        groups[call.group].append(call)
    kinds = {kind.plural: kind for kind in api.kinds}
    places = sorted({*groups, *kinds} - {""})
    out = [
        f'"""The calls {title}, by what they are about.\n\n{BY_HAND}\n"""\n',
        "from __future__ import annotations\n",
        "from collections.abc import Sequence",
        "from typing import TYPE_CHECKING, Any, Literal\n",
        f"from .asking import {a}Asking, {a}Asks",
        f"from .kinds import {a}Kind",
        f"from .pages import {a}Pages\n",
        "if TYPE_CHECKING:\n    from . import types\n",
    ]
    for place in places:
        if not groups[place]:
            continue
        kind = kinds.get(place)
        base = f"{a}Asking"
        if kind:
            base = f'{a}Kind["{kind.written}", "{kind.patch}", "{kind.found}"]'
        out.append(f"\nclass {a}{_title(place)}({base}):")
        out.append(f'    """{_title(place, " ")}: see the methods."""\n')
        out += [_method(api, call, word, a) for call in groups[place]]
    out.append(f"\nclass {a}Calls({a}Asking):")
    out.append('    """All calls: what stands alone, and a group for each thing."""\n')
    out.append(f"    def __init__(self, asks: {a}Asks):\n        super().__init__(asks)")
    for place in places:
        kind = kinds.get(place)
        if groups[place]:
            made = f"{a}{_title(place)}(asks"
        else:
            assert kind is not None
            types = f'"{kind.written}", "{kind.patch}", "{kind.found}"'
            made = f"{a}Kind[{types}](asks"
        made += f', "{place}")' if kind else ")"
        out.append(f"        self.{place} = {made}")
    out.append("")
    out += [_method(api, call, word, a) for call in groups[""]]
    return "\n".join(out)


def _title(place: str, between: str = "") -> str:
    words = place.replace("_", " ")
    return words.title().replace(" ", "") if not between else words.capitalize()


def _method(api: Api, call: Call, word: str, a: str) -> str:
    path, arguments, query, more = call.path, ["self"], {}, []
    options: list[str] = []
    items = api.items(call)
    for one in call.says.get("parameters", ()):
        name, schema = one["name"], one["schema"]
        if name in OWN_PARAMETERS:
            continue
        own = name.replace("-", "_")
        own += "_" if keyword.iskeyword(own) else ""
        kind = api.typed(schema).removesuffix(" | None")
        if one["in"] == "path":
            arguments.append(f"{own}: {kind}")
            path = path.replace(f"{{{name}}}", f"{{{own}}}")
            continue
        if name == "if-match":
            options.append("if_match: int | str | None = None")
            continue
        options.append(f"{own}: {kind} | None = None")
        query[name] = own
        if says := schema.get("description") or one.get("description"):
            text = f"{own}: {says}" + ("" if says.endswith(".") else ".")
            more += textwrap.wrap(
                text, 91, initial_indent="    ", subsequent_indent=" " * 8, break_on_hyphens=False
            )
    given = [f'"{call.method}"', f'{"f" if "{" in path else ""}"{path}"']
    if query:
        given.append("{" + ", ".join(f'"{name}": {own}' for name, own in query.items()) + "}")
    if call.body is not None:
        is_needed = call.says["requestBody"].get("required", False)
        kind = api.typed(call.body)
        arguments.append(f"document: {kind}" + ("" if is_needed else " | None = None"))
        given.append("document=document")
    if call.method != "GET":
        options.append("idempotency_key: str | None = None")
        given.append("key=idempotency_key")
    if any(one.startswith("if_match") for one in options):
        given.append("if_match=if_match")
    if options:
        arguments += ["*", *options]
    says = call.says.get("description") or call.says["summary"]
    doc = _doc(says, 8, ["", "Args:", *more] if more else None)
    if items:
        key, row = items
        found = api.data(call.answers[0])
        asked = ", ".join(given[1:]) + ("" if query else ", {}")
        kind = f"{a}Pages[{row}, {found}]"
        return (
            f"    def {call.name}({', '.join(arguments)}) -> {kind}:\n{doc}"
            f'        return {a}Pages(self._asks, {asked}, "{key}")\n'
        )
    kind = " | ".join(dict.fromkeys(api.data(one) for one in call.answers))
    wait = "await " if word else ""
    return (
        f"    {word}def {call.name}({', '.join(arguments)}) -> {kind}:\n{doc}"
        f"        found: {kind} = {wait}self._asks({', '.join(given)})\n        return found\n"
    )


def modules() -> Iterator[tuple[Path, str]]:
    """Each written module, and what it holds."""
    api = Api(json.loads(DOCUMENT.read_text(encoding="utf-8")))
    texts = {
        "calls.py": calls_text(api, is_async=False),
        "async_calls.py": calls_text(api, is_async=True),
    }
    texts["types.py"] = types_text(api)  # knows by now which are used
    for name, text in texts.items():
        yield PACKAGE / name, _formatted(text, PACKAGE / name)


def _formatted(text: str, path: Path) -> str:
    for command in (
        ("check", "--fix", "--quiet", "--exit-zero", "--select", "I,F401"),
        ("format",),
    ):
        words = [sys.executable, "-m", "ruff", *command, "--stdin-filename", path, "-"]
        done = subprocess.run(words, input=text, capture_output=True, text=True, check=True)
        text = done.stdout
    return text


def write() -> None:
    """Write the modules."""
    for path, text in modules():
        path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    write()
