"""Faults of nodes on purpose: each is a module that says what an order does to the node it is for.

What a fault takes hold of, it takes for so long only: see `Lasting`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, TypeAlias

from app.operate.burden import Burden
from engine.core.ids import Instant
from engine.core.lasting import Lasting
from engine.core.registry import import_all
from engine.core.value import Record
from engine.raft.pysync.links import Links


class Order(Record, frozen=True, kw_only=True):
    """What befalls a node, by word of its leader at `given_us`.

    `peers` are the Raft addresses of others; what `percent` and `delay_us` mean, the fault says.
    An order that `ends` takes the fault back before its time.
    """

    experiment: str
    fault: str
    given_us: Instant
    peers: tuple[str, ...] = ()
    percent: int = 100
    delay_us: int = 0
    ends: bool = False


class Effects(Record, frozen=True, kw_only=True):
    """What a node has observed of the faults that were injected into it.

    `ordered_us` has, by experiment, the `given_us` of the latest order that had an effect.
    """

    uptime_us: int
    ordered_us: dict[str, Instant]


@dataclass(frozen=True, slots=True, kw_only=True)
class Seams:
    """Where a fault takes hold of this node."""

    links: Links
    silence: Lasting[bool]
    """Whether its API answers nobody."""
    ahead_us: Lasting[int]
    """By how much its clock is ahead."""
    write_s: Lasting[float]
    """How long each write of its history takes longer; for ever where there is no room."""
    burden: Burden
    hand_over: Callable[[], None]

    def hits(self) -> int:
        """A count that grows whenever a lasting fault has an effect."""
        return self.links.hits + self.ahead_us.hits + self.write_s.hits + self.burden.hits


Fault: TypeAlias = Callable[[Seams, Order, int], None]
"""Has an order hold for so many microseconds; ends it where that is 0."""

CARRIED_OUT: Final[dict[str, Fault]] = {}
"""By the names in `engine.model.faults`."""


def carries_out(name: str) -> Callable[[Fault], Fault]:
    """Declare what a fault does."""

    def keep(fault: Fault) -> Fault:
        CARRIED_OUT[name] = fault
        return fault

    return keep


import_all(__name__, __path__)
