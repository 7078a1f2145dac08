"""Converts the patterns that other schedulers match against a response to success conditions."""

from __future__ import annotations

import json

from app.features.imports.importers.unsupported import UnsupportedItem
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate


def body_matches(pattern: str, setting: str) -> str:
    """Return the condition that a response's body matches the regular expression in a setting.

    >>> body_matches("OK|done", "expectBody")
    'response.body.matches("OK|done")'

    Raises:
        UnsupportedItem: RE2 cannot express the pattern.
    """
    call = f"matches({json.dumps(pattern, ensure_ascii=False)})"
    try:
        evaluate(f"inputs.{call}", {"inputs": ""})
    except ExpressionError as error:
        raise UnsupportedItem(
            f"its {setting} cannot become a success condition: {error}",
            "rewrite it in RE2 syntax, which has no lookarounds or backreferences",
        ) from None
    return f"response.body.{call}"
