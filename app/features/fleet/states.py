"""In-memory state, metrics and alarms of the fleet's clusters, on the node that polls them."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.features.fleet.health import ClusterHealth
from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet

GRACE_US: Final = 60 * SECOND_US
"""How long a cluster may be unreachable before an alarm is raised."""
HEALTHY: Final = "healthy"
AILING: Final = "ailing"
UNREACHABLE: Final = "unreachable"
NEW: Final = "new"


@dataclass
class Check:
    """The result of comparing a managed cluster with the baseline configuration pushed to it.

    Attributes:
        push: the ID of the push.
        at_us: when the check ended.
        drifted: the keys of the documents that differ on the member.
        fault: why the check failed.
        is_conclusive: false if the check failed for any reason other than a rejection by the
            member.
    """

    push: str
    at_us: Instant
    drifted: list[str] = field(default_factory=list)
    fault: str = ""
    is_conclusive: bool = True


@dataclass
class ClusterState:
    """The observed state of one fleet cluster.

    Attributes:
        seen_us: when the cluster last responded, or 0 if it never has.
        well_us: since when it has been healthy on its current version, or 0 while it is not.
        state: healthy, ailing, unreachable, or new if it has not been polled yet.
        since_us: when that state began.
        error: why the cluster is unreachable.
        health: the health that it last reported.
        baselines: the last check of each baseline since the cluster was last unreachable.
    """

    seen_us: Instant
    well_us: Instant
    state: str = NEW
    since_us: Instant = 0
    error: str = ""
    health: ClusterHealth | None = None
    baselines: dict[str, Check] = field(default_factory=dict)


@dataclass(eq=False)
class FleetStates(Collector):
    """The observed state of every fleet cluster by name, exposed as metrics and alarms.

    Attributes:
        clock: the clock of this cluster.
    """

    clock: Clock
    by_name: dict[str, ClusterState] = field(default_factory=dict)

    def record_response(self, name: str, health: ClusterHealth) -> None:
        """Record the health that a fleet cluster reported."""
        now, cluster = self.clock.now_us(), self.by_name[name]
        if health.troubles:
            cluster.well_us = 0
        elif cluster.health is None and cluster.well_us:
            # Keep an earlier leader's value, but not from before the nodes last started.
            cluster.well_us = max(cluster.well_us, now - int(health.uptime_s * SECOND_US))
        elif (
            not cluster.well_us
            or cluster.health is None
            or cluster.health.version != health.version
        ):
            cluster.well_us = now
        self._set_state(cluster, AILING if health.troubles else HEALTHY, now)
        cluster.seen_us, cluster.error, cluster.health = now, "", health

    def record_failure(self, name: str, fault: str) -> None:
        """Record that a fleet cluster did not respond or rejected the request, and why."""
        cluster = self.by_name[name]
        cluster.well_us, cluster.error = 0, fault
        cluster.baselines.clear()
        self._set_state(cluster, UNREACHABLE, cluster.seen_us or self.clock.now_us())

    def _set_state(self, cluster: ClusterState, state: str, since_us: Instant) -> None:
        if cluster.state != state:
            cluster.state, cluster.since_us = state, since_us

    def retain_only(self, names: Collection[str]) -> None:
        """Drop the state of all clusters except the named ones, as they have left the fleet."""
        for name in self.by_name.keys() - names:
            del self.by_name[name]

    def clear(self) -> None:
        """Drop the state of all clusters, because another node now polls them."""
        self.by_name.clear()

    def as_documents(self) -> dict[str, dict[str, Any]]:
        """Return the state of each fleet cluster as a plain document, by name."""
        return {
            name: {
                "state": cluster.state,
                "since": rfc3339(cluster.since_us or None),
                "seen_at": rfc3339(cluster.seen_us or None),
                "well_since": rfc3339(cluster.well_us or None),
                "fault": cluster.error,
                "look": msgspec.to_builtins(cluster.health),
                "baselines": msgspec.to_builtins(cluster.baselines.copy()),
            }
            for name, cluster in self.by_name.copy().items()
        }

    def alarms(self) -> Iterator[Alarm]:
        """Yield an alarm for each cluster that has been unreachable beyond the grace period."""
        now = self.clock.now_us()
        for name, cluster in sorted(self.by_name.copy().items()):
            if cluster.state == UNREACHABLE and now - cluster.since_us >= GRACE_US:
                yield Alarm(
                    AlarmCode.FLEET_CLUSTER_UNREACHABLE,
                    f"the cluster {name} cannot be reached: {cluster.error}",
                    name,
                )

    def collect(self) -> Iterator[Metric]:
        """Yield the Prometheus gauges for each fleet cluster's reachability and health."""
        reached = GaugeMetricFamily(
            "chronos_fleet_up", "1 if the fleet cluster responds, otherwise 0.", labels=("cluster",)
        )
        healthy = GaugeMetricFamily(
            "chronos_fleet_healthy",
            "1 if the fleet cluster responds and reports no problems, otherwise 0.",
            labels=("cluster",),
        )
        for name, cluster in self.by_name.copy().items():
            if cluster.state != NEW:
                reached.add_metric((name,), float(cluster.state != UNREACHABLE))
                healthy.add_metric((name,), float(cluster.state == HEALTHY))
        yield from (reached, healthy)

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, so that registration does not query the node before it runs."""
        return iter(())


def fleet_states(node: NodeContext) -> FleetStates:
    return FleetStates(node.clock)


async def polled_states(node: NodeContext) -> dict[str, dict[str, Any]]:
    """Return the state of each cluster, by name, as the leader last polled it."""
    return await node.leader_state("/internal/fleet", node.get(fleet_states).as_documents)


def alarms(node: NodeContext, namespaces: NamespaceSet) -> Iterator[Alarm]:
    if namespaces.is_everywhere:
        yield from node.get(fleet_states).alarms()
