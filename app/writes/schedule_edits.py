"""Decides what an edit of a job's schedule means for the current day, and tells the user."""

from __future__ import annotations

from datetime import date, datetime
from typing import Final
from zoneinfo import ZoneInfo

from msgspec import structs

from app.writes.policies import warn
from engine.core.clock import DAY_US, FOREVER_US, to_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.jobs.canary import Handover
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import Job, JobSpec, unsaved_job
from engine.state.view import View
from engine.timing.moves import day_start
from engine.timing.originals import original_time
from engine.timing.periods import Covers, Dates, PastDating
from engine.timing.zones import find_zone

PAST_DATING_MAX: Final = 8
"""How many earlier time zones and values of `covers` a job remembers."""
COMPARED_FIRES: Final = 60
"""How many of a job's coming periods are looked up in its new schedule."""


def schedule_handover(
    view: View, job: Job, spec: JobSpec, now_us: Instant, *, is_move: bool = False
) -> Handover | None:
    """Return how a job moves to another schedule, zone or `covers`; None if it starts afresh.

    With `is_move`, the edit keeps all periods, so only a run that starts at once is reported.

    Raises:
        InvalidDocument: the job's next period would be due before its latest one.
    """
    is_retimed = job.spec.timing != spec.timing
    # Regions share a job's schedule, but not its past.
    is_shared = spec.region_config or view.locator.other_runners(job)
    if is_shared or spec.runs_elsewhere:
        return None
    if bool(spec.covers) != bool(job.spec.covers):
        _warn_about_shifted_dates(view, job, spec, now_us)
    if is_retimed and job.spec.covers and spec.covers and not spec.follows_upstream:
        _warn_about_dropped_periods(view, job, spec)
    # An edit that adds `covers` says what the earlier runs have covered too.
    former = job.spec.covers or spec.covers
    if former and (is_retimed or former is not spec.covers):
        return _period_handover(view, job, spec, former, now_us, is_move=is_move)
    return _dropped_day(view, job, spec, now_us) if is_retimed else None


def _warn_about_dropped_periods(view: View, job: Job, spec: JobSpec) -> None:
    if day := first_dropped_date(view, job, spec):
        reason = f"the new schedule leaves some periods without a run, such as {day}"
        hint = "to make up for them later, restore the schedule and repair with --which incomplete"
        warn(spec, Problem("schedule", reason, hint))


def _warn_about_shifted_dates(view: View, job: Job, spec: JobSpec, now_us: Instant) -> None:
    """Say which date a job gets next, if gaining or losing `covers` changes that."""
    next_us = view.fires_of(spec, job.id).next_after(now_us)
    if next_us is None or view.last_run(job.id) is None:
        return
    before, after = (
        Dates(each.covers, spec.timezone).date_of(next_us) for each in (job.spec, spec)
    )
    if before == after:
        return
    reason = f"the next run gets the date {after} instead of {before}"
    if spec.covers:
        hint = "its earlier runs now count for the periods before their fire times too"
    else:
        reason = f"it loses covers: {job.spec.covers}, so {reason}"
        hint = f"write covers again, or {before} gets no run"
    warn(spec, Problem("covers", reason, hint))


def first_dropped_date(view: View, job: Job, spec: JobSpec) -> date | None:
    """Return a coming date that has a run under a job's schedule, and none after an edit."""
    schedule, edited = view.fires_of(spec, job.id), unsaved_job(spec, job_id=job.id)
    # The handover decides on the period that is pending.
    after_us = max(view.now_us, view.next_us(job.id) or 0) if spec.has_schedule else view.now_us
    for fire_us in view.fires(job).between(after_us, FOREVER_US, COMPARED_FIRES):
        original_us = view.original_time(job, fire_us)
        day = job.dates.date_of(fire_us, original_us)
        times = needed_times(job, fire_us, original_us, edited) if spec.covers else None
        start_us, end_us = times or edited.dates.times_of(day, day)
        if not schedule.count(start_us - 1, end_us - 1):
            return day
    return None


def first_undecided_fire(
    view: View, job: Job, fire_us: Instant | None, now_us: Instant
) -> Instant | None:
    """Return the fire time with which a disabled job goes on, so that no period runs twice."""
    if fire_us is None or not (job.spec.covers and job.stopped_before_us):
        return fire_us
    position_of = job.dates.position_of
    is_current = position_of(fire_us) == position_of(now_us)
    if is_current and position_of(fire_us) < position_of(job.stopped_before_us):
        return view.fires(job).next_after(fire_us)
    return fire_us


def _period_handover(
    view: View, job: Job, spec: JobSpec, former: Covers, now_us: Instant, *, is_move: bool
) -> Handover | None:
    """Continue with the first period that is undecided, even if its new time has passed."""
    pending_us = view.next_us(job.id)
    undecided_us = pending_us or job.stopped_before_us
    if not undecided_us:
        return None
    covers = spec.covers
    before, after = job.dates._replace(covers=former), Dates(covers, spec.timezone)
    latest_us = _latest_decided_fire(view, job, before, undecided_us)
    has_run = bool(latest_us > job.created_at or view.last_run(job.id) or view.is_busy(job.id))
    past_dating = job.past_dating
    # Settings under which the job never fired date no work.
    has_dated_work = has_run and all(past.until_us < latest_us for past in past_dating)
    if has_dated_work and (spec.timezone, covers) != (job.spec.timezone, former):
        past_dating = (*past_dating, PastDating(latest_us, job.spec.timezone, former))
        past_dating = past_dating[-PAST_DATING_MAX:]
    handover = Handover(
        pending_us=pending_us,
        next_us=None,
        past=(),
        pinned=(),
        past_dating=past_dating,
        decided_us=latest_us if has_run else 0,
    )
    schedule = view.fires_of(spec, job.id)
    edited = structs.replace(job, spec=spec, past_dating=past_dating)
    # A disabled job owes no period, and periods of another length cannot be continued.
    if pending_us is None or covers is None or covers.unit != former.unit:
        next_us = schedule.next_after(min(now_us, (pending_us or now_us + 1) - 1))
        if pending_us and covers:
            _describe_next_period(view, edited, handover.decided_us, next_us, now_us)
        return structs.replace(handover, next_us=next_us)
    owed = before.position_of(pending_us, view.original_time(job, pending_us))
    decided = before.position_of(latest_us, view.original_time(job, latest_us)) if has_run else 0
    # The new time of the owed period can be earlier by that period, and by a change of time zone.
    next_us = schedule.next_after(min(now_us, pending_us) - covers.longest_us - 2 * DAY_US)
    while next_us is not None:
        position = after.position_of(next_us, original_time(schedule, next_us))
        if position > decided and (next_us > now_us or position >= owed):
            break
        next_us = schedule.next_after(next_us)
    if next_us is not None and has_run and next_us <= latest_us:
        reason = "would make the next period due before the run for the previous one"
        if covers is not former:
            raise InvalidDocument(
                [Problem("covers", reason, "also move it to a later time of day")]
            )
        hint = "move the time of day and the time zone in two edits, with a run between them"
        raise InvalidDocument([Problem("timezone", reason, hint)])
    starts_now = next_us is not None and next_us <= now_us
    if starts_now or not is_move:
        _describe_next_period(view, edited, handover.decided_us, next_us, now_us)
    return structs.replace(handover, next_us=next_us)


def _latest_decided_fire(view: View, job: Job, dates: Dates, undecided_us: Instant) -> Instant:
    """Return the fire time of a job's latest decided period, which may be of a former schedule."""
    fire_us = view.fires(job).last_before(undecided_us) or 0
    if not job.decided_us:
        return fire_us
    position = dates._replace(past_dating=()).position_of(fire_us, view.original_time(job, fire_us))
    has_fired_since_edit = position > dates.position_of(job.decided_us)
    return fire_us if has_fired_since_edit else job.decided_us


def _describe_next_period(
    view: View, job: Job, latest_us: Instant, next_us: Instant | None, now_us: Instant
) -> None:
    if next_us is None or job.spec.follows_upstream:
        return
    when = "now" if next_us <= now_us else f"at {_local(job.spec, next_us):%Y-%m-%d %H:%M %Z}"
    reason = f"the next run is for {job.dates.date_of(next_us)}, and starts {when}"
    latest, period = (
        job.dates.period_of(latest_us) if latest_us else None,
        job.dates.period_of(next_us),
    )
    hint = "it continues where the latest run ended" if latest else "it is the job's first"
    if latest and period and latest.end_us != period.start_us:
        # The old and the new periods do not meet, as after a change of the time zone.
        first, last = (_local(job.spec, at) for at in sorted((latest.end_us, period.start_us)))
        effect = "gets no run" if latest.end_us < period.start_us else "is covered twice"
        hint = f"the time from {first:%Y-%m-%d %H:%M} to {last:%Y-%m-%d %H:%M} {effect}"
    if followers := sum(other.spec.follows_upstream for other in view.waited_for_by(job.id)):
        hint += f", and dependents without a schedule ({followers}) move with it"
    warn(job.spec, Problem("schedule", reason, hint))


def _dropped_day(view: View, job: Job, spec: JobSpec, now_us: Instant) -> Handover | None:
    """Warn if a daily job runs twice today or not at all, and record the latter as missed."""
    pending_us = view.next_us(job.id)
    if pending_us is None or pending_us <= now_us or view.last_run(job.id) is None:
        return None
    old, new = _daily_time(view, job, job.spec, now_us), _daily_time(view, job, spec, now_us)
    if old is None or new is None:
        return None
    if job.created_at < old <= now_us < new:
        reason = f"it was due today at {_local(job.spec, old):%H:%M %Z}, and runs again at "
        reason += f"{_local(spec, new):%H:%M %Z}"
        warn(spec, Problem("schedule", reason, "set starts_at to begin tomorrow, or set covers"))
    if not new <= now_us < old:
        return None
    local = _local(spec, new)
    reason = f"today's run moves to {local:%H:%M %Z}, which has passed, and is recorded as missed"
    hint = f"to run it: chronosctl job run {spec.namespace}/{spec.name} --date {local:%Y-%m-%d}"
    warn(spec, Problem("schedule", reason, hint))
    next_us = view.fires_of(spec, job.id).next_after(now_us)
    return Handover(
        pending_us=pending_us, next_us=next_us, past=(), pinned=(), missed=((new, new),)
    )


def _daily_time(view: View, job: Job, spec: JobSpec, now_us: Instant) -> Instant | None:
    """Return a spec's only fire time on the job's current day, if it has exactly one."""
    zone = find_zone(job.spec.timezone)
    start_us, end_us = day_start(zone, now_us), day_start(zone, now_us, 1)
    fires = view.fires_of(spec, job.id).between(start_us - 1, end_us - 1, 2)
    return fires[0] if len(fires) == 1 else None


def _local(spec: JobSpec, at_us: Instant) -> datetime:
    return to_datetime(at_us).astimezone(ZoneInfo(spec.timezone))
