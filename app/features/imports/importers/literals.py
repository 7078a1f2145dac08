"""Keeps text from another scheduler literal, where Chronos would read it as a reference."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from engine.model.credentials.references import escape


def literal(value: Any) -> Any:
    """Return a copy of a plain value, with secret references and expressions escaped.

    >>> literal({"args": ["${env:HOME}", "${HOME}", 1]})
    {'args': ['${!env:HOME}', '${HOME}', 1]}
    """
    return map_texts(value, escape)


def map_texts(value: Any, convert: Callable[[str], str]) -> Any:
    """Return a copy of a plain value, with `convert` applied to each string except the keys."""
    if isinstance(value, dict):
        return {key: map_texts(item, convert) for key, item in value.items()}
    if isinstance(value, list):
        return [map_texts(item, convert) for item in value]
    return convert(value) if isinstance(value, str) else value
