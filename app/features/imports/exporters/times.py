"""Converts job schedules to five-field cron expressions for other schedulers."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from app.features.imports.exporters.exporter import UnsupportedByFormat
from app.features.imports.importers.schedule_comparison import compare_fire_times, fires_of
from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.job import Concurrency, Job
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect, canonical
from engine.timing.fields import DESCRIPTORS
from engine.timing.parse import REBOOT, Timing, has_fixed_start, is_reboot, schedule_of
from engine.timing.schedule import BoundedSchedule, Every, Never, Once
from engine.timing.union import CronUnion

_HOUR: Final = 60
_DAY: Final = 1440
_CRON_FIELDS: Final = 5
_NAME: Final = re.compile(r"[A-Za-z]{3}(?![A-Za-z#])")
_SPECIAL: Final = re.compile("[LlWw#]")
_AWS_CRON_WRAPPER: Final = re.compile(r"cron\((.*)\)")


class CronSchedule(NamedTuple):
    """A job's schedule as a cron expression, with notes on how the two behave differently."""

    cron: str
    timezone: str
    differs: tuple[str, ...]


def cron_schedule_for(job: Job, dialect: Dialect, dst: DstPolicy, now: Instant) -> CronSchedule:
    """Convert a job's schedule to a cron expression for a scheduler of the given dialect.

    Raises:
        UnsupportedByFormat: five fields cannot express the schedule, or the job queues its runs.
    """
    spec = job.spec
    if spec.concurrency is Concurrency.QUEUE:
        raise UnsupportedByFormat(
            "the job's setting concurrency: queue has no equivalent in the export format"
        )
    if is_reboot(spec.schedule):
        if dialect is not Dialect.DEBIAN:
            raise UnsupportedByFormat(f"{REBOOT} has no equivalent in the export format")
        differs = ("runs when the machine boots, not when Chronos starts", *_unsupported(job))
        return CronSchedule(REBOOT, spec.timezone, differs)
    if has_fixed_start(spec.schedule):
        raise UnsupportedByFormat("the export format has no intervals with a fixed start")
    schedule = schedule_of(spec.timing, job.id)
    inner = schedule.schedule if isinstance(schedule, BoundedSchedule) else schedule
    if isinstance(inner, CronUnion):
        raise UnsupportedByFormat(
            "the job has several schedules, but the export format allows only one"
        )
    if isinstance(inner, Every):
        cron, timezone = _by_period(inner), "UTC"
    else:
        if isinstance(inner, Once | Never):
            raise UnsupportedByFormat(f"{spec.schedule} is not a recurring schedule")
        cron, timezone = _by_fields(job), spec.timezone
    try:
        exported = schedule_of(Timing(text=cron, timezone=timezone, dialect=dialect, dst=dst))
    except InvalidDocument as error:
        raise UnsupportedByFormat(f"{spec.schedule}: {error.problems[0].reason}") from None
    difference = compare_fire_times(schedule, fires_of(exported), spec.timezone, now).difference
    return CronSchedule(
        cron, timezone, (*([f"the job {difference}"] if difference else []), *_unsupported(job))
    )


def _unsupported(job: Job) -> list[str]:
    """Return a note for each job field that is set but has no equivalent in cron."""
    spec = job.spec
    beside = {
        "window": spec.window_us,
        "ends_at": spec.ends_us,
        "calendar": spec.calendar,
        "covers": spec.covers,
        "dependencies": spec.dependencies,
        "inputs": spec.inputs,
        "${{ ... }}": spec.has_expressions,
        "semaphores": spec.semaphores,
        "success_condition": spec.success_condition,
        "metrics": spec.metrics,
        "mail_output": "@" in str(spec.mail_output),
        "region_config": spec.region_config,
    }
    return [
        f"{name} is not supported by the export format" for name, value in beside.items() if value
    ]


def _by_fields(job: Job) -> str:
    """Convert a job's cron expression to Debian's syntax, resolving its hashed values."""
    text = job.spec.schedule.strip()
    text = _AWS_CRON_WRAPPER.sub(r"\1", DESCRIPTORS.get(text.lower(), text))
    fields = canonical(job.spec.dialect, text, job.spec.schedule_seed or job.id).split()
    if len(fields) > _CRON_FIELDS:
        second, *fields = fields
        if second != "0" or len(fields) > _CRON_FIELDS:
            raise UnsupportedByFormat(
                f"{text} has a seconds or years field, which cron does not support"
            )
    cron = " ".join(fields)
    if _SPECIAL.search(_NAME.sub("", cron)):
        raise UnsupportedByFormat(f"{text} uses L, W or #, which cron does not support")
    return cron


def _by_period(every: Every) -> str:
    """Convert an interval that evenly divides an hour or a day to a cron expression in UTC."""
    period, remainder = divmod(every.period_us, 60 * SECOND_US)
    start = every.phase_us // SECOND_US // 60
    if not remainder and _HOUR % period == 0:
        return f"{start}-59/{period} * * * *" if period > 1 else "* * * * *"
    if not remainder and _DAY % period == 0 and period % _HOUR == 0:
        hour, minute = divmod(start, _HOUR)
        hours = f"{hour}-23/{period // _HOUR}" if period < _DAY else hour
        return f"{minute} {hours} * * *"
    raise UnsupportedByFormat(
        "the job's interval does not evenly divide an hour or a day, so cron cannot express it"
    )
