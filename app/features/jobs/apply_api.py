"""Applies many job documents at once: creates new jobs and updates those that differ."""

from __future__ import annotations

from typing import cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.jobs.apply_schemas import Applied, AppliedJob, ApplyRequest, PlannedCost
from app.features.jobs.documents import edit_effect, job_model
from app.node.services import Services
from app.writes.job_plan import JobWriter, plan_jobs
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Document, Job

router = ApiRouter(
    prefix="/api/v1/jobs", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


@router.post(
    "/apply",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(ApplyRequest),
)
@accepts(limits.BULK_BODY)
async def apply_jobs(
    request: Request, key: Key, dry_run: bool = False, detail: bool = False
) -> Reply[Applied]:
    """Create or update up to 1,000 jobs by name. All are validated before any is written.

    With `dry_run`, nothing is written. If `detail` is also set, each changed job is shown before
    and after the change.
    """
    services, actor = services_of(request), actor_of(request)
    documents = _read_job_documents(await read_object(request))
    plan = await plan_jobs(services.gate, documents, actor, dry_run=dry_run)
    jobs = plan.accepted_jobs("jobs[{}]".format)
    rows: list[AppliedJob] = [
        {"job": job.name, "result": job.result, "id": job.after.id} for job in jobs
    ]
    if not dry_run:
        outcomes = await JobWriter(services.gate, actor, key).write(jobs)
        for row, outcome in zip(rows, outcomes, strict=True):
            row["id"], row["result"] = outcome
    elif detail:
        changed_rows = [row for row in rows if row["result"] != "unchanged"]
        changes = [(job.before, job.after) for job in jobs if job.result != "unchanged"]
        costs = await run_in_threadpool(
            services.context.hooks.estimate_costs, services.view, services.history, changes
        )
        for row, change, cost in zip(changed_rows, changes, costs, strict=True):
            await run_in_threadpool(_add_change_details, services, row, *change)
            row["cost"] = cast("PlannedCost | None", cost)
    return answer({"jobs": rows})


def _read_job_documents(body: Document) -> list[Document]:
    jobs = body.get("jobs")
    if (
        set(body) != {"jobs"}
        or not isinstance(jobs, list)
        or not 1 <= len(jobs) <= limits.APPLIED_JOBS.maximum
    ):
        raise invalid(
            "jobs",
            f"is not a list of 1 to {limits.APPLIED_JOBS.maximum} jobs",
            'send {"jobs": [...]}',
        )
    problems = [
        Problem(f"jobs[{index}]", "is not an object", 'send {"name": ..., ...}')
        for index, job in enumerate(jobs)
        if not isinstance(job, dict)
    ]
    InvalidDocument.raise_if_any(problems)
    names: dict[str, int] = {}
    for index, job in enumerate(jobs):
        first = names.setdefault(_name(job), index)
        if first != index:
            reason = f"{_name(job)} is already defined in jobs[{first}]"
            problems.append(Problem(f"jobs[{index}].name", reason, "keep one of them"))
    InvalidDocument.raise_if_any(problems)
    return jobs


def _name(document: Document) -> str:
    return f"{document.get('namespace') or 'default'}/{document.get('name')}"


def _add_change_details(
    services: Services, row: AppliedJob, before: Job | None, after: Job
) -> None:
    now, view = services.clock.now_us(), services.view
    fires = view.fires(after) if after.enabled else None
    row["before"] = job_model(services, before) if before else None
    row["after"] = job_model(services, after)
    row["effect"] = edit_effect(view, before, fires, now) if before else None
