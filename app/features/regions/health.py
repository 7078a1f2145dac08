"""Region monitoring: metrics that the leader exports, and alarms."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.features.regions.changes import NAME_CLASH
from app.features.regions.locator import JobLocator
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US
from engine.federation.members import AWAY, Member
from engine.federation.peer import LOST_US, Peer
from engine.state.view import View

SILENT_US: Final = 15 * SECOND_US
"""Silence after which a region raises an alarm. A majority would have marked it away by then."""


def region_alarms(view: View, peer: Peer | None) -> Iterator[Alarm]:
    """Yield alarms for regions that are away or do not respond, and for clashing names.

    `peer` is this region's participant in the membership protocol, which only the leader has.
    """
    if any(error.startswith(NAME_CLASH) for error in view.replicated.errors().values()):
        yield (
            Alarm(
                AlarmCode.REGION_NAME_CLASH,
                "regions have different jobs or resources with the same name, which are not shared "
                "until you choose between them: see chronosctl cluster region conflicts",
            )
        )
    members = view.register.value.members
    for member in members:
        if member.state == AWAY:
            yield (
                Alarm(
                    AlarmCode.REGION_AWAY,
                    f"the region {member.name} is away: chronosctl cluster region jobs "
                    f"--of {member.name} shows where its jobs run",
                    member.name,
                )
            )
    if peer is None or len(members) < 2:
        return
    active = {member.name for member in members if member.state != AWAY} - {peer.name}
    silent = sorted(name for name in active if peer.silence_us(name) > SILENT_US)
    if silent:
        consequence = "jobs there cannot fail over" if peer.holds else "shared jobs do not run here"
        yield Alarm(
            AlarmCode.REGION_SILENT,
            f"there is no contact with {' and '.join(silent)}: without a majority, {consequence}",
        )


class RegionMetrics(Collector):
    """Prometheus collector for the state of regions and their job counts.

    Args:
        view: the cluster state, with the agreed region membership.
        locator: determines where jobs run.
        leads: returns whether this node is the leader.
        peer: returns this region's participant in the membership protocol.
    """

    def __init__(
        self,
        view: View,
        locator: JobLocator,
        leads: Callable[[], bool],
        peer: Callable[[], Peer | None],
    ):
        self._peer = peer
        self._view = view
        self._locator = locator
        self._leads = leads

    def collect(self) -> Iterator[Metric]:
        """Yield the availability and job count of each region, on the leader only."""
        up = GaugeMetricFamily(
            "chronos_region_up",
            "1 while the region responds to the other regions.",
            labels=("region",),
        )
        jobs = GaugeMetricFamily(
            "chronos_region_jobs",
            "Number of enabled jobs that the region runs.",
            labels=("region",),
        )
        members = self._view.register.value.members
        if len(members) > 1 and self._leads():
            runs = self._locator.counts(self._view.jobs()).runs
            for member in members:
                up.add_metric((member.name,), float(self._is_up(member)))
                jobs.add_metric((member.name,), runs[member.name])
        yield from (up, jobs)

    def _is_up(self, member: Member) -> bool:
        """Return whether a region is neither marked as away nor unresponsive.

        Both are checked because, without a majority, an unresponsive region is never marked as
        away.
        """
        peer = self._peer()
        is_silent = peer and peer.name != member.name and peer.silence_us(member.name) >= LOST_US
        return member.state != AWAY and not is_silent
