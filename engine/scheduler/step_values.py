"""The `steps` variable of expressions. An output is parsed only when an expression refers to it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cached_property, lru_cache
from typing import Any, Final

from engine.core import limits
from engine.model.expressions.errors import ExpressionError
from engine.model.workflows.step_output import (
    NestedTooDeeply,
    bundle_in,
    parse_output,
    read_sealed,
    unavailable_reason,
)
from engine.model.workflows.workflow import Graph, Step
from engine.state.flows import Items

_FIELDS: Final = ("status", "error", "output")
_NOT_STORED: Final = "was not stored in the earlier run; restart from that step"

_parse_cached: Final = lru_cache(16)(parse_output)
"""Cached, because a fan-out is planned in many rounds that each read the same few outputs."""


class StepValues(Mapping[str, Mapping[str, Any]]):
    """The status, error, output and named outputs of each step that has started, by its name.

    `read` returns the real or the redacted value of a stored one.
    """

    def __init__(
        self,
        graph: Graph,
        steps: Mapping[str, Step],
        items: Mapping[str, Items],
        read: Callable[[Any], Any],
    ):
        self._graph = graph
        self._read = read
        self._steps = steps
        self._items = items
        self._values: dict[str, _StepValue] = {}

    def __getitem__(self, name: str) -> Mapping[str, Any]:
        if name not in self._values:
            self._values[name] = _StepValue(
                self._graph, name, self._steps[name], self._items.get(name), self._read
            )
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._steps)

    def __len__(self) -> int:
        return len(self._steps)


class _StepValue(Mapping[str, Any]):
    def __init__(
        self, graph: Graph, name: str, step: Step, items: Items | None, read: Callable[[Any], Any]
    ):
        # A workflow that passes on a whole step gets the fields that it always got.
        self._fields = (*_FIELDS, "outputs") if graph.reads_named_outputs else _FIELDS
        self._node = graph.nodes[name]
        self._read = read
        self._name = name
        self._step = step
        self._items = items

    def __getitem__(self, field: str) -> Any:
        try:
            if field == "output":
                return self._output
            if field == "outputs":
                return self._outputs
        except NestedTooDeeply:
            raise self._error(f"is nested more than {limits.VALUE_DEPTH.amount} deep") from None
        return {"status": str(self._step.status), "error": self._step.error}[field]

    def __iter__(self) -> Iterator[str]:
        return iter(self._fields)

    def __len__(self) -> int:
        return len(self._fields)

    def _error(self, reason: str) -> ExpressionError:
        return ExpressionError(f"the output of step {self._name} {reason}")

    @cached_property
    def _stored(self) -> Any:
        """The step's parsed output; for a fan-out, the list of its entries' outputs."""
        if self._items is None:
            return _parse_cached(self._step.output)
        outputs, count = self._items.outputs, len(self._items.values)
        return [parse_output(outputs.get(index, "")) for index in range(count)]

    @cached_property
    def _output(self) -> Any:
        """The value of `output`.

        Raises:
            ExpressionError: the complete output is not available.
        """
        output = read_sealed(read_sealed(self._stored, self._unbundled), self._read)
        if reason := unavailable_reason(output):
            raise self._error(reason)
        return output

    def _unbundled(self, stored: Any) -> Any:
        if (bundle := bundle_in(stored)) is None:
            return stored
        if bundle.output is None:
            raise self._error(_NOT_STORED)
        return _parse_cached(bundle.output)

    @cached_property
    def _outputs(self) -> Mapping[str, Any]:
        """The value of `outputs`. For a fan-out, each is the list of its entries' values."""
        if reason := unavailable_reason(self._stored):
            raise self._error(reason)
        if not (self._node.each or self._node.every_worker) or type(self._stored) is not list:
            return self._named(self._stored)
        entries = [*map(self._named, self._stored)]
        names = dict.fromkeys(name for entry in entries for name in entry)
        lists = {name: [entry.get(name) for entry in entries] for name in names}
        return lists if entries else _NoEntries()

    def _named(self, stored: Any) -> dict[str, Any]:
        named = bundle.named if (bundle := bundle_in(stored)) else {}
        return {name: self._read(value) for name, value in named.items()}


class _NoEntries(Mapping[str, Any]):
    """The named outputs of a fan-out over an empty list: any name gives an empty list."""

    def __getitem__(self, name: str) -> list[Any]:
        return []

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __len__(self) -> int:
        return 0
