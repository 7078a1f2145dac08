"""Adapts how Typer shows parameters, and converts simple values without pydantic.

Typer converts every value with pydantic, even defaults, and importing pydantic takes longer than
most commands do. Only values that are clearly valid are converted here. All others are left to
Typer, so it still produces every error message.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from enum import EnumType, StrEnum
from functools import partial
from typing import Any

import typer.core


def convert_simple_values() -> None:
    """Make Typer bypass pydantic where it can, in this whole process."""
    # This function is not part of Typer's public API. Without it, commands are only slower.
    if build_default := getattr(typer.core, "build_runtime_param", None):
        vars(typer.core)["build_runtime_param"] = partial(_Converter, build_default)


def hide_types_of_flags() -> None:
    """Make help show a flag without `<bool>`, which suggests that it takes a value."""
    display_type = typer.core.TyperOption.display_type_rich

    def display_value_type(option: Any, ctx: Any) -> str | None:
        return None if option.is_flag else display_type(option, ctx)

    typer.core.TyperOption.display_type_rich = display_value_type  # type: ignore[method-assign,assignment]  # Typer has no setting for it


class _Converter:
    """Converts the values of one parameter, and builds Typer's own converter only if necessary."""

    def __init__(self, build_default: Callable[[Any], Any], descriptor: Any):
        self._build_default = build_default
        self._descriptor = descriptor

    def coerce(self, value: Any, param: Any, ctx: Any) -> Any:
        if value is None:
            return None
        converted = _convert(value, self._descriptor.annotation, self._descriptor.parameter_info)
        if converted is None:
            return self._build_default(self._descriptor).coerce(value, param=param, ctx=ctx)
        return converted


def _convert(value: Any, annotation: Any, info: Any) -> Any:
    """Return a value as the annotated type, or None if Typer must convert it."""
    # Only the usual, valid values are converted here, so that Typer need not be imported.
    if info.parser is not None:
        is_omitted_time = value == "" and info.metavar in ("TIME", "DATE")
        return value if is_omitted_time else None
    if annotation is str and _is_text(value):
        return value
    if annotation == list[str] and isinstance(value, list | tuple) and all(map(_is_text, value)):
        return list(value)
    if annotation is int and re.fullmatch(r"[0-9]{1,18}", str(value)):
        number = int(value)
        is_too_small = info.min is not None and number < info.min
        is_too_large = info.max is not None and number > info.max
        return None if is_too_small or is_too_large else number
    if isinstance(annotation, EnumType) and issubclass(annotation, StrEnum) and info.case_sensitive:
        return next((member for member in annotation if member == value), None)
    return None


def _is_text(value: Any) -> bool:
    """Return whether a value is plain text. Undecodable bytes in an argument are not printable."""
    return type(value) is str and value.isprintable()
