"""This node as experiments disturb it: it obeys its leader for some seconds at a time."""

from __future__ import annotations

from functools import partial

import structlog

from app.gate.refused import Refused
from app.operate.burden import Burden
from app.operate.faults import CARRIED_OUT, Effects, Order, Seams
from app.operate.faults.disk import meet
from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.core.lasting import LASTS_US, Lasting
from engine.core.wrong_clock import WrongClock
from engine.history.store import History
from engine.raft.pysync.node import RaftNode

log = structlog.get_logger(__name__)


def seams_of(raft: RaftNode, history: History, clock: WrongClock) -> Seams:
    """Where faults take hold of the parts of a node."""
    seams = Seams(
        links=raft.links,
        silence=Lasting(),
        ahead_us=clock.ahead_us,
        write_s=Lasting(),
        burden=Burden(),
        hand_over=partial(raft.transfer, None),
    )
    history.before_write = partial(meet, seams.write_s)
    return seams


class DisturbedNode:
    """See the module.

    Args:
        seams: where faults take hold.
        clock: the cluster's time, by which an order is old.
    """

    def __init__(self, seams: Seams, clock: Clock):
        self._seams = seams
        self._clock = clock
        self._order: Lasting[Order] = Lasting(clock.monotonic_us)
        self._started_us = clock.monotonic_us()
        self._latest: Order | None = None
        self._hits = 0
        self._effective: dict[str, Instant] = {}

    def obey(self, order: Order) -> None:
        """Have a fault for some seconds from when it was ordered, or none any more.

        Raises:
            Refused: this release does not know it.
        """
        if order.fault not in CARRIED_OUT:
            raise Refused("CONFLICT", f"this node does not know the fault {order.fault[:40]!r}")
        self._credit_hits()
        self._latest = order
        known = self._order.value
        if known is not None and known.fault != order.fault:
            CARRIED_OUT[known.fault](self._seams, known, 0)
        lasts_us = LASTS_US - max(0, self._clock.now_us() - order.given_us)
        lasts_us = 0 if order.ends else max(0, lasts_us)
        is_new = known is None or known.experiment != order.experiment
        if is_new is (lasts_us > 0):
            said = "an experiment disturbs this node" if lasts_us else "it is disturbed no more"
            log.warning(said, experiment=order.experiment, fault=order.fault)
        CARRIED_OUT[order.fault](self._seams, order, lasts_us)
        self._order.give(order, lasts_us)

    def effects(self) -> Effects:
        """What this node has observed of its faults."""
        self._credit_hits()
        uptime_us = self._clock.monotonic_us() - self._started_us
        return Effects(uptime_us=uptime_us, ordered_us=self._effective.copy())

    def _credit_hits(self) -> None:
        """Attribute the hits since the last call to the order that was in force."""
        before, self._hits = self._hits, self._seams.hits()
        if self._latest is not None and self._hits > before:
            self._effective[self._latest.experiment] = self._latest.given_us

    def alarms(self) -> list[str]:
        """What others should know who wonder about this node."""
        order = self._order.value
        if order is None:
            return []
        return [f"the experiment {order.experiment} disturbs this node: {order.fault}"]
