"""Node faults for chaos experiments, with one module for each kind of fault.

Every injected fault expires unless it is renewed; see `ExpiringValue`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from app.features.chaos.resource_load import StressProcesses
from engine.core.expiring import ExpiringValue
from engine.core.ids import Instant
from engine.core.registry import import_all
from engine.core.value import Record
from engine.raft.pysync.links import Links


class FaultOrder(Record, frozen=True, kw_only=True):
    """The leader's instruction, issued at `given_us`, to inject a fault into a node.

    `peers` are the Raft addresses of other nodes. The meaning of `percent` and `delay_us` depends
    on the fault. An order with `ends` set removes the fault early.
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
class FaultHooks:
    """The hooks through which faults are injected into this node."""

    links: Links
    silence: ExpiringValue[bool]
    """Whether the node's API withholds all responses."""
    ahead_us: ExpiringValue[int]
    """Microseconds by which the node's clock is set ahead."""
    write_s: ExpiringValue[float]
    """Extra seconds that each write to the history takes. Infinity simulates a full disk."""
    stress: StressProcesses
    hand_over: Callable[[], None]

    def hits(self) -> int:
        """Return a counter that increases whenever an injected fault has an effect."""
        return self.links.hits + self.ahead_us.hits + self.write_s.hits + self.stress.hits


type FaultHandler = Callable[[FaultHooks, FaultOrder, int], None]
"""Applies a fault order for a number of microseconds, or ends the fault if that is 0."""

FAULT_HANDLERS: Final[dict[str, FaultHandler]] = {}
"""Fault handlers by the name of their fault."""


def fault_handler(name: str) -> Callable[[FaultHandler], FaultHandler]:
    """Register a function as the handler of the named chaos experiment fault."""

    def keep(fault: FaultHandler) -> FaultHandler:
        FAULT_HANDLERS[name] = fault
        return fault

    return keep


import_all(__name__, __path__)
