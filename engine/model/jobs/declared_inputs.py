"""The inputs that a job declares, with their types and defaults."""

from __future__ import annotations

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


def input_document(declared: Input) -> dict[str, Any]:
    """Return an input's declaration as it is written in a job document."""
    return json.decode(json.encode(declared), type=dict[str, Any])
