"""Finds what goes with a job's slow or failed runs: an hour, its target, another job or an edit.

A p-value is multiplied by the number of the job's comparisons, and must then survive the control of
the false discovery rate across jobs. Each job counts once there, however much it has to show.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import IntEnum
from typing import Final

import numpy as np
import scipy  # its submodules are loaded on first use

from analytics.advice.comparison import MIN_FAILURES, MIN_RUNS, Comparison, adjust, compare
from analytics.advice.evidence import Evidence, Selection
from analytics.advice.job_history import JobHistory, Mask
from analytics.models.formatting import format_local_day
from analytics.stats.compare import chance_of_larger
from analytics.stats.hours import hours_of_week
from engine.core.clock import HOUR_US, MINUTE_US
from engine.core.containment import contained
from engine.core.extras import missing_extra
from engine.model.parameter import quote_literal

MIN_HISTORY: Final = 20
"""Minimum number of scheduled runs of a job whose time is examined."""
FALSE_DISCOVERY_RATE: Final = 0.05
NEIGHBOURS_MAX: Final = 100
MIN_WITNESSES: Final = 2
"""How many jobs must be worse at an hour than at their others, for their target to be suspected."""
MIN_FAILING_JOBS: Final = 3
"""The same for jobs that run once a day, which can only be compared with each other."""
_SHOWN_JOBS_MAX: Final = 20
_LEVEL_RUNS: Final = 15
"""Runs over which a job's level counts as constant."""
_EDITS_MAX: Final = 3
_HALF_HOUR_US: Final = 30 * MINUTE_US


class Cause(IntEnum):
    """The kinds of cause that a suspect can have, the most specific first."""

    NEIGHBOUR = 1
    HOUR = 2
    TARGET = 3
    EDIT = 4


@dataclass(frozen=True, kw_only=True, eq=False)
class Suspect:
    """A possible cause of trouble in the `affected` scheduled runs of a job.

    `subject` is what the evidence's claim is about, if that is not the job itself.
    """

    history: JobHistory
    cause: Cause
    comparison: Comparison
    affected: Mask
    evidence: Evidence
    neighbour: JobHistory | None = None
    subject: str = ""

    @property
    def claim(self) -> str:
        """The evidence in words."""
        return f"{self.subject or 'it'} {self.evidence.claim}"


def find_suspects(histories: Sequence[JobHistory]) -> list[Suspect]:
    """Return the suspects of all jobs."""
    neighbourhood = _Neighbourhood(histories) if missing_extra("analytics") is None else None
    candidates: list[Suspect] = []
    hours_by_target: dict[str, list[Suspect]] = defaultdict(list)
    jobs_by_target: dict[str, list[JobHistory]] = defaultdict(list)
    tests: Counter[JobHistory] = Counter()
    for history in histories:
        if len(history.runs) < MIN_HISTORY:
            continue
        with contained("job", history.job.id):
            hours = list(_hours(history))
            found = [*hours, *_edits(history)]
            for neighbour in neighbourhood.of(history) if neighbourhood else ():
                found += _overlap(history, neighbour)
            tests[history] += len(found)
            candidates += [suspect for suspect in found if suspect.comparison.chance < 1]
            if target := history.job.target:
                hours_by_target[target] += hours
                jobs_by_target[target].append(history)
    for target, jobs in jobs_by_target.items():
        found = [*_target_hours(jobs, hours_by_target[target]), *_failing_target_hours(jobs)]
        tests.update(suspect.history for suspect in found)
        candidates += found
    return _discoveries(candidates, +tests)


def _discoveries(candidates: Sequence[Suspect], tests: Counter[JobHistory]) -> list[Suspect]:
    """Return the candidates that survive both corrections, given each job's number of tests."""
    chances = {each: each.comparison.chance * tests[each.history] for each in candidates}
    best = dict.fromkeys(tests, 1.0)
    for suspect, chance in chances.items():
        best[suspect.history] = min(best[suspect.history], chance)
    ordered = np.sort([*best.values()])
    rates = scipy.stats.false_discovery_control(ordered) if candidates else ordered
    limit = ordered[rates <= FALSE_DISCOVERY_RATE].max(initial=-1.0)
    return [suspect for suspect, chance in chances.items() if chance <= limit]


def _suspect(
    cause: Cause, selection: Selection, condition: str, condition_sql: str
) -> Iterator[Suspect]:
    """Compare the affected runs with the rest, if there are enough of both."""
    history, compared, affected = selection
    chosen, others = compared & affected, compared & ~affected
    if min(np.count_nonzero(chosen), np.count_nonzero(others)) >= MIN_RUNS:
        yield Suspect(
            history=history,
            cause=cause,
            comparison=compare(history.runs, chosen, others),
            affected=chosen,
            evidence=Evidence([selection], condition, condition_sql),
        )


def _hours(history: JobHistory) -> Iterator[Suspect]:
    """Compare each hour of the day at which a job has run with its other hours."""
    everything, zone = np.ones(len(history.runs), dtype=bool), history.runs.timezone
    for hour in np.unique(history.hours):
        yield from _suspect(
            Cause.HOUR,
            Selection(history, everything, history.hours == hour),
            f"between {hour:02}:00 and {hour:02}:59",
            f"hour(timezone({quote_literal(zone)}, scheduled_time)) = {hour}",
        )


def _edits(history: JobHistory) -> Iterator[Suspect]:
    """Compare the runs since each of a job's latest edits with those just before it."""
    runs = history.runs
    numbers, newest = np.arange(len(runs)), np.maximum.accumulate(runs.version)
    for first in (np.flatnonzero((np.diff(newest) > 0) & (newest[:-1] > 0)) + 1)[-_EDITS_MAX:]:
        version, is_after = int(newest[first]), numbers >= first
        day = format_local_day(int(runs.at_us[first]), runs.timezone, int(runs.at_us[-1]))
        is_near = np.abs(numbers - first + 0.5) < MIN_RUNS
        is_latest = is_after & (numbers >= len(runs) - MIN_RUNS)
        for suspect in _suspect(
            Cause.EDIT,
            Selection(history, numbers >= first - 4 * _LEVEL_RUNS, runs.version >= version),
            f"since version {version} of {day}",
            f"job_version >= {version}",
        ):
            # The trouble must have begun at the edit, and not be over.
            if all(
                compare(runs, after, is_near & ~is_after).looks_worse
                for after in (is_near & is_after, is_latest)
            ):
                yield suspect


def _overlap(history: JobHistory, neighbour: JobHistory) -> Iterator[Suspect]:
    """Compare the runs during which another job was running with the rest.

    A slow run overlaps more jobs by chance, so only the usual duration from its start counts.
    """
    runs, job, other = history.runs, history.job, neighbour.job
    length_us = max(1, history.usual_us)
    affected = neighbour.is_running(history.started_us[history.is_scheduled], length_us)
    compared = runs.at_us >= neighbour.complete_since_us
    name = other.name if other.namespace == job.namespace else f"{other.namespace}/{other.name}"
    for suspect in _suspect(
        Cause.NEIGHBOUR,
        Selection(history, compared, affected),
        f"when {name} is running",
        f"EXISTS (FROM runs WHERE job_id = {quote_literal(other.id)}\n"
        "        AND (is_success OR is_failure) AND completed_at > run.started_at\n"
        f"        AND started_at < run.started_at + to_microseconds({length_us}))",
    ):
        comparison = suspect.comparison
        if comparison.chance <= FALSE_DISCOVERY_RATE:
            shown = runs.only(compared)
            comparison = adjust(comparison, shown, affected[compared], _factors(suspect, neighbour))
        yield replace(suspect, comparison=comparison, neighbour=neighbour)


def _factors(suspect: Suspect, neighbour: JobHistory) -> list[np.ndarray]:
    """Return what else may explain a difference between a job's runs with and without another.

    Jobs with different targets may just share a busy weekday or month. For jobs with the same
    target, a trial is worthwhile even then.
    """
    history, compared, _ = suspect.evidence.selections[0]
    at_us = history.runs.at_us[compared]
    hours = hours_of_week(at_us, history.runs.timezone)
    if history.job.target and history.job.target == neighbour.job.target:
        return [hours % 24]
    return [hours % 24, hours // 24, np.arange(len(at_us)) // max(_LEVEL_RUNS, len(at_us) // 30)]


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
    history: JobHistory, comparison: Comparison, evidence: Evidence, subject: str
) -> Iterator[Suspect]:
    """Apply what other jobs show about a target at some hour to a daily job of that hour."""
    affected = history.hours == history.hours[-1]
    failing = min(comparison.failing, float(history.runs.failed[affected].mean()))
    if history.runs.failed[affected].sum() < MIN_FAILURES:
        comparison = replace(comparison, failing_chance=1.0)
    own = compare(history.runs, affected, ~affected)
    if (~affected).sum() < MIN_RUNS or own.looks_worse:
        yield Suspect(
            history=history,
            cause=Cause.TARGET,
            comparison=replace(comparison, failing=failing),
            affected=affected,
            evidence=evidence,
            subject=subject,
        )


def _target_hours(jobs: Sequence[JobHistory], hours: Sequence[Suspect]) -> Iterator[Suspect]:
    """Combine what a target's jobs show about an hour, each compared with its own other hours."""
    by_hour = defaultdict(list)
    for suspect in hours:
        by_hour[_utc_hour(suspect.history, suspect.affected)].append(suspect)
    for hour, daily in _daily_jobs(jobs).items():
        witnesses = by_hour[hour]
        worse = [witness for witness in witnesses if witness.comparison.chance < 1]
        if len(worse) < MIN_WITNESSES or 2 * len(worse) <= len(witnesses):
            continue
        chances = [
            (each.comparison.slow_chance, each.comparison.failing_chance) for each in witnesses
        ]
        slow_chance, failing_chance = scipy.stats.combine_pvalues(
            np.maximum(chances, 1e-300)
        ).pvalue
        typical = sorted(worse, key=lambda witness: witness.comparison.chance)[len(worse) // 2]
        pooled = replace(typical.comparison, slow_chance=slow_chance, failing_chance=failing_chance)
        for history in daily:
            other = typical.history.job
            subject = (
                f"{len(worse)} of {len(witnesses)} jobs that use {other.target} do worse at this "
                f"hour: {other.namespace}/{other.name}"
            )
            yield from _pooled(history, pooled, typical.evidence, subject)


def _failing_target_hours(jobs: Sequence[JobHistory]) -> Iterator[Suspect]:
    """Compare the failure rates of a target's daily jobs at one hour with those at the others."""
    by_hour = _daily_jobs(jobs)
    for hour, daily in by_hour.items():
        others = [history for other in by_hour.keys() - {hour} for history in by_hour[other]]
        if min(len(daily), len(others)) < MIN_FAILING_JOBS:
            continue
        rates, other_rates = (
            np.array([history.runs.failed.mean() for history in group]) for group in (daily, others)
        )
        comparison = Comparison(
            slower=1.0, failing=float(np.median(rates) - np.median(other_rates))
        )
        if not comparison.looks_worse:
            continue
        comparison = replace(comparison, failing_chance=chance_of_larger(rates, other_rates))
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
            yield from _pooled(history, comparison, evidence, subject)
