"""What follows from facts for jobs that others wait for, and for the runs that do."""

from __future__ import annotations

from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant, JobId, execution_id
from engine.model.execution import Execution, Status, Trigger
from engine.model.job import Job
from engine.state.awaited import Fate, asked, job_named, place_of
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.rules.shares import count_run
from engine.state.state import State

REASON_MAX: Final = 200

# ---- who waits ----------------------------------------------------------------------------------


def follow(state: State, job: Job, old: Job | None) -> None:
    """A job waits for others than before; its runs that wait already are asked anew."""
    before, after = (one.spec.depends_on if one else () for one in (old, job))
    for name in after:
        other = job_named(state, name)
        if other not in state.awaited.users:
            state.awaited.users[other] = {}
            state.awaited.fates[other] = _known(state, state.jobs[other])
        state.awaited.users[other][job.id] = None
    for name in before:
        if name not in after:
            _unfollow(state, job.id, job_named(state, name))
    said, given = old.spec.dependencies if old else None, job.spec.dependencies
    longer_us = given.timeout_us - said.timeout_us if said and given else 0
    for key in state.open_by_job.get(job.id, ()):
        if (run := state.executions[key]).after:
            state.executions[key] = run = structs.replace(run, due_us=run.due_us + longer_us)
            _look(state, run)


def forget(state: State, job: Job) -> None:
    """A job is gone, and waits for nobody."""
    for name in job.spec.depends_on:
        _unfollow(state, job.id, job_named(state, name))


def _unfollow(state: State, user: JobId, other: JobId) -> None:
    users = state.awaited.users[other]
    del users[user]
    if not users:
        del state.awaited.users[other], state.awaited.fates[other]


def _known(state: State, job: Job) -> list[Fate]:
    """What the state has of a job's fire times when the first other job waits for it."""
    fates = []
    if last := state.last_runs.get(job.id):
        run = execution_id(job.id, job.generation, last.scheduled_us)
        at = last.scheduled_us
        fates.append(Fate(fire_us=at, last_us=at, status=last.status, runs=(run,)))
    runs = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
    fates += [_begun(run) for run in runs if run.trigger is Trigger.SCHEDULE]
    if not job.enabled:
        fates.append(_disabled(state.now))
    return sorted(fates, key=lambda fate: fate.fire_us)


# ---- what is waited for -------------------------------------------------------------------------


def _begun(execution: Execution) -> Fate:
    at = execution.scheduled_us
    return Fate(fire_us=at, last_us=at, status=Status.PENDING, runs=(execution.id,))


def _disabled(at: Instant) -> Fate:
    return Fate(fire_us=at, last_us=at, status=Status.SKIPPED, reason="the job is disabled")


def note_run(state: State, execution: Execution, *, claimed: bool) -> None:
    """A run was added: of a fire time, or again of one that did not succeed."""
    fates = state.awaited.fates.get(execution.job_id)
    if fates is None:
        return
    if claimed:
        _note(state, execution.job_id, _begun(execution))
        return
    for place, fate in enumerate(fates):
        is_again = execution.replay_of in fate.runs or (
            bool(execution.backfill) and execution.scheduled_us == fate.last_us
        )
        if is_again and fate.status is not Status.SUCCESS:
            _reopen(state, execution, place)


def note_manual_run(state: State, execution: Execution) -> None:
    """Count a manual run for the job's latest fire time, if that ended without success."""
    fates = state.awaited.fates.get(execution.job_id, [])
    index = place_of(fates, execution.scheduled_us)
    if index >= 0 and fates[index].status not in (Status.SUCCESS, Status.PENDING):
        _reopen(state, execution, index)


def _reopen(state: State, execution: Execution, index: int) -> None:
    """Let a later run decide the outcome of a fire time."""
    fates = state.awaited.fates[execution.job_id]
    fate = fates[index]
    runs = (*fate.runs[:1], execution.id)
    fates[index] = structs.replace(fate, status=Status.PENDING, runs=runs)
    settle(state, execution.job_id, fate.fire_us)


def note_skip(state: State, event: FiresSkipped) -> None:
    """Fire times were decided as not run."""
    if event.job.id in state.awaited.fates:
        fate = Fate(
            fire_us=event.first_us,
            last_us=event.last_us,
            status=Status.SKIPPED,
            runs=(event.id,),
            reason=event.reason[:REASON_MAX],
            experiment=event.experiment or UNSET,
        )
        _note(state, event.job.id, fate)


def note_end(state: State, event: ExecutionEnded) -> None:
    """A run is over."""
    run = event.execution
    fates = state.awaited.fates.get(run.job_id, [])
    for place, fate in enumerate(fates):
        if fate.status is Status.PENDING and fate.runs[-1] == run.id:
            reason = event.reason[:REASON_MAX] if event.status is Status.SKIPPED else ""
            fates[place] = structs.replace(
                fate, status=event.status, reason=reason, experiment=run.failed_by or UNSET
            )
            settle(state, run.job_id, fate.fire_us)


def note_switch(state: State, job: Job) -> None:
    """A job is stored anew: switched off, its next fire time is the first that will not run."""
    fates = state.awaited.fates.get(job.id)
    if fates is None:
        return
    if job.enabled:
        while fates and fates[-1].fire_us > state.now and not fates[-1].runs:
            fates.pop()
    elif state.jobs[job.id].enabled:
        _note(state, job.id, _disabled(state.next_us.get(job.id, state.now)))


def _note(state: State, job_id: JobId, fate: Fate) -> None:
    """Add the latest fate; what was decided by a time that was set back since goes."""
    fates = state.awaited.fates[job_id]
    while fates and fates[-1].fire_us >= fate.fire_us:
        fates.pop()
    fates.append(fate)
    _forget_old(state, job_id, fates)
    settle(state, job_id, fate.fire_us)


def _forget_old(state: State, job_id: JobId, fates: list[Fate]) -> None:
    """Keep what is open, and what belongs to fire times that others have yet to decide.

    One more is kept, for a time that is set back.
    """
    awaited, next_us = state.awaited, state.next_us
    due = [next_us[user] for user in awaited.users[job_id] if user in next_us]
    first = place_of(fates, min([state.now, *due])) - 1
    if first > 0:
        runs = (state.executions[key] for key in awaited.waiting.get(job_id, ()))
        wanted = {place_of(fates, run.scheduled_us) for run in runs}
        fates[:first] = [
            fate
            for place, fate in enumerate(fates[:first])
            if place in wanted or fate.status is Status.PENDING
        ]


def settle(state: State, job_id: JobId, since_us: Instant = 0) -> None:
    """Something of a job was decided that is about fire times of others from `since_us` on."""
    for key in state.awaited.waiting.get(job_id, ()):
        if (run := state.executions[key]).scheduled_us >= since_us:
            _look(state, run)


def settle_all(state: State) -> None:
    """Jobs fire at other times than before."""
    for job_id in tuple(state.awaited.waiting):
        settle(state, job_id)


def _look(state: State, run: Execution) -> None:
    """A run is to be asked where the answer would be another than it was."""
    answer = asked(state, state.jobs[run.job_id].spec, run.scheduled_us)
    if (answer.after, answer.words) != (run.after, run.waited):
        state.awaited.ready[run.id] = None
    else:
        state.awaited.ready.pop(run.id, None)


# ---- runs that wait -----------------------------------------------------------------------------


def change_wait(state: State, known: Execution | None, execution: Execution | None) -> None:
    """A run waits for others, or does no more; only then it counts for its namespace's minute."""
    awaited = state.awaited
    if known is not None and known.after:
        awaited.ready.pop(known.id, None)
        for job_id in known.after:
            runs = awaited.waiting[job_id]
            del runs[known.id]
            if not runs:
                del awaited.waiting[job_id]
        if execution is not None and not execution.after and state.shares.quotas:
            count_run(state, execution.job_id)
    if execution is not None and execution.after:
        for job_id in execution.after:
            awaited.waiting.setdefault(job_id, {})[execution.id] = None
