"""Finds selected work that a repair could duplicate, because a user has started its job by hand.

Equal values do not prove equal work, so the repair leaves that decision to the user.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from msgspec import json

from app.features.work.candidates import Candidate
from app.features.work.past_work import PastWork
from app.writes.run_previews import fire_time_context, values_read
from engine.core.clock import FOREVER_US
from engine.core.ids import Instant, JobId
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import read_work
from engine.history.readable import Readable
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord
from engine.state.view import View


def done_by_hand(
    view: View, history: Readable, selected: Sequence[Candidate]
) -> dict[str, WorkRecord]:
    """Return for each lost fire time a successful manual run with its values, if there is one.

    A run does not count if it started before the upstream work was done, unless it may not be
    repeated.
    """
    lost = [
        candidate
        for candidate in selected
        if candidate.work.cause.has_fire_time
        and (candidate.job.spec.has_expressions or candidate.job.spec.is_workflow)
    ]
    starts, done = _manual_successes(view, history, lost), dict[str, WorkRecord]()
    for candidate in lost:
        job, work, _ = candidate
        start = job.id in starts and starts[job.id].get(_own_values(view, job, work.fire_us))
        if not start or start.fire_us < work.fire_us:
            continue
        upstream = (done.get(other.key, other) for other in candidate.needs)
        if job.spec.has_at_most_once_request or all(
            other.reason_code is Reason.MARKED_DONE
            or (other.outcome is Outcome.SUCCEEDED and other.decided_index < start.decided_index)
            for other in upstream
        ):
            done[work.key] = start
    return done


def _manual_successes(
    view: View, history: Readable, lost: Sequence[Candidate]
) -> dict[JobId, dict[bytes, WorkRecord]]:
    """Return the successful manual starts since some work was due, by job and values."""
    jobs = {job.id: job for job, _, _ in lost}
    periods = {job.id: (work.fire_us, FOREVER_US) for job, work, _ in reversed(lost)}
    starts = [
        work
        for work in read_work(history, periods)
        if work.outcome is Outcome.SUCCEEDED
        and not (work.cause.has_fire_time or work.reason_code is Reason.MARKED_DONE)
    ]
    contexts = contexts_of(history, [start.run for start in starts])
    found = defaultdict[JobId, dict[bytes, WorkRecord]](dict)
    for start in starts:
        found[start.job_id][_values(view, jobs[start.job_id], contexts[start.run])] = start
    return found


def _own_values(view: View, job: Job, fire_us: Instant) -> bytes:
    """Return a fire time's values, or none if they do not tell it from its neighbors."""
    fires = view.fires(job)
    times = filter(None, (fire_us, fires.last_before(fire_us), fires.next_after(fire_us)))
    own, *others = (_values(view, job, fire_time_context(view, job, at)) for at in times)
    return b"" if own in others else own


def _values(view: View, job: Job, context: RunContext) -> bytes:
    return json.encode(values_read(view, job, context), order="sorted")


def redundant_starts(
    history: Readable,
    past: PastWork,
    selected: Sequence[Candidate],
    contexts: Mapping[str, RunContext],
) -> set[str]:
    """Return the failed manual starts whose inputs a later success or a selected fire time has."""
    known = [(job, work, contexts[work.run]) for job, work, _ in selected if work.run in contexts]
    starts = [
        (job, work, context)
        for job, work, context in known
        if context.cause is Trigger.MANUAL and not work.cause.has_fire_time
    ]
    jobs = {job.id: job for job, _, _ in starts}
    others = [
        work for job in jobs.values() for work in past.of(job) if work.outcome is Outcome.SUCCEEDED
    ]
    found = contexts_of(
        history, [work.run for work in others if work.is_repeated or work.cause is Trigger.MANUAL]
    )
    done_us = {
        (work.job_id, repr(found[work.run].inputs)): work.decided_us
        for work in others
        if work.run in found
    }
    planned = {
        (job.id, repr(context.inputs))
        for job, work, context in known
        if work.cause.has_fire_time and context.inputs
    }
    return {
        work.key
        for job, work, context in starts
        if (values := (job.id, repr(context.inputs))) in planned
        or done_us.get(values, 0) >= work.decided_us
    }
