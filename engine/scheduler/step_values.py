"""The `steps` variable of expressions. An output is parsed only when an expression refers to it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cached_property, lru_cache
from typing import Any, Final

from engine.core import limits
from engine.model.expressions.errors import ExpressionError
from engine.model.workflows.step_output import (
    NestedTooDeeply,
    parse_output,
    read_sealed,
    unavailable_reason,
)
from engine.model.workflows.workflow import Step
from engine.state.flows import Items

_FIELDS: Final = ("status", "error", "output")

_parse_cached: Final = lru_cache(16)(parse_output)
"""Cached, because a fan-out is planned in many rounds that each read the same few outputs."""


class StepValues(Mapping[str, Mapping[str, Any]]):
    """The status, error and output of each step that has started, by its name.

    `read` returns the real or the redacted value of a stored one.
    """

    def __init__(
        self, steps: Mapping[str, Step], items: Mapping[str, Items], read: Callable[[Any], Any]
    ):
        self._read = read
        self._steps = steps
        self._items = items
        self._values: dict[str, _StepValue] = {}

    def __getitem__(self, name: str) -> Mapping[str, Any]:
        if name not in self._values:
            self._values[name] = _StepValue(
                name, self._steps[name], self._items.get(name), self._read
            )
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._steps)

    def __len__(self) -> int:
        return len(self._steps)


class _StepValue(Mapping[str, Any]):
    def __init__(self, name: str, step: Step, items: Items | None, read: Callable[[Any], Any]):
        self._read = read
        self._name = name
        self._step = step
        self._items = items

    def __getitem__(self, field: str) -> Any:
        if field == "output":
            return self._output
        return {"status": str(self._step.status), "error": self._step.error}[field]

    def __iter__(self) -> Iterator[str]:
        return iter(_FIELDS)

    def __len__(self) -> int:
        return len(_FIELDS)

    @cached_property
    def _output(self) -> Any:
        """The step's parsed output; for a fan-out, the list of its entries' outputs.

        Raises:
            ExpressionError: the complete output is not available.
        """
        try:
            if self._items is None:
                output = _parse_cached(self._step.output)
            else:
                outputs, count = self._items.outputs, len(self._items.values)
                output = [parse_output(outputs.get(index, "")) for index in range(count)]
            output = read_sealed(output, self._read)
            reason = unavailable_reason(output)
        except NestedTooDeeply:
            reason = f"is nested more than {limits.VALUE_DEPTH.amount} deep"
        if reason:
            raise ExpressionError(f"the output of step {self._name} {reason}")
        return output
