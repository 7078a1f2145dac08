"""REST routes for workflows (jobs defined as a graph of steps) and their runs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Any, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_fields, read_model, read_object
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
    node_services,
    services_of,
)
from app.api.envelope import Envelope, documents, errors, json_body, optional_body, patch_body
from app.api.job_lookup import find_job
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.executions.api import inputs_of, read_inputs
from app.features.executions.queries import catch_up, find_execution, page_of_job, wait_for_stop
from app.features.executions.schemas import ExecutionDetail, RunInputs
from app.features.jobs.edit_api import JobEdit, replace_job
from app.features.workflows.grid import add_step_states
from app.features.workflows.resume import ResumeOptions, ResumePlan, ResumePlanner
from app.features.workflows.runs import (
    describe_finished_run,
    describe_open_run,
    run_summary,
)
from app.features.workflows.schemas import (
    Restart,
    Resume,
    ResumePreview,
    StepAnswer,
    StepDone,
    StepSkip,
    Workflow,
    WorkflowDocument,
    WorkflowRun,
    WorkflowRuns,
    Workflows,
)
from app.features.workflows.worker_results import open_results
from app.node.sensitive_requests import marked_output
from app.node.services import Services
from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core import limits
from engine.core.errors import Problem
from engine.core.ids import qualified_ref, requested_execution_id
from engine.guard.need import job_of_run
from engine.model.jobs.document import job_document
from engine.model.jobs.job import Job
from engine.model.runs.trace_context import TRACEPARENT
from engine.model.validation.reader import one_of
from engine.model.workflows.checkpoint import StepMark
from engine.model.workflows.step_output import TOO_LARGE, value_output
from engine.model.workflows.workflow import graph_of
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
    job = _find(request, ref)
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
        job = _find(request, ref)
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
    services, job = services_of(request), _find(request, ref)
    run = await services.gate.executions.trigger(
        job.id,
        actor=actor_of(request),
        request_id=key,
        inputs=await read_inputs(request),
        traceparent=request.headers.get(TRACEPARENT),
    )
    return answer(await _run_document(services, job, run.id), 202, _location_header(job, run.id))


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
    services, job = services_of(request), _find(request, ref)
    page = await page_of_job(services, job.id, status, limit, cursor, offset)
    runs = [run_summary(run) for run in page["executions"]]
    if steps:
        await run_in_threadpool(add_step_states, services.view, services.history, job, runs)
    return fetched(
        request, {"runs": runs, "total": page["total"], "next_cursor": page["next_cursor"]}
    )


@router.get("/{ref:jobref}/runs/{run}", responses=errors(404))
@needs("execution:read")
async def read_workflow_run(request: Request, ref: str, run: str) -> Reply[WorkflowRun]:
    """Show a workflow run and the state of each of its steps."""
    return fetched(
        request, await _run_document(services_of(request), _find(request, ref, run), run)
    )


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
    services, job = services_of(request), _find(request, ref, run)
    await _find_run(services, job, run)
    await services.gate.executions.cancel(run, actor=actor_of(request), request_id=key)
    await wait_for_stop(services, run)
    await catch_up(services)
    return answer(await _run_document(services, job, run))


@router.post(
    "/{ref:jobref}/runs/{run}/restart",
    status_code=202,
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(Restart),
)
@needs("execution:replay")
@accepts(limits.BULK_BODY)
async def restart_workflow_run(
    request: Request, ref: str, run: str, key: Key
) -> Reply[WorkflowRun]:
    """Resume a finished workflow run as a new run of the workflow's current version.

    Steps and fan-out entries that succeeded are reused, also inside sub-workflows, unless they were
    undone, are listed in `from`, or follow a step that is repeated. Set `repeat_changed` to also
    repeat those that would be given other values.
    Resuming the same run a second time requires `force`.
    """
    services, job = services_of(request), _find(request, ref)
    options, force = await _read_resume(request, job)
    fresh = await _resume(request, job, run, key, options, force=force)
    return answer(await _run_document(services, job, fresh), 202, _location_header(job, fresh))


@router.post(
    "/{ref:jobref}/runs/{run}/resume-preview",
    responses=errors(400, 404, 503),
    openapi_extra=optional_body(Restart),
)
@needs("execution:replay")
@accepts(limits.BULK_BODY)
async def preview_resume(request: Request, ref: str, run: str) -> Reply[ResumePreview]:
    """List the steps that resuming a workflow run would run or reuse. Nothing is started."""
    services, job = services_of(request), _find(request, ref)
    options, _ = await _read_resume(request, job)
    plan = await _plan_resume(request, job, run, replace(options, is_preview=True))
    await services.gate.executions.check_restart(run, plan.inputs, actor=actor_of(request))
    return answer({"steps": plan.steps, "risks": plan.risks})


async def _read_resume(request: Request, job: Job) -> tuple[ResumeOptions, bool]:
    """Return the options of a requested resume, and whether it is forced."""
    body = await read_fields(request, ("from", "repeat_changed", "reuse", "inputs", "force"))
    options = ResumeOptions(
        inputs=inputs_of(body),
        restart_from=_step_names(body, "from", job),
        repeats_changed=_flag(body, "repeat_changed"),
        reuse=_step_names(body, "reuse", job),
    )
    return options, _flag(body, "force")


def _flag(body: Mapping[str, Any], field: str) -> bool:
    if not isinstance(value := body.get(field, False), bool):
        raise invalid(field, "is not a boolean", "true or false")
    return value


def _step_names(body: Mapping[str, Any], field: str, job: Job) -> list[str]:
    names, steps = body.get(field) or [], graph_of(job).nodes
    if not isinstance(names, list):
        raise invalid(field, "is not a list", "send a list of step names")
    for index, name in enumerate(names):
        if not isinstance(name, str) or name not in steps:
            hint = one_of(str(name), [*steps])
            raise invalid(f"{field}[{index}]", "is not a step of this workflow", hint)
    return names


async def _plan_resume(request: Request, job: Job, run: str, options: ResumeOptions) -> ResumePlan:
    services = services_of(request)
    ended = await _find_run(services, job, run)
    if ended["completed_at"] is None:
        raise Refused("NOT_FOUND", f"run {run} has not ended, so it cannot be resumed")
    await catch_up(services)
    # Steps in namespaces that the caller cannot read must not be repeated either.
    return await run_in_threadpool(_planner(node_services(request)).plan, job, ended, options)


async def _resume(
    request: Request, job: Job, run: str, key: str, options: ResumeOptions, *, force: bool
) -> str:
    """Resume a finished run, unless that is risky and not forced. Return the new run's ID."""
    services = services_of(request)
    planned_at = node_services(request).view.repair_position()
    plan = await _plan_resume(request, job, run, options)
    if plan.risks and not force:
        resumes = [resume["id"] for resume in await _resumes_of(services, job, run)]
        if requested_execution_id(job.id, key) not in resumes:  # else the request is repeated
            message = f"resuming run {run} may repeat work: {plan.risks[-1]}"
            hint = "set force (--force in chronosctl) to resume it anyway"
            problems = tuple(Problem("force", risk, hint) for risk in reversed(plan.risks))
            raise Refused("CONFLICT", message, problems)
    if plan.warnings:
        first, *others = dict.fromkeys(plan.warnings)
        message = f"{first} (and {len(others)} more)" if others else first
        add_warning("job", (job.namespace, job.name), "repeat_changed", message)
    fresh = await services.gate.executions.restart(
        plan.checkpoint,
        overrides=plan.inputs,
        planned_at=planned_at,
        force=force,
        actor=actor_of(request),
        request_id=key,
    )
    return fresh.id


@router.post(
    "/{ref:jobref}/runs/{run}/nodes/{node}/mark-done",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=json_body(StepDone),
)
@needs("execution:replay")
async def mark_step_done(
    request: Request, ref: str, run: str, node: str, key: Key
) -> Reply[WorkflowRun]:
    """Mark a workflow step as done, and continue the run.

    A running step is cancelled. A finished run is resumed, and the response is the new run.
    """
    body = await read_model(request, StepDone)
    output = "" if body.output is None else value_output(body.output)
    if output == TOO_LARGE:
        raise invalid("output", "is too large", "store the data elsewhere and give its location")
    output = marked_output(services_of(request).view, _find(request, ref, run), node, output)
    mark = StepMark(note=body.note, output=output)
    return await _mark_step(request, ref, run, node, key, mark, force=body.force)


@router.post(
    "/{ref:jobref}/runs/{run}/nodes/{node}/skip",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=json_body(StepSkip),
)
@needs("execution:replay")
async def skip_step(
    request: Request, ref: str, run: str, node: str, key: Key
) -> Reply[WorkflowRun]:
    """Skip a workflow step, and continue the run with the steps after it.

    A running step is cancelled. A finished run is resumed, and the response is the new run.
    """
    body = await read_model(request, StepSkip)
    mark = StepMark(note=body.note, is_skipped=True)
    return await _mark_step(request, ref, run, node, key, mark, force=body.force)


async def _mark_step(
    request: Request, ref: str, run: str, node: str, key: str, mark: StepMark, *, force: bool
) -> Reply[WorkflowRun]:
    services, job = services_of(request), _find(request, ref, run)
    state = (await _run_document(services, job, run))["node_states"].get(node)
    if progress := services.view.flow(run):
        await services.gate.executions.mark_step(
            progress.workflow, run, node, mark, actor=actor_of(request), request_id=key
        )
    elif state is None or node not in graph_of(job).nodes:
        raise not_found("step", node, one_of(node, [*graph_of(job).nodes]))
    elif state.get("note") != mark.note:  # otherwise the request is repeated after the run's end
        if state["status"] in ("success", "reused"):
            raise Refused("CONFLICT", f"step {node} is already done")
        options = ResumeOptions(marks={node: mark}, repeats_changed=False)
        run = await _resume(request, job, run, key, options, force=force)
    return answer(await _run_document(services, job, run))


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
    services, job = services_of(request), _find(request, ref, run)
    note = (await read_model(request, StepAnswer)).note
    await _find_run(services, job, run)
    await services.gate.executions.answer_step(
        run, node, is_approved=is_approved, note=note, actor=actor_of(request), request_id=key
    )
    return answer(await _run_document(services, job, run))


@router.get("/{ref:jobref}", responses=errors(404))
async def read_workflow(request: Request, ref: str) -> Reply[Workflow]:
    """Show a workflow."""
    return fetched(request, _workflow_document(services_of(request), _find(request, ref)))


@router.delete("/{ref:jobref}", responses=errors(404, 409, 503))
@needs("workflow:delete")
async def delete_workflow(request: Request, ref: str, key: Key) -> Reply[Workflow]:
    """Delete a workflow and cancel its runs. The run history is retained."""
    services, job = services_of(request), _find(request, ref)
    await services.gate.jobs.delete(job.id, actor=actor_of(request), request_id=key)
    return answer(_workflow_document(services, job))


# ---- shared helpers -----------------------------------------------------------------------------


def _find(request: Request, ref: str, run: str = "") -> Job:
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


def _workflow_document(services: Services, job: Job) -> Workflow:
    document = as_workflow(job_response(services, job))
    if job.spec.inputs:  # released clients expect a map in `inputs`
        document |= {"inputs": {}, "declared_inputs": document["inputs"]}
    return cast("Workflow", document)


def _location_header(job: Job, run: str) -> dict[str, str]:
    return {"Location": f"/api/v1/workflows/{job.id}/runs/{run}"}


async def _run_document(services: Services, job: Job, identity: str) -> WorkflowRun:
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
    ended = await _find_run(services, job, identity)
    resumes = await _resumes_of(services, job, identity)
    run = await run_in_threadpool(describe_finished_run, services.history, ended, job)
    return run | {"resumed_as": resumes}


def _planner(services: Services) -> ResumePlanner:
    return ResumePlanner(services.view, services.history, services.queries)


async def _resumes_of(services: Services, job: Job, run: str) -> list[Resume]:
    await catch_up(services)
    return await run_in_threadpool(_planner(services).resumes_of, job, run)


async def _find_run(services: Services, job: Job, identity: str) -> ExecutionDetail:
    """Return the execution record of a workflow run.

    Raises:
        Refusal: NOT_FOUND, if the run does not exist or belongs to another job.
    """
    run = await find_execution(services, identity)
    if run["job_id"] != job.id:
        raise not_found("run", identity, f"use a run ID from GET /api/v1/workflows/{job.id}/runs")
    return run
