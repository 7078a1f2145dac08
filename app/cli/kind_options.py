"""Generates one command-line option for each field of a resource kind."""

from __future__ import annotations

import inspect
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.files import prompt_secret, read_text
from app.formats.text import read_bytes
from engine.model.kinds import KINDS
from engine.model.validation.checked import is_multiline_field

Json = Mapping[str, Any]

_SHORT: Final = {"--namespace": "-n"}


def with_fields_of[F: Callable[..., None]](kind: str) -> Callable[[F], F]:
    """Decorate a command so that the fields of a kind replace its `**given` as options."""

    def declare(command: F) -> F:
        signature = inspect.signature(command, eval_str=True)
        explicit = [
            parameter
            for parameter in signature.parameters.values()
            if parameter.kind is not parameter.VAR_KEYWORD
        ]
        options = (_option(name, field) for name, field in _fields(kind))
        vars(command)["__signature__"] = signature.replace(parameters=[*explicit, *options])
        return command

    return declare


def fields_from_options(kind: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the resource fields set by options, reading files and prompting for secrets.

    Raises:
        InvalidDocument: a file cannot be read.
    """
    return {
        name: _value(name, field, options[name])
        for name, field in _fields(kind)
        if options[name] is not None
    }


def _fields(kind: str) -> Iterator[tuple[str, Json]]:
    """Yield the name and JSON Schema of each field of a resource kind."""
    yield from KINDS[kind].spec.model_json_schema()["properties"].items()


def _option(name: str, field: Mapping[str, Any]) -> inspect.Parameter:
    """Build the command-line option for one field.

    Values, even those of an `enum`, are validated by the node, which may be newer than this
    program.
    """
    option = f"--{name.replace('_', '-')}"
    annotation: Any = str | None
    help_text, metavar = field.get("description", ""), "|".join(field.get("enum", ())) or None
    if _is_file(field):
        metavar = "FILE"
    elif _is_secret(field):  # takes no value, which other users could see in the process list
        annotation = bool | None
        help_text += " You are prompted for the value, or it is read from standard input."
    elif field.get("type") == "array":
        option, annotation = option.removesuffix("s"), list[str] | None
        help_text += " Can be repeated. Use '' for none."
    elif field.get("type") == "object":
        option, annotation, metavar = option.removesuffix("s"), list[str] | None, "NAME=TEXT"
        help_text += " Can be repeated. Use '' for none."
    names = filter(None, (option, _SHORT.get(option)))
    info = typer.Option(*names, help=help_text, metavar=metavar, show_default=False)
    attributes = {"default": None, "annotation": Annotated[annotation, info]}
    return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, **attributes)


def _is_file(field: Mapping[str, Any]) -> bool:
    return is_multiline_field(field) and not field.get("x-typed")


def _is_secret(field: Mapping[str, Any]) -> bool:
    return field.get("format") == "password"


def _value(name: str, field: Mapping[str, Any], value: Any) -> Any:
    if _is_file(field):
        if not value or "contentEncoding" not in field:
            return value and read_text(Path(value))
        return b64encode(read_bytes(Path(value))).decode()
    if _is_secret(field):
        return prompt_secret(name.replace("_", " ").capitalize())
    if field.get("type") == "object":
        pairs = (pair.partition("=") for pair in filter(None, value))
        return {name: text for name, _, text in pairs}
    return [*filter(None, value)] if isinstance(value, list) else value
