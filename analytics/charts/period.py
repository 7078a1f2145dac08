"""The period of a chart, and its local times in Python and in SQL.

The SQL adds offsets instead of naming the zone. DuckDB's conversion is ten times slower, and its
rules differ from the scheduler's in some zones.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from analytics.charts.clock import ChartClock, chart_clock_for
from analytics.reports.parameters import ReportParameters
from engine.core.clock import DAY_US, SECOND_US, rfc3339, to_datetime
from engine.core.ids import Instant
from engine.timing.local_days import segment_at
from engine.timing.zones import find_zone


@dataclass(frozen=True, slots=True)
class Period:
    """The time from `since_us` up to `until_us`. It has the runs that ended in it."""

    since_us: Instant
    until_us: Instant
    zone: str = "UTC"

    @property
    def clock(self) -> ChartClock:
        """The clock of the time axis."""
        return chart_clock_for((rfc3339(self.since_us), rfc3339(self.until_us)), self.zone)

    @property
    def previous_us(self) -> Instant:
        """The start of the previous period."""
        return ReportParameters(
            since_us=self.since_us, until_us=self.until_us, zone=self.zone
        ).previous_us

    @property
    def cost_days(self) -> tuple[Instant, Instant]:
        """The whole days in UTC that the table `costs` must cover for a chart of this period."""
        return self.previous_us // DAY_US * DAY_US, (self.until_us // DAY_US + 1) * DAY_US

    def position(self, instant: Instant) -> datetime:
        """Return an instant as it appears on the time axis."""
        return to_datetime(instant).astimezone(self.clock.display_zone).replace(tzinfo=None)

    def position_sql(self, column: str) -> str:
        """Return the SQL for `position`."""
        fixed = self.clock.display_zone.utcoffset(None)
        return (
            self.local_sql(column)
            if fixed is None
            else _shifted(column, str(fixed // timedelta(seconds=1)))
        )

    def local_sql(self, column: str) -> str:
        """Return the SQL for the local time of an instant in this period or the previous one."""
        zone, cases = find_zone(self.zone), ""
        _, end_us, offset_us = segment_at(zone, self.previous_us)
        while end_us < self.until_us:
            cases += f"WHEN {column} < '{rfc3339(end_us)}' THEN {offset_us // SECOND_US} "
            _, end_us, offset_us = segment_at(zone, end_us)
        offset = str(offset_us // SECOND_US)
        return _shifted(column, f"CASE {cases}ELSE {offset} END" if cases else offset)


def _shifted(column: str, seconds: str) -> str:
    offset = "" if seconds == "0" else f" + 1_000_000::BIGINT * {seconds}"
    return f"make_timestamp(epoch_us({column}){offset})"
