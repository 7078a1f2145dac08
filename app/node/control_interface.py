"""The operations that a node offers to routes and features. `control.py` implements it."""

from __future__ import annotations

from typing import Any, Protocol

from app.node.health import HealthProblem
from app.node.task_monitor import NodeReport
from engine.core.alarms import Alarm
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet


class NodeControl(Protocol):
    """Status and operations that concern the node as a whole."""

    def status(self, namespaces: NamespaceSet = EVERYWHERE) -> dict[str, Any]:
        """Return the cluster status, with the alarms that a reader of these namespaces may see."""
        ...

    def alarms(self) -> list[Alarm]:
        """Return the alarms of the cluster and of all namespaces."""
        ...

    def probe_alarms(self) -> list[Alarm]:
        """Return those of this node's alarms that need no login."""
        ...

    def fallback_alarms(self) -> list[Alarm]:
        """Return the alarms that this node sends itself if the leader does not."""
        ...

    def report(self) -> NodeReport:
        """Return what the other nodes show about this one."""
        ...

    def is_serving(self) -> bool:
        """Return whether this node is a member that has caught up, even if it has no leader now."""
        ...

    def health_problem(self) -> HealthProblem | None:
        """Return why this node cannot serve, or None if it has a leader and its log advances."""
        ...

    def leader(self) -> str | None:
        """Return the ID of the node that schedules jobs, if there is one."""
        ...

    def uptime_s(self) -> float:
        """Return the seconds since the node started."""
        ...

    def clock_offset_us(self) -> int:
        """Return how far this node's clock is ahead of the cluster's time, in microseconds."""
        ...

    def in_flight(self) -> int:
        """Return the number of attempts that this node has sent and that have not finished."""
        ...

    def queued_attempts(self) -> int:
        """Return the number of attempts that are waiting for a slot on this node."""
        ...

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        """Transfer leadership to another node, on a best-effort basis.

        Args:
            to: the ID of the new leader, or None for the most up-to-date node.
            forward: whether to forward the request if this node is not the leader.

        Raises:
            Refused: that node's clock differs too much from the cluster's time.
            NotReady: there is no leader, or it did not respond.
        """
        ...

    def release(self) -> None:
        """Take this node out of standby, so that it runs jobs. Does nothing otherwise."""
        ...

    def gauges(self) -> dict[str, float]:
        """Return the gauges of the history and the TLS certificate, by metric name."""
        ...

    def history_range(self, after: int, upto: int) -> bytes:
        """Return the history rows of log entries (after, upto]."""
        ...

    def peer_tokens(self) -> tuple[str, ...]:
        """Return the tokens that authenticate a peer. A node without peers has none."""
        ...
