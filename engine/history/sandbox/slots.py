"""Shares a node's SQL workers fairly between teams."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from engine.core import limits
from engine.core.limits.limit import Limit, LimitExceeded
from engine.guard.namespace_set import NamespaceSet


@dataclass(eq=False, slots=True)
class _Waiter:
    team: NamespaceSet


class FairSlots:
    """A semaphore that gives a free slot to the waiting team that holds the fewest.

    Callers who may read the runs of the same namespaces are one team.

    Args:
        node_limit: the number of slots.
        team_limit: how many of them one team may hold; by default, all.
    """

    def __init__(self, node_limit: Limit, team_limit: Limit | None = None):
        self._node_limit = node_limit
        self._team_limit = team_limit or node_limit
        self._changed = threading.Condition()
        self._held = Counter[NamespaceSet]()
        self._waiting: list[_Waiter] = []

    @contextmanager
    def hold(self, team: NamespaceSet, timeout_s: float) -> Iterator[None]:
        """Wait for a slot, and hold it while the block runs.

        Raises:
            LimitExceeded: no slot became free in time, or too many of the team already wait.
        """
        self._acquire(_Waiter(team), timeout_s)
        try:
            yield
        finally:
            with self._changed:
                self._held -= Counter([team])
                self._changed.notify_all()

    def _acquire(self, waiter: _Waiter, timeout_s: float) -> None:
        with self._changed:
            waiting = sum(other.team == waiter.team for other in self._waiting)
            limits.WAITING_QUERIES.check(waiting + 1, "sql")
            self._waiting.append(waiter)
            has_slot = self._changed.wait_for(lambda: self._next_waiter() is waiter, timeout_s)
            self._waiting.remove(waiter)
            self._changed.notify_all()
            if not has_slot:
                limit = self._node_limit if self._has_room(waiter) else self._team_limit
                raise LimitExceeded(limit, "sql")
            self._held[waiter.team] += 1

    def _next_waiter(self) -> _Waiter | None:
        if self._held.total() >= self._node_limit.maximum:
            return None
        eligible = filter(self._has_room, self._waiting)
        return min(eligible, key=lambda waiter: self._held[waiter.team], default=None)

    def _has_room(self, waiter: _Waiter) -> bool:
        return self._held[waiter.team] < self._team_limit.maximum
