"""Routes for backfills, which run past fire times, and for listing missed fire times."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, Final, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, instant, services_of
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.backfills.planning import BackfillPlan, plan_backfill
from app.features.backfills.schemas import Backfill as BackfillShape
from app.features.backfills.schemas import BackfillPreview, Backfills, Missed
from app.features.backfills.writes import BackfillWrites
from app.features.executions.queries import catch_up
from app.node.services import Services
from app.writes.policies import add_warning
from app.writes.run_previews import fire_time_context, previewed_inputs
from engine.core.clock import DAY_US, FOREVER_US, rfc3339
from engine.core.durations import format_duration
from engine.core.errors import Problem
from engine.core.ids import backfill_id
from engine.guard.policy.runs import describe_hold
from engine.history.queries.fire_times import was_backfilled
from engine.history.queries.work import count_repaired, lost_runs
from engine.model.jobs.job import Job
from engine.model.runs.backfill import Backfill
from engine.model.runs.backfill_document import BackfillRequest, backfill_document, parse_backfill
from engine.model.runs.outcome import Outcome

MISSED_DAYS: Final = 7
MISSED_MAX: Final = 500

router = ApiRouter(
    prefix="/api/v1", needs="job:read", tags=["backfills"], dependencies=[Depends(confirm_read)]
)


@router.post(
    "/jobs/{ref:jobref}/backfill",
    status_code=202,
    responses=documents(202, Envelope[BackfillShape], 400, 404, 409, 503)
    | documents(200, Envelope[BackfillPreview]),
    openapi_extra=json_body(BackfillRequest),
)
@needs("backfill:create")
async def start_backfill(
    request: Request, ref: str, key: Key, dry_run: bool = False
) -> Reply[BackfillShape | BackfillPreview]:
    """Start a backfill that runs a job's past fire times, a few at a time.

    With `dry_run`, only preview the backfill.
    """
    services = services_of(request)
    job = find_job(services, ref)
    options = parse_backfill(await read_object(request), services.clock.now_us())
    actor = actor_of(request)
    existing = [
        backfill for backfill in services.view.backfills() if backfill.id == backfill_id(key)
    ]
    if existing and not dry_run:  # a repeated request
        return answer(_backfill_response(services, existing[0]), 202)
    if not dry_run and await run_in_threadpool(was_backfilled, services.history, backfill_id(key)):
        reason = "this Idempotency-Key was already used for an earlier backfill"
        raise Refusal("CONFLICT", reason, [Problem("Idempotency-Key", reason, "send a new key")])
    await catch_up(services)
    plan = await run_in_threadpool(
        plan_backfill,
        services.history,
        services.view,
        job,
        options,
        backfill_id(key),
        actor,
    )
    for warning in plan.warnings:
        add_warning("job", (job.namespace, job.name), "from", warning)
    if dry_run:
        return answer(await run_in_threadpool(_preview, services, job, plan))
    await services.gate.writer(BackfillWrites).start(
        plan.backfill, generation=job.generation, actor=actor, request_id=key
    )
    return answer(_backfill_response(services, _find(services, plan.backfill.id)), 202)


@router.get("/backfills", responses=errors(404))
async def list_backfills(
    request: Request,
    job: Annotated[
        str, Query(description="Only backfills of this job, given by ID or namespace/name.")
    ] = "",
) -> Reply[Backfills]:
    """List backfills, newest first."""
    services = services_of(request)
    job_id = find_job(services, job).id if job else None
    backfills = [
        _backfill_response(services, backfill)
        for backfill in reversed(services.view.backfills())
        if job_id in (None, backfill.job_id)
    ]
    return fetched(request, {"backfills": backfills, "total": len(backfills)})


@router.get("/backfills/{identity}", responses=errors(404))
async def read_backfill(request: Request, identity: str) -> Reply[BackfillShape]:
    """Show a backfill's progress."""
    services = services_of(request)
    return fetched(request, _backfill_response(services, _find(services, identity)))


@router.delete("/backfills/{identity}", responses=errors(404, 503))
@needs("backfill:delete")
async def cancel_backfill(request: Request, identity: str, key: Key) -> Reply[BackfillShape]:
    """Cancel a backfill. No more runs are started, and runs in progress continue."""
    services = services_of(request)
    await services.gate.writer(BackfillWrites).cancel(
        identity, actor=actor_of(request), request_id=key
    )
    return answer(_backfill_response(services, _find(services, identity)))


@router.get("/missed", responses=errors(400, 404))
@needs("execution:read")
async def list_missed(
    request: Request,
    since: Annotated[
        str,
        Query(
            description=(
                "Only missed fire times recorded since this time (RFC 3339). Default: a week ago."
            )
        ),
    ] = "",
    job: Annotated[
        str,
        Query(description="Only missed fire times of this job, given by ID or namespace/name."),
    ] = "",
) -> Reply[Missed]:
    """List the fire times that the cluster missed, and how many of them were repaired."""
    services = services_of(request)
    now = services.clock.now_us()
    since_us = instant(since, "since") if since else now - MISSED_DAYS * DAY_US
    job_id = find_job(services, job).id if job else None
    await catch_up(services)
    rows = await run_in_threadpool(
        lost_runs,
        services.history,
        Outcome.MISSED,
        (since_us, FOREVER_US),
        MISSED_MAX + 1,
        job_id=job_id,
        before_repairs=True,
    )
    page = rows[:MISSED_MAX]
    repaired = await run_in_threadpool(count_repaired, services.history, page)
    jobs = filter(None, (services.view.job(row.job_id) for row in page))
    heartbeats = {listed.id for listed in jobs if listed.spec.runs_elsewhere}
    return fetched(
        request,
        {
            "missed": [
                {
                    "execution_id": row.id,
                    "job_id": row.job_id,
                    "job_name": row.job_name,
                    "namespace": row.namespace,
                    "is_heartbeat": row.job_id in heartbeats,
                    "reason": row.error,
                    "fires": row.fires,
                    "repaired": repaired[row.id],
                    "first": rfc3339(row.scheduled_us),
                    "last": rfc3339(row.last_us),
                    "recorded_at": rfc3339(row.completed_us),
                }
                for row in page
            ],
            "fires": sum(row.fires for row in page),
            "more": len(rows) > MISSED_MAX,
        },
    )


def _find(services: Services, identity: str) -> Backfill:
    for backfill in services.view.backfills():
        if backfill.id == identity:
            return backfill
    raise not_found("backfill", identity, "use an id listed by GET /api/v1/backfills")


def _backfill_response(services: Services, backfill: Backfill) -> BackfillShape:
    job = services.view.job(backfill.job_id)
    name = f"{job.namespace}/{job.name}" if job else ""
    if job and backfill.next_us and (hold := services.view.held_at(job, services.clock.now_us())):
        backfill = replace(backfill, reason=f"waits: {describe_hold(hold)}")
    elif job and backfill.next_us and not backfill.open and services.view.is_occupied(job):
        backfill = replace(backfill, reason="waits for another run of the job")
    return cast("BackfillShape", backfill_document(backfill, name))


def _preview(services: Services, job: Job, plan: BackfillPlan) -> BackfillPreview:
    return {
        **_backfill_response(services, plan.backfill),
        "first": [rfc3339(fire) for fire in plan.first],
        "dates": [str(job.dates.date_of(fire)) for fire in plan.first],
        "inputs": [
            previewed_inputs(services.view, job, fire_time_context(services.view, job, fire))
            for fire in plan.first
        ],
        "usual_ms": plan.usual_ms,
        "lasts": None
        if plan.lasts_us is None
        else format_duration(_round_up_estimate(plan.lasts_us)),
    }


def _round_up_estimate(duration_us: int) -> int:
    """Round an estimated duration up to whole seconds, or milliseconds if it is short."""
    step = 1_000_000 if duration_us > 1_000_000 else 1_000
    return -(-duration_us // step) * step
