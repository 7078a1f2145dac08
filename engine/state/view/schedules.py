"""Queries on fire times, and the calendars, pauses and policies that affect them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from heapq import nsmallest
from itertools import islice
from operator import itemgetter
from typing import TYPE_CHECKING, Final

from engine.core.containment import contained
from engine.core.ids import Instant, JobId
from engine.core.version import LEVEL
from engine.guard.policy.runs import Denial, RunPolicies
from engine.model.calendar import Calendar
from engine.model.jobs.canary import Handover, ScheduleSpan
from engine.model.jobs.job import Job, JobSpec
from engine.model.pause import Pause, pause_of
from engine.model.runs.execution import Execution
from engine.model.runs.reason import Obstacle, Reason
from engine.state.admission import find_obstacle, wait_limit_us
from engine.state.chains import has_earlier_period_open
from engine.state.levels import rules_at
from engine.state.messages.executions import Begin, StartExecutions
from engine.state.pause_index import pauses_for
from engine.state.view.regions import RegionView
from engine.state.view.runs import RunView
from engine.timing.closures import ClosedRule, Closures
from engine.timing.schedule import Schedule, excluding_spans

if TYPE_CHECKING:
    from engine.timing.moves import Move

BLOCKED_FIRES_MAX: Final = 14
"""Number of consecutive blocked fire times after which the search for a next run stops.

Policies repeat weekly, and job listings run this search for every job.
"""


class ScheduleView(RegionView, RunView):
    _closures: dict[str, tuple[Calendar, Closures]]
    _policies: RunPolicies

    def jobs_to_reschedule(self, most: int) -> tuple[int, list[Job]]:
        """Return how many jobs await rescheduling after a time correction, and the first `most`."""
        if not self._state.unaimed:
            return 0, []
        with self._lock:
            first = islice(self._state.unaimed, most)
            return len(self._state.unaimed), [self._state.jobs[job_id] for job_id in first]

    def count_due(self, before_us: Instant) -> int:
        """Return the number of jobs that have yet to run or skip a fire time before `before_us`.

        Jobs that wait for a run or a pause to end, or for a heartbeat ping, are not counted. Nor
        are jobs that another region runs.
        """
        due = [key for key, fire_us in list(self._state.next_us.items()) if fire_us < before_us]
        jobs = [job for key in due if not self.is_busy(key) and (job := self.job(key)) is not None]
        return sum(
            not job.spec.runs_elsewhere
            and self.pause_at(job, self.now_us) is None
            and not self.run_elsewhere(job)
            for job in jobs
        )

    def has_earlier_period_open(self, job: Job, fire_us: Instant, now: Instant) -> bool:
        """Return whether a job's chain has yet to finish a period before that of a fire time."""
        with self._lock:
            return has_earlier_period_open(self._state, job, fire_us, now)

    def has_run_to_recheck(self, job_id: JobId) -> bool:
        """Return whether a waiting run of a job may start now, as upstream work has ended."""
        with self._lock:
            return any(
                key in self._state.awaited.ready for key in self._state.open_by_job.get(job_id, ())
            )

    def next_us(self, job_id: JobId) -> Instant | None:
        """Return a job's next unclaimed fire time, or None if it has none."""
        return self._state.next_us.get(job_id)

    def next_fires(self) -> dict[JobId, Instant]:
        """Return a copy of every job's next unclaimed fire time, in no particular order."""
        return self._state.next_us.copy()

    def upcoming_jobs(self, most: int) -> list[tuple[JobId, Instant]]:
        """Return the `most` jobs that fire soonest with their next fire times, earliest first."""
        return nsmallest(most, self.next_fires().items(), key=itemgetter(1))

    def fires(self, job: Job) -> Schedule:
        """Return a job's effective schedule, including the effect of its calendar."""
        return self.fires_of(job.spec, job.id)

    def original_time(self, job: Job, fire_us: Instant) -> Instant:
        """Return the time that a job's fire time had before a calendar or a trial moved it.

        If several times merged into it, this is the nearest, which may be the fire time itself.
        """
        is_unmoved = job.spec.on_closed is ClosedRule.SKIP and not (job.past or job.pinned)
        if is_unmoved and job.id not in self._state.canaries:
            return fire_us
        from engine.timing.originals import original_time  # few jobs get here

        return original_time(self.fires(job), fire_us)

    def fires_of(self, spec: JobSpec, key: str, closures: Closures | None = None) -> Schedule:
        """Return the effective schedule of a job spec. A missing calendar has no effect.

        Args:
            spec: the job's spec.
            key: the job's id.
            closures: the calendar's new closures, if the calendar is being edited.

        Raises:
            InvalidDocument: the spec's schedule is invalid.
        """
        is_edited = closures is not None
        if closures is None and spec.calendar:
            closures = self._closures_of(spec.calendar)
        state = self._state
        job = state.jobs.get(key)
        is_moved = job and (job.past or job.pinned or key in state.canaries)
        if job and is_moved and job.spec.has_same_schedule(spec):
            from engine.state.moved_fires import spliced_fires  # few jobs get here

            schedule = spliced_fires(spec, key, closures, self._spans(job), job.pinned)
        else:
            schedule = spec.fires(key, closures)
        ran = state.ran.get(key)
        # A changed schedule or calendar starts a new generation, so `ran` does not apply to it.
        if ran and not is_edited and state.jobs[key].spec.has_same_fire_times(spec):
            return excluding_spans(schedule, ran)
        return schedule

    def _spans(self, job: Job) -> tuple[ScheduleSpan, ...]:
        """Return a job's past schedules, followed by its present schedule or trial."""
        with self._lock:
            job, canary = self._state.jobs.get(job.id, job), self._state.canaries.get(job.id)
            old, trial = self._state.stable_version(job).spec, canary.rule.trial if canary else None
        tried = job.spec.schedule if trial else ""
        return *job.past, ScheduleSpan(schedule=old.schedule, tried=tried, trial=trial)

    def handover(self, job_id: JobId, spec: JobSpec, now_us: Instant) -> Handover:
        """Return how a job moves to the schedule of a spec, without repeating or losing a run."""
        from engine.state.moved_fires import ended_spans, spliced_fires

        pending_us = self.next_us(job_id)
        decided_us = now_us if pending_us is None else min(now_us, pending_us - 1)
        job, closures = self._state.jobs[job_id], self._closures_of(spec.calendar)
        past = ended_spans(spec, job_id, closures, self._spans(job), decided_us, job.pinned)
        spans = *past, ScheduleSpan(schedule=spec.schedule)
        fires = spliced_fires(spec, job_id, closures, spans, job.pinned)
        next_us = None if pending_us is None else fires.next_after(decided_us)
        return Handover(pending_us=pending_us, next_us=next_us, past=past)

    def calendar_handover(
        self, job: Job, spec: JobSpec, now_us: Instant, closures: Closures | None = None
    ) -> Handover:
        """Return how a job moves to the calendar of a spec, or to that calendar's new closures."""
        from engine.state.calendar_edits import CalendarEdit

        with self._lock:
            state = self._state
            now_us = max(now_us, state.now)  # a claim may have come since the caller read the time
            pending_us, last = state.next_us.get(job.id), state.last_runs.get(job.id)
            times = [
                state.executions[key].scheduled_us for key in state.open_by_job.get(job.id, ())
            ]
        return CalendarEdit(
            job=job,
            spec=spec,
            before=self._closures_of(job.spec.calendar) or Closures(),
            after=closures or self._closures_of(spec.calendar) or Closures(),
            spans=self._spans(job),
            pending_us=pending_us,
            latest_us=max([last.scheduled_us if last else 0, *times]),
            now_us=now_us,
        ).handover()

    def move_to(self, job: Job, schedule: str, *, is_later: bool) -> Move:
        """Return the move from a job's schedule to another, under the job's calendar."""
        from engine.state.moved_fires import move_of

        spec, closures = job.spec, self._closures_of(job.spec.calendar)
        return move_of(spec, job.id, closures, spec.schedule, schedule, is_later=is_later)

    def _closures_of(self, name: str) -> Closures | None:
        calendar = self._state.calendars.get(name)
        if calendar is None:
            return None
        cached = self._closures.get(name)
        if cached is None or cached[0] is not calendar:
            cached = self._closures[name] = (calendar, calendar.closures)
        return cached[1]

    def calendars(self) -> list[Calendar]:
        """Return all calendars, sorted by name."""
        with self._lock:
            calendars = self._state.calendars
            return [calendars[name] for name in sorted(calendars)]

    def calendar(self, name: str) -> Calendar | None:
        """Return the calendar with this name, or None."""
        return self._state.calendars.get(name)

    def pauses(self) -> list[Pause]:
        """Return all stored pauses in creation order, including ended and future ones."""
        with self._lock:
            return list(self._state.pauses.values())

    def pauses_for(self, job: Job) -> list[Pause]:
        """Return the stored pauses that cover a job, including ended and future ones."""
        with self._lock:
            return [pause for pause in pauses_for(self._state, job.id) if pause.scope.covers(job)]

    def pause_at(self, job: Job, instant: Instant) -> Pause | None:
        """Return the pause that covers a job's fire time; if several do, the one that ends last."""
        if not self._state.pauses:
            return None
        return pause_of(self.pauses_for(job), job, instant)

    def denial_at(self, job: Job, instant: Instant) -> Denial | None:
        """Return the policy denial that covers a job's fire time; of several, the last to end."""
        if not self._policies:
            return None
        return pause_of(self._policies.denials(job, instant, instant), job, instant)

    def denial_of_change(self, job: Job, changed: Job, instant: Instant) -> str:
        """Return why policies forbid a run to send a modified request, or "" if they allow it."""
        return self._policies.denial_of_change(job, changed, instant)

    def held_at(self, job: Job, instant: Instant) -> Pause | None:
        """Return the pause or policy denial that blocks a job at a fire time, if any."""
        return self.pause_at(job, instant) or self.denial_at(job, instant)

    def restrictions(self, runs: Iterable[Execution], at: Instant) -> dict[JobId, Obstacle]:
        """Return what data residency and policies forbid for the jobs of some runs.

        Every command that begins attempts passes this on to the admission check.
        """
        found = {}
        jobs = map(self.job_of, {run.job_id: run for run in runs}.values())
        for job in filter(None, jobs):
            with contained("job", job.id):
                if violation := self.residency_violation(job):
                    found[job.id] = Obstacle(Reason.RESIDENCY, f"data residency: {violation}")
                elif denial := self.denial_at(job, at):
                    found[job.id] = Obstacle(Reason.POLICY, f"permission to run ({denial.reason})")
        return found

    def worker_restrictions(self, at: Instant) -> dict[JobId, Obstacle]:
        """Return the `restrictions` of the runs that wait for a worker."""
        with self._lock:
            runs = [
                self._state.executions[next(iter(queue))]
                for namespaces in self._state.workers.waiting.values()
                for jobs in namespaces.values()
                for queue in jobs.values()
            ]
        return self.restrictions(runs, at)

    def wait_limit_us(self, job: Job, run: Execution) -> int | None:
        """Return how long after its due time a scheduled run may be held or wait for a worker."""
        return wait_limit_us(job, run, rules_at(LEVEL))

    def obstacle(self, run: Execution, at: Instant) -> Obstacle | None:
        """Return what the admission check would hold or refuse a pending run for at a time."""
        restrictions = self.restrictions([run], at)
        with self._lock:
            is_open = run.id in self._state.executions
            return find_obstacle(self._state, run, restrictions, at) if is_open else None

    def begin_command(self, runs: Sequence[Execution], epoch: int, at: Instant) -> StartExecutions:
        """Return the command that submits pending runs to the admission check."""
        begins = tuple(Begin(run.id, run.attempt) for run in runs)
        return StartExecutions(epoch=epoch, begins=begins, restrictions=self.restrictions(runs, at))

    def holds_between(self, job: Job, first: Instant, last: Instant) -> list[Pause]:
        """Return the pauses and policy denials that block a job at some time in a period."""
        holds = self.pauses_for(job)
        if self._policies:
            holds += self._policies.denials(job, first, last)
        return [hold for hold in holds if hold.holds(first) or first < hold.from_us <= last]

    def next_run(self, job: Job) -> Instant | None:
        """Return a job's next pending fire time that no pause or policy blocks."""
        fire_us = self.next_us(job.id)
        return None if fire_us is None else next(self.runs_from(job, fire_us), None)

    def runs_from(self, job: Job, first: Instant) -> Iterator[Instant]:
        """Yield a job's fire times from `first` on that no pause or policy blocks."""
        fire_us: Instant | None = first
        skipped = 0
        while fire_us is not None and skipped < BLOCKED_FIRES_MAX:
            blocker = self.held_at(job, fire_us)
            if blocker is None:
                yield fire_us
                after, skipped = fire_us, 0
            elif blocker.until_us is None:
                return
            else:
                after, skipped = blocker.until_us - 1, skipped + 1
            fire_us = self.fires(job).next_after(after)
