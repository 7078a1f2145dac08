"""Lets namespaces take turns in the thread that evaluates expressions for all of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from engine.core.ids import ExecutionId

TURN_US: Final = 200_000
"""The time after which a namespace's other runs wait for the next round of planning."""


class Turns:
    """One round of planning. `deferred` lists the runs that must wait for the next one."""

    def __init__(self, monotonic_us: Callable[[], int] = lambda: 0):
        self._monotonic_us = monotonic_us
        self.deferred: list[ExecutionId] = []

    def serve[Item](self, runs: Iterable[tuple[str, ExecutionId, Item]]) -> Iterator[Item]:
        """Yield the item of each run whose namespace has time left, and time the caller's work."""
        spent_us: Counter[str] = Counter()
        for namespace, run, item in runs:
            if spent_us[namespace] > TURN_US:
                self.deferred.append(run)
                continue
            started_us = self._monotonic_us()
            yield item
            spent_us[namespace] += self._monotonic_us() - started_us
