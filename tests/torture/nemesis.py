"""Schedules faults from a seed: one, or two overlapping, with quiet periods between."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from typing import Any

from tests.torture.faults import REGISTRY, Fault, FaultContext

QUIET_S = (1.5, 5.0)
OVERLAPS = 0.3
BROKEN_S_MAX = 10.0
"""Longest time for which two overlapping faults may leave no majority."""


class Nemesis:
    """Injects faults until a deadline.

    Args:
        field: the cluster to inject faults into.
        note: called for each event with the kind, the phase (begins, heals, ends) and a
            description.
        abilities: any of "network", "clock" and "disk". Faults that need others are omitted.
        without: further kinds of faults to omit.
        quiet_s: the shortest and the longest pause between two faults, in seconds.
    """

    def __init__(
        self,
        field: FaultContext,
        note: Callable[[str, str, str], Any],
        abilities: set[str],
        seed: int,
        without: frozenset[str] = frozenset(),
        quiet_s: tuple[float, float] = QUIET_S,
    ):
        self._quiet_s = quiet_s
        self._field, self._note = field, note
        self._random = random.Random(seed)
        able = [kind for kind, cls in REGISTRY.items() if set(cls.needs) <= abilities]
        self.kinds = [kind for kind in able if kind not in without]
        self._bag: list[str] = []
        self.ended: list[str] = []
        """Reports of nodes that exited unexpectedly, without a disk fault."""

    def run(self, until: float) -> None:
        """Inject faults until the monotonic time `until`. All are healed on return."""
        while time.monotonic() < until:
            self._sleep(self._quiet_s, until)
            if time.monotonic() >= until:
                return
            first = self._drawn()
            self._begin(first)
            second = self._second(first)
            if second is not None:
                self._hold(first, 0.5)
                self._begin(second)
                self._hold(second, 0.5, limit=BROKEN_S_MAX)
                self._heal(second)
            self._hold(first, 0.5 if second else 1.0)
            self._heal(first)
            self._look_for_the_dead()

    def _drawn(self) -> Fault:
        """Return the next fault. Every kind occurs once, in seeded order, before any repeats."""
        if not self._bag:
            self._bag = self._random.sample(self.kinds, len(self.kinds))
        return REGISTRY[self._bag.pop()]()

    def _second(self, first: Fault) -> Fault | None:
        if first.kind in ("restart-all", "full-disk") or self._random.random() >= OVERLAPS:
            return None
        second = self._drawn()
        if second.kind in ("restart-all", "full-disk", first.kind) or (
            {first.kind.split("-")[0], second.kind.split("-")[0]} in ({"clock"}, {"slow"})
        ):
            self._bag.append(second.kind)
            return None
        return second

    def _begin(self, fault: Fault) -> None:
        line = fault.begin(self._field)
        self._note(fault.kind, "begins", line)

    def _heal(self, fault: Fault) -> None:
        self._note(fault.kind, "heals", fault.heal(self._field))

    def _hold(self, fault: Fault, part: float, limit: float = 60.0) -> None:
        low, high = fault.holds_s
        time.sleep(min(limit, self._random.uniform(low, high) * part))

    def _sleep(self, span: tuple[float, float], until: float) -> None:
        time.sleep(max(0.0, min(self._random.uniform(*span), until - time.monotonic())))

    def _look_for_the_dead(self) -> None:
        for node in self._field.group.nodes:
            code = node.ended_by_itself()
            if code is not None:
                line = f"{node.name} ended by itself with {code}"
                self.ended.append(line)
                self._note("node", "ends", line)
                node.start()
