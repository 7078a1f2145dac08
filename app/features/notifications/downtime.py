"""Finds in the Raft log when Chronos was last not running, for alerts about missed fire times."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.clock import to_datetime
from engine.core.ids import Instant
from engine.state.messages import Committed
from engine.state.messages.cluster import (
    Barrier,
    ClaimLeadership,
    LeadershipClaimed,
    RegisterNode,
    ReportNodeStart,
)
from engine.state.messages.executions import FiresSkipped
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

_STARTUP_COMMANDS: Final = frozenset(
    command.__name__ for command in (Barrier, ClaimLeadership, RegisterNode, ReportNodeStart)
)


class Downtime(NamedTuple):
    """The time from the last activity, which is 0 if it is unknown, to the start of a leader."""

    active_us: Instant = 0
    resumed_us: Instant = 0

    def explains(self, skip: FiresSkipped) -> bool:
        """Return whether the first of some fire times was missed because of this downtime."""
        return self.active_us <= skip.first_us < self.resumed_us

    def describe(self, skip: FiresSkipped, *, is_cluster: bool) -> str:
        """Describe the downtime in the time zone of a job whose fire times it `explains`."""
        zone = skip.job.spec.timezone

        def local(instant: Instant) -> str:
            return f"{to_datetime(wall_at(find_zone(zone), instant)):%a %Y-%m-%d %H:%M}"

        start = f"{local(skip.first_us)} or earlier"
        if self.active_us:
            start = f"{local(self.active_us)} (its last recorded activity)"
        state = "was not running, or had no leader," if is_cluster else "was not running"
        return f"Chronos {state} from {start} until {local(self.resumed_us)} {zone}"


class DowntimeTracker:
    """Follows the log entries. `latest` is the downtime before the current leader began."""

    def __init__(self) -> None:
        self.latest = Downtime()
        self._active_us: Instant = 0

    def add(self, committed: Committed, *, follows_gap: bool) -> None:
        """Record a log entry. `follows_gap` is whether the one before it was not received."""
        if follows_gap:
            self.latest, self._active_us = Downtime(), 0
        if committed.kind not in _STARTUP_COMMANDS:
            self._active_us = committed.at
        elif LeadershipClaimed in committed.event_types:
            self.latest = Downtime(self._active_us, committed.at)
