"""Finds the workflow and the run that a request names."""

from __future__ import annotations

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import services_of
from app.api.job_lookup import find_job
from app.api.problems import not_found
from app.features.executions.queries import catch_up, find_execution
from app.features.executions.schemas import ExecutionDetail
from app.features.workflows.resume import ResumePlanner
from app.features.workflows.runs import describe_finished_run, describe_open_run
from app.features.workflows.schemas import Resume, WorkflowRun
from app.features.workflows.worker_results import open_results
from app.node.services import Services
from engine.core.ids import qualified_ref
from engine.guard.need import job_of_run
from engine.model.jobs.job import Job


def find_workflow(request: Request, ref: str, run: str = "") -> Job:
    """Return a workflow. If it has moved, its open `run` is still found under the former name."""
    services = services_of(request)
    own = job_of_run(services.view, run)
    if own and (ref == own.id or qualified_ref(ref, None) == f"{own.namespace}/{own.name}"):
        job = own
    else:
        job = find_job(services, ref)
    if not job.spec.is_workflow:
        raise not_found("workflow", ref, "use a workflow listed by GET /api/v1/workflows")
    return job


def location_header(job: Job, run: str) -> dict[str, str]:
    return {"Location": f"/api/v1/workflows/{job.id}/runs/{run}"}


async def run_document(services: Services, job: Job, identity: str) -> WorkflowRun:
    """Return a workflow run with the state of each of its steps."""
    progress = services.view.flow(identity)
    if progress is not None and progress.workflow.id == job.id:
        run = describe_open_run(progress)
        if any(items.is_broadcast for items in progress.items.values()):
            worker_results = await run_in_threadpool(
                open_results, services.view, services.history, progress
            )
            for node in worker_results.keys() & run["node_states"].keys():
                run["node_states"][node]["workers"] = worker_results[node]
        return run
    ended = await find_run(services, job, identity)
    resumes = await resumes_of(services, job, identity)
    run = await run_in_threadpool(describe_finished_run, services.history, ended, job)
    return run | {"resumed_as": resumes}


def resume_planner(services: Services) -> ResumePlanner:
    lost_files = services.context.hooks.lost_files()
    return ResumePlanner(services.view, services.history, services.queries, lost_files)


async def resumes_of(services: Services, job: Job, run: str) -> list[Resume]:
    await catch_up(services)
    return await run_in_threadpool(resume_planner(services).resumes_of, job, run)


async def find_run(services: Services, job: Job, identity: str) -> ExecutionDetail:
    """Return the execution record of a workflow run.

    Raises:
        Refusal: NOT_FOUND, if the run does not exist or belongs to another job.
    """
    run = await find_execution(services, identity)
    if run["job_id"] != job.id:
        raise not_found("run", identity, f"use a run ID from GET /api/v1/workflows/{job.id}/runs")
    return run
