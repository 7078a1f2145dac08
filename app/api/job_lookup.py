"""Finds the job that a route's path, parameter or body names. An unknown name is an error."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal, not_found
from app.writes.job_refs import lookup_job, similar_jobs
from engine.core.errors import NotReady, OutcomeUnknown
from engine.core.ids import JobId, is_job_id, qualified_ref
from engine.model.jobs.job import Job

if TYPE_CHECKING:
    from app.node.services import Services

SEARCHED_JOBS_MAX: Final = 5_000
"""How many jobs an error searches for similar names, so that it is quick in any cluster."""
HISTORY_WAIT_S: Final = 2.0


def find_job(services: Services, ref: str, namespace: str | None = None) -> Job:
    """Return an existing job.

    Raises:
        Refusal: NOT_FOUND if there is no such job.
    """
    job = lookup_job(services.view, ref, namespace)
    if job is None:
        raise unknown_job(services, ref, namespace)
    return job


async def find_job_id(services: Services, ref: str, namespace: str | None = None) -> JobId:
    """Return the ID by which to filter the history. The job may be deleted, renamed or imported.

    Raises:
        Refusal: NOT_FOUND if a name matches no job and no history.
    """
    job_id = await lookup_job_id(services, ref, namespace)
    if job_id is None:
        with suppress(NotReady, OutcomeUnknown):  # without a leader, this node's state decides
            await services.gate.proposer.barrier()  # another node may have just created the job
        job_id = find_job(services, ref, namespace).id
    return job_id


async def lookup_job_id(services: Services, ref: str, namespace: str | None = None) -> JobId | None:
    """Return the ID of the job that has a name, or else of the one that had it last, or None."""
    if job := lookup_job(services.view, ref, namespace):
        return job.id
    if is_job_id(ref):
        return ref
    await run_in_threadpool(services.history.wait_for, services.view.applied_index, HISTORY_WAIT_S)
    return await run_in_threadpool(services.queries.former_job_id, qualified_ref(ref, namespace))


def unknown_job(services: Services, ref: str, namespace: str | None = None) -> Refusal:
    """Return the error for a reference that names no job, with the jobs that it may mean."""
    name = qualified_ref(ref, namespace)
    visible = services.access.namespaces_with("job:read")
    jobs = services.context.view.oldest_jobs(SEARCHED_JOBS_MAX)
    similar = similar_jobs((job for job in jobs if job.namespace in visible), name)
    if similar and name not in similar:
        return not_found("job", name, f"did you mean {' or '.join(similar)}?")
    return not_found("job", name, "use the job's ID, or namespace/name such as default/backup")
