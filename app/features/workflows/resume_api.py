"""REST routes that resume a workflow run, or continue it past a skipped or completed step."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_fields, read_model
from app.api.deps import Key, actor_of, confirm_read, node_services, services_of
from app.api.envelope import errors, json_body, optional_body
from app.api.problems import Reply, answer, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.executions.api import inputs_of
from app.features.executions.queries import catch_up
from app.features.workflows.lookup import (
    find_run,
    find_workflow,
    location_header,
    resume_planner,
    resumes_of,
    run_document,
)
from app.features.workflows.resume import ResumeOptions, ResumePlan
from app.features.workflows.schemas import Restart, ResumePreview, StepDone, StepSkip, WorkflowRun
from app.node.sensitive_requests import marked_output
from app.writes.refused import Refused
from engine.core import limits
from engine.core.errors import Problem
from engine.core.ids import requested_execution_id
from engine.model.jobs.job import Job
from engine.model.validation.hints import one_of
from engine.model.workflows.checkpoint import StepMark
from engine.model.workflows.step_output import TOO_LARGE, value_output
from engine.model.workflows.workflow import graph_of

router = ApiRouter(
    prefix="/api/v1/workflows",
    needs="job:read",
    tags=["workflows"],
    dependencies=[Depends(confirm_read)],
)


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
    undone, have changed, are listed in `from`, or follow a step that is repeated.
    Resuming the same run a second time requires `force`.
    """
    services, job = services_of(request), find_workflow(request, ref)
    options, force = await _read_resume(request, job)
    fresh = await _resume(request, job, run, key, options, force=force)
    return answer(await run_document(services, job, fresh), 202, location_header(job, fresh))


@router.post(
    "/{ref:jobref}/runs/{run}/resume-preview",
    responses=errors(400, 404, 503),
    openapi_extra=optional_body(Restart),
)
@needs("execution:replay")
@accepts(limits.BULK_BODY)
async def preview_resume(request: Request, ref: str, run: str) -> Reply[ResumePreview]:
    """List the steps that resuming a workflow run would run or reuse. Nothing is started."""
    services, job = services_of(request), find_workflow(request, ref)
    options, _ = await _read_resume(request, job)
    plan = await _plan_resume(request, job, run, replace(options, is_preview=True))
    await services.gate.executions.check_restart(run, plan.inputs, actor=actor_of(request))
    return answer({"steps": plan.steps, "risks": plan.risks})


async def _read_resume(request: Request, job: Job) -> tuple[ResumeOptions, bool]:
    """Return the options of a requested resume, and whether it is forced."""
    body = await read_fields(request, ("from", "reuse", "inputs", "force"))
    options = ResumeOptions(
        inputs=inputs_of(body),
        restart_from=_step_names(body.get("from") or [], "from", job),
        reuse=_step_names(body.get("reuse") or [], "reuse", job),
    )
    return options, _flag(body, "force")


def _flag(body: Mapping[str, Any], field: str) -> bool:
    if not isinstance(value := body.get(field, False), bool):
        raise invalid(field, "is not a boolean", "true or false")
    return value


def _step_names(names: object, field: str, job: Job) -> list[str]:
    steps = graph_of(job).nodes
    if not isinstance(names, list):
        raise invalid(field, "is not a list", "send a list of step names")
    for index, name in enumerate(names):
        if not isinstance(name, str) or name not in steps:
            hint = one_of(str(name), [*steps])
            raise invalid(f"{field}[{index}]", "is not a step of this workflow", hint)
    return names


async def _plan_resume(request: Request, job: Job, run: str, options: ResumeOptions) -> ResumePlan:
    services = services_of(request)
    ended = await find_run(services, job, run)
    if ended["completed_at"] is None:
        raise Refused("NOT_FOUND", f"run {run} has not ended, so it cannot be resumed")
    await catch_up(services)
    # Steps in namespaces that the caller cannot read must not be repeated either.
    return await run_in_threadpool(resume_planner(node_services(request)).plan, job, ended, options)


async def _resume(
    request: Request, job: Job, run: str, key: str, options: ResumeOptions, *, force: bool
) -> str:
    """Resume a finished run, unless that is risky and not forced. Return the new run's ID."""
    services = services_of(request)
    planned_at = node_services(request).view.repair_position()
    plan = await _plan_resume(request, job, run, options)
    if plan.risks and not force:
        resumes = [resume["id"] for resume in await resumes_of(services, job, run)]
        if requested_execution_id(job.id, key) not in resumes:  # else the request is repeated
            message = f"resuming run {run} may repeat work: {plan.risks[-1]}"
            hint = "set force (--force in chronosctl) to resume it anyway"
            problems = tuple(Problem("force", risk, hint) for risk in reversed(plan.risks))
            raise Refused("CONFLICT", message, problems)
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
    output = marked_output(
        services_of(request).view, find_workflow(request, ref, run), node, output
    )
    mark = StepMark(note=body.note, output=output)
    return await _mark_step(request, ref, run, node, key, mark, body)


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
    return await _mark_step(request, ref, run, node, key, mark, body)


async def _mark_step(
    request: Request, ref: str, run: str, node: str, key: str, mark: StepMark, body: StepSkip
) -> Reply[WorkflowRun]:
    services, job = services_of(request), find_workflow(request, ref, run)
    state = (await run_document(services, job, run))["node_states"].get(node)
    if progress := services.view.flow(run):
        await services.gate.executions.mark_step(
            progress.workflow, run, node, mark, actor=actor_of(request), request_id=key
        )
    elif state is None or node not in graph_of(job).nodes:
        raise not_found("step", node, one_of(node, [*graph_of(job).nodes]))
    elif state.get("note") != mark.note:  # otherwise the request is repeated after the run's end
        if state["status"] in ("success", "reused"):
            raise Refused("CONFLICT", f"step {node} is already done")
        options = ResumeOptions(
            marks={node: mark},
            restart_from=_step_names(body.from_, "from", job),
            reuse=_step_names(body.reuse, "reuse", job),
        )
        run = await _resume(request, job, run, key, options, force=body.force)
    return answer(await run_document(services, job, run))
