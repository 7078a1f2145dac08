"""Checks a job's `covers`, and finds the period of a run and the upstream work for that period."""

from __future__ import annotations

import re
from datetime import timedelta
from typing import Final

from msgspec import json

from engine.core.ids import Instant
from engine.model.jobs.job import Job, JobSpec
from engine.model.runs.context import RunContext
from engine.model.runs.inputs import run_values_read
from engine.model.validation.document_model import Problems
from engine.timing.closures import ClosedRule
from engine.timing.parse import schedule_of
from engine.timing.periods import Covers, Dates, last_day_of, repeated_period
from engine.timing.schedule import Span

_DATE_VALUES: Final = frozenset(
    {
        *("date", "period", "scheduled_time", "upstream"),
        *("original_date", "original_time", "previous_date", "previous_time"),
    }
)
_DATE_NAMES: Final = re.compile(rb"CHRONOS_(DATE|PERIOD_|SCHEDULED_TIME)")


def check_one_run_each(spec: JobSpec, covers: Covers, key: str, problems: Problems) -> None:
    """Check that a job's valid schedule gives each period exactly one run."""
    if period := repeated_period(covers, spec.timing, key):
        reason = f"the schedule fires more than once for one {covers.unit}, as for {period.date}"
        hint = f"use a schedule that fires once per {covers.unit}, or cover a shorter period"
        problems.add("covers", reason, hint)
    if not spec.calendar or spec.on_closed is ClosedRule.SKIP:
        return
    if covers.unit in ("hour", "day"):
        reason = f"a moved run would merge with the run for another {covers.unit}"
        problems.add("on_closed", reason, "use skip, or remove covers")
    elif spec.on_closed is ClosedRule.PREVIOUS:
        reason = f"a run could move into the {covers.unit} that it covers"
        problems.add("on_closed", reason, "use next or skip, or remove covers")


def dates_of_run(job: Job, context: RunContext | None) -> Dates:
    """Return how a run gets its date and period. A step has those of its workflow."""
    if context and context.covers:
        return Dates(context.covers, context.timezone)
    if context and context.timezone and not job.dates.covers_at(context.fire_us):
        return Dates(None, context.timezone)
    return job.dates


def needed_times(job: Job, fire_us: Instant, original_us: Instant, upstream: Job) -> Span | None:
    """Return the range of an upstream job's fire times whose work makes up a job's period.

    The range does not depend on the upstream's time of day, so it survives an edit of that.
    Return None if the job needs only the upstream's latest fire time.
    """
    covers, period = job.dates.covers_at(fire_us), job.dates.period_of(fire_us, original_us)
    if covers is None or period is None or not upstream.spec.has_schedule:
        return None
    start_us, end_us, first_day = period
    part = upstream.dates.covers_on(first_day)
    if part is None:
        fires = schedule_of(upstream.spec.timing, upstream.id).count(start_us - 1, end_us - 1)
        return (start_us, end_us) if fires > 1 else None
    if part is Covers.PREVIOUS_HOUR:
        return upstream.dates.first_time_from(start_us), upstream.dates.first_time_from(end_us)
    if covers.longest_us < part.longest_us:
        return None
    # Dates are matched instead of instants, because the two time zones may differ.
    last_day = last_day_of(covers, first_day)
    if (latest := upstream.dates.covers_on(last_day)) and latest.unit == covers.unit:
        # One run has the whole period, even if an edit left shorter ones at its beginning.
        return upstream.dates.times_of(last_day, last_day)
    if (covers.unit, part.unit) == ("month", "week"):  # a month needs the weeks that end in it
        last_day -= timedelta(days=6)
    return upstream.dates.times_of(first_day, last_day)


def uses_date(spec: JobSpec) -> bool:
    """Return whether a job shows any sign of working on the date of its run, not on today's."""
    if spec.covers or spec.report:
        return True
    reads_date = any(path[0] in _DATE_VALUES for path in run_values_read(spec))
    return reads_date or _DATE_NAMES.search(json.encode((spec.target, spec.steps))) is not None
