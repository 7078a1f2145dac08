"""Computes the fire times that a command carries: the next ones, and those an edit skips.

They are computed before the command is proposed, from the current state and the Raft log's time.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from app.writes.policies import add_warning
from app.writes.schedule_edits import first_undecided_fire, schedule_handover
from engine.core.clock import MINUTE_US, rfc3339
from engine.core.english import abridged_list
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.federation.turns import ASSIGNED_TO
from engine.model.jobs.canary import Handover
from engine.model.jobs.job import AfterLastRun, Job, JobSpec
from engine.model.runs.reason import Reason
from engine.model.targets.heartbeat import period_of
from engine.model.validation.hints import one_of
from engine.raft.store import Store
from engine.scheduler.planner import skip_through
from engine.state.messages.executions import Skip
from engine.timing.closures import Closures
from engine.timing.parse import is_reboot, schedule_of
from engine.timing.schedule import Once

REQUEST_DELAY_US_MAX: Final = MINUTE_US
"""A new one-time job still runs this long after its time, because a request can be delayed."""

_NAMED_MAX: Final = 10
_MISSED: Final = "runs that move into the past are recorded as missed, so backfill them"
_LATE: Final = "runs that move into the past are due at once"
_KEPT: Final = "runs that already took place early are not repeated"
_MOVED: Final = "the next run changes"


class FireTimes:
    """Computes the fire times of jobs and job specs, taking their calendars into account."""

    def __init__(self, store: Store):
        self._store = store

    def calendar_version(self, spec: JobSpec) -> int:
        """Return the version of a job spec's calendar. Read it before computing fire times."""
        calendar = self._store.view.calendar(spec.calendar) if spec.calendar else None
        return calendar.version if calendar else 0

    def next(self, spec: JobSpec, job: str) -> Instant | None:
        """Return a job spec's next fire time. A heartbeat with a period gets a full period first.

        Raises:
            InvalidDocument: the job's calendar does not exist, or leaves it no fire time.
        """
        view = self._store.view
        if spec.calendar and view.calendar(spec.calendar) is None:
            names = [calendar.name for calendar in view.calendars()]
            hint = (
                one_of(spec.calendar, names)
                if names
                else "create it with chronosctl config calendar apply -f FILE"
            )
            reason = f"there is no calendar {spec.calendar}"
            raise InvalidDocument([Problem("calendar", reason, hint)])
        schedule, now = view.fires_of(spec, job), self._store.now_us()
        fire = schedule.next_after(now)
        if fire is None and spec.calendar and schedule_of(spec.timing, job).next_after(0):
            reason = (
                f"the calendar {spec.calendar} leaves the job no fire time in the next fifty years"
            )
            raise InvalidDocument(
                [Problem("calendar", reason, "set on_closed: next, or use another calendar")]
            )
        period_us = period_of(spec, schedule)
        return fire if fire is None or period_us is None else max(fire, now + period_us)

    def resumed(self, job: Job) -> Instant | None:
        """Return the next fire time of a job that is being edited or enabled."""
        fire_us = self.next(job.spec, job.id)
        if job.enabled:
            return fire_us
        return first_undecided_fire(self._store.view, job, fire_us, self._store.now_us())

    def schedule_handover(self, job: Job, spec: JobSpec, *, is_move: bool) -> Handover | None:
        """Return how a job moves to another schedule or time zone without losing a day."""
        return schedule_handover(self._store.view, job, spec, self._store.now_us(), is_move=is_move)

    def handover(self, job: Job, spec: JobSpec) -> Handover | None:
        """Return how a job moves to an edited spec, or None unless the edit only moves fire times.

        Regions share a job's schedule but not its past, so their jobs are edited as usual.
        """
        from engine.timing.moves import find_move  # few edits get here

        view, now = self._store.view, self._store.now_us()
        if spec.region_config:
            return None
        is_move = find_move(job.spec.timing, spec.timing, job.id, now) is not None
        return view.handover(job.id, spec, now) if is_move else None

    def overdue(self, spec: JobSpec) -> Instant | None:
        """Return the past time of a new one-time job if it should still run, or else warn."""
        fire = self._passed(spec)
        earliest = self._store.now_us() - max(REQUEST_DELAY_US_MAX, spec.catch_up_us or 0)
        if fire is not None and fire >= earliest and not _may_have_run(spec):
            return fire
        self.warn_if_passed(spec)
        return None

    def check_not_passed(self, spec: JobSpec) -> None:
        """Refuse a newly written one-time schedule that would never run.

        Raises:
            InvalidDocument: its time has passed.
        """
        if self._passed(spec) is not None and not _may_have_run(spec):
            reason = f"the time of {spec.schedule} has passed, so the job would never run"
            hint = "choose a later time, or set enabled to false"
            raise InvalidDocument([Problem("schedule", reason, hint)])

    def warn_if_passed(self, spec: JobSpec) -> None:
        """Add a warning to the response if the time of a one-time job has passed."""
        if self._passed(spec) is not None:
            message = (
                f"{spec.name}: the time of {spec.schedule} has passed, so the job will not run; "
                "choose a later time, or trigger the job"
            )
            add_warning("job", (spec.namespace, spec.name), "schedule", message)

    def _passed(self, spec: JobSpec) -> Instant | None:
        schedule = schedule_of(spec.timing._replace(starts_us=None, ends_us=None))
        if not isinstance(schedule, Once) or spec.calendar:  # a calendar can postpone it
            return None
        return schedule.last_before(self._store.now_us() + 1)

    def calendar_handover(
        self, job: Job, spec: JobSpec, closures: Closures | None = None
    ) -> Handover | None:
        """Return how a job moves to new closures, or to a spec that has another calendar or rule.

        Return None for other edits, for jobs that regions share, and for fire times that depend on
        a ping or a restart.
        """
        view = self._store.view
        is_changed = closures is not None or not job.spec.has_same_fire_times(spec)
        if not (is_changed and job.spec.timing == spec.timing):
            return None
        is_shared = spec.region_config or view.locator.other_runners(job)
        is_relative = is_reboot(spec.schedule) or period_of(spec, spec.fires(job.id, None))
        if is_shared or is_relative:
            return None
        return view.calendar_handover(job, spec, self._store.now_us(), closures)

    def warn_about_handovers(self, handovers: Iterable[tuple[Job, Handover]]) -> None:
        """Name the jobs whose runs a change of calendar affects, in one warning for each effect."""
        names: dict[str, list[str]] = {effect: [] for effect in (_MISSED, _LATE, _KEPT, _MOVED)}
        now = self._store.now_us()
        for job, handover in handovers:
            for effect, fire_us in _effects(job, handover, now) if job.enabled else ():
                names[effect].append(f"{job.namespace}/{job.name} ({rfc3339(fire_us) or 'never'})")
        for effect, jobs in names.items():
            if jobs:
                message = f"{effect}: {abridged_list(jobs, _NAMED_MAX)}"
                add_warning("job", (effect, jobs[0]), "calendar", message)

    def due(self, job: Job, cause: str) -> Skip | None:
        """Return a record that skips a job's due, unprocessed fire times when the job is edited."""
        view, now = self._store.view, self._store.now_us()
        first = view.next_us(job.id)
        if first is None or first > now:
            return None
        reason = f"superseded: {cause} came before it was decided"
        if regions := view.locator.other_runners(job):
            reason = (
                f"{ASSIGNED_TO} {' and '.join(regions)}; the job changed before this was "
                "confirmed, so see the history there"
            )
        return skip_through(
            job,
            view.fires(job),
            first,
            now,
            reason,
            Reason.OTHER_REGION if regions else Reason.SUPERSEDED,
        )


def _may_have_run(spec: JobSpec) -> bool:
    """Return whether a job may look new after it has run, as it deletes itself or is shared."""
    return spec.after_last_run is AfterLastRun.DELETE or spec.region_config is not None


def _effects(job: Job, handover: Handover, now: Instant) -> Iterator[tuple[str, Instant | None]]:
    """Yield what a change of calendar does to a job, each with the fire time that it concerns."""
    next_us, missed = handover.next_us, [fire for fire, _ in handover.missed]
    if missed:
        yield _MISSED, missed[0]
    if next_us != handover.pending_us:
        yield _LATE if next_us is not None and next_us <= now else _MOVED, next_us
    pins = {*(handover.pinned or ())} - {*job.pinned}
    early = {fire for original, fire in pins if fire and original > now}
    if early := early - {next_us, *missed}:
        yield _KEPT, min(early)
