"""Redrives: permanently failed runs that are sent again at a limited rate."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.runs.context import RunContext


class RedriveState(StrEnum):
    """The state of a redrive, which sends permanently failed runs again."""

    RUNNING = "running"
    DONE = "done"
    CANCELLED = "cancelled"


@dataclass(frozen=True, slots=True, kw_only=True)
class Redrive:
    """A batch of permanently failed runs that are being sent again at a fixed rate.

    All instants are microseconds UTC.

    Attributes:
        runs: the runs still to be sent, each with its job.
        namespaces: the namespaces of all jobs in the redrive.
        total: the original number of runs.
        every_us: the interval between two runs.
        next_us: the earliest start of the next run.
        begun: the number of runs sent so far.
        ended_us: when the redrive finished or was cancelled; None until then.
        contexts: the context of each run, from log format level 5 on.
        failed_us: when each run failed. One whose work has succeeded since then is left out.
    """

    id: str
    runs: tuple[tuple[ExecutionId, JobId], ...]
    namespaces: tuple[str, ...]
    total: int
    every_us: int
    next_us: Instant = 0
    begun: int = 0
    state: RedriveState = RedriveState.RUNNING
    note: str = ""
    by: str = ""
    started_us: Instant = 0
    ended_us: Instant | None = None
    contexts: dict[ExecutionId, RunContext] = field(default_factory=dict)
    failed_us: dict[ExecutionId, Instant] = field(default_factory=dict)
