"""The totals of a period, from which every report takes its headline numbers."""

from __future__ import annotations

from typing import NamedTuple

from analytics.reports.wording import share
from engine.history.export.reader import NamedQueryRunner


class Totals(NamedTuple):
    """Run counts and percentiles for one period. Percentiles are in milliseconds.

    The fields match the columns of the `report_totals` query after the first.
    """

    runs: int = 0
    success: int = 0
    failed: int = 0
    unknown: int = 0
    cancelled: int = 0
    skipped: int = 0
    retried: int = 0
    jobs: int = 0
    duration_p50_ms: float | None = None
    duration_p95_ms: float | None = None
    lateness_p95_ms: float | None = None
    missed: int = 0
    lost: int = 0
    """Number of runs and fire times whose outcome is failed or missed."""

    @property
    def unsuccessful(self) -> int:
        """Number of runs that failed or whose outcome is unknown."""
        return self.failed + self.unknown

    @property
    def judged(self) -> int:
        """Number of runs that ran to their end, which excludes cancelled runs."""
        return self.success + self.unsuccessful

    @property
    def success_share(self) -> float | None:
        """Fraction of successes among the runs that succeeded, failed or were missed, if any."""
        return share(self.success, self.success + self.lost)


def totals(query: NamedQueryRunner) -> tuple[Totals, Totals]:
    """Return the totals of a report's period and of the equally long period before it."""
    by_period = {row[0]: Totals(*row[1:]) for row in query("report_totals")}
    return by_period.get(True, Totals()), by_period.get(False, Totals())
