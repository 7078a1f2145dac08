"""Watch expressions, which a replay session evaluates at every cursor position."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from analytics.replay.expression import ExpressionError, parse
from analytics.replay.view import ReplayView

WATCHES_MAX: Final = 50


@dataclass(frozen=True, slots=True)
class WatchResult:
    """The result of a watch expression: its value, or the error that it raised."""

    expression: str
    value: Any = None
    error: ExpressionError | None = None

    def document(self) -> dict[str, Any]:
        """Return the watch result as a JSON-serializable dict."""
        error = self.error
        return {
            "expression": self.expression,
            "value": dict(self.value) if isinstance(self.value, Mapping) else self.value,
            "error": expression_error_document(error) if error is not None else None,
        }


def expression_error_document(error: ExpressionError) -> dict[str, Any]:
    """Return an expression error's position, reason and hint as a dict."""
    return {"position": error.position, "reason": error.reason, "hint": error.hint}


def evaluate_watch(expression: str, view: ReplayView) -> WatchResult:
    """Evaluate a watch expression. An error is returned in the result instead of raised."""
    try:
        return WatchResult(expression, parse(expression).value(view))
    except ExpressionError as error:
        return WatchResult(expression, error=error)
