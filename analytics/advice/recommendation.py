"""A recommended change to a job, with its evidence and its predicted gain."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from analytics.advice.claims import Claim
from analytics.advice.comparison import MIN_FAILURES
from analytics.advice.gains import Prediction
from analytics.advice.job_history import JobHistory
from analytics.advice.retry import RetryAdvice
from analytics.advice.schedule import ProposedMove

Part = Literal["schedule", "retry", "timeout", "overlap", "version"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Recommendation:
    """One recommendation for a job.

    Attributes:
        title: what to do, in lowercase.
        change: the job's fields that it sets; empty if the user has to decide what to change.
        moves: for a schedule, all moves that would help. `title` and `change` describe the first.
        retry: for a retry policy, the results of each attempt.
        limit_us: the timeout or interval that the runs approach, if any.
        group: the title under which it is listed with equal advice for other jobs, if any.
    """

    history: JobHistory
    part: Part
    title: str
    reason: str
    prediction: Prediction = field(default_factory=Prediction)
    change: dict[str, Any] = field(default_factory=dict)
    claim: Claim | None = None
    moves: Sequence[ProposedMove] = ()
    retry: RetryAdvice | None = None
    limit_us: int = 0
    group: str = ""

    @property
    def is_urgent(self) -> bool:
        """Whether the job is failing now, and the change would prevent failures."""
        is_failing = self.history.all_runs.failed[-MIN_FAILURES:].all()
        return bool(is_failing and self.prediction.high.failures > 0)
