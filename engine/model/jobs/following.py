"""Followers: dependents without a schedule, which have the fire times of an upstream job.

A follower's spec holds a copy of those settings, so the scheduler treats it like any other job.
The entry that edits an upstream job also updates the copies.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from msgspec import structs

from engine.model.jobs.dependencies import DEPENDENCY_ALIASES, FIELD
from engine.model.jobs.job import Job, JobSpec
from engine.model.targets.heartbeat import period_of
from engine.timing.parse import MANUALLY, depends_on_job_id, is_reboot, schedule_of
from engine.timing.periods import SAMPLE_START_US, SAMPLE_US, Covers, repeated_period

_COPIED: Final = (
    *("schedule", "timezone", "dialect", "dst", "starts_us", "ends_us"),
    *("calendar", "on_closed", "schedule_seed"),
)
COPIED_FIELDS: Final = tuple(name.replace("_us", "_at") for name in _COPIED)
"""The fields of a job document that every follower takes from its upstream."""
_UNSCHEDULED: Final = JobSpec(name="-", schedule=MANUALLY)
_PERIOD_STARTS: Final = {
    "hour": "@hourly",
    "day": "@daily",
    "week": "0 0 * * MON",
    "month": "@monthly",
}


def can_be_followed(spec: JobSpec) -> bool:
    """Return whether a job's fire times are known ahead, unlike those of a boot or a ping."""
    is_relative = spec.runs_elsewhere and period_of(spec, schedule_of(spec.timing))
    return spec.has_schedule and not is_reboot(spec.schedule) and not is_relative


def inherited_fields(spec: JobSpec) -> tuple[str, ...]:
    """Return the fields of a job's document that only show the values of its upstream."""
    if not spec.follows_upstream:
        return ()
    return (*COPIED_FIELDS, "covers") if spec.inherits_covers else COPIED_FIELDS


def with_upstream_timing(spec: JobSpec, upstreams: Sequence[Job]) -> JobSpec:
    """Return a follower with the fire times of its upstream, and by default its `covers`.

    Of several jobs, it follows the one that fires least often, and among those the latest.
    """
    if not (scheduled := _ranked(upstreams)):
        return with_timing_of(spec, _UNSCHEDULED)
    source, timezone = scheduled[0], scheduled[0].spec.timezone
    covers = _rarest_covers(scheduled) if spec.inherits_covers else spec.covers
    if covers and repeated_period(covers, source.spec.timing, source.id):
        # It waits for all the runs of a period, from the moment at which the period is over.
        timing = structs.replace(
            _UNSCHEDULED, schedule=_PERIOD_STARTS[covers.unit], timezone=timezone
        )
    elif depends_on_job_id(source.spec.schedule):
        timing = structs.replace(source.spec, schedule_seed=source.spec.schedule_seed or source.id)
    else:
        timing = source.spec
    return structs.replace(with_timing_of(spec, timing), covers=covers)


def with_timing_of(spec: JobSpec, source: JobSpec) -> JobSpec:
    """Return a spec with the fire times of another."""
    values: dict[str, Any] = {name: getattr(source, name) for name in _COPIED}
    return structs.replace(spec, **values)


def _ranked(upstreams: Sequence[Job]) -> list[Job]:
    return sorted((job for job in upstreams if can_be_followed(job.spec)), key=_rank)


def _rarest_covers(ranked: Sequence[Job]) -> Covers | None:
    """Return the first `covers` among the jobs that fire least often."""
    rarest = (job for job in ranked if _rank(job)[0] == _rank(ranked[0])[0])
    return next((job.spec.covers for job in rarest if job.spec.covers), None)


def _rank(job: Job) -> tuple[int, int]:
    """Return how often a job fires, and a number that is lower the later in its day it does."""
    schedule = schedule_of(job.spec.timing._replace(starts_us=None, ends_us=None), job.id)
    days = job.dates._replace(covers=Covers.DAY, past_dating=())
    first_day = days.date_of(SAMPLE_START_US)
    start_us = days.first_time_of(first_day) - 1
    fires = schedule.count(start_us, start_us + SAMPLE_US)
    return fires, start_us - (schedule.next_after(start_us) or start_us)


def lacks_own_schedule(document: Mapping[str, Any]) -> bool:
    """Return whether a job document takes its fire times from the jobs that it depends on."""
    if not isinstance(document, Mapping):
        return False
    if document.get("schedule") in (None, ""):
        return any(document.get(name) for name in (FIELD, *DEPENDENCY_ALIASES))
    return document.get("follows_upstream") is True
