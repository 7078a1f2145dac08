"""Evaluates expressions so that whatever they compute from a sensitive value is sensitive too.

An expression is evaluated with the real values and with the redacted ones. The parts in which the
results differ are sensitive.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple

from msgspec import structs

from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError, OverBudget
from engine.model.expressions.expression import evaluate
from engine.model.jobs.job import JobSpec
from engine.model.runs.change import merged_change
from engine.model.runs.execution import Change
from engine.model.runs.inputs import evaluate_request, request_expressions, resolve_expressions
from engine.model.runs.masking import aligned, concealed_texts
from engine.model.runs.sealed import Masked, Sealer, Undecryptable


class Variables(NamedTuple):
    """The variables of a run's expressions. `shown` has only those that are partly redacted."""

    values: dict[str, Any]
    shown: dict[str, Any]

    def with_value(self, name: str, masked: Masked) -> Variables:
        """Return a copy with one more variable, or another value for one."""
        shown = {other: value for other, value in self.shown.items() if other != name}
        if masked.is_sensitive:
            shown[name] = masked.shown
        return Variables(self.values | {name: masked.value}, shown)

    def evaluate(self, expression: str, *, for_each: bool = False) -> Masked:
        """Return the result of an expression."""
        function = partial(evaluate, expression, for_each=for_each)
        return self.compute(function, repr(expression.strip()[:60]))

    def resolve(self, written: Any) -> Masked:
        """Return a nested value with its expressions evaluated."""
        if self.shown and isinstance(written, Mapping):
            return combined({name: self.resolve(part) for name, part in written.items()})
        return self.compute(partial(resolve_expressions, written))

    def compute(
        self, function: Callable[[dict[str, Any]], Any], subject: str = "an expression"
    ) -> Masked:
        """Apply a function to the variables.

        Raises:
            ExpressionError: the function failed. The message quotes no sensitive value.
        """
        if not self.shown:
            value = function(self.values)
            return Masked(value, value)
        try:
            shown, public_error = function(self.values | self.shown), ""
        except OverBudget:
            raise
        except ExpressionError as error:
            shown, public_error = HIDDEN, str(error)
        try:
            value = function(self.values)
        except ExpressionError as error:
            if str(error) == public_error or isinstance(error, Undecryptable | OverBudget):
                raise
            raise ExpressionError(
                f"{subject} cannot be evaluated with a sensitive value; check that value"
            ) from None
        return Masked(value, aligned(value, shown))

    def request(
        self, spec: JobSpec, sealer: Sealer, overrides: Change | None = None
    ) -> Change | None:
        """Evaluate a request. If it has sensitive values, it is returned redacted and encrypted."""
        expressions = request_expressions(spec) if self.shown and sealer.is_enabled else []
        results = {expression: self.evaluate(expression) for expression in expressions}
        change = self.compute(partial(evaluate_request, spec), "the request").value
        change = merged_change(overrides, change)
        if not any(result.is_sensitive for result in results.values()):
            return change
        shown, redacted = None, self.values | self.shown
        # The expressions are shown as written if redacted values would give a misleading request.
        with suppress(ExpressionError):
            if all(evaluate(text, redacted) == result.shown for text, result in results.items()):
                shown = evaluate_request(spec, redacted)
        texts = [text for result in results.values() for text in concealed_texts(*result)]
        sealed = sealer.encrypt((change, [*dict.fromkeys(texts)]))
        return structs.replace(merged_change(overrides, shown) or Change(), sealed=sealed)


def combined(parts: Mapping[str, Masked]) -> Masked:
    """Return an object, given its members."""
    return Masked(
        {name: part.value for name, part in parts.items()},
        {name: part.shown for name, part in parts.items()},
    )
