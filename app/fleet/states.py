"""How the clusters of the fleet do: metrics and alarms, which the node that looks at them has."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.fleet.looks import Look
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.ids import Instant

GRACE_US: Final = 60 * SECOND_US
"""So long a cluster may be away before somebody should look."""
HEALTHY: Final = "healthy"
AILING: Final = "ailing"
UNREACHABLE: Final = "unreachable"
NEW: Final = "new"


@dataclass
class Check:
    """The result of comparing a member with a push.

    Attributes:
        push: the ID of the push.
        at_us: when the check ended.
        drifted: the keys of the documents that differ on the member.
        fault: why the check failed.
        is_conclusive: false if it failed for another reason than a refusal by the member.
    """

    push: str
    at_us: Instant
    drifted: list[str] = field(default_factory=list)
    fault: str = ""
    is_conclusive: bool = True


@dataclass
class ClusterState:
    """One cluster.

    Attributes:
        seen_us: when it answered last; 0 if never.
        well_us: since when it does well on its version; 0 while it does not.
        state: it is healthy, ailing, unreachable, or new: not looked at yet.
        since_us: when that began.
        fault: why it is unreachable.
        look: what it said last.
        baselines: the last check of each baseline since the cluster was last unreachable.
    """

    seen_us: Instant
    well_us: Instant
    state: str = NEW
    since_us: Instant = 0
    fault: str = ""
    look: Look | None = None
    baselines: dict[str, Check] = field(default_factory=dict)


@dataclass(eq=False)
class FleetStates(Collector):
    """By the names of the clusters.

    Attributes:
        clock: the cluster's time.
    """

    clock: Clock
    known: dict[str, ClusterState] = field(default_factory=dict)

    def answered(self, name: str, look: Look) -> None:
        """Note what a cluster said."""
        now, one = self.clock.now_us(), self.known[name]
        if look.troubles:
            one.well_us = 0
        elif one.look is None and one.well_us:
            # As an earlier leader knew it; a version is new since its nodes began, or earlier.
            one.well_us = max(one.well_us, now - int(look.uptime_s * SECOND_US))
        elif not one.well_us or one.look is None or one.look.version != look.version:
            one.well_us = now
        self._turn(one, AILING if look.troubles else HEALTHY, now)
        one.seen_us, one.fault, one.look = now, "", look

    def failed(self, name: str, fault: str) -> None:
        """Note that a cluster does not answer, or refuses, and why."""
        one = self.known[name]
        one.well_us, one.fault = 0, fault
        one.baselines.clear()
        self._turn(one, UNREACHABLE, one.seen_us or self.clock.now_us())

    def _turn(self, one: ClusterState, state: str, at: Instant) -> None:
        if one.state != state:
            one.state, one.since_us = state, at

    def keep(self, names: Collection[str]) -> None:
        """Forget all others: they are no longer of the fleet."""
        for name in self.known.keys() - names:
            del self.known[name]

    def forget(self) -> None:
        """Know nothing: another node looks at them."""
        self.known.clear()

    def told(self) -> dict[str, dict[str, Any]]:
        """How each does."""
        return {
            name: {
                "state": one.state,
                "since": rfc3339(one.since_us or None),
                "seen_at": rfc3339(one.seen_us or None),
                "well_since": rfc3339(one.well_us or None),
                "fault": one.fault,
                "look": msgspec.to_builtins(one.look),
                "baselines": msgspec.to_builtins(one.baselines.copy()),
            }
            for name, one in self.known.copy().items()
        }

    def alarms(self) -> Iterator[str]:
        """What somebody should look at."""
        now = self.clock.now_us()
        for name, one in sorted(self.known.copy().items()):
            if one.state == UNREACHABLE and now - one.since_us >= GRACE_US:
                yield f"the cluster {name} cannot be reached: {one.fault}"

    def collect(self) -> Iterator[Metric]:
        """A series for each."""
        reached = GaugeMetricFamily(
            "chronos_fleet_up", "1 while a cluster of the fleet answers.", labels=("cluster",)
        )
        healthy = GaugeMetricFamily(
            "chronos_fleet_healthy",
            "1 while a cluster of the fleet answers that nothing is wrong.",
            labels=("cluster",),
        )
        for name, one in self.known.copy().items():
            if one.state != NEW:
                reached.add_metric((name,), float(one.state != UNREACHABLE))
                healthy.add_metric((name,), float(one.state == HEALTHY))
        yield from (reached, healthy)

    def describe(self) -> Iterator[Metric]:
        """Nothing, so that registering does not ask the node before it runs."""
        return iter(())
