"""Finds the jobs and the fire times that the jobs of a batch wait for."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from analytics.models.batch_fires import FIRES_MAX
from engine.core.ids import Instant, JobId
from engine.model.jobs.dependencies import Condition, sort_by_dependencies
from engine.model.jobs.job import Job
from engine.state.job_graph import upstream_of, with_upstream
from engine.state.view import View


def waits_for(view: View, job: Job) -> list[JobId]:
    """Return the jobs that a job depends on."""
    return [upstream.id for upstream in upstream_of(view, job)]


def waits_for_all(job: Job) -> bool:
    """Return whether a job waits for all of its dependencies, instead of any one of them."""
    dependencies = job.spec.dependencies
    return dependencies is None or dependencies.condition in (
        Condition.ALL_SUCCESS,
        Condition.ALL_COMPLETE,
    )


def upstream_jobs(view: View, jobs: Sequence[Job]) -> list[Job]:
    """Return the other jobs that these jobs depend on, directly or indirectly."""
    return with_upstream(view, jobs)[len({job.id for job in jobs}) :]


def awaited_fires(
    view: View, jobs: Sequence[Job], due: Mapping[JobId, Sequence[Instant]]
) -> dict[JobId, list[Instant]]:
    """Return the fire times of `jobs` that the runs at the fire times in `due` wait for.

    A run waits for each dependency's latest fire time at or before its own.
    """
    by_id = {job.id: job for job in jobs}
    waits = {job.id: [name for name in waits_for(view, job) if name in by_id] for job in jobs}
    awaited: dict[JobId, set[Instant]] = defaultdict(set)
    for job_id in reversed(sort_by_dependencies(waits)[0]):
        fires = sorted(awaited[job_id].union(due.get(job_id, ())))[-FIRES_MAX:]
        for name in waits[job_id]:
            schedule = view.fires(by_id[name])
            latest = (schedule.last_before(fire + 1) for fire in fires)
            awaited[name].update(fire for fire in latest if fire is not None)
    return {job_id: sorted(fires)[-FIRES_MAX:] for job_id, fires in awaited.items() if fires}
