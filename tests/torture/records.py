"""The checker's input: arrivals, history rows and acknowledged writes.

All times are microseconds UTC, except an arrival's `at`, which is in seconds.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
PAUSE_S = 20
"""Duration of the pauses that the test requests. Most are resumed sooner."""


@dataclass(frozen=True, slots=True)
class Arrival:
    """A request received by the sink."""

    at: float
    path: str
    key: str
    scheduled_us: int
    attempt: int

    @property
    def job(self) -> str:
        """The name of the job, which is the last part of the path."""
        return self.path.rsplit("/", 1)[-1]


@dataclass(frozen=True, slots=True)
class Run:
    """A row of `executions`: a finished run, or a range of skipped fire times."""

    index: int
    position: int
    recorded_us: int
    id: str
    job_id: str
    job_name: str
    status: str
    reason: str
    trigger: str
    scheduled_us: int
    until_us: int | None
    started_us: int | None
    completed_us: int
    fires: int

    @property
    def last_us(self) -> int:
        """The last fire time that the row covers."""
        return self.scheduled_us if self.until_us is None else self.until_us


@dataclass(frozen=True, slots=True)
class Attempt:
    """A row of `attempts`."""

    index: int
    position: int
    execution_id: str
    attempt: int
    outcome: str


@dataclass(frozen=True, slots=True)
class Change:
    """A row of `job_versions`: a job's definition from that log entry on."""

    index: int
    position: int
    recorded_us: int
    job_id: str
    job_name: str
    version: int
    change: str
    config: dict[str, Any]


@dataclass(frozen=True, slots=True)
class History:
    """One node's history, in log order."""

    runs: list[Run]
    attempts: list[Attempt]
    changes: list[Change]


@dataclass(frozen=True, slots=True)
class Write:
    """A write that the cluster acknowledged.

    `asked` and `acknowledged` are seconds on the test's own clock. `proof` is what the history must
    contain: a description, an execution or a pause.
    """

    asked: float
    acknowledged: float
    kind: str
    job: str
    proof: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Evidence:
    """All records of one torture test.

    The test began to disable all jobs at `end_us`, after the log entry `end_index`. `pauses` has
    the ids of the known pauses. `skew_us` is the maximum difference between the nodes' clocks.
    """

    arrivals: list[Arrival]
    histories: dict[str, History]
    writes: list[Write]
    end_us: int
    end_index: int
    skew_us: int = 0
    pauses: set[str] = field(default_factory=set)

    @property
    def agreed(self) -> History:
        """The first node's history. A separate check compares the nodes."""
        return next(iter(self.histories.values()))


@dataclass(frozen=True, slots=True, order=True)
class Finding:
    """A violation: its kind, and a description of the records that show it."""

    kind: str
    text: str


def instant(text: str) -> int:
    """Convert an RFC 3339 timestamp to microseconds."""
    return (datetime.fromisoformat(text) - EPOCH) // timedelta(microseconds=1)


def arrivals_of(lines: Iterable[dict[str, Any]]) -> list[Arrival]:
    """Convert the lines of the sink's log to arrivals."""
    return [
        Arrival(line["at"], line["path"], line["key"], instant(line["scheduled"]), line["attempt"])
        for line in lines
    ]
