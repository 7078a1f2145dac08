"""Routes that plan, apply and undo start time changes to spread out simultaneous jobs."""

from __future__ import annotations

import re
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.planning.replay import DAY
from app.api.body import read_model
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.advice.balance import plan_balance
from app.features.advice.plan_moves import MOVE_KINDS, batch_versions, in_effect, undo_batch
from app.features.advice.schemas import (
    BalanceBatch,
    BalanceDone,
    BalancePlan,
    BalanceRequest,
    BalanceUndo,
)
from app.features.executions.queries import catch_up
from app.features.jobs.rescheduling import (
    BatchResult,
    StartChange,
    apply_moves,
    batch_name,
    batches_of,
    result_from_versions,
)
from app.node.services import Services
from app.writes.job_refs import lookup_job
from engine.core.clock import MINUTE_US, rfc3339
from engine.history.queries.version_origins import versions_by_origin
from engine.model.jobs.origin import OriginKind, VersionOrigin

router = ApiRouter(
    prefix="/api/v1/balance",
    needs="job:update",
    tags=["balance"],
    dependencies=[Depends(confirm_read)],
)

BATCHES_MAX: Final = 10
_BATCH: Final = re.compile(r"(bal|plan)_[0-9a-f]{12}")

SwitchedOff = Annotated[bool, Query(description="Include disabled jobs.")]
Namespace = Annotated[str | None, Query(description="Only move jobs in this namespace.")]


@router.get("")
@needs("job:read")
async def read_balance(
    request: Request, switched_off: SwitchedOff = False, namespace: Namespace = None
) -> Reply[BalancePlan]:
    """Show next week's start peaks, and the moves within start windows that would reduce them."""
    services = services_of(request)
    await catch_up(services)
    plan = await plan_balance(services, switched_off, namespace)
    midnight = (plan.before.busiest_minute or plan.since_us // MINUTE_US) // DAY * DAY
    return fetched(
        request,
        {
            "since": rfc3339(plan.since_us),
            "jobs": plan.jobs,
            "windows": plan.windows,
            "steady_per_minute": plan.steady,
            "why": plan.why,
            "day": rfc3339(midnight * MINUTE_US),
            "before": plan.before.document(midnight),
            "after": plan.after.document(midnight),
            "moves": plan.moves,
            "batches": await run_in_threadpool(undoable_batches, services),
        },
    )


@router.post(
    "/apply",
    responses=errors(400, 503),
    openapi_extra=json_body(BalanceRequest),
)
async def apply_balance(request: Request, key: Key) -> Reply[BalanceDone]:
    """Apply the planned start times to all jobs or the given ones, skipping edited jobs."""
    services, body = services_of(request), await read_model(request, BalanceRequest)
    # A repeated request returns what the first one did, instead of moving the jobs again.
    if before := await batch_versions(services, batch_name(key)):
        return answer(result_document(result_from_versions(batch_name(key), before)))
    versions: dict[str, int | None] = {}
    for chosen in body.jobs or ():
        job = lookup_job(services.view, chosen.id, body.namespace)
        versions[job.id if job else chosen.id] = chosen.version
    plan = await plan_balance(services, body.switched_off, body.namespace)
    changes = [
        StartChange(
            move["job_id"],
            f"{move['namespace']}/{move['job_name']}",
            # A job that was edited after the version that the user saw is skipped.
            versions.get(move["job_id"]) or move["version"],
            move["new_schedule"],
            move["new_window"],
            VersionOrigin(
                kind=OriginKind.BALANCE,
                batch=batch_name(key),
                note=f"starts {move['minutes']} min later, within its window",
            ),
        )
        for move in plan.moves
        if body.jobs is None or move["job_id"] in versions
    ]
    done = await apply_moves(
        services.gate,
        services.view,
        changes,
        batch=batch_name(key),
        actor=actor_of(request),
        request_id=key,
    )
    moved = {change.job_id for change in changes}
    for name in versions:
        if name not in moved:
            is_known = services.view.job(name) is not None
            reason = "no move is suggested for it now" if is_known else "there is no such job"
            done.skipped.append({"job_id": name, "job": name, "reason": reason})
    return answer(result_document(done))


@router.post(
    "/undo",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(BalanceUndo),
)
async def undo_balance(request: Request, key: Key) -> Reply[BalanceDone]:
    """Undo a batch of start time changes. Jobs that were edited since then are skipped."""
    services = services_of(request)
    batch = (await read_model(request, BalanceUndo)).batch
    if not _BATCH.fullmatch(batch):
        hint = "use the bal_... id that apply returned"
        raise invalid("batch", f"{batch[:60]!r} is not a batch id", hint)
    return answer(result_document(await undo_batch(services, batch, actor_of(request), key)))


def undoable_batches(services: Services) -> list[BalanceBatch]:
    """Return the latest batches of moves that can still be undone. Blocks."""
    noted = versions_by_origin(services.history, *MOVE_KINDS)
    undoable = {(version.job_id, version.version) for version in in_effect(services, noted)}
    return [
        {
            "batch": batch.name,
            "at": rfc3339(batch.at_us),
            "by": batch.by,
            "moved": batch.moved,
            "undoable": batch.undoable,
        }
        for batch in batches_of(noted, services.view, undoable)[:BATCHES_MAX]
    ]


def result_document(done: BatchResult) -> BalanceDone:
    return {
        "batch": done.batch,
        "changed": [dict(job) for job in done.changed],
        "skipped": [dict(job) for job in done.skipped],
    }
