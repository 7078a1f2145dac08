"""Schedules as five fields of cron, whoever reads them."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from app.exporters.exporter import Unwritable
from app.importers.comparing import compared, fires_of
from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.job import Concurrency, Job
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect, canonical
from engine.timing.fields import DESCRIPTORS
from engine.timing.parse import REBOOT, Timing, is_reboot, schedule_of
from engine.timing.schedule import Every, Never, Once, Within
from engine.timing.union import CronUnion

_HOUR: Final = 60
_DAY: Final = 1440
_FIVE: Final = 5
_NAME: Final = re.compile(r"[A-Za-z]{3}(?![A-Za-z#])")
_SPECIAL: Final = re.compile("[LlWw#]")
_CALLED: Final = re.compile(r"cron\((.*)\)")


class Times(NamedTuple):
    """When a job starts, in the words of cron; and how that differs from what the job does."""

    cron: str
    timezone: str
    differs: tuple[str, ...]


def times_of(job: Job, dialect: Dialect, dst: DstPolicy, now: Instant) -> Times:
    """When a job starts, for a scheduler of this dialect.

    Raises:
        Unwritable: five fields cannot express its schedule, or it queues its runs.
    """
    spec = job.spec
    if spec.concurrency is Concurrency.QUEUE:
        raise Unwritable("concurrency: queue has no equivalent there")
    if is_reboot(spec.schedule):
        if dialect is not Dialect.DEBIAN:
            raise Unwritable(f"{REBOOT} has no equivalent there")
        differs = ("runs when the machine boots, not when Chronos starts", *_unsupported(job))
        return Times(REBOOT, spec.timezone, differs)
    schedule = schedule_of(spec.timing, job.id)
    inner = schedule.schedule if isinstance(schedule, Within) else schedule
    if isinstance(inner, CronUnion):
        raise Unwritable("it has several schedules, and only one can be written there")
    if isinstance(inner, Every):
        cron, timezone = _by_period(inner), "UTC"
    else:
        if isinstance(inner, Once | Never):
            raise Unwritable(f"{spec.schedule} does not come again")
        cron, timezone = _by_fields(job), spec.timezone
    try:
        there = schedule_of(Timing(text=cron, timezone=timezone, dialect=dialect, dst=dst))
    except InvalidDocument as error:
        raise Unwritable(f"{spec.schedule}: {error.problems[0].reason}") from None
    how = compared(schedule, fires_of(there), spec.timezone, now).how
    return Times(cron, timezone, (*([f"the job {how}"] if how else []), *_unsupported(job)))


def _unsupported(job: Job) -> list[str]:
    """A note for each field of the job that cron does not have."""
    spec = job.spec
    beside = {
        "window": spec.window_us,
        "calendar": spec.calendar,
        "dependencies": spec.dependencies,
        "semaphores": spec.semaphores,
        "region_config": spec.region_config,
    }
    return [f"{name} is not known there" for name, value in beside.items() if value]


def _by_fields(job: Job) -> str:
    """An expression of any dialect in Debian's grammar, with what is drawn for the job."""
    text = job.spec.schedule.strip()
    text = _CALLED.sub(r"\1", DESCRIPTORS.get(text.lower(), text))
    fields = canonical(job.spec.dialect, text, job.id).split()
    if len(fields) > _FIVE:
        second, *fields = fields
        if second != "0" or len(fields) > _FIVE:
            raise Unwritable(f"{text} has seconds or years, which cron does not know")
    cron = " ".join(fields)
    if _SPECIAL.search(_NAME.sub("", cron)):
        raise Unwritable(f"{text} has L, W or #, which cron does not know")
    return cron


def _by_period(every: Every) -> str:
    """A period that divides an hour or a day, on the clock of UTC."""
    period, rest = divmod(every.period_us, 60 * SECOND_US)
    start = every.phase_us // SECOND_US // 60
    if not rest and _HOUR % period == 0:
        return f"{start}-59/{period} * * * *" if period > 1 else "* * * * *"
    if not rest and _DAY % period == 0 and period % _HOUR == 0:
        hour, minute = divmod(start, _HOUR)
        hours = f"{hour}-23/{period // _HOUR}" if period < _DAY else hour
        return f"{minute} {hours} * * *"
    raise Unwritable("its period divides no hour and no day")
