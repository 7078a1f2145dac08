"""Anomalies: unusual runs that a detector found in a job, and how users responded.

open ──► acknowledged ──► resolved
  │            │              ▲
  └──► muted ──┴──────────────┘

An anomaly is resolved by a user, or automatically once the job's runs return to normal. Feedback
also resolves it, and is removed when the anomaly leaves that state.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from engine.core.ids import ExecutionId, Instant, JobId

CERTAIN_SCORE: Final = 10.0
"""The score of an unusual zero, a lost column, and a value beyond the bound that an owner set."""
DELETED_IMPORT_NOTE: Final = "its import was deleted"
"""Marks the last record of an anomaly whose runs are gone, which detection must disregard."""
_ROW_COUNT: Final = re.compile(r"(?:^|[._-])(?:rows|row_?count)(?:$|[_-])", re.IGNORECASE)


class FindingState(StrEnum):
    """The state of an anomaly. `muted` hides the anomaly until it ends."""

    OPEN = "open"
    ACKNOWLEDGED = "acknowledged"
    MUTED = "muted"
    RESOLVED = "resolved"


class Feedback(StrEnum):
    """A user's judgement of an anomaly, which affects what is reported later."""

    FALSE_POSITIVE = "false_positive"
    EXPECTED = "expected"


class Recurrence(StrEnum):
    """How often an expected event repeats, in the job's time zone."""

    DAILY = "daily"
    WEEKLY = "weekly"
    MONTHLY = "monthly"


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """An anomaly: one episode of unusual runs of a job, reported by one detector.

    Attributes:
        id: a hash of the job, detector and first run, so that repeated reports create no
            duplicates.
        signal: duration, failures, cadence, metric, table or mixed.
        first_us: the fire time of the first unusual run, in microseconds UTC.
        last_us: the fire time of the latest unusual run.
        runs: the number of runs outside the expected range.
        score: the worst run's deviation, in half-widths of the expected range; 1 is the edge of the
            range.
        value: the worst run's measurement, in `unit`; `low` and `high` are its expected range.
        execution_id: the ID of the worst run.
        evidence: a readable description of these measurements.
        by: the user who last changed the state; empty if no user has.
        note: that user's reason for the change.
        job_name: the name of an imported job that is not in this cluster; empty for the cluster's
            own jobs.
        namespace: the namespace of such an imported job.
        recorded_us: when an imported job's anomaly was recorded, since its runs may be years old.
        feedback: a user's judgement. An anomaly with feedback does not expire.
        repeats: how often the event repeats, if the feedback is that it was expected.
        metric: the metric that was unusual, such as `rows` or `cpu_ms`, if the signal is `metric`.
        group: the ID under which it is listed with the like anomalies of other jobs, if any.
    """

    id: str
    job_id: JobId
    detector: str
    signal: str
    first_us: Instant
    last_us: Instant
    runs: int
    score: float
    value: float
    low: float
    high: float
    unit: str
    execution_id: ExecutionId
    evidence: str
    state: FindingState = FindingState.OPEN
    by: str = ""
    note: str = ""
    job_name: str = ""
    namespace: str = ""
    recorded_us: Instant = 0
    feedback: Feedback | None = None
    repeats: Recurrence | None = None
    metric: str = ""
    group: str = ""

    @property
    def is_single_slow_run(self) -> bool:
        """Whether one run only needed more time or memory, on a night that was normal otherwise.

        Charts mark such a run. The console does not list it with the anomalies.
        """
        is_cost = self.signal == "duration" or self.metric in ("cpu_ms", "peak_memory_bytes")
        is_slow = self.value > self.high and self.score < CERTAIN_SCORE
        is_single = self.detector == "duration_outlier" and self.runs == 1 and not self.group
        return is_cost and is_slow and is_single

    @property
    def is_data_loss(self) -> bool:
        """Whether a table has lost a column or its values, or a count of rows has dropped to 0."""
        if self.signal == "table":
            return self.score >= CERTAIN_SCORE
        is_measured = self.detector not in ("metric_missing", "metric_stuck")
        return is_measured and self.value == 0 and is_row_count(self.metric)

    def ended_before(self, before_us: Instant) -> bool:
        """Return whether the anomaly is resolved, and was last seen or imported before a time."""
        latest_us = max(self.last_us, self.recorded_us)
        return self.state is FindingState.RESOLVED and latest_us < before_us


def is_row_count(metric: str) -> bool:
    """Return whether a metric's name says that it counts rows."""
    return bool(_ROW_COUNT.search(metric))
