"""Derives the recommendations of many jobs together, because each is evidence about the others."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from analytics.advice.claims import Cause, Claim
from analytics.advice.comparison import onsets
from analytics.advice.gains import Gain, Prediction, predict_recurring, retry_gain
from analytics.advice.job_history import JobHistory
from analytics.advice.limits import advise_limits
from analytics.advice.recommendation import Recommendation
from analytics.advice.retry import RetryAdvice, suggest_retry
from analytics.advice.schedule import advise_schedules
from analytics.advice.suspects import MIN_EPISODES, find_claims
from engine.core.clock import MINUTE_US
from engine.core.containment import contained
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.ids import JobId
from engine.model.jobs.defaults import retry_policy_document
from engine.model.jobs.job import RetryPolicy

RUNS_MAX: Final = 5_000
MIN_RETRIED_RUNS: Final = 12
FIRST_RETRIES: Final = RetryPolicy(
    max_attempts=3, initial_interval_us=5 * MINUTE_US, max_interval_us=15 * MINUTE_US
)
"""The policy for a job without retries whose failed runs succeed when users rerun them."""
RETRY_REACH_US: Final = 15 * MINUTE_US
"""How long after a failure the last of those attempts starts."""


def recommend(histories: Sequence[JobHistory]) -> list[Recommendation]:
    """Return the recommendations of all jobs. A job whose analysis fails is left out."""
    claims = find_claims(histories)
    schedules = advise_schedules(claims)
    found = [
        Recommendation(
            history=advice.claim.history,
            part="schedule",
            title=advice.moves[0].summary,
            reason=advice.claim.sentence,
            prediction=advice.claim.prediction,
            change={"schedule": advice.moves[0].schedule},
            claim=advice.claim,
            moves=advice.moves,
        )
        for advice in schedules.values()
    ]
    edits: dict[JobId, Claim] = {}
    for claim in sorted(claims, key=lambda claim: claim.chance):
        if claim.cause is Cause.EDIT and claim.history.job.id not in schedules:
            edits.setdefault(claim.history.job.id, claim)
    found += map(_review_edit, edits.values())
    for history in histories:
        with contained("job", history.job.id):
            found += _retries(history)
            found += advise_limits(history)
    return found


def _review_edit(claim: Claim) -> Recommendation:
    version = claim.history.runs.version[claim.affected].min()
    return Recommendation(
        history=claim.history,
        part="version",
        title=f"review version {version}, or roll it back",
        reason=claim.sentence,
        prediction=claim.prediction,
        claim=claim,
    )


def advise_retries(history: JobHistory) -> tuple[RetryAdvice, Prediction]:
    """Recommend a retry policy from a job's retries or, if it has none, from its reruns."""
    job, runs = history.job, history.all_runs
    order = np.argsort(history.started_us)  # a rerun may have the fire time of its original
    failed = runs.failed[order]
    streaks = int(onsets(failed).sum())
    # An outage that lasted until the next run would also have outlasted any retry.
    is_brief = onsets(failed) & onsets(failed[::-1])[::-1] & history.is_repaired[order]
    repaired = int((np.diff(history.started_us[order][is_brief], prepend=0) > RETRY_REACH_US).sum())
    needs_retries = job.retry_policy.max_attempts == 1 and job.may_repeat
    if needs_retries and repaired >= MIN_EPISODES and 2 * repaired >= streaks:
        reason = f"{repaired} of {streaks} separate failures were fixed by an unchanged rerun"
        advice = RetryAdvice(policy=FIRST_RETRIES, recoveries=(), reason=reason)
        return advice, predict_recurring(runs, Gain(failures=repaired), repaired)
    advice = suggest_retry(runs, job.retry_policy, MIN_RETRIED_RUNS)
    is_cut = advice.policy and advice.policy.max_attempts < job.retry_policy.max_attempts
    streaks = streaks if is_cut else max(streaks, int(onsets(runs.attempts[order] > 1).sum()))
    if advice.policy and streaks < (MIN_RETRIED_RUNS if is_cut else MIN_EPISODES):
        reason = f"the failures fall into {counted(streaks, 'outage')}, too few to judge retries by"
        advice = replace(advice, policy=None, reason=reason)
    return advice, predict_recurring(runs, retry_gain(job.retry_policy, advice), streaks)


def _retries(history: JobHistory) -> Iterator[Recommendation]:
    advice, prediction = advise_retries(history)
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
        prediction=prediction,
        group=title,
        change={"retry_policy": retry_policy_document(suggested)},
        retry=advice,
    )
