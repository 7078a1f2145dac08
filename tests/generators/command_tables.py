"""Generates the reference of the visible commands of `chronos` and `chronosctl`."""

from __future__ import annotations

import json
from collections.abc import Iterator
from enum import Enum
from typing import Any, Final

import typer
from typer.main import get_command

from app.cli.main import SUMMARIES_FILE
from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from app.feature import builtin_features
from tests.generators.markdown import code_list, prose, table

HEAD: Final = ("Command or option", "Description")
OUTPUT_HELP: Final = "Output format."
"""The help of the `-o` option that most commands share, which gets no row of its own."""


def node_commands() -> str:
    """Return one section for each command of `chronos`."""
    return _sections("chronos", get_command(chronos))


def client_commands() -> str:
    """Return one section for each command or command group of `chronosctl`."""
    return _sections("chronosctl", get_command(chronosctl))


def client_summaries() -> dict[str, str]:
    """Return the text that `chronosctl --help` shows for each built-in command."""
    names = {command.name for feature in builtin_features() for command in feature.commands}
    commands = dict(_descendants("", get_command(chronosctl)))
    return {name: commands[name].help.split("\n\n")[0] for name in sorted(names & set(commands))}


def write_summaries() -> None:
    """Regenerate the file from which `chronosctl --help` reads the summaries."""
    SUMMARIES_FILE.write_text(json.dumps(client_summaries(), indent=2) + "\n", encoding="utf-8")


def visible_parameters(path: str, command: Any) -> Iterator[tuple[str, Any]]:
    """Yield each option and argument of a command and its subcommands, with its command's path."""
    yield from ((path, parameter) for parameter in command.params)
    for name, subcommand in _subcommands(command).items():
        yield from visible_parameters(f"{path} {name}", subcommand)


def _sections(program: str, root: Any) -> str:
    options = table(("Global option", "Description"), _parameter_rows(root))
    sections = (
        f"### {program} {name}\n\n{table(HEAD, _rows(name, command))}"
        for name, command in sorted(_descendants("", root))
        if " " not in name or _subcommands(command)
    )
    return "\n".join([options, *sections])


def _descendants(prefix: str, group: Any) -> Iterator[tuple[str, Any]]:
    """Yield the visible commands at every level below a group, with their full names."""
    for name, command in _subcommands(group).items():
        yield prefix + name, command
        yield from _descendants(f"{prefix}{name} ", command)


def _subcommands(command: Any) -> dict[str, Any]:
    if not hasattr(command, "list_commands"):
        return {}
    context = typer.Context(command)
    return {name: command.get_command(context, name) for name in command.list_commands(context)}


def _rows(path: str, command: Any) -> Iterator[tuple[str, str]]:
    """Yield the rows of a command and its parameters, then those of its subcommands.

    A subcommand that is a group has a section of its own.
    """
    subcommands = _subcommands(command)
    usage = [path, *_usage(command), *(["COMMAND"] if subcommands else [])]
    yield f"**`{' '.join(usage)}`**", prose(command.help.split("\n\n")[0])
    yield from _parameter_rows(command)
    for name, subcommand in subcommands.items():
        if not _subcommands(subcommand):
            yield from _rows(f"{path} {name}", subcommand)


def _usage(command: Any) -> Iterator[str]:
    """Yield a command's arguments, its required options, and the options that have no row."""
    for parameter in command.params:
        is_argument = parameter.param_type_name == "argument"
        if _has_row(parameter) and not (is_argument or parameter.required):
            continue
        text = _syntax(parameter, [min(parameter.opts, key=len)])
        yield text if parameter.required else f"[{text}]"


def _has_row(parameter: Any) -> bool:
    return parameter.help != OUTPUT_HELP


def _parameter_rows(command: Any) -> Iterator[tuple[str, str]]:
    for parameter in filter(_has_row, command.params):
        names = sorted(parameter.opts, key=len)
        yield f"`{_syntax(parameter, names)}`", " ".join(_description(parameter))


def _syntax(parameter: Any, names: list[str]) -> str:
    """Return how a parameter is written, such as `-n, --namespace NAMESPACE` or `FILE...`."""
    metavar = parameter.metavar if not _choices(parameter) else None
    if parameter.param_type_name == "argument":
        name = (metavar or parameter.name.upper()).removesuffix("...")
        name = name[1:-1].removesuffix("...") if name.startswith("[") else name
        return name + "..." * (parameter.nargs == -1)
    if parameter.is_flag:
        return " / ".join([", ".join(names), *parameter.secondary_opts])
    value = "FORMAT" if parameter.help == OUTPUT_HELP else metavar or "VALUE"
    return f"{', '.join(names)} {value}"


def _choices(parameter: Any) -> list[str]:
    if "|" in (parameter.metavar or ""):
        return parameter.metavar.strip("[]").split("|")
    return [_text(choice) for choice in parameter.type_descriptor.choices or ()]


def _description(parameter: Any) -> Iterator[str]:
    yield prose(parameter.help)
    choices = _choices(parameter)
    if choices and not (parameter.metavar or "").isupper():  # FILE|NAME are placeholders
        yield f"Values: {code_list(choices)}."
    default = parameter.default
    if default and parameter.show_default and not isinstance(default, bool):
        defaults = default if isinstance(default, list | tuple) else [default]
        yield f"Default: {code_list(map(_text, defaults))}."


def _text(value: object) -> str:
    return str(value.value if isinstance(value, Enum) else value)
