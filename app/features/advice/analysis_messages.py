"""The messages between a node and the subprocess that derives recommendations."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from analytics.advice.job_history import JobSettings
from engine.core.ids import JobId
from engine.model.jobs.canary import TrialClaim

RUNS_FILE: Final = "runs.parquet"


class AnalysisRequest(msgspec.Struct, kw_only=True):
    """The jobs to analyze, the most runs that the file has of each, and the starts by hour."""

    jobs: list[JobSettings]
    runs_max: int
    starts: dict[int, int]


class MoveOption(msgspec.Struct, kw_only=True):
    """One way to carry out a schedule recommendation. Times are seconds after midnight."""

    schedule: str
    title: str
    old_times_s: list[int]
    new_times_s: list[int]
    backtest: dict[str, Any] | None
    claim: TrialClaim
    marks: list[dict[str, Any]]


class JobResult(msgspec.Struct, kw_only=True):
    """A job's recommendations as API documents, and the moves for its schedule, the best first."""

    job_id: JobId
    documents: list[dict[str, Any]] = []
    moves: list[MoveOption] = []
    slow_us: int = 0
    retry_reason: str = ""
    has_failed: bool = False
    """Whether an error cut the job's analysis short, so that recommendations may be missing."""
