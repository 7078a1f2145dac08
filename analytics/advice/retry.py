"""Recommends a retry policy for a job, based on which attempts succeeded in the past."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from analytics.advice.backtest import split
from analytics.models.runs import Runs
from analytics.stats.compare import wilson
from engine.model.jobs.job import RetryPolicy

LEAST: Final = 30
"""Minimum number of failed first attempts needed to recommend a retry policy."""
_RARE_RECOVERY_RATE: Final = 0.05
"""A retry is not worthwhile if the upper confidence bound of its success rate is below this."""
_COMMON_RECOVERY_RATE: Final = 0.2
_MIN_REMAINING_FAILURES: Final = 10
_ATTEMPTS_MAX: Final = 10
_WAIT_FACTOR: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class AttemptRecovery:
    """How many runs reached a given attempt number, and how many of them succeeded on it."""

    attempt: int
    attempted: int
    recovered: int


@dataclass(frozen=True, slots=True, kw_only=True)
class RetryAdvice:
    """A recommended retry policy, or the reason why no change is recommended.

    Attributes:
        policy: the recommended policy, or None to keep the current one.
        recoveries: the success counts for each attempt, starting with the second.
        reason: a human-readable explanation.
    """

    policy: RetryPolicy | None
    recoveries: tuple[AttemptRecovery, ...]
    reason: str


def suggest_retry(runs: Runs, policy: RetryPolicy, least: int = LEAST) -> RetryAdvice:
    """Recommend a retry policy if the earlier and the later runs independently agree on it.

    Runs that failed before the policy's last attempt are ignored. They ran under another policy or
    in another system, so they are no evidence about this one.
    """
    cures = tuple(recoveries_by_attempt(runs, policy.max_attempts))
    suggested, reason = _choose_policy(runs, policy, least)
    if suggested is None:
        return RetryAdvice(policy=None, recoveries=cures, reason=reason)
    if any(_choose_policy(part, policy, least // 3)[0] != suggested for part in split(runs)):
        reason = "the earlier and the later runs suggest different retry policies"
        return RetryAdvice(policy=None, recoveries=cures, reason=reason)
    return RetryAdvice(policy=suggested, recoveries=cures, reason=reason)


def recoveries_by_attempt(runs: Runs, most: int) -> list[AttemptRecovery]:
    """Return the results of each retry of a policy that allows `most` attempts."""
    tells = ~runs.failed | (runs.attempts >= most)
    return [
        AttemptRecovery(
            attempt=attempt,
            attempted=int((tells & (runs.attempts >= attempt)).sum()),
            recovered=int((tells & ~runs.failed & (runs.attempts == attempt)).sum()),
        )
        for attempt in range(2, most + 1)
    ]


def _choose_policy(runs: Runs, policy: RetryPolicy, least: int) -> tuple[RetryPolicy | None, str]:
    most = policy.max_attempts
    cures = recoveries_by_attempt(runs, most)
    if not cures:
        return None, "failed runs are not retried, so there is no data on second attempts"
    tried = cures[0].attempted
    if tried < least:
        return None, f"{least} retried runs are needed, and there are {tried}"
    useless = [cure.attempt for cure in cures if _rarely_recovers(cures, cure.attempt, least)]
    if useless and useless[0] <= most:
        useful_attempts = useless[0] - 1
        outcome = "rarely fixed" if np.sum([cure.recovered for cure in cures]) else "never fixed"
        reason = (
            f"failures are {outcome} by retries from attempt {useless[0]} on: they are permanent"
        )
        return _adjust_policy(policy, attempts=useful_attempts), reason
    first, last = cures[0], cures[-1]
    later = sum(cure.recovered for cure in cures[1:])
    if first is not last and wilson(first.recovered, first.attempted)[1] < _COMMON_RECOVERY_RATE:
        if wilson(later, cures[1].attempted)[0] > _COMMON_RECOVERY_RATE:
            reason = "the second attempt comes too early: most recoveries happen on later attempts"
            return _adjust_policy(policy, wait=_WAIT_FACTOR), reason
        return None, "few retries succeed, and no attempt does better than the others"
    still_failing = last.attempted - last.recovered
    if (
        still_failing >= _MIN_REMAINING_FAILURES
        and wilson(last.recovered, last.attempted)[0] > _COMMON_RECOVERY_RATE
        and most < _ATTEMPTS_MAX
    ):
        reason = (
            f"the last attempt still succeeds for {last.recovered} of {last.attempted} runs: the "
            "failures are transient"
        )
        return _adjust_policy(policy, attempts=min(_ATTEMPTS_MAX, most + 2)), reason
    return None, "the current policy already recovers the failures that retries can fix"


def _rarely_recovers(cures: list[AttemptRecovery], attempt: int, least: int) -> bool:
    """Return whether retries from the given attempt number on almost never succeed."""
    beyond = [cure for cure in cures if cure.attempt >= attempt]
    share = sum(cure.recovered for cure in beyond)
    tried = beyond[0].attempted
    return tried >= least and wilson(share, tried)[1] < max(
        _RARE_RECOVERY_RATE, _upper_bound_for_zero(tried)
    )


def _upper_bound_for_zero(tried: int) -> float:
    """Return just above the upper confidence bound for zero successes in `tried` tries."""
    return wilson(0, tried)[1] + 1e-9


def _adjust_policy(policy: RetryPolicy, *, attempts: int = 0, wait: int = 1) -> RetryPolicy:
    initial = policy.initial_interval_us * wait
    return RetryPolicy(
        max_attempts=attempts or policy.max_attempts,
        initial_interval_us=initial,
        max_interval_us=max(initial, policy.max_interval_us),
        multiplier=policy.multiplier,
    )
