"""Every command, option and field has one name, and our hints use that name."""

import ast
import json
import re

import pytest
from typer.main import get_command

from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from tests.kit.cluster import ROOT

PROGRAMS = {"chronosctl": get_command(chronosctl), "chronos": get_command(chronos)}
HINT = re.compile(r"(?<![\w./-])chronosctl((?: [a-z][a-z-]*\b)+)")
PROSE = frozenset(["before", "now", "or", "with"])
"""The words that follow the name of the program or of a group in a sentence."""


def commands(command, path):
    yield path, command
    for name in command.list_commands(None) if hasattr(command, "list_commands") else ():
        yield from commands(command.get_command(None, name), f"{path} {name}")


@pytest.mark.parametrize("program", PROGRAMS)
def test_no_command_or_option_is_hidden(program):
    hidden = []
    for path, command in commands(PROGRAMS[program], program):
        if command.hidden or command.deprecated:
            hidden.append(path)
        hidden += [f"{path} {option.opts[0]}" for option in command.params if option.hidden]
    assert hidden == []


def deprecated(schema, path=""):
    if isinstance(schema, dict) and schema.get("deprecated") is True:
        yield path
    if isinstance(schema, dict | list):
        for key, part in schema.items() if isinstance(schema, dict) else enumerate(schema):
            yield from deprecated(part, f"{path}/{key}")


def test_no_field_parameter_or_route_is_deprecated():
    document = json.loads((ROOT / "docs/reference/openapi.json").read_bytes())
    assert list(deprecated(document)) == []


def unknown_commands(text):
    """Yield each command in a text that `--help` does not list."""
    for hint in HINT.finditer(text):
        command = PROGRAMS["chronosctl"]
        for word in hint[1].split():
            if not hasattr(command, "list_commands") or word in PROSE:
                break
            if word not in command.list_commands(None):
                yield hint[0]
                break
            command = command.get_command(None, word)


@pytest.mark.parametrize("hint", ["chronosctl secret set", "chronosctl config secret forget"])
def test_an_unknown_command_in_a_hint_is_found(hint):
    assert list(unknown_commands(f"run: {hint} NAME, or chronosctl job run nightly")) == [hint]


def test_hints_name_listed_commands():
    unknown = []
    for package in ("analytics", "app", "engine", "pages"):
        for path in (ROOT / package).rglob("*.py"):
            source = path.read_text(encoding="utf-8")
            for node in ast.walk(ast.parse(source)) if "chronosctl" in source else ():
                if isinstance(node, ast.Constant) and isinstance(node.value, str):
                    place = f"{path.relative_to(ROOT)}:{node.lineno}"
                    unknown += [f"{place}: {hint}" for hint in unknown_commands(node.value)]
    assert unknown == []
