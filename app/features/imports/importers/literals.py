"""Keeps text from another scheduler literal, where Chronos would read it as a reference."""

from __future__ import annotations

from typing import Any

from engine.model.credentials.references import escape
from engine.model.validation.texts import convert_texts


def literal(value: Any) -> Any:
    """Return a copy of a plain value, with secret references and expressions escaped.

    >>> literal({"args": ["${env:HOME}", "${HOME}", 1]})
    {'args': ['${!env:HOME}', '${HOME}', 1]}
    """
    return convert_texts(value, escape)
