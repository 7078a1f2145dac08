"""REST routes that repair a finished run: by running it again, or by marking it as done."""

from __future__ import annotations

from typing import Any, Final, cast

from starlette.requests import Request

from app.api.body import body_of, read_model, read_object
from app.api.deps import Key, actor_of, services_of
from app.api.envelope import errors, json_body, optional_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.executions.api import request_differences
from app.features.executions.queries import find_execution, find_job_execution
from app.features.executions.rerun_schemas import ReplayRequest
from app.features.executions.schemas import (
    CalledRequest,
    ExecutionDetail,
    MarkDoneRequest,
    Replayed,
)
from engine.core.errors import InvalidDocument, Problem
from engine.model.runs.change import change_document, job_with_change
from engine.model.runs.public_request import public_request

router = ApiRouter(prefix="/api/v1", needs="execution:replay", tags=["executions"])

_BODY: Final = optional_body(ReplayRequest)


@router.post(
    "/jobs/{ref:jobref}/executions/{execution_id}/replay",
    responses=errors(400, 404, 409, 503),
    openapi_extra=_BODY,
)
async def replay_job_execution(
    request: Request, ref: str, execution_id: str, key: Key, dry_run: bool = False
) -> Reply[Replayed]:
    """Run the job of a finished run again, either unchanged or with a modified request.

    With `dry_run`, nothing runs: the response shows the request that would be sent and how it
    differs from the original.
    """
    services = services_of(request)
    original = await find_job_execution(services, ref, execution_id)
    return await _replay(request, original, key, dry_run=dry_run)


@router.post(
    "/executions/{execution_id}/replay",
    responses=errors(400, 404, 409, 503),
    openapi_extra=_BODY,
)
async def replay_execution(
    request: Request, execution_id: str, key: Key, dry_run: bool = False
) -> Reply[Replayed]:
    """Run the job of a finished run again, either unchanged or with a modified request.

    With `dry_run`, nothing runs: the response shows the request that would be sent and how it
    differs from the original.
    """
    original = await find_execution(services_of(request), execution_id)
    return await _replay(request, original, key, dry_run=dry_run)


@router.post(
    "/executions/{execution_id}/mark-done",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(MarkDoneRequest),
)
async def mark_execution_done(
    request: Request, execution_id: str, key: Key
) -> Reply[ExecutionDetail]:
    """Declare the work of an unsuccessful run to be done, without sending anything.

    The run keeps its status. The response is a new run that succeeded without an attempt.
    """
    services = services_of(request)
    await find_execution(services, execution_id)
    body = await read_model(request, MarkDoneRequest)
    identity = await services.gate.executions.mark_done(
        execution_id, note=body.note, actor=actor_of(request), request_id=key
    )
    return answer(await find_execution(services, identity))


async def _replay(
    request: Request, original: ExecutionDetail, key: str, *, dry_run: bool
) -> Reply[Replayed]:
    services = services_of(request)
    change, run_anyway = await _read_options(request)
    if dry_run:
        return answer(await _preview(request, original, change))
    identity = original["id"]
    replay = await services.gate.executions.replay(
        identity, actor=actor_of(request), request_id=key, change=change, run_anyway=run_anyway
    )
    data: Replayed = {
        "replay_execution_id": replay.id,
        "original_execution_id": identity,
        "message": f"execution {identity} runs again as {replay.id}"
        + (" with a change" if change and replay.change else ""),
    }
    return answer(data)


async def _read_options(request: Request) -> tuple[Any, bool]:
    """Return the fields `change` and `run_anyway` of the optional request body."""
    if not await body_of(request):
        return None, True
    body = await read_object(request)
    problems = [
        Problem(name[:60], "is not a known field", 'send {"change": {"body": "..."}}')
        for name in body
        if name not in ("change", "run_anyway")
    ]
    if not isinstance(run_anyway := body.get("run_anyway", True), bool):
        problems.append(Problem("run_anyway", "is not a boolean", "true or false"))
    InvalidDocument.raise_if_any(problems)
    return body.get("change"), run_anyway


async def _preview(request: Request, original: ExecutionDetail, requested_change: Any) -> Replayed:
    services = services_of(request)
    find_job(services, original["job_id"])  # the job may have moved out of the caller's sight
    job, change = await services.gate.executions.preview_replay(original["id"], requested_change)
    spec = job_with_change(job, change).spec
    sent = cast("CalledRequest | None", public_request(spec))
    preview = {
        "job_id": job.id,
        "request": sent,
        "change": change_document(change),
    }
    return {
        "replay_execution_id": "",
        "original_execution_id": original["id"],
        "message": "dry run: nothing was run, and this is the request that would be sent",
        "request": sent,
        "differences": request_differences(services, preview, original),
    }
