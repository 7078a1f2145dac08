"""Routes that list, show, trigger and cancel runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, cast

import orjson
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_fields
from app.api.deps import (
    Cursor,
    Key,
    Limit,
    Offset,
    actor_of,
    confirm_read,
    instant,
    parse_tag_filters,
    services_of,
    timeout_us,
)
from app.api.envelope import Envelope, documents, errors, optional_body
from app.api.job_lookup import find_job, find_job_id
from app.api.problems import Refusal, Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.executions.progress import progress_of
from app.features.executions.queries import (
    catch_up,
    describe_execution,
    find_execution,
    find_job_execution,
    load_execution,
    page_of_job,
    page_of_runs,
    parse_statuses,
    wait_for_end,
    wait_for_stop,
)
from app.features.executions.rerun_schemas import FieldChanged, ReplayLink
from app.features.executions.schemas import (
    CancelledExecution,
    ExecutionDetail,
    Executions,
    Progress,
    RunContext,
    RunInputs,
    StepOf,
)
from app.features.executions.schemas import Execution as ExecutionShape
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.durations import format_duration
from engine.core.errors import NotReady, Problem
from engine.history.queries.job_patterns import usual_duration_ms
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_steps import run_of
from engine.model.jobs.code import code_document
from engine.model.jobs.job import Document
from engine.model.jobs.part_fields import CodeReference
from engine.model.runs.change import differences
from engine.model.runs.execution import Status
from engine.model.runs.execution_document import execution_document
from engine.model.runs.sealed import shown_inputs
from engine.model.runs.trace_context import TRACEPARENT
from engine.model.workflows.workflow import workflow_id

if TYPE_CHECKING:
    from app.node.services import Services

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["executions"],
    dependencies=[Depends(confirm_read)],
)

REPLAYS_MAX: Final = 50
RunSort = Literal[
    "duration",
    "-duration",
    "lateness",
    "-lateness",
    "scheduled_time",
    "-scheduled_time",
    "job_name",
    "-job_name",
    "attempts",
    "-attempts",
    "completed_at",
    "-completed_at",
]


@router.get("/executions", responses=errors(400, 404))
async def list_executions(
    request: Request,
    status: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only runs with these statuses. Repeat the parameter or separate statuses with "
                "commas."
            )
        ),
    ] = None,
    job_id: Annotated[
        str | None, Query(description="Only runs of this job, given by ID or namespace/name.")
    ] = None,
    namespace: str | None = None,
    since: Annotated[
        str | None,
        Query(description="Only runs that ended or were due since this time (RFC 3339)."),
    ] = None,
    until: Annotated[
        str | None,
        Query(description="Only runs that ended or were due before this time (RFC 3339)."),
    ] = None,
    q: Annotated[
        str | None,
        Query(
            description=(
                "Only runs with these words in the job name, reason, error or ID, or in the output "
                "of a failed run."
            )
        ),
    ] = None,
    limit: Limit = 20,
    cursor: Cursor = None,
    offset: Offset = 0,
    outcome: Annotated[
        Literal["succeeded", "failed", "missed", "skipped"] | None,
        Query(description="Only finished runs with this outcome."),
    ] = None,
    ids: Annotated[
        str | None, Query(max_length=32_000, description="Only these runs, separated by commas.")
    ] = None,
    steps: Annotated[bool, Query(description="Include the inline steps of workflows.")] = True,
    sort: Annotated[
        RunSort | None,
        Query(description="The order of finished runs. A minus sign means descending."),
    ] = None,
    tag: Annotated[
        list[str] | None,
        Query(description="Only runs whose job had all these tags, as `key:value` or `key`."),
    ] = None,
) -> Reply[Executions]:
    """List runs, newest first. Open runs come before finished ones."""
    services = services_of(request)
    page = await page_of_runs(
        services,
        job_id=await find_job_id(services, job_id, namespace) if job_id else job_id,
        statuses=parse_statuses(status),
        namespace=namespace,
        since_us=instant(since, "since") if since else None,
        until_us=instant(until, "until") if until else None,
        words=(q or "").lower().split(),
        ids=None if ids is None else ids.split(","),
        tags=parse_tag_filters(tag or []),
        outcome=outcome,
        with_steps=steps,
        sort=sort,
        limit=limit,
        cursor=cursor,
        offset=offset,
    )
    return fetched(request, page)


@router.get("/jobs/{ref:jobref}/executions", responses=errors(400, 404))
async def list_job_executions(
    request: Request,
    ref: str,
    status: Annotated[list[str] | None, Query()] = None,
    limit: Limit = 20,
    cursor: Cursor = None,
    offset: Offset = 0,
) -> Reply[Executions]:
    """List a job's runs, newest first."""
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, await page_of_job(services, job.id, status, limit, cursor, offset))


@router.get("/executions/{execution_id}", responses=errors(404))
async def read_execution(request: Request, execution_id: str) -> Reply[ExecutionDetail]:
    """Show a run with its attempts and their recorded steps."""
    services = services_of(request)
    execution = await find_execution(services, execution_id)
    return fetched(request, await _with_related_runs(services, execution))


@router.get(
    "/jobs/{ref:jobref}/executions/{execution_id}",
    responses=errors(404),
)
async def read_job_execution(
    request: Request, ref: str, execution_id: str
) -> Reply[ExecutionDetail]:
    """Show one of a job's runs with its attempts and their recorded steps."""
    services = services_of(request)
    execution = await find_job_execution(services, ref, execution_id)
    return fetched(request, await _with_related_runs(services, execution))


async def _with_related_runs(services: Services, execution: ExecutionDetail) -> ExecutionDetail:
    """Add a run's replays, differences from its original, trace link, workflow and progress."""
    identity, change = execution["id"], execution["change"]
    rows = await run_in_threadpool(services.queries.replays_of, identity, REPLAYS_MAX)
    replays = cast("list[ReplayLink]", rows)
    ended = {replay["id"] for replay in replays}
    replays += [
        {
            "id": replay.id,
            "status": replay.status.value,
            "scheduled_time": rfc3339(replay.scheduled_us),
        }
        for replay in services.view.open_executions(execution["job_id"])
        if replay.replay_of == identity and replay.id not in ended
    ]
    request_changes: list[FieldChanged] = []
    if change is not None and execution["trigger"] not in ("schedule", "backfill"):
        original = await load_execution(services, execution["replay_of"])
        request_changes = request_differences(services, execution, original)
    step_of = await _step_of(services, execution)
    root = await _root_run(services, step_of["run_id"]) if step_of else ""
    trace = services.context.hooks.trace_url(execution, root)
    if code := await _code(services, execution):
        execution = execution | {"code": code}
    return execution | {
        "replays": replays[:REPLAYS_MAX],
        "differences": request_changes,
        "trace_url": trace,
        "step_of": step_of,
        "context": await _context(services, identity),
        "progress": await _progress(services, identity),
    }


async def _code(services: Services, execution: ExecutionDetail) -> CodeReference | None:
    """Return the code of the version that a command or a workflow ran with."""
    if not (execution["request"] and execution["request"]["method"] in ("RUN", "STEPS")):
        return None
    job_id, number = workflow_id(execution["job_id"]), execution["job_version"]
    if (job := services.view.job(job_id)) and job.version == number:
        return cast("CodeReference | None", job.spec.code and code_document(job.spec.code))
    version = await run_in_threadpool(services.queries.version, job_id, number)
    return cast("CodeReference | None", version and version["config"].get("code"))


async def _context(services: Services, identity: str) -> RunContext | None:
    run = services.view.execution(identity)
    finished = {} if run else await run_in_threadpool(contexts_of, services.history, [identity])
    context = run.full_context if run else finished.get(identity)
    if context is None:
        return None
    return {
        "cause": context.cause.value,
        "initiator": context.initiator,
        "inputs": shown_inputs(context.inputs),
        "events": [orjson.loads(event).get("id", "") for event in context.events],
        "first_run": context.first_run,
        "requested_by": context.requested_by,
    }


async def _progress(services: Services, identity: str) -> Progress | None:
    """Return the progress of an open run, or None if it reports none."""
    execution = services.view.execution(identity)
    if execution is None or not execution.said:
        return None
    usual = await run_in_threadpool(usual_duration_ms, services.history, execution.job_id)
    return progress_of(execution, usual, services.clock.now_us())


async def _root_run(services: Services, run: str) -> str:
    """Return the ID of the outermost workflow run that contains a run, or its own ID."""
    while (open_run := services.view.execution(run)) is None:
        parent = await run_in_threadpool(run_of, services.history, run)
        if parent is None:
            return run
        run = parent.run
    return open_run.root or run


async def _step_of(services: Services, execution: ExecutionDetail) -> StepOf | None:
    """Return the workflow run and step that a run belongs to, if any."""
    if execution["trigger"] != "workflow":
        return None
    open_one = services.view.execution(execution["id"])
    part = (open_one.part if open_one else None) or await run_in_threadpool(
        run_of, services.history, execution["id"]
    )
    if part is None:
        return None
    step_of: StepOf = {"run_id": part.run, "step": part.node}
    return step_of | {"index": part.item} if part.item >= 0 else step_of


def request_differences(
    services: Services, execution: Mapping[str, Any], original: Mapping[str, Any] | None
) -> list[FieldChanged]:
    """Return how a modified replay's request differs from the original, without secrets."""
    before, after = ((run or {}).get("request") or {} for run in (original, execution))
    timeout = (execution["change"] or {}).get("timeout")
    if timeout is not None:
        job = services.view.job(execution["job_id"])
        original_timeout = ((original or {}).get("change") or {}).get("timeout")
        usual = format_duration(job.spec.timeout_us) if job else ""
        before, after = (
            before | {"timeout": original_timeout or usual},
            after | {"timeout": timeout},
        )
    return [
        cast("FieldChanged", difference.document()) for difference in differences(before, after)
    ]


@router.post(
    "/jobs/{ref:jobref}/trigger",
    status_code=202,
    responses=documents(202, Envelope[ExecutionShape], 400, 404, 409, 503)
    | documents(200, Envelope[ExecutionDetail]),
    openapi_extra=optional_body(RunInputs),
)
@needs("job:trigger")
@accepts(limits.BULK_BODY)
async def trigger_job(
    request: Request,
    ref: str,
    key: Key,
    wait: Annotated[
        str | None,
        Query(
            description=(
                "How long to wait for the run to finish, at most 10m. If it does, the status is "
                "200."
            )
        ),
    ] = None,
    version: Annotated[
        int,
        Query(
            ge=0,
            description="The job version to run during a canary. 0 means the previous version.",
        ),
    ] = 0,
) -> Reply[ExecutionShape | ExecutionDetail]:
    """Run a job now.

    With `wait`, respond with 200 once the run has finished, or with 202 if it has not finished in
    time. The job's request or workflow steps can use `inputs` as `${{ inputs.NAME }}`.
    """
    services = services_of(request)
    patience_us = timeout_us(wait) if wait is not None else 0
    job = find_job(services, ref)
    execution = await services.gate.executions.trigger(
        job.id,
        actor=actor_of(request),
        request_id=key,
        inputs=await read_inputs(request),
        version=version,
        traceparent=request.headers.get(TRACEPARENT),
    )
    if patience_us:
        ended = await wait_for_end(services, execution, patience_us)
        if ended is not None:
            return answer(ended)
        execution = services.view.execution(execution.id) or execution
    headers = {"Location": f"/api/v1/executions/{execution.id}"}
    return answer(describe_execution(execution, job), 202, headers)


async def read_inputs(request: Request) -> Document:
    """Read a run's inputs from the optional request body.

    Raises:
        InvalidDocument: the body has fields other than `inputs`.
    """
    return inputs_of(await read_fields(request, ("inputs",)))


def inputs_of(body: Document) -> Document:
    """Return a run's inputs from a parsed request body."""
    inputs = body.get("inputs") or {}
    if not isinstance(inputs, dict):
        raise invalid(
            "inputs",
            "the run's inputs must be a JSON object",
            'send {"inputs": {"day": "2027-01-31"}}',
        )
    return inputs


@router.post(
    "/executions/{execution_id}/cancel",
    responses=errors(404, 409, 503),
)
@needs("execution:cancel")
async def cancel_execution(
    request: Request, execution_id: str, key: Key
) -> Reply[CancelledExecution]:
    """Cancel an open run.

    Running work, such as a command or container, is terminated first. If that is not confirmed
    within a few seconds, the run is returned as still running, and ends later.
    """
    return answer(cast("CancelledExecution", await _cancel(request, execution_id, key)))


async def _cancel(request: Request, execution_id: str, key: str) -> Document:
    services = services_of(request)
    open_one = services.view.execution(execution_id)
    before = execution_document(open_one, services.view.sent_by(open_one)) if open_one else None
    try:
        await services.gate.executions.cancel(execution_id, actor=actor_of(request), request_id=key)
    except Refused as refused:
        if refused.code != "CONFLICT":
            raise
        ended_as = (await find_execution(services, execution_id))["status"]
        problem = Problem(
            "execution",
            f"the run has already ended with the status {ended_as}",
            "use replay to run it again",
        )
        raise Refusal(
            "CONFLICT", f"execution {execution_id} has already finished", [problem]
        ) from refused
    if not await wait_for_stop(services, execution_id) and before is not None:
        return before
    await catch_up(services)
    ended = await run_in_threadpool(services.queries.execution, execution_id)
    if ended is None and before is not None:
        # The history is behind or its disk has failed, but the run is cancelled regardless.
        ended = before | {"status": Status.CANCELLED.value}
    if ended is None:
        raise NotReady(
            f"execution {execution_id} is cancelled, but its record has not been written yet"
        )
    return ended
