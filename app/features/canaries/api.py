"""Canary routes: test a new job version on a share of runs, then promote or roll back."""

from __future__ import annotations

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.stats.canary import Interval, VersionStatistics, compare, trial_progress
from app.api.body import accepts, read_model, read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body, optional_body
from app.api.job_lookup import find_job
from app.api.merge import merged
from app.api.problems import Refusal, Reply, answer, fetched
from app.api.routing import ApiRouter, needs
from app.features.canaries.queries import canary_version_runs
from app.features.canaries.schemas import Canary, CanaryMove, CanarySide
from app.features.canaries.schemas import Interval as IntervalShape
from app.features.canaries.writes import CanaryWrites
from app.features.jobs.documents import job_model
from app.features.jobs.schemas import Job
from app.features.jobs.versions_api import catch_up
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.durations import format_duration
from engine.core.errors import Problem
from engine.model.jobs.canary_document import CanaryRequest, parse_canary
from engine.model.jobs.job_document import job_document
from engine.model.jobs.short_form import expanded_patch

router = ApiRouter(
    prefix="/api/v1/jobs/{ref:jobref}/canary",
    needs="job:read",
    tags=["versions"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "",
    status_code=201,
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(CanaryRequest),
)
@needs("job:update")
@accepts(limits.BULK_BODY)
async def start_canary(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Start a canary: run a new version of a job for a share of its fire times.

    The current version handles the rest.
    """
    services = services_of(request)
    options, job = parse_canary(await read_object(request)), find_job(services, ref)
    changed = await services.gate.jobs.update(
        job.id,
        merged(job_document(job), expanded_patch(options.changes)),
        actor=actor_of(request),
        request_id=key,
        if_version=job.version,
        comment=options.comment,
        said=options.changes,
        canary=options.rule,
    )
    return answer(job_model(services, changed), 201)


@router.get("", responses=errors(404, 409))
@needs("execution:read")
async def read_canary(request: Request, ref: str) -> Reply[Canary]:
    """Compare a job's canary with its previous version, using the runs since it started."""
    services = services_of(request)
    job = find_job(services, ref)
    canary = services.view.canary(job.id)
    if canary is None:
        hint = (
            f"start one with POST /api/v1/jobs/{ref}/canary, "
            f"or see how the last one ended with `chronosctl job history {ref}`"
        )
        reason = f"{job.name} has no canary in progress"
        raise Refusal("CONFLICT", reason, [Problem("canary", reason, hint)])
    await catch_up(request)
    view = services.context.view
    runs = await run_in_threadpool(canary_version_runs, services.history, view, job.id, canary)
    comparison = await run_in_threadpool(compare, canary, runs)
    rule = canary.rule
    return fetched(
        request,
        {
            "job_id": job.id,
            "percent": canary.percent,
            "steps": list(rule.steps),
            "step": len(canary.begun_us),
            "started_at": rfc3339(canary.begun_us[0]),
            "after_runs": rule.good_runs,
            "after": format_duration(rule.after_us) if rule.after_us else "",
            "roll_back": rule.rolls_back,
            "may_take": rule.may_take,
            "before": _version_document(canary.base, comparison.before),
            "new": _version_document(canary.version, comparison.new),
            "is_worse": bool(comparison.regression),
            "summary": trial_progress(canary, runs) if rule.trial else comparison.summary,
            "trial": {
                "old_schedule": view.requested_version(job).spec.schedule,
                "new_schedule": job.spec.schedule,
            }
            if rule.trial
            else None,
        },
    )


@router.post(
    "/next",
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(CanaryMove),
)
@needs("job:update")
async def raise_canary(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Advance a canary to its next percentage of runs, without waiting for its conditions."""
    services = services_of(request)
    reason, job = (await read_model(request, CanaryMove)).reason, find_job(services, ref)
    raised = await services.gate.writer(CanaryWrites).go_on(
        job.id, reason=reason, actor=actor_of(request), request_id=key
    )
    return answer(job_model(services, raised))


@router.post(
    "/promote",
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(CanaryMove),
)
@needs("job:update")
async def promote_canary(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Promote a canary, so that the new version of the job handles all runs."""
    return await _end_canary(request, ref, key, is_promoted=True)


@router.post(
    "/rollback",
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(CanaryMove),
)
@needs("job:update")
async def roll_back_canary(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Roll back a canary. The previous version becomes the newest and handles all runs."""
    return await _end_canary(request, ref, key, is_promoted=False)


async def _end_canary(request: Request, ref: str, key: str, *, is_promoted: bool) -> Reply[Job]:
    services = services_of(request)
    reason, job = (await read_model(request, CanaryMove)).reason, find_job(services, ref)
    ended = await services.gate.writer(CanaryWrites).end(
        job.id, is_promoted=is_promoted, reason=reason, actor=actor_of(request), request_id=key
    )
    return answer(job_model(services, ended))


def _version_document(version: int, side: VersionStatistics) -> CanarySide:
    return {
        "version": version,
        "runs": side.runs,
        "failed": side.failed,
        "success_rate": _interval_document(side.success),
        "median_ms": _interval_document(side.median_ms),
    }


def _interval_document(interval: Interval | None) -> IntervalShape | None:
    return (
        {"value": interval.value, "low": interval.low, "high": interval.high} if interval else None
    )
