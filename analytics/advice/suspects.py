"""Finds what goes with a job's slow or failed runs: an hour, its target, another job or an edit.

A p-value is multiplied by the number of the job's comparisons, and must then survive the control of
the false discovery rate across jobs. Each job counts once there, however much it has to show.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np
import scipy  # its submodules are loaded on first use

from analytics.advice.claims import Cause, Claim, Evidence, Selection
from analytics.advice.comparison import (
    MIN_FAILURE_RATE_INCREASE,
    MIN_RUNS,
    Effect,
    chance_of_outages,
    compare,
    estimate,
    onsets,
)
from analytics.advice.job_history import JobHistory, Mask
from analytics.models.formatting import format_local_day
from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_larger
from analytics.stats.hours import hours_of_week
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.core.containment import contained
from engine.model.parameter import quote_literal

MIN_HISTORY: Final = 20
"""Minimum number of scheduled runs of a job whose time is examined."""
FALSE_DISCOVERY_RATE: Final = 0.05
NEIGHBOURS_MAX: Final = 100
MIN_WITNESSES: Final = 2
"""How many jobs must be worse at an hour than at their others, for their target to be suspected."""
MIN_FAILING_JOBS: Final = 3
"""The same for jobs that run once a day, which can only be compared with each other."""
MIN_EPISODES: Final = 3
_SHOWN_JOBS_MAX: Final = 20
_LEVEL_RUNS: Final = 15
"""Runs over which a job's level counts as constant."""
_EDITS_MAX: Final = 3
_HALF_HOUR_US: Final = 30 * MINUTE_US


def find_claims(histories: Sequence[JobHistory]) -> list[Claim]:
    """Return the claims of all jobs."""
    neighbourhood = _Neighbourhood(histories)
    candidates: list[Claim] = []
    hours_by_target: dict[str, list[Claim]] = defaultdict(list)
    jobs_by_target: dict[str, list[JobHistory]] = defaultdict(list)
    tests: Counter[JobHistory] = Counter()
    for history in histories:
        if len(history.runs) < MIN_HISTORY:
            continue
        with contained("job", history.job.id):
            hours = list(_hours(history))
            found = [*hours, *_edits(history)]
            for neighbour in neighbourhood.of(history):
                found += _overlap(history, neighbour)
            tests[history] += len(found)
            candidates += [claim for claim in found if claim.chance < 1]
            if target := history.job.target:
                hours_by_target[target] += hours
                jobs_by_target[target].append(history)
    for target, jobs in jobs_by_target.items():
        found = [*_target_hours(jobs, hours_by_target[target]), *_failing_target_hours(jobs)]
        tests.update(claim.history for claim in found)
        candidates += found
    return _discoveries(candidates, +tests)


def _discoveries(candidates: Sequence[Claim], tests: Counter[JobHistory]) -> list[Claim]:
    """Return the candidates that survive both corrections, given each job's number of tests."""
    chances = {each: each.chance * tests[each.history] for each in candidates}
    best = dict.fromkeys(tests, 1.0)
    for claim, chance in chances.items():
        best[claim.history] = min(best[claim.history], chance)
    ordered = np.sort([*best.values()])
    rates = scipy.stats.false_discovery_control(ordered) if candidates else ordered
    limit = ordered[rates <= FALSE_DISCOVERY_RATE].max(initial=-1.0)
    return [
        replace(
            claim,
            effects=[each for each in claim.effects if 2 * each.chance <= FALSE_DISCOVERY_RATE],
        )
        for claim, chance in chances.items()
        if chance <= limit
    ]


def _claim(
    cause: Cause, evidence: Evidence, neighbour: JobHistory | None = None
) -> Iterator[Claim]:
    """Compare the affected runs with the rest, if there are enough of both."""
    history, compared, affected = evidence.selections[0]
    chosen, others = compared & affected, compared & ~affected
    if min(np.count_nonzero(chosen), np.count_nonzero(others)) >= MIN_RUNS:
        claim = Claim(
            history=history, cause=cause, affected=chosen, evidence=evidence, neighbour=neighbour
        )
        limit = FALSE_DISCOVERY_RATE if neighbour else 1
        yield _tested(claim) if compare(history.runs, chosen, others).chance < limit else claim


def _tested(claim: Claim) -> Claim:
    """Give a claim the effects that recur, and that the weekday, hour and level do not explain."""
    history, compared, _ = claim.evidence.selections[0]
    runs, chosen = history.runs.only(compared), claim.affected[compared]
    weekdays, hours = np.divmod(hours_of_week(runs.at_us, runs.timezone), 24)
    if claim.cause is Cause.EDIT:  # it happens once, and is itself a change of level
        effects = estimate(runs, chosen, [weekdays])
        effects = estimate(runs, chosen, [0 * weekdays]) if effects is None else effects
        return replace(claim, effects=effects or ())
    was_moved = claim.cause is Cause.HOUR and len(history.schedule_times_s) == 1
    factors = [] if was_moved else [_levels(runs)]
    factors += [hours] if claim.neighbour else []
    effects = estimate(runs, chosen, [weekdays, *factors])
    is_new = not effects and _may_compete(claim) and _began_together(runs, chosen)
    happens_once = was_moved or is_new
    if is_new:
        claim = replace(claim, other_cause="another change of that day")
        effects = estimate(runs, chosen, [0 * weekdays])
    elif effects is None and _may_compete(claim):
        alone = ~chosen & np.isin(weekdays, weekdays[chosen])
        if not alone.any() or compare(runs, chosen, alone).looks_worse:
            claim, effects = (
                replace(claim, other_cause="the weekday"),
                estimate(runs, chosen, factors),
            )
    effects = [
        effect._replace(chance=max(effect.chance, chance_of_outages(runs, chosen)))
        if effect.measure == "failures"
        else effect
        for effect in effects or ()
        if effect.episodes >= MIN_EPISODES or (happens_once and effect.measure == "duration")
    ]
    return replace(claim, effects=effects)


def _began_together(runs: Runs, chosen: Mask) -> bool:
    """Return whether the trouble began with a neighbour that has been there ever since."""
    since = np.arange(len(runs)) - chosen.argmax()
    is_near = np.abs(since + 0.5) < MIN_RUNS
    return (
        bool(chosen[since >= 0].all())
        and compare(runs, is_near & chosen, is_near & ~chosen).looks_worse
    )


def _levels(runs: Runs) -> np.ndarray:
    """Number the periods in which a job's level counts as constant. Its largest shift ends one."""
    numbers, log_ms = np.arange(len(runs)), np.log1p(np.nan_to_num(runs.duration_ms))
    shift = np.abs(np.cumsum(log_ms - log_ms.mean())).argmax()
    return np.asarray((numbers - shift - 1) // max(_LEVEL_RUNS, len(runs) // 30))


def _may_compete(claim: Claim) -> bool:
    """Return whether the neighbour uses the job's target, for long enough to be worth a trial."""
    own, other = claim.history, claim.neighbour
    if other is None or not own.job.target or own.job.target != other.job.target:
        return False
    return bool(2000 * np.median(other.all_runs.duration_ms) >= own.usual_us)


def _hours(history: JobHistory) -> Iterator[Claim]:
    """Compare each hour of the day at which a job has run with its other hours."""
    everything, zone = np.ones(len(history.runs), dtype=bool), history.runs.timezone
    for hour in np.unique(history.hours):
        affected = history.hours == hour
        first, last = (
            f"{hour:02}:{time // 60 % 60:02}"
            for time in np.sort(history.times_s[affected])[[0, -1]]
        )
        evidence = Evidence(
            [Selection(history, everything, affected)],
            f"at {first} {zone}" if first == last else f"between {first} and {last} {zone}",
            f"hour(timezone({quote_literal(zone)}, scheduled_time)) = {hour}",
        )
        yield from _claim(Cause.HOUR, evidence)


def _edits(history: JobHistory) -> Iterator[Claim]:
    """Compare the runs since each of a job's latest edits with those just before it."""
    runs = history.runs
    numbers, newest = np.arange(len(runs)), np.maximum.accumulate(runs.version)
    for first in (np.flatnonzero((np.diff(newest) > 0) & (newest[:-1] > 0)) + 1)[-_EDITS_MAX:]:
        version, is_after = int(newest[first]), numbers >= first
        day = format_local_day(int(runs.at_us[first]), runs.timezone, int(runs.at_us[-1]))
        is_near = np.abs(numbers - first + 0.5) < MIN_RUNS
        is_latest = is_after & (numbers >= len(runs) - MIN_RUNS)
        evidence = Evidence(
            [Selection(history, numbers >= first - 4 * _LEVEL_RUNS, runs.version >= version)],
            f"since version {version} of {day}",
            f"job_version >= {version}",
        )
        # The trouble must have begun at the edit, and not be over.
        if all(
            compare(runs, after, is_near & ~is_after).looks_worse
            for after in (is_near & is_after, is_latest)
        ):
            yield from _claim(Cause.EDIT, evidence)


def _overlap(history: JobHistory, neighbour: JobHistory) -> Iterator[Claim]:
    """Compare the runs during which another job was running with the rest.

    A slow run overlaps more jobs by chance, so only the usual duration from its start counts.
    """
    runs, job, other = history.runs, history.job, neighbour.job
    affected = neighbour.is_running(history.starts_us, history.usual_us)
    compared = runs.at_us >= neighbour.complete_since_us
    name = other.name if other.namespace == job.namespace else f"{other.namespace}/{other.name}"
    evidence = Evidence(
        [Selection(history, compared, affected)],
        f"when {name} is running",
        f"EXISTS (FROM runs WHERE job_id = {quote_literal(other.id)}\n"
        "        AND (is_success OR is_failure) AND completed_at > run.started_at\n"
        f"        AND started_at < run.started_at + to_microseconds({history.usual_us}))",
    )
    return _claim(Cause.NEIGHBOUR, evidence, neighbour)


class _Neighbourhood:
    """Selects the jobs that share a namespace or a target with a job, and a time of day."""

    def __init__(self, histories: Sequence[JobHistory]):
        self._histories = sorted(histories, key=lambda past: -past.all_runs.duration_ms.sum())
        jobs = [history.job for history in self._histories]
        self._half_hours = np.array(list(map(_half_hours, self._histories)), dtype=np.uint64)
        self._namespaces = np.array([hash(job.namespace) for job in jobs])
        self._targets = np.array([hash(job.target or job.id) for job in jobs])

    def of(self, history: JobHistory) -> list[JobHistory]:
        """Return up to `NEIGHBOURS_MAX` jobs: the most closely related, then the busiest."""
        job = history.job
        if job.is_external or not history.schedule_times_s:
            return []
        meets = (self._half_hours & np.uint64(_half_hours(history))) > 0
        shares = self._targets == hash(job.target or job.id)
        nearby = self._namespaces == hash(job.namespace)
        tiers = shares & nearby, shares & ~nearby, ~shares & nearby
        indexes = np.concatenate([np.flatnonzero(meets & tier) for tier in tiers])
        chosen = (self._histories[index] for index in indexes[: NEIGHBOURS_MAX + 1])
        return [other for other in chosen if other is not history]


def _half_hours(history: JobHistory) -> int:
    """Return the half hours of the day, in UTC, in which a job has been running, as bits."""
    first = history.started_us // _HALF_HOUR_US
    count = np.clip(history.ended_us // _HALF_HOUR_US - first + 1, 1, 48)
    bits = 0
    for start, length in set(zip((first % 48).tolist(), count.tolist(), strict=True)):
        bits |= ((1 << length) - 1) << start
    return (bits | bits >> 48) & ((1 << 48) - 1)


def _utc_hour(history: JobHistory, runs: Mask | slice) -> int:
    return int(history.runs.at_us[runs][-1] // HOUR_US % 24)


def _daily_jobs(jobs: Sequence[JobHistory]) -> dict[int, list[JobHistory]]:
    """Return the jobs whose schedule has one time of day, by the UTC hour of their latest run."""
    by_hour = defaultdict(list)
    for history in jobs:
        if len(history.schedule_times_s) == 1:
            by_hour[_utc_hour(history, slice(None))].append(history)
    return by_hour


def _pooled(
    history: JobHistory, effects: Sequence[Effect], evidence: Evidence, subject: str
) -> Iterator[Claim]:
    """Apply what other jobs show about a target at some hour to a daily job of that hour."""
    affected = history.hours == history.hours[-1]
    outages = (onsets(history.runs.failed) & affected).sum()
    own = compare(history.runs, affected, ~affected)
    if (~affected).sum() < MIN_RUNS or own.looks_worse:
        yield Claim(
            history=history,
            cause=Cause.TARGET,
            effects=[
                each for each in effects if each.measure == "duration" or outages >= MIN_EPISODES
            ],
            affected=affected,
            evidence=evidence,
            subject=subject,
        )


def _target_hours(jobs: Sequence[JobHistory], hours: Sequence[Claim]) -> Iterator[Claim]:
    """Combine what a target's jobs show about an hour, each compared with its own other hours."""
    by_hour = defaultdict(list)
    for claim in hours:
        by_hour[_utc_hour(claim.history, claim.affected)].append(claim)
    for hour, daily in _daily_jobs(jobs).items():
        witnesses = by_hour[hour]
        worse = [witness for witness in witnesses if witness.chance < 1]
        if len(worse) < MIN_WITNESSES or 2 * len(worse) <= len(witnesses):
            continue
        typical = sorted(worse, key=lambda witness: witness.chance)[len(worse) // 2]
        pooled = []
        for effect in typical.effects:
            chances = [max(1e-300, each.chance_of(effect.measure)) for each in witnesses]
            pooled.append(effect._replace(chance=scipy.stats.combine_pvalues(chances).pvalue))
        for history in daily:
            other = typical.history.job
            subject = (
                f"{len(worse)} of {len(witnesses)} jobs that use {other.target} do worse at this "
                f"hour: {other.namespace}/{other.name}"
            )
            yield from _pooled(history, pooled, typical.evidence, subject)


def _failing_target_hours(jobs: Sequence[JobHistory]) -> Iterator[Claim]:
    """Compare the failure rates of a target's daily jobs at one hour with those at the others."""
    by_hour = _daily_jobs(jobs)
    for hour, daily in by_hour.items():
        others = [history for other in by_hour.keys() - {hour} for history in by_hour[other]]
        if min(len(daily), len(others)) < MIN_FAILING_JOBS:
            continue
        rates, other_rates = (
            np.array([history.runs.failed.mean() for history in group]) for group in (daily, others)
        )
        low, value, high = np.quantile(rates, [0.025, 0.5, 0.975]) - np.median(other_rates)
        if value < MIN_FAILURE_RATE_INCREASE:
            continue
        days = {at // DAY_US for job in daily for at in job.runs.at_us[onsets(job.runs.failed)]}
        effect = Effect(
            "failures", value, low, high, len(days), chance_of_larger(rates, other_rates)
        )
        selections = [
            Selection(history, history.runs.at_us >= 0, history.runs.at_us // HOUR_US % 24 == hour)
            for history in (*daily[:_SHOWN_JOBS_MAX], *others[:_SHOWN_JOBS_MAX])
        ]
        evidence = Evidence(
            selections,
            f"between {hour:02}:00 and {hour:02}:59 UTC",
            f"hour(timezone('UTC', scheduled_time)) = {hour}",
        )
        for history in daily:
            subject = f"daily jobs that use {history.job.target}"
            yield from _pooled(history, [effect], evidence, subject)
