"""Marks that say what a command's argument names. Pass one as the argument's `callback`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any


def names_resource(value: Any) -> Any:
    """Mark an argument as a name that takes its namespace from `-n`."""
    return value


def names_job(value: Any) -> Any:
    """Mark an argument as with `names_resource`, and have the shell complete it."""
    return value


def takes_program(value: Any) -> Any:
    """Mark an argument as a program with its own options, which belong after `--`."""
    return value


def has_mark(parameter: Any, *marks: Callable[[Any], Any]) -> bool:
    """Return whether a parameter of a command has one of these marks."""
    return getattr(parameter.callback, "__wrapped__", None) in marks  # Typer wraps callbacks
