"""The parameters of a report: its period, time zone, filters and SLO."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.history.queries.zone_offsets import wall_segments

SLO_DEFAULT: Final = 0.99
FORMS: Final = ("json", "html", "pdf", "xlsx", "csv", "parquet")
"""Output formats of reports.

Listed here so that a node need not import the renderers' libraries.
"""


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

    def selection(self) -> dict[str, Any]:
        """Return the query parameters that select a report's runs.

        They cover the report's period and an equally long period before it, for comparison.

        Raises:
            InvalidDocument: the time zone does not exist.
        """
        before = max(0, 2 * self.since_us - self.until_us)
        pairs = {key: value for key, value in self.tags if value is not None}
        return {
            "before": before,
            "since": self.since_us,
            "until": self.until_us,
            "namespace": self.namespace,
            "job": self.job,
            "tags": msgspec.json.encode(pairs).decode(),
            "upto": self.upto,
            "keys": [key for key, value in self.tags if value is None] or None,
            **wall_segments(self.zone, before, self.until_us),
        }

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
