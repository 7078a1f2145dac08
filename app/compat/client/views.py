"""Client methods for health, cluster status, overview, timeline, calendar and events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, cast

from app.sdk.chronos_client.events import (
    RECONNECT_S,
    RECONNECTS,
    SILENCE_S,
    EventReader,
)

from .transport import Json, Transport

__all__ = ["RECONNECTS", "RECONNECT_S", "SILENCE_S", "ViewCalls", "events_of"]


class ViewCalls(Transport):
    """API calls for health, cluster status, overview, timeline, calendar and events."""

    def health(self) -> Json:
        """Check whether the node can serve requests."""
        return self._get("/health")

    def cluster_status(self) -> Json:
        """Return the status of the cluster's nodes, leader, Raft log and history."""
        return self._get("/api/v1/cluster/status")

    def transfer(self, to: str | None = None) -> Json:
        """Transfer leadership to another node."""
        return self._write("POST", "/api/v1/cluster/transfer", {"to": to})

    def overview(self, window: str = "1h", *, timeline: bool = True) -> Json:
        """Summarize the runs in a time window. `timeline` adds the busiest jobs' latest runs."""
        params = {"window": window} if timeline else {"window": window, "timeline": "false"}
        return self._get("/api/v1/overview", params)

    def timeline(self, **window: Any) -> Json:
        """Return the runs in a time window as timeline lanes.

        The parameters are `since`, `until`, `by` and the API's filters.
        """
        return self._get("/api/v1/timeline", window)

    def calendar(self, **year: Any) -> Json:
        """Return a year of runs, summarized by day and by hour of the week.

        The parameters are `year`, `zone`, `job_id` and `namespace`.
        """
        return self._get("/api/v1/calendar", year)

    def recent_events(self, after: str | None = None, **filters: Any) -> Json:
        """List the most recent events, newest first, as `{events, newest, missed}`."""
        return self._get("/api/v1/events/recent", {"after": after, **filters})

    def follow_events(self, after: str | None = None, **filters: Any) -> Iterator[Json]:
        """Yield events as they happen, indefinitely, resuming after a broken connection.

        If events were lost, `{"kind": "gap", "text": ...}` is yielded in their place.
        """
        return cast("Iterator[Json]", self._api.follow_events(after=after, **filters))

    def release(self, *, from_now: bool = False) -> Json:
        """Take the node out of standby. `from_now` skips the fire times that have passed."""
        return self._write("POST", "/api/v1/cluster/release", {"from_now": from_now})

    def set_time_back(self) -> Json:
        """Reset schedules to the cluster's time after a wrong clock moved them ahead."""
        return self._write("POST", "/api/v1/cluster/set-time-back")


def events_of(lines: Iterable[str]) -> Iterator[tuple[str, Json | None]]:
    """Parse server-sent events into (id, document); document is None for an id-only event.

    >>> list(events_of(["id: 7-0", 'data: {"kind": "ended"}', "", ": nothing new", "id: 9-0", ""]))
    [('7-0', {'kind': 'ended'}), ('9-0', None)]
    """
    reader = EventReader()
    for line in lines:
        if (event := reader.take(line)) is not None:
            yield event
