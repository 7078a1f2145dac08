"""The inputs that a job declares, with their types and defaults."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from msgspec import UNSET, json

from engine.core.value import Value


class InputType(StrEnum):
    """The type of an input's values."""

    STRING = "string"
    INTEGER = "integer"
    NUMBER = "number"
    BOOLEAN = "boolean"
    DATE = "date"
    LIST = "list"
    OBJECT = "object"
    ANY = "any"


class Input(Value, frozen=True, kw_only=True):
    """An input of a job. It is required unless it has a default, which may contain expressions."""

    name: str
    type: InputType = InputType.ANY
    default: Any = UNSET
    choices: tuple[Any, ...] = ()
    description: str = ""
    sensitive: bool | None = None
    """None leaves it to the input's name, and to the request fields in which it is used."""


def input_document(declared: Input) -> dict[str, Any]:
    """Return an input's declaration as it is written in a job document."""
    return json.decode(json.encode(declared), type=dict[str, Any])


def looks_like_declaration(default: Any) -> bool:
    """Return whether an input's default was probably meant as its declaration.

    >>> looks_like_declaration({"type": "date"}), looks_like_declaration({"type": "a", "id": 1})
    (True, False)
    """
    keys = set(default) if isinstance(default, dict) else set()
    known = {*Input.__struct_fields__, "required", "options", "enum"}
    return keys <= known and not keys.isdisjoint({"type", "default", "required", "sensitive"})


def declarations_in(document: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the inputs of a job or workflow document as a list, however they are written."""
    workflow = (document.get("dispatch") or {}).get("workflow") or {}
    written = document.get("inputs") or document.get("declared_inputs") or workflow.get("inputs")
    if isinstance(written, Mapping):
        return [{"name": name, "default": default} for name, default in written.items()]
    return list(written or ())
