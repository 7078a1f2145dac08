"""Traces a job that its dependencies block back to the failure at the start of the chain."""

from __future__ import annotations

from collections import deque

from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord
from engine.state.view import View


def blocking_failure(view: View, job: Job, fire_us: Instant) -> tuple[Job, WorkRecord] | None:
    """Return the upstream job and work whose failure blocks a fire time, if there is one.

    The search stays in the job's namespace, because an alert must not quote another one's errors.
    """
    blocked, seen = deque([(job, fire_us)]), {job.id}
    while blocked:
        dependent, at = blocked.popleft()
        for upstream in filter(None, map(view.job, dependent.spec.depends_on)):
            if upstream.id in seen or upstream.namespace != job.namespace:
                continue
            seen.add(upstream.id)
            if (work := view.dependency_outcome(upstream.id, at)) is None:
                continue
            if work.outcome is Outcome.FAILED:
                return upstream, work
            run = view.execution(work.run)
            if work.reason_code is Reason.DEPENDENCY or (run and run.waits_for):
                blocked.append((upstream, work.last_us))
    return None
