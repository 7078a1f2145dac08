"""Moves a run across midnight. Only a job with `covers` can, because its period stays the same."""

from __future__ import annotations

import re
from typing import Final

import orjson
from msgspec import structs

from engine.core.clock import DAY_US, HOUR_US
from engine.core.ids import Instant
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.job_document import job_document
from engine.state.job_graph import with_followers
from engine.state.view import View
from engine.timing.periods import Covers, Dates
from engine.timing.shift import moved_to_other_day

CHECKED_FIRES: Final = 40
CHECKED_US: Final = 400 * DAY_US
DISTANCE_MAX_US: Final = 13 * HOUR_US
_FIRE_DATE: Final = re.compile(rb"\brun\.(date|scheduled_time)\b")


def crossing_obstacle(view: View, job: Job) -> str:
    """Return why a job must stay on its side of midnight, as a clause about "they", or ""."""
    if not job.spec.covers:
        return "they have no covers, so their date would change"
    chain = with_followers(view, job)
    ids = {each.id for each in chain}
    linked = [
        other
        for each in chain
        for other in (*view.waited_for_by(each.id), *map(view.job, each.spec.depends_on))
    ]
    is_closed = all(other and other.id in ids for other in linked)
    if (
        job.spec.calendar
        or not is_closed
        or not all(each.spec.inherits_covers for each in chain[1:])
    ):
        return "a calendar or a dependency ties them to their date"
    if any(_FIRE_DATE.search(orjson.dumps(job_document(each))) for each in chain):
        return "they read run.date or run.scheduled_time, whose date would change"
    return ""


def across_midnight(spec: JobSpec, seconds: int) -> JobSpec | None:
    """Return a spec that fires on the day before or after. `period_pairs` must still confirm it.

    `previous-day` never becomes `day`, because the run would start before its data is complete.
    """
    timing = moved_to_other_day(spec.timing, seconds)
    if timing is None:
        return None
    covers = Covers.PREVIOUS_DAY if spec.covers is Covers.DAY and seconds > 0 else spec.covers
    return structs.replace(spec, schedule=timing.text, covers=covers)


def period_pairs(
    view: View, job: Job, new: JobSpec, now_us: Instant
) -> list[tuple[Instant, Instant]] | None:
    """Return the coming fire times with their new ones, or None unless their periods are equal."""
    old_fires = view.fires(job).between(now_us, now_us + CHECKED_US, CHECKED_FIRES)
    if not old_fires:
        return None
    since_us, until_us = old_fires[0] - DISTANCE_MAX_US, old_fires[-1] + DISTANCE_MAX_US
    new_fires = view.fires_of(new, job.id).between(since_us, until_us, CHECKED_FIRES)
    before, after = (Dates(spec.covers, spec.timezone) for spec in (job.spec, new))
    new_periods = [*map(after.period_of, new_fires[: len(old_fires)])]
    if [*map(before.period_of, old_fires)] != new_periods:
        return None
    return [*zip(old_fires, new_fires, strict=False)]
