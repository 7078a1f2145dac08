"""Applies the faults of chaos experiments to this node, for a few seconds at a time."""

from __future__ import annotations

from functools import partial

import structlog

from app.features.chaos.faults import FAULT_HANDLERS, Effects, FaultHooks, FaultOrder
from app.features.chaos.faults.disk import apply_disk_fault
from app.features.chaos.resource_load import StressProcesses
from app.writes.refused import Refused
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import Clock
from engine.core.expiring import FAULT_TTL_US, ExpiringValue
from engine.core.ids import Instant
from engine.core.skewed_clock import SkewedClock
from engine.history.store import History
from engine.raft.pysync.node import RaftNode

log = structlog.get_logger(__name__)


def create_fault_hooks(
    raft: RaftNode, history: History, clock: SkewedClock, silence: ExpiringValue[bool]
) -> FaultHooks:
    """Create the hooks through which faults are injected into a node's components."""
    seams = FaultHooks(
        links=raft.links,
        silence=silence,
        ahead_us=clock.ahead_us,
        write_s=ExpiringValue(),
        stress=StressProcesses(),
        hand_over=partial(raft.transfer, None),
    )
    history.writer.before_write = partial(apply_disk_fault, seams.write_s)
    return seams


class NodeFaultInjector:
    """Applies the leader's fault injection requests to this node, and tracks their effects.

    Args:
        seams: the hooks through which faults are injected.
        clock: the cluster clock, used to tell the age of a request.
    """

    def __init__(self, seams: FaultHooks, clock: Clock):
        self._seams = seams
        self._clock = clock
        self._order: ExpiringValue[FaultOrder] = ExpiringValue(clock.monotonic_us)
        self._started_us = clock.monotonic_us()
        self._latest: FaultOrder | None = None
        self._hits = 0
        self._effective: dict[str, Instant] = {}

    def apply_order(self, order: FaultOrder) -> None:
        """Inject a fault until a few seconds after it was ordered, or end it.

        Raises:
            Refused: this release does not support the fault.
        """
        if order.fault not in FAULT_HANDLERS:
            raise Refused("CONFLICT", f"this node does not support the fault {order.fault[:40]!r}")
        self._credit_hits()
        self._latest = order
        current = self._order.value
        if current is not None and current.fault != order.fault:
            FAULT_HANDLERS[current.fault](self._seams, current, 0)
        lasts_us = FAULT_TTL_US - max(0, self._clock.now_us() - order.given_us)
        lasts_us = 0 if order.ends else max(0, lasts_us)
        is_new = current is None or current.experiment != order.experiment
        if is_new is (lasts_us > 0):
            event = (
                "chaos experiment injected a fault into this node"
                if lasts_us
                else "fault injection ended on this node"
            )
            log.warning(event, experiment=order.experiment, fault=order.fault)
        FAULT_HANDLERS[order.fault](self._seams, order, lasts_us)
        self._order.set_value(order, lasts_us)

    def effects(self) -> Effects:
        """Return what this node has observed of the faults injected into it."""
        self._credit_hits()
        uptime_us = self._clock.monotonic_us() - self._started_us
        return Effects(uptime_us=uptime_us, ordered_us=self._effective.copy())

    def _credit_hits(self) -> None:
        """Attribute an injected fault's new effects to the injection request that was in force."""
        before, self._hits = self._hits, self._seams.hits()
        if self._latest is not None and self._hits > before:
            self._effective[self._latest.experiment] = self._latest.given_us

    def alarms(self) -> list[Alarm]:
        """Return an alarm while a chaos experiment is injecting a fault into this node."""
        order = self._order.value
        if order is None:
            return []
        return [
            Alarm(
                AlarmCode.FAULT_INJECTED,
                f"the experiment {order.experiment} is injecting a fault into this node: "
                f"{order.fault}",
                order.experiment,
            )
        ]
