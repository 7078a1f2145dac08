"""How regions do: metrics, which the leader shows, and alarms."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.regions.atlas import Atlas
from engine.core.clock import SECOND_US
from engine.federation.members import AWAY, Member
from engine.federation.peer import LOST_US, Peer
from engine.state.view import View

SILENT_US: Final = 15 * SECOND_US
"""Regions that can agree without one of them have done so long before."""


def region_alarms(view: View, peer: Peer | None) -> Iterator[str]:
    """What somebody should look at; `peer` is this region's part, on the node that leads."""
    members = view.register.value.members
    for one in members:
        if one.state == AWAY:
            yield (
                f"the region {one.name} is away: chronosctl region jobs --of {one.name} says where "
                "its jobs run"
            )
    if peer is None or len(members) < 2:
        return
    there = {one.name for one in members if one.state != AWAY} - {peer.name}
    silent = sorted(name for name in there if peer.silence_us(name) > SILENT_US)
    if silent:
        so = "nobody takes over jobs there" if peer.holds else "no job that regions share runs here"
        yield f"nothing is heard of {' and '.join(silent)}: without a majority, {so}"


class RegionMetrics(Collector):
    """Shows what the regions agreed on.

    Args:
        view: where that is known.
        atlas: says where jobs run.
        leads: whether this node is the leader.
        peer: returns this region's part in the membership.
    """

    def __init__(
        self, view: View, atlas: Atlas, leads: Callable[[], bool], peer: Callable[[], Peer | None]
    ):
        self._peer = peer
        self._view = view
        self._atlas = atlas
        self._leads = leads

    def collect(self) -> Iterator[Metric]:
        """A series for each."""
        up = GaugeMetricFamily(
            "chronos_region_up", "1 while other regions hear of a region.", labels=("region",)
        )
        jobs = GaugeMetricFamily(
            "chronos_region_jobs", "Enabled jobs that a region runs.", labels=("region",)
        )
        members = self._view.register.value.members
        if len(members) > 1 and self._leads():
            runs = self._atlas.counts(self._view.jobs()).runs
            for one in members:
                up.add_metric((one.name,), float(self._is_up(one)))
                jobs.add_metric((one.name,), runs[one.name])
        yield from (up, jobs)

    def _is_up(self, member: Member) -> bool:
        """Without a majority, a region that does not respond is never agreed to be away."""
        peer = self._peer()
        is_silent = peer and peer.name != member.name and peer.silence_us(member.name) >= LOST_US
        return member.state != AWAY and not is_silent

    def describe(self) -> Iterator[Metric]:
        """Nothing, so that registering does not ask the node before it runs."""
        return iter(())
