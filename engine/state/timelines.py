"""Lists the work that dependencies may ask for: that of upstream jobs and of their dependents."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.clock import DAY_US, FOREVER_US
from engine.core.ids import Instant, JobId, execution_id
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import previous_time, previous_work
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome, outcome_of
from engine.model.runs.work import WorkRecord, latest_index, open_work, unscheduled_work
from engine.state.dependencies import as_dependency
from engine.state.migrations import fates
from engine.state.state import State
from engine.state.waiting_runs import recheck_dependents
from engine.state.work_ledger import bounded

GAPS_MAX: Final = 200
"""How many unsuccessful fire times are listed for `every_fire_time`. Older ones are merged."""
SUCCESSES_MAX: Final = 100
"""How many successes are listed for the periods of dependents. Older ones are merged."""


def has_timeline(state: State, job_id: JobId) -> bool:
    """Return whether a job has dependents or dependencies."""
    job = state.jobs.get(job_id)
    return job_id in state.awaited.users or (job is not None and job.spec.dependencies is not None)


def begin_timeline(state: State, job: Job) -> None:
    """Give a job a timeline from its latest result and its open runs, unless it has one."""
    if not state.records_work:
        state.awaited.fates[job.id] = fates.initial_outcomes(state, job)
        return
    timeline = state.work.timeline_of(job.id) or _known_work(state, job)
    if not job.enabled and job.spec.has_schedule and job.id in state.awaited.users:
        timeline.append(_disabled(job, state.now))
    state.work.set_timeline(job.id, sorted(timeline, key=lambda work: work.fire_us))


def _known_work(state: State, job: Job) -> list[WorkRecord]:
    known = [work for work in state.work.losses_of(job.id) if _counts(job, work.cause)]
    if not known and (last := state.last_runs.get(job.id)):
        at = last.scheduled_us
        latest = WorkRecord(
            key=fire_time_key(job.id, at),
            job_id=job.id,
            fire_us=at,
            last_us=at,
            outcome=outcome_of(last.status, None),
            status=last.status,
            run=execution_id(job.id, job.generation, at),
        )
        known.append(
            structs.replace(state.work.records.get(latest.key, latest), outputs=last.outputs or {})
        )
    runs = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
    return known + [
        open_work(run) for run in runs if not run.is_repeat and _counts(job, run.trigger)
    ]


def end_timeline(state: State, job_id: JobId) -> None:
    """Delete a job's timeline if nothing needs it any more."""
    state.awaited.fates.pop(job_id, None)
    if not has_timeline(state, job_id):
        state.work.set_timeline(job_id, [])


def _counts(job: Job, cause: Trigger) -> bool:
    """Return whether work is in its job's timeline. Without a schedule, every start is."""
    return cause.has_fire_time or not job.spec.has_schedule


def _disabled(job: Job, at: Instant) -> WorkRecord:
    return unscheduled_work(job.id, at, at, "the job is disabled")


def note_run(state: State, run: Execution, *, claimed: bool, stands_in: bool = False) -> None:
    """Add a new run's work to its job's timeline, or let the run stand in for the latest work."""
    if not has_timeline(state, run.job_id):
        return
    if not state.records_work:
        fates.note_run(state, run, claimed=claimed)
        if stands_in:
            fates.note_manual_run(state, run)
    elif run.is_repeat:
        recheck_dependents(state, run.job_id)
    elif _counts(state.jobs[run.job_id], run.trigger):
        extend_timeline(state, [open_work(run)])
    elif stands_in:
        timeline = state.work.timeline_of(run.job_id)
        index = latest_index(timeline, run.scheduled_us)
        if index >= 0 and as_dependency(state, timeline[index]).status not in (
            Status.SUCCESS,
            Status.PENDING,
        ):
            latest = structs.replace(timeline[index], stand_in=(run.id, Status.PENDING))
            state.work.records[latest.key] = latest
            recheck_dependents(state, run.job_id)


def note_end(state: State, ended: WorkRecord) -> None:
    """Pass the result of a run on to the work for which it stands in, and to waiting runs."""
    for work in state.work.timeline_of(ended.job_id):
        if work.stand_in == (ended.run, Status.PENDING) and work.status is not Status.SUCCESS:
            state.work.records[work.key] = structs.replace(
                work,
                stand_in=(ended.run, ended.status),
                experiment=ended.experiment,
            )
    _recheck_since(state, ended)


def note_wrong_work(state: State, work: WorkRecord) -> None:
    """List work that was marked as wrong, if a dependent's coming period can consist of it.

    A timeline lacks the fire times that were backfilled from before the job existed.
    """
    users = (state.jobs[key] for key in state.awaited.users.get(work.job_id, ()))
    timeline = state.work.timeline_of(work.job_id)
    is_needed = any(work.fire_us > _periods_start(state, user) for user in users)
    if is_needed and all(listed.key != work.key for listed in timeline):
        timeline = sorted([*timeline, work], key=lambda listed: listed.fire_us)
        state.work.set_timeline(work.job_id, _pruned(state, work.job_id, timeline))


def _recheck_since(state: State, work: WorkRecord) -> None:
    """Recheck the waiting runs that some work can concern. A fire time is only for later ones."""
    is_new_fire_time = work.cause.has_fire_time and not work.is_repeated
    recheck_dependents(state, work.job_id, work.fire_us if is_new_fire_time else 0)


def note_switch(state: State, job: Job) -> None:
    """Update the timeline of an upstream job that is about to be enabled or disabled."""
    if job.id not in state.awaited.users:
        return
    if not state.records_work:
        fates.note_switch(state, job)
    elif job.enabled or not job.spec.has_schedule:
        timeline = state.work.timeline_of(job.id)
        state.work.set_timeline(
            job.id, [work for work in timeline if work.run or work.fire_us <= state.now]
        )
    elif state.jobs[job.id].enabled or not state.jobs[job.id].spec.has_schedule:
        extend_timeline(state, [_disabled(job, state.next_us.get(job.id, state.now))])


def extend_timeline(state: State, works: list[WorkRecord]) -> None:
    """Append a job's latest work, dropping later fire times from before the time was set back."""
    job_id, first_us = works[0].job_id, works[0].fire_us
    timeline = state.work.timeline_of(job_id)
    if works[0].cause.has_fire_time:
        timeline = [work for work in timeline if work.fire_us < first_us]
    timeline = sorted(timeline + works, key=lambda work: work.fire_us)
    state.work.set_timeline(job_id, _pruned(state, job_id, timeline))
    _recheck_since(state, works[0])


def _pruned(state: State, job_id: JobId, timeline: list[WorkRecord]) -> list[WorkRecord]:
    """Return the work that is open, or that a waiting run or a coming fire time may need.

    One more record is retained in case the time is set back.
    """
    users = [state.jobs[key] for key in state.awaited.users.get(job_id, ())]
    horizon_us = min([state.now, *(state.next_us.get(user.id, state.now) for user in users)])
    first = max(0, latest_index(timeline, horizon_us) - 1)
    needed = {work.key for work in timeline[first:]}
    needed.update(work.key for work in timeline if work.outcome is Outcome.OPEN)
    for at in (horizon_us, *_unstarted_times(state, job_id)):
        needed.add(timeline[latest_index(timeline, at - 1)].key)
        needed.update(work.key for work in previous_work(timeline, at))
    since_us = state.now
    for user in users:
        times = _unstarted_times(state, user.id)
        needed.update(timeline[latest_index(timeline, at)].key for at in times)
        if user.spec.dependencies and user.spec.dependencies.every_fire_time:
            since_us = min(
                since_us,
                previous_time(state.work.timeline_of(user.id), min([state.now + 1, *times])),
            )
    periods_us = min((_periods_start(state, user) for user in users), default=FOREVER_US)
    since_us = min(since_us, periods_us)
    successes = [
        work
        for work in timeline
        if work.key not in needed and work.last_us > periods_us and work.has_result
    ]
    gaps = [
        work
        for work in timeline
        if work.key not in needed and work.last_us > since_us and not work.has_result
    ]
    kept = bounded(gaps, GAPS_MAX) + [work for work in timeline if work.key in needed]
    for work in bounded(successes, SUCCESSES_MAX):
        kept.append(structs.replace(work, outputs={}) if work.is_range else work)
    return sorted(kept, key=lambda work: work.fire_us)


def _periods_start(state: State, job: Job) -> Instant:
    """Return a time before all the upstream work that a job's undecided periods can consist of."""
    if job.spec.covers is None:
        return FOREVER_US
    first_us = min([state.next_us.get(job.id, state.now), *_unstarted_times(state, job.id)])
    # A run is due up to two periods after its own began, and the time zones may differ by a day.
    return first_us - 2 * job.spec.covers.longest_us - DAY_US


def _unstarted_times(state: State, job_id: JobId) -> list[Instant]:
    runs = (state.executions[key] for key in state.open_by_job.get(job_id, ()))
    return [run.scheduled_us for run in runs if not (run.started_us or run.is_repeat)]
