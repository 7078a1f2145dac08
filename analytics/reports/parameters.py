"""The parameters of a report: its period, time zone, filters and SLO."""

from __future__ import annotations

from datetime import datetime, time, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

import msgspec

from engine.core.clock import from_datetime, rfc3339, to_datetime
from engine.core.ids import Instant

SLO_DEFAULT: Final = 0.99
FORMS: Final = ("json", "html", "pdf", "xlsx", "csv", "parquet")
"""Output formats of reports.

Listed here so that a node need not import the renderers' libraries.
"""
READER_FORMS: Final = ("html", "pdf", "xlsx")
"""The formats that people read. The others are for programs."""


class ReportParameters(msgspec.Struct, frozen=True, kw_only=True):
    """The parameters of a report.

    Args:
        since_us, until_us: the period [since, until), in microseconds since the epoch.
        zone: the IANA time zone that defines days and hours.
        namespace, job: include only the runs of this namespace or job. A job is given by ID or as
        `namespace/name`.
        tags: the keys and values that a run's job must have had. A value of None matches any value.
        slo: the fraction of runs that should succeed, strictly between 0 and 1.
        upto: the index of the newest log entry whose runs are included. The same index gives the
            same report on every node, as long as the history retains the runs.
    """

    since_us: Instant
    until_us: Instant
    zone: str = "UTC"
    namespace: str | None = None
    job: str | None = None
    tags: tuple[tuple[str, str | None], ...] = ()
    slo: float = SLO_DEFAULT
    upto: int | None = None

    @property
    def previous_us(self) -> Instant:
        """The start of the equally long period before this one. Whole days stay whole."""
        since, until = (
            to_datetime(at).astimezone(ZoneInfo(self.zone)) for at in (self.since_us, self.until_us)
        )
        if since.time() == until.time() == time():
            return max(0, from_datetime(since - (until - since)))  # by the wall clock
        return max(0, 2 * self.since_us - self.until_us)

    def heading(self) -> dict[str, Any]:
        """Return the report's header fields: period, time zone, log index and filters."""
        tags = ", ".join(key if value is None else f"{key}:{value}" for key, value in self.tags)
        filters = {"namespace": self.namespace, "job": self.job, "tag": tags}
        return {
            "since": rfc3339(self.since_us),
            "until": rfc3339(self.until_us),
            "zone": self.zone,
            "upto": self.upto,
            "filters": {name: value for name, value in filters.items() if value},
        }


def whole_days_before(at_us: Instant, days: int, zone: str) -> tuple[Instant, Instant]:
    """Return the start and the end of the last whole days before an instant."""
    tz = ZoneInfo(zone)
    midnight = datetime.combine(to_datetime(at_us).astimezone(tz).date(), time(), tz)
    return from_datetime(midnight - timedelta(days=days)), from_datetime(midnight)
