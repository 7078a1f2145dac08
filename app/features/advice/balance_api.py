"""Routes that plan, apply and undo start time changes to spread out simultaneous jobs."""

from __future__ import annotations

import re
from typing import Annotated, Final

import numpy as np
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.advice.balance import HERD_MIN_STARTS, Balance, BalancedJob, Counts, Move, balance
from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.advice.plan_moves import MOVE_KINDS, batch_versions, in_effect, undo_batch
from app.features.advice.schemas import (
    BalanceBatch,
    BalanceDone,
    BalanceMove,
    BalancePeak,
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
from engine.core.clock import DAY_US, MINUTE_US, rfc3339
from engine.core.durations import format_duration
from engine.history.queries.job_patterns import usual_durations
from engine.history.queries.version_origins import versions_by_origin
from engine.model.jobs.job import Document, Job, WindowStart
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.state.view import View

router = ApiRouter(
    prefix="/api/v1/balance",
    needs="job:update",
    tags=["balance"],
    dependencies=[Depends(confirm_read)],
)

USUAL_DAYS: Final = 30
BATCHES_MAX: Final = 10
_BATCH: Final = re.compile(r"(bal|plan)_[0-9a-f]{12}")
_DAY: Final = 1440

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
    plan = await run_in_threadpool(_plan, services, switched_off, namespace)
    peak = int(plan.before.argmax()) if plan.peak_before else 0
    day = peak // _DAY * _DAY
    return fetched(
        request,
        {
            "since": rfc3339(plan.start_us),
            "jobs": plan.jobs,
            "windows": plan.windows,
            "steady_per_minute": plan.steady,
            "why": _no_moves_reason(plan),
            "day": rfc3339(plan.start_us + day * MINUTE_US),
            "before": _peak_document(plan.before, plan.load_before, day, plan.start_us),
            "after": _peak_document(plan.after, plan.load_after, day, plan.start_us),
            "moves": [_move_document(services, move) for move in plan.moves],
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
    services = services_of(request)
    document = await read_object(request)
    _reject_unknown_fields(document, ("jobs", "switched_off", "namespace"))
    named = _parse_selected_jobs(document.get("jobs"))
    switched_off, namespace = document.get("switched_off", False), document.get("namespace")
    if not isinstance(switched_off, bool):
        raise invalid("switched_off", f"{switched_off!r} is not a boolean", "true or false")
    if namespace is not None and not isinstance(namespace, str):
        raise invalid("namespace", f"{namespace!r} is not a string", "put it in quotes")
    if named is not None:
        jobs = {ref: lookup_job(services.view, ref, namespace) for ref in named}
        named = {job.id if job else ref: named[ref] for ref, job in jobs.items()}
    # A repeated request returns what the first one did, instead of moving the jobs again.
    if before := await batch_versions(services, batch_name(key)):
        return answer(result_document(result_from_versions(batch_name(key), before)))
    plan = await run_in_threadpool(_plan, services, switched_off, namespace)
    moves = [move for move in plan.moves if named is None or move.job.id in named]
    # A job that was edited after the version that the user saw is skipped.
    versions = {name: version for name, version in (named or {}).items() if version is not None}
    changes = [
        StartChange(
            move.job.id,
            move.job.name,
            versions.get(move.job.id, move.job.version),
            move.timing.text,
            format_duration(move.window_us),
            VersionOrigin(
                kind=OriginKind.BALANCE,
                batch=batch_name(key),
                note=f"starts {move.minutes} min later, within its window",
            ),
        )
        for move in moves
    ]
    done = await apply_moves(
        services.gate,
        services.view,
        changes,
        batch=batch_name(key),
        actor=actor_of(request),
        request_id=key,
    )
    moved = {move.job.id for move in moves}
    for name in named or {}:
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
    document = await read_object(request)
    _reject_unknown_fields(document, ("batch",))
    batch = document.get("batch")
    if not isinstance(batch, str) or not _BATCH.fullmatch(batch):
        raise invalid(
            "batch",
            f"{str(batch)[:60]!r} is not a batch id",
            "use the bal_... id that apply returned",
        )
    return answer(result_document(await undo_batch(services, batch, actor_of(request), key)))


def _movable_window_us(job: Job) -> int:
    """Return how far the balancer may delay a job: 0 for a follower, random start or calendar."""
    spec = job.spec
    is_fixed = spec.window_start is WindowStart.FIXED and not spec.calendar
    return spec.window_us if is_fixed and not spec.follows_upstream else 0


def _lead_us(view: View, job: Job, now_us: int) -> int:
    """Return how far a job can be delayed before a dependent would use its previous run."""
    leads = (
        following - fire
        for dependent in view.waited_for_by(job.id)
        for fire in view.fires(job).between(now_us, now_us + 35 * DAY_US, 1_000)
        if (following := view.fires(dependent).next_after(fire - 1))
    )
    return min(leads, default=DAY_US)


def _plan(services: Services, switched_off: bool, namespace: str | None) -> Balance:
    now = services.clock.now_us()
    usual = usual_durations(services.history, now - USUAL_DAYS * DAY_US)
    jobs = [
        BalancedJob(
            id=job.id,
            name=f"{job.namespace}/{job.name}",
            version=job.version,
            timing=job.spec.timing,
            window_us=_movable_window_us(job),
            delay_max_us=_lead_us(services.context.view, job, now),
            is_selected=namespace in (None, job.namespace),
            planned_start=job.planned_start,
            usual_us=usual.get(job.id, 0.0) * 1000,
        )
        for job in services.view.jobs()
        if job.enabled or switched_off
    ]
    return balance(jobs, (now // DAY_US + 1) * DAY_US)


def _no_moves_reason(plan: Balance) -> str:
    """Explain why a balance plan has no moves, or return "" if it has some."""
    if plan.moves:
        return ""
    if plan.peak_before < HERD_MIN_STARTS:
        return f"no minute has {HERD_MIN_STARTS} starts, so none is crowded"
    if not plan.windows:
        return "no job has a start window with `window_start: fixed`, so none can be moved"
    return "no move within the start windows would reduce a crowded minute"


def _peak_document(starts: Counts, load: Counts, day: int, start_us: int) -> BalancePeak:
    peak_minute = int(starts.argmax()) if starts.any() else None
    return {
        "starts": int(starts.max(initial=0)),
        "load": int(load.max(initial=0)),
        "at": rfc3339(start_us + peak_minute * MINUTE_US) if peak_minute is not None else None,
        "per_minute": np.asarray(starts[day : day + _DAY]).tolist(),
    }


def _move_document(services: Services, move: Move) -> BalanceMove:
    job = services.view.job(move.job.id)
    return {
        "job_id": move.job.id,
        "job_name": job.name if job else move.job.name,
        "namespace": job.namespace if job else "",
        "version": move.job.version,
        "minutes": move.minutes,
        "schedule": move.job.timing.text,
        "new_schedule": move.timing.text,
        "window": format_duration(move.job.window_us),
        "new_window": format_duration(move.window_us),
    }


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


def _reject_unknown_fields(document: Document, names: tuple[str, ...]) -> None:
    for name in document:
        if name not in names:
            raise invalid(name, "is not a known field", "one of " + ", ".join(names))


def _parse_selected_jobs(value: object) -> dict[str, int | None] | None:
    """Parse the jobs that a caller selected, each with the version that the caller saw."""
    if value is None:
        return None
    hint = '[{"id": "job_...", "version": 3}, ...]'
    if not isinstance(value, list):
        raise invalid("jobs", f"{str(value)[:60]!r} is not a list", hint)
    named: dict[str, int | None] = {}
    for index, item in enumerate(value):
        entry = item if isinstance(item, dict) else {"id": item}
        identity, version = entry.get("id"), entry.get("version")
        if not isinstance(identity, str):
            raise invalid(f"jobs[{index}].id", "is missing or not a string", hint)
        if version is not None and (isinstance(version, bool) or not isinstance(version, int)):
            raise invalid(f"jobs[{index}].version", f"{version!r} is not a number", hint)
        named[identity] = version
    return named
