"""Generates the demo's synthetic run history.

The generator is pure and seeded, so the same end time always gives the same runs. Each job has its
own random stream.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import numpy as np

from analytics.demo import facts
from analytics.demo.facts import DemoJob
from analytics.stats.arrays import Bools, Floats, Ints
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.ids import Instant
from engine.model.runs.execution import Status
from engine.model.runs.finished_run import FinishedRun

_MINUTES_A_DAY: Final = 1440
_EPOCH_WEEKDAY: Final = 3  # 1970-01-01 was a Thursday; 0 is Monday
_SATURDAY: Final = 5
_GENERIC_ERROR: Final = "HTTP 500: Internal Server Error"


def synthetic_history(end_us: Instant, days: int = facts.DAYS) -> list[FinishedRun]:
    """Generate the runs of the demo's history, ordered by fire time.

    Args:
        end_us: midnight UTC after the last day of the history.
        days: how many of the last days to return. This does not move day 0.
    """
    namespaces = {job.name: facts.NAMESPACE for job in facts.JOBS}
    return _history(namespaces, end_us // DAY_US - facts.DAYS, days)


def company_history(
    namespaces: Mapping[str, str], until_us: Instant, days: int = facts.DAYS
) -> list[FinishedRun]:
    """Generate the demo company's runs that ended by `until_us`, ordered by fire time.

    Args:
        namespaces: the namespace of each job to generate runs for, by job name.
        until_us: the end of the history. Its day is the last of the 90.
        days: how many days before that day to return. This does not move day 0.
    """
    runs = _history(namespaces, _company_first_day(until_us), days + 1)
    return [run for run in runs if run.completed_us <= until_us]


def current_duration_s(job: DemoJob, now_us: Instant) -> float:
    """Return a company job's usual duration at the end of a history that ends at `now_us`."""
    day, minute = _fires(job)
    median, _, _ = _planted_parameters(job, day, minute, _company_first_day(now_us))
    return float(np.median(median[day == facts.DAYS - 1]))


def _company_first_day(until_us: Instant) -> int:
    return until_us // DAY_US + 1 - facts.DAYS


def _history(namespaces: Mapping[str, str], first_day: int, days: int) -> list[FinishedRun]:
    runs = [
        run
        for number, job in enumerate(facts.COMPANY_JOBS)
        if job.name in namespaces
        for run in _runs_of(job, namespaces[job.name], number, first_day, facts.DAYS - days)
    ]
    runs.sort(key=lambda run: (run.scheduled_us, run.name))
    return runs


def _runs_of(
    job: DemoJob, namespace: str, number: int, first_day: int, skipped: int
) -> list[FinishedRun]:
    day, minute = _fires(job)
    random = np.random.default_rng([facts.SEED, number])
    median, lateness, failing = _planted_parameters(job, day, minute, first_day)
    duration_s = median * np.exp(facts.SPREAD * random.standard_normal(len(day)))
    late_s = lateness + random.exponential(facts.LATENESS_S, len(day))
    failed = random.random(len(day)) < failing
    attempts = np.where(failed, job.attempts, 1)
    if job is facts.TRANSIENT:
        failed &= random.random(len(day)) >= facts.TRANSIENT_RECOVERY
    success_code = 0 if job in facts.COMMANDS else 200
    scheduled = ((first_day + day) * _MINUTES_A_DAY + minute) * MINUTE_US
    started = scheduled + np.asarray(late_s * 1e6, dtype=np.int64)
    completed = started + np.asarray(duration_s * 1e6, dtype=np.int64)
    errors = _error_messages(job, failing)
    return [
        FinishedRun(
            namespace=namespace,
            name=job.name,
            scheduled_us=int(scheduled[index]),
            started_us=int(started[index]),
            completed_us=int(completed[index]),
            status=Status.FAILED if failed[index] else Status.SUCCESS,
            attempts=int(attempts[index]),
            status_code=_status_code(errors[index]) if failed[index] else success_code,
            error=errors[index] if failed[index] else "",
        )
        for index in np.flatnonzero((day >= skipped) & _runs_on(job, first_day + day))
    ]


def _fires(job: DemoJob) -> tuple[Ints, Ints]:
    """Return the day and the minute of the day of each of a demo job's fire times."""
    minutes, hours = (
        _expand_cron_field(text, size)
        for text, size in zip(job.schedule.split(), (60, 24), strict=False)
    )
    daily = np.array([hour * 60 + minute for hour in hours for minute in minutes], dtype=np.int64)
    day = np.repeat(np.arange(facts.DAYS, dtype=np.int64), len(daily))
    return day, np.tile(daily, facts.DAYS)


def _runs_on(job: DemoJob, epoch_day: Ints) -> Bools:
    weekdays = _expand_cron_field(job.schedule.split()[-1], 7)
    return np.isin((epoch_day + _EPOCH_WEEKDAY + 1) % 7, weekdays)


def _expand_cron_field(text: str, size: int) -> list[int]:
    """Expand one cron field into its values. Supports only the syntax that demo jobs use."""
    if text.startswith("*"):
        return list(range(0, size, int(text[2:] or 1)))
    return [int(part) for part in text.split(",")]


def _planted_parameters(
    job: DemoJob, day: Ints, minute: Ints, first_day: int
) -> tuple[Floats, Floats, Floats]:
    """Return the median duration, start delay and failure probability for each fire time."""
    median = np.full(len(day), job.duration_s)
    lateness = np.zeros(len(day))
    failing = np.full(len(day), facts.FAILURE_SHARE)
    hour = minute // 60
    if job is facts.BEST_HOUR:
        for planted_hour, duration_s, share in (
            (facts.GOOD_HOUR, facts.GOOD_DURATION_S, facts.GOOD_FAILURE_SHARE),
            (facts.BAD_HOUR, facts.BAD_DURATION_S, facts.BAD_FAILURE_SHARE),
        ):
            median[hour == planted_hour], failing[hour == planted_hour] = duration_s, share
    elif job in facts.HERD:
        together = hour == facts.HERD_HOUR
        median[together] *= facts.HERD_FACTOR
        lateness[together] = facts.HERD_LATENESS_STEP_S * (facts.HERD.index(job) + 1)
    elif job is facts.DRIFT:
        grown = np.maximum(0, day - facts.DRIFT_FROM_DAY)
        median *= (1 + facts.DRIFT_A_DAY) ** grown
    elif job in (facts.CAUSE, facts.DEPENDENT):
        failing[_in_outage(day, minute)] = 1.0
    elif job is facts.WEEKEND:
        median[_is_weekend(first_day + day)] *= facts.WEEKEND_FACTOR
    elif job is facts.FAILING_HOUR:
        failing[hour == facts.FAILING_HOUR_AT] = facts.FAILING_HOUR_SHARE
    elif job is facts.SLOW_HOUR:
        median[hour == facts.SLOW_HOUR_AT] *= facts.SLOW_HOUR_FACTOR
    elif job is facts.CONFLICT:
        median[_runs_on(facts.NEIGHBOUR, first_day + day)] *= facts.CONFLICT_FACTOR
    elif job is facts.TRANSIENT:
        failing[:] = facts.TRANSIENT_SHARE
    elif job is facts.PERMANENT:
        failing[:] = facts.PERMANENT_SHARE
    elif job in facts.COMMANDS:
        failing[:] = 0.0
    return median, lateness, failing


def _in_outage(day: Ints, minute: Ints) -> Bools:
    minutes = day * _MINUTES_A_DAY + minute
    down = np.zeros(len(minutes), dtype=np.bool_)
    for on, since, length in facts.OUTAGES:
        first = on * _MINUTES_A_DAY + since
        down |= (minutes >= first) & (minutes < first + length)
    return down


def _is_weekend(epoch_day: Ints) -> Bools:
    return np.asarray((epoch_day + _EPOCH_WEEKDAY) % 7 >= _SATURDAY, dtype=np.bool_)


def _error_messages(job: DemoJob, failing: Floats) -> list[str]:
    """Return the error message that a failure at each fire time would have."""
    planted = facts.CAUSE_ERROR if job in (facts.CAUSE, facts.DEPENDENT) else None
    return [planted if planted and chance >= 1 else _GENERIC_ERROR for chance in failing]


def _status_code(error: str) -> int:
    """Return the HTTP status code in an error message, or 0 if there is none."""
    return int(error[5:8]) if error.startswith("HTTP ") else 0
