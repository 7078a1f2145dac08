"""Derives the recommendations of many jobs together, because each is evidence about the others."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal

import numpy as np

from analytics.advice.evidence import Evidence
from analytics.advice.gains import Gain, months, retry_gain, suspect_gain
from analytics.advice.job_history import JobHistory
from analytics.advice.limits import advise_limits
from analytics.advice.retry import RetryAdvice, suggest_retry
from analytics.advice.schedule import ProposedMove, advise_schedules
from analytics.advice.suspects import Cause, Suspect, find_suspects
from engine.core.clock import MINUTE_US
from engine.core.containment import contained
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.ids import JobId
from engine.model.jobs.document import retry_policy_document
from engine.model.jobs.job import RetryPolicy

RUNS_MAX: Final = 5_000
MIN_RETRIED_RUNS: Final = 12
MIN_REPAIRED_RUNS: Final = 3
FIRST_RETRIES: Final = RetryPolicy(
    max_attempts=3, initial_interval_us=5 * MINUTE_US, max_interval_us=15 * MINUTE_US
)
"""The policy for a job without retries whose failed runs succeed when users rerun them."""

Part = Literal["schedule", "retry", "timeout", "overlap", "version"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Recommendation:
    """One recommendation for a job.

    Attributes:
        title: what to do, in lowercase.
        change: the job's fields that it sets; empty if the user has to decide what to change.
        moves: for a schedule, all moves that would help. `title` and `change` describe the first.
        retry: for a retry policy, the results of each attempt.
    """

    history: JobHistory
    part: Part
    title: str
    reason: str
    gain: Gain
    change: dict[str, Any] = field(default_factory=dict)
    evidence: Evidence | None = None
    moves: Sequence[ProposedMove] = ()
    retry: RetryAdvice | None = None


def recommend(histories: Sequence[JobHistory]) -> list[Recommendation]:
    """Return the recommendations of all jobs. A job whose analysis fails is left out."""
    suspects = find_suspects(histories)
    schedules = advise_schedules(suspects)
    found = [
        Recommendation(
            history=advice.suspect.history,
            part="schedule",
            title=advice.moves[0].summary,
            reason=advice.suspect.claim,
            gain=advice.gain,
            change={"schedule": advice.moves[0].schedule},
            evidence=advice.suspect.evidence,
            moves=advice.moves,
        )
        for advice in schedules.values()
    ]
    edits: dict[JobId, Suspect] = {}
    for suspect in sorted(suspects, key=lambda suspect: suspect.comparison.chance):
        if suspect.cause is Cause.EDIT and suspect.history.job.id not in schedules:
            edits.setdefault(suspect.history.job.id, suspect)
    found += map(_review_edit, edits.values())
    for history in histories:
        with contained("job", history.job.id):
            found += _retries(history)
            found += (
                Recommendation(history=history, **advice._asdict())
                for advice in advise_limits(history)
            )
    return found


def _review_edit(suspect: Suspect) -> Recommendation:
    version = suspect.history.runs.version[suspect.affected].min()
    return Recommendation(
        history=suspect.history,
        part="version",
        title=f"review version {version}, or roll it back",
        reason=suspect.claim,
        gain=suspect_gain(suspect),
        evidence=suspect.evidence,
    )


def advise_retries(history: JobHistory) -> tuple[RetryAdvice, Gain]:
    """Recommend a retry policy from a job's retries or, if it has none, from its reruns."""
    job, runs = history.job, history.all_runs
    edges = np.diff(runs.failed.astype(int), prepend=0, append=0)
    streaks = int(np.count_nonzero(edges > 0))
    # An outage that lasted until the next run would also have outlasted any retry.
    repaired = int(((edges[:-1] > 0) & (edges[1:] < 0) & history.is_repaired).sum())
    needs_retries = job.retry_policy.max_attempts == 1 and job.may_repeat
    if needs_retries and repaired >= MIN_REPAIRED_RUNS and 2 * repaired >= streaks:
        reason = f"{repaired} of {streaks} separate failures were fixed by an unchanged rerun"
        advice = RetryAdvice(policy=FIRST_RETRIES, recoveries=(), reason=reason)
        return advice, Gain(failures=round(repaired / max(1, months(runs))))
    advice = suggest_retry(runs, job.retry_policy, MIN_RETRIED_RUNS)
    is_cut = advice.policy and advice.policy.max_attempts < job.retry_policy.max_attempts
    if is_cut and streaks < MIN_RETRIED_RUNS:  # no retry outlasts an outage
        reason = f"the failures fall into {counted(streaks, 'outage')}, too few to judge retries by"
        advice = replace(advice, policy=None, reason=reason)
    return advice, retry_gain(runs, job.retry_policy, advice)


def _retries(history: JobHistory) -> Iterator[Recommendation]:
    advice, gain = advise_retries(history)
    current, suggested = history.job.retry_policy, advice.policy
    if suggested is None or history.job.is_external:
        return
    if suggested.max_attempts == 1:
        title = "stop retrying"
    elif suggested.max_attempts != current.max_attempts:
        title = f"make {suggested.max_attempts} attempts instead of {current.max_attempts}"
    else:
        new, old = (format_duration(policy.initial_interval_us) for policy in (suggested, current))
        title = f"retry after {new} instead of {old}"
    yield Recommendation(
        history=history,
        part="retry",
        title=title,
        reason=advice.reason,
        gain=gain,
        change={"retry_policy": retry_policy_document(suggested)},
        retry=advice,
    )
