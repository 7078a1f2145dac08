"""REST routes for workflows (jobs defined as a graph of steps) and their runs."""

from __future__ import annotations

from typing import Annotated, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_model, read_object
from app.api.deps import (
    Comment,
    Cursor,
    IfVersion,
    Key,
    Limit,
    Offset,
    actor_of,
    confirm_read,
    job_response,
    services_of,
)
from app.api.envelope import Envelope, documents, errors, json_body, optional_body, patch_body
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Reply, answer, fetched
from app.api.routing import ApiRouter, needs
from app.features.executions.api import read_inputs
from app.features.executions.queries import catch_up, page_of_job, wait_for_stop
from app.features.executions.schemas import RunInputs
from app.features.jobs.edit_api import JobEdit, replace_job
from app.features.workflows.grid import add_step_states
from app.features.workflows.lookup import find_run, find_workflow, location_header, run_document
from app.features.workflows.runs import run_summary
from app.features.workflows.schemas import (
    StepAnswer,
    Workflow,
    WorkflowDocument,
    WorkflowRun,
    WorkflowRuns,
    Workflows,
)
from app.features.workflows.step_runs import read_step_runs
from app.node.services import Services
from engine.core import limits
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.runs.trace_context import TRACEPARENT
from engine.model.workflows.workflow_document import (
    as_job,
    as_workflow,
    with_inputs_list,
    workflow_field_paths,
)

router = ApiRouter(
    prefix="/api/v1/workflows",
    needs="job:read",
    tags=["workflows"],
    dependencies=[Depends(confirm_read)],
)


@router.get("", responses=errors(400))
async def list_workflows(
    request: Request,
    namespace: str = "",
    q: Annotated[
        str, Query(description="Only workflows whose name contains all of these words.")
    ] = "",
    limit: Limit = 100,
    offset: Offset = 0,
) -> Reply[Workflows]:
    """List workflows, sorted by namespace and name."""
    services = services_of(request)
    terms = q.casefold().split()
    workflows = [
        job
        for job in services.view.jobs()
        if job.spec.is_workflow
        and namespace in ("", job.namespace)
        and all(term in job.name.casefold() for term in terms)
    ]
    page = [_workflow_document(services, job) for job in workflows[offset : offset + limit]]
    return fetched(request, {"workflows": page, "total": len(workflows)})


@router.post(
    "",
    status_code=201,
    responses=documents(201, Envelope[Workflow], 400, 409, 503, dry_run=Envelope[Workflow]),
    openapi_extra=json_body(WorkflowDocument),
)
@needs("workflow:create")
@accepts(limits.BULK_BODY)
async def create_workflow(request: Request, key: Key, dry_run: bool = False) -> Reply[Workflow]:
    """Create a workflow.

    With `dry_run`, the workflow is only validated and the status is 200.
    """
    services = services_of(request)
    document = as_job(await read_object(request))
    with workflow_field_paths():
        jobs = await services.gate.jobs.create(
            [document], actor=actor_of(request), request_id=key, dry_run=dry_run
        )
    headers = {} if dry_run else {"Location": f"/api/v1/workflows/{jobs[0].id}"}
    return answer(_workflow_document(services, jobs[0]), 200 if dry_run else 201, headers)


@router.put(
    "/{ref:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(WorkflowDocument),
)
@needs("workflow:update")
@accepts(limits.BULK_BODY)
async def update_workflow(
    request: Request,
    ref: str,
    key: Key,
    if_version: IfVersion,
    comment: Comment = "",
    dry_run: bool = False,
) -> Reply[Workflow]:
    """Replace a workflow.

    Runs in progress finish with the version that they started with.
    """
    job = find_workflow(request, ref)
    edit = JobEdit(as_job(await read_object(request)), if_version, comment, dry_run)
    return await _replace_workflow(request, job, edit, key)


@router.patch(
    "/{ref:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=patch_body(WorkflowDocument),
)
@needs("workflow:update")
@accepts(limits.BULK_BODY)
async def patch_workflow(
    request: Request,
    ref: str,
    key: Key,
    if_version: IfVersion,
    comment: Comment = "",
    dry_run: bool = False,
) -> Reply[Workflow]:
    """Update some fields of a workflow or its nodes with a JSON merge patch (RFC 7396)."""
    patch = with_inputs_list(await read_object(request))

    async def edit(name: str) -> Reply[Workflow]:
        job = find_workflow(request, ref)
        patched = as_job(merged(as_workflow(job_document(job)), patch))
        job_edit = JobEdit(patched, if_version or job.version, comment, dry_run, as_job(patch))
        return await _replace_workflow(request, job, job_edit, name)

    return await retry_on_version_conflict(edit, key, if_version)


async def _replace_workflow(request: Request, job: Job, edit: JobEdit, key: str) -> Reply[Workflow]:
    with workflow_field_paths():
        changed = await replace_job(request, job, edit, key)
    return answer(_workflow_document(services_of(request), changed))


@router.post(
    "/{ref:jobref}/trigger",
    status_code=202,
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(RunInputs),
)
@needs("job:trigger")
@accepts(limits.BULK_BODY)
async def trigger_workflow(request: Request, ref: str, key: Key) -> Reply[WorkflowRun]:
    """Run a workflow now, with the inputs given in the request body."""
    services, job = services_of(request), find_workflow(request, ref)
    run = await services.gate.executions.trigger(
        job.id,
        actor=actor_of(request),
        request_id=key,
        inputs=await read_inputs(request),
        traceparent=request.headers.get(TRACEPARENT),
    )
    return answer(await run_document(services, job, run.id), 202, location_header(job, run.id))


@router.get("/{ref:jobref}/runs", responses=errors(400, 404))
@needs("execution:read")
async def list_workflow_runs(
    request: Request,
    ref: str,
    status: Annotated[list[str] | None, Query()] = None,
    limit: Limit = 20,
    cursor: Cursor = None,
    offset: Offset = 0,
    steps: Annotated[
        bool,
        Query(
            description=(
                "Include `node_states`, without outputs, attempts and workers. After 50,000 "
                "steps and fan-out entries, the remaining runs are listed without it."
            )
        ),
    ] = False,
) -> Reply[WorkflowRuns]:
    """List the runs of a workflow, newest first."""
    services, job = services_of(request), find_workflow(request, ref)
    page = await page_of_job(services, job.id, status, limit, cursor, offset)
    runs = [run_summary(run) for run in page["executions"]]
    if steps:
        await run_in_threadpool(add_step_states, services.view, services.history, job, runs)
    return fetched(
        request, {"runs": runs, "total": page["total"], "next_cursor": page["next_cursor"]}
    )


@router.get("/{ref:jobref}/runs/{run}", responses=errors(404))
@needs("execution:read")
async def read_workflow_run(
    request: Request,
    ref: str,
    run: str,
    step_runs: Annotated[
        bool, Query(description="Also list the run of each step and of each entry of a fan-out.")
    ] = False,
) -> Reply[WorkflowRun]:
    """Show a workflow run and the state of each of its steps."""
    services = services_of(request)
    document = await run_document(services, find_workflow(request, ref, run), run)
    if step_runs:
        document["step_runs"] = await read_step_runs(services, run)
    return fetched(request, document)


@router.post(
    "/{ref:jobref}/runs/{run}/cancel",
    responses=errors(404, 409, 503),
)
@needs("execution:cancel")
async def cancel_workflow_run(request: Request, ref: str, run: str, key: Key) -> Reply[WorkflowRun]:
    """Cancel a workflow run and its steps.

    If the workflow has a `cleanup_timeout`, the run stays open until its cleanup steps have ended.
    Cancelling the run a second time also stops the cleanup steps.
    """
    services, job = services_of(request), find_workflow(request, ref, run)
    await find_run(services, job, run)
    await services.gate.executions.cancel(run, actor=actor_of(request), request_id=key)
    await wait_for_stop(services, run)
    await catch_up(services)
    return answer(await run_document(services, job, run))


@router.post(
    "/{ref:jobref}/runs/{run}/nodes/{node}/approve",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=optional_body(StepAnswer),
)
@needs("workflow:approve")
async def approve_step(
    request: Request, ref: str, run: str, node: str, key: Key
) -> Reply[WorkflowRun]:
    """Approve a workflow step that is waiting for approval, so that the run continues."""
    return await _decide_step(request, ref, run, node, key, is_approved=True)


@router.post(
    "/{ref:jobref}/runs/{run}/nodes/{node}/reject",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=optional_body(StepAnswer),
)
@needs("workflow:approve")
async def reject_step(
    request: Request, ref: str, run: str, node: str, key: Key
) -> Reply[WorkflowRun]:
    """Reject a workflow step that is waiting for approval, which makes the step fail."""
    return await _decide_step(request, ref, run, node, key, is_approved=False)


async def _decide_step(
    request: Request, ref: str, run: str, node: str, key: str, *, is_approved: bool
) -> Reply[WorkflowRun]:
    services, job = services_of(request), find_workflow(request, ref, run)
    note = (await read_model(request, StepAnswer)).note
    await find_run(services, job, run)
    await services.gate.executions.answer_step(
        run, node, is_approved=is_approved, note=note, actor=actor_of(request), request_id=key
    )
    return answer(await run_document(services, job, run))


@router.get("/{ref:jobref}", responses=errors(404))
async def read_workflow(request: Request, ref: str) -> Reply[Workflow]:
    """Show a workflow."""
    return fetched(request, _workflow_document(services_of(request), find_workflow(request, ref)))


@router.delete("/{ref:jobref}", responses=errors(404, 409, 503))
@needs("workflow:delete")
async def delete_workflow(request: Request, ref: str, key: Key) -> Reply[Workflow]:
    """Delete a workflow and cancel its runs. The run history is retained."""
    services, job = services_of(request), find_workflow(request, ref)
    await services.gate.jobs.delete(job.id, actor=actor_of(request), request_id=key)
    return answer(_workflow_document(services, job))


def _workflow_document(services: Services, job: Job) -> Workflow:
    document = as_workflow(job_response(services, job))
    if job.spec.inputs:  # released clients expect a map in `inputs`
        document |= {"inputs": {}, "declared_inputs": document["inputs"]}
    return cast("Workflow", document)
