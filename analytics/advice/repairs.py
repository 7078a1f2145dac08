"""Suggests fixes for a failing job, each with evidence from its runs."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import Any, Final, Literal, NamedTuple

import numpy as np

from analytics.advice.causes import rule_for
from analytics.advice.limits import NEAR_TIMEOUT_FRACTION, longer_timeout
from analytics.advice.retry import suggest_retry
from analytics.models.baseline import Baseline, find_baseline
from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_more, wilson
from engine.core.clock import MINUTE_US
from engine.core.durations import format_duration
from engine.history.queries.recoveries import FailureRecovery
from engine.model.jobs.defaults import retry_policy_document
from engine.model.jobs.document import timeout_us_max
from engine.model.jobs.job import JobSpec, RetryPolicy

SPANS_US: Final = (MINUTE_US, 5 * MINUTE_US, 15 * MINUTE_US, 60 * MINUTE_US)
"""Candidate periods over which retries can be spread."""
ATTEMPTS: Final = 5
STEPS: Final = 15
"""Sum of the relative waits (1, 2, 4 and 8) between five attempts."""
MIN_FIX_RATE: Final = 0.2
"""A fix is only suggested if it reliably helps with more than this fraction of failures."""
LEAST: Final = 3
ENOUGH: Final = 0.9
CHANCE_MAX: Final = 0.001

Priority = Literal["high", "medium", "low"]


class Repair(NamedTuple):
    """A suggested fix that would help with `matching_failures` out of `total_failures` failures.

    `change` is a merge patch for the job and `version` is a version to roll back to. Neither is set
    if the user has to investigate something outside the job.
    """

    title: str
    description: str
    category: str
    priority: Priority
    matching_failures: int
    total_failures: int
    change: Mapping[str, Any] = {}
    version: int = 0


@dataclass(frozen=True, kw_only=True)
class FailingJob:
    """A failing job's spec, its scheduled runs and its latest failures, newest first.

    `hours` has hourly means of the runs that reach further back, to find level shifts in.
    """

    spec: JobSpec
    runs: Runs
    hours: Runs | None = None
    failures: Sequence[FailureRecovery]

    @cached_property
    def baseline(self) -> Baseline:
        """The levels of the job's durations."""
        return find_baseline(self.runs if self.hours is None else self.hours)


def repairs(case: FailingJob) -> list[Repair]:
    """Return suggested fixes for a failing job, most helpful first."""
    suggestions = [repair for rule in _RULES for repair in rule(case)] if case.failures else []
    return sorted(
        suggestions,
        key=lambda repair: (_PRIORITIES.index(repair.priority), -repair.matching_failures),
    )


def _suggest_rollback(case: FailingJob) -> Iterator[Repair]:
    """Suggest a rollback if the failures began with a particular job version."""
    runs, candidates = case.runs, list[tuple[float, int, int]]()
    versions = np.unique(runs.version[runs.version > 0]).tolist()
    for before, first in pairwise(versions):
        late = runs.version >= first
        failed, old = int(runs.failed[late].sum()), int(runs.failed[~late].sum())
        if failed * 2 > late.sum():
            chance = chance_of_more(failed, int(late.sum()), old, int((~late).sum()))
            candidates.append((chance, first, before))
    if not candidates or min(candidates)[0] > CHANCE_MAX:
        return
    _, first, before = min(candidates)
    late = runs.version >= first
    failed, old = int(runs.failed[late].sum()), int(runs.failed[~late].sum())
    description = (
        f"{failed} of {late.sum()} runs failed after that version was replaced, compared with "
        f"{old} of {(~late).sum()} before."
    )
    title = f"Roll back to version {before}"
    yield Repair(title, description, "change", "high", failed, int(late.sum()), version=before)


def _suggest_retry_policy(case: FailingJob) -> Iterator[Repair]:
    """Suggest a different retry policy, based on how past retries turned out.

    If they suggest no change, look for failures that cleared up before the next run was due.
    """
    advice = suggest_retry(case.runs, case.spec.retry_policy)
    if advice.policy is not None:
        tried, cured = (
            advice.recoveries[0].attempted,
            sum(cure.recovered for cure in advice.recoveries),
        )
        description = f"Of {tried} runs that were retried, {cured} succeeded: {advice.reason}."
        change = {"retry_policy": retry_policy_document(advice.policy)}
        yield Repair(
            "Change the retry policy", description, "retries", "medium", cured, tried, change
        )
        return
    failure_count, usual_us = len(case.failures), _median_fire_interval(case.runs)
    gaps = [
        failure.good_us - failure.ended_us
        for failure in case.failures
        if failure.good_us is not None
    ]
    saved = {span: sum(gap <= span for gap in gaps) for span in SPANS_US if span < usual_us}
    if not saved:
        return  # the next run starts as soon as a retry would
    span = next(
        candidate for candidate in saved if saved[candidate] >= ENOUGH * max(saved.values())
    )
    is_common = saved[span] >= LEAST and wilson(saved[span], failure_count)[0] > MIN_FIX_RATE
    if not is_common or span <= _retry_span(case.spec.retry_policy):
        return
    description = (
        f"Retries over {format_duration(span)} would have saved {saved[span]} of {failure_count} "
        "failures: the target recovered within that time, and the job's next run "
        "succeeded."
    )
    policy = RetryPolicy(
        max_attempts=max(ATTEMPTS, case.spec.retry_policy.max_attempts),
        initial_interval_us=span // STEPS,
        max_interval_us=8 * span // STEPS,
    )
    change = {"retry_policy": retry_policy_document(policy)}
    yield Repair(
        "Retry for longer", description, "retries", "high", saved[span], failure_count, change
    )


def _median_fire_interval(runs: Runs) -> float:
    """Return the median time between fire times, or infinity if the job fired only once."""
    return float(np.median(np.diff(runs.at_us))) if len(runs) > 1 else math.inf


def _retry_span(policy: RetryPolicy) -> float:
    """Return the total wait between a retry policy's first and last attempt."""
    waits = (
        min(policy.initial_interval_us * policy.multiplier**number, policy.max_interval_us)
        for number in range(policy.max_attempts - 1)
    )
    return sum(waits)


def _suggest_for_timeouts(case: FailingJob) -> Iterator[Repair]:
    """Name the timeout that runs reach. Suggest a longer one unless successes are far from it."""
    slow = [failure for failure in case.failures if _is_timeout(failure, case.spec)]
    runs = case.baseline.current_runs(case.runs)
    took = runs.duration_ms[runs.succeeded & (runs.attempts == 1)]
    if not slow:
        return
    limit_us, most_us = case.spec.timeout_us, timeout_us_max(case.spec.target)
    counts = len(slow), len(case.failures)
    description = (
        f"{len(slow)} of {len(case.failures)} failures reached the timeout of "
        f"{format_duration(limit_us)}"
    )
    if len(took):
        longest_us = float(np.quantile(took, 0.99)) * 1e3
        description += f", and successful runs take up to {longest_us / 1e6:.1f} s."
    else:
        longest_us = limit_us
        description += ", and no recent run shows how long the job needs."
    if shift := case.baseline.describe_shift():
        description += f" Only the runs since the job's {shift} were counted."
    if limit_us >= most_us:
        description += " The timeout cannot be longer."
        yield Repair("Shorten or split the job's work", description, "time", "medium", *counts)
    elif longest_us < NEAR_TIMEOUT_FRACTION * limit_us:
        description += " More time helps only if the work has grown."
        yield Repair("Find out what the job waits for", description, "time", "medium", *counts)
    else:
        change = {"timeout": longer_timeout(limit_us, longest_us, most_us)}
        yield Repair("Increase the timeout", description, "time", "high", *counts, change)


def _is_timeout(failure: FailureRecovery, spec: JobSpec) -> bool:
    """Return whether a run reached the job's timeout, and not one of its target or its program."""
    rule = rule_for(failure.status_code, failure.error)
    took_long_enough = (failure.duration_ms or 0) * 1e3 >= NEAR_TIMEOUT_FRACTION * spec.timeout_us
    return rule is not None and rule.category == "time" and took_long_enough


def _suggest_by_cause(case: FailingJob) -> Iterator[Repair]:
    """Suggest fixes based on the status codes and causes of the failures."""
    total = len(case.failures)
    rules = (
        rule_for(run.status_code, run.error, run.cause_line, run.method)
        for run in case.failures
        if not _is_timeout(run, case.spec)
    )
    for rule, count in Counter(filter(None, rules)).most_common():
        description = f"{rule.description} {count} of {total} failures point to this cause."
        priority: Priority = "medium" if 2 * count >= total else "low"
        yield Repair(rule.title, description, rule.category, priority, count, total)


_PRIORITIES: Final = ("high", "medium", "low")
_RULES: Final[tuple[Callable[[FailingJob], Iterator[Repair]], ...]] = (
    _suggest_rollback,
    _suggest_retry_policy,
    _suggest_for_timeouts,
    _suggest_by_cause,
)
