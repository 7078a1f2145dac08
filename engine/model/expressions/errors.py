"""The ways in which an expression fails."""

from __future__ import annotations

from typing import Self

from engine.core.errors import InvalidDocument, Problem
from engine.core.limits.limit import Limit


class ExpressionError(ValueError):
    """An expression is invalid or cannot be evaluated; the message gives the reason."""


class MissingValue(ExpressionError):
    """An expression refers to a field or list item that its input does not have."""


class RedactedValue(ExpressionError):
    """An expression reads a part of an output in which a secret was redacted."""

    @classmethod
    def at(cls, path: str) -> Self:
        """Return the error for a path such as `steps.list.output.next`."""
        return cls(
            f"{path[:200]} had a secret, which is not passed on; leave it out of the output and "
            "give the secret to the step that needs it, or use a plain variable if it is not "
            "confidential"
        )


class OverBudget(ExpressionError):
    """An evaluation exceeded a limit. The message quotes no value."""

    @classmethod
    def of(cls, limit: Limit) -> Self:
        """Return the error for a limit."""
        return cls(f"{limit.reason}; {limit.hint}")


class CelUnavailable(InvalidDocument):
    """This node cannot evaluate CEL. Unlike an `ExpressionError`, the input may be fine."""

    @classmethod
    def of(cls, reason: str, hint: str) -> Self:
        """Return the error for a reason."""
        return cls([Problem("expression", reason, hint)])
