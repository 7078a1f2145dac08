"""REST routes to view, preview and apply schedule and retry recommendations for a job.

Recommendations are based on the job's run history.
"""

from __future__ import annotations

from typing import Annotated, Final, Literal

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.advice.advisor import RUNS_MAX, Advice, advise
from analytics.advice.preview import DAYS, what_if
from analytics.advice.preview import Outlook as SimulatedOutlook
from analytics.anomaly_detection import seed_of
from analytics.models.runs import Runs
from app.api.deps import (
    IfVersion,
    Key,
    actor_of,
    confirm_read,
    find_job,
    services_of,
)
from app.api.envelope import errors
from app.api.problems import Refusal, Reply, answer, fetched
from app.api.routing import ApiRouter, needs
from app.features.advice.documents import (
    COMMENT_PREFIX,
    finite_or_none,
    hourly_load,
    policy_document,
    recovery_documents,
    slot_document,
)
from app.features.advice.schemas import AppliedAdvice, Outlook, Recommendations, WhatIf
from app.features.jobs.documents import job_model
from app.node.services import Services
from engine.core.clock import DAY_US, rfc3339
from engine.history.queries.job_patterns import hourly_starts
from engine.model.jobs.document import job_document
from engine.model.jobs.job import Document, Job
from engine.timing.parse import Timing, schedule_of

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="execution:read",
    tags=["recommendations"],
    dependencies=[Depends(confirm_read)],
)

NEXT_FIRE_COUNT: Final = 5


@router.get("/{ref:jobref}/recommendations", responses=errors(404))
async def job_recommendations(request: Request, ref: str) -> Reply[Recommendations]:
    """Recommend a schedule and retry policy for a job, based on its run history.

    If the job has too few runs for a recommendation, the response says so.
    """
    services = services_of(request)
    job = find_job(services, ref)
    _, advice = await run_in_threadpool(_advice, services, job)
    return fetched(request, _document(services, job, advice))


@router.get("/{ref:jobref}/recommendations/preview", responses=errors(404))
async def preview_recommendations(request: Request, ref: str) -> Reply[WhatIf]:
    """Simulate a job's last 30 days with the recommended schedule.

    The response shows which fire times would move, and the expected load and risk of failure.
    """
    services = services_of(request)
    job = find_job(services, ref)
    runs, advice = await run_in_threadpool(_advice, services, job)
    today, after = job.spec.timing, _suggested_timing(job, advice)
    until = services.clock.now_us() // DAY_US * DAY_US
    comparison = await run_in_threadpool(what_if, runs, today, after or today, job.id, until)
    return fetched(
        request,
        {
            "job_id": job.id,
            "since": rfc3339(comparison.since_us),
            "until": rfc3339(comparison.until_us),
            "why": advice.schedule.reason,
            "today": _outlook(today, comparison.today),
            "suggested": _outlook(after, comparison.after) if after else None,
            "gone": [rfc3339(fire) for fire in comparison.removed],
            "added": [rfc3339(fire) for fire in comparison.added],
        },
    )


@router.post(
    "/{ref:jobref}/recommendations/apply",
    responses=errors(400, 404, 409, 503),
)
@needs("job:update")
async def apply_recommendations(
    request: Request,
    ref: str,
    key: Key,
    if_version: IfVersion,
    part: Annotated[
        Literal["all", "schedule", "retry"],
        Query(description="Which part of the recommendation to apply."),
    ] = "all",
    note: Annotated[
        str,
        Query(
            max_length=500, description="Reason for the change, stored with the new job version."
        ),
    ] = "",
) -> Reply[AppliedAdvice]:
    """Apply the recommendations as a new version of the job.

    Roll back to the previous version to undo the change.
    """
    services = services_of(request)
    job = find_job(services, ref)
    _, advice = await run_in_threadpool(_advice, services, job)
    changes, reasons = _changes(advice, part)
    if not changes:
        reason = advice.retry.reason if part == "retry" else advice.schedule.reason
        raise Refusal("CONFLICT", f"there is no recommendation to apply: {reason}")
    comment = COMMENT_PREFIX + "; ".join([*reasons, *([note] if note else [])])
    changed = await services.gate.jobs.update(
        job.id,
        job_document(job) | changes,
        actor=actor_of(request),
        request_id=key,
        if_version=job.version if if_version is None else if_version,
        comment=comment,
    )
    return answer(
        {
            "job": job_model(services, changed),
            "previous_version": job.version,
            "new_version": changed.version,
            "rolled_back_by": f"POST /api/v1/jobs/{job.id}/rollback/{job.version}",
        }
    )


def _changes(advice: Advice, part: str) -> tuple[Document, list[str]]:
    changes: Document = {}
    reasons = []
    if part != "retry" and advice.schedule.schedule:
        changes["schedule"] = advice.schedule.schedule
        reasons.append(advice.schedule.reason)
    if part != "schedule" and advice.retry.policy:
        changes["retry_policy"] = policy_document(advice.retry.policy)
        reasons.append(advice.retry.reason)
    return changes, reasons


def _advice(services: Services, job: Job) -> tuple[Runs, Advice]:
    runs = Runs.of_table(services.queries.job_runs(job.id, RUNS_MAX), job.spec.timezone)
    now = services.clock.now_us()
    starts = hourly_starts(services.history, now - DAYS * DAY_US, now)
    advice = advise(
        runs,
        job.spec.timing,
        job.spec.retry_policy,
        load=hourly_load(starts, job.spec.timezone),
        seed=seed_of(job.id),
    )
    return runs, advice


def _document(services: Services, job: Job, advice: Advice) -> Recommendations:
    now, spec = services.clock.now_us(), job.spec
    suggested, test = _suggested_timing(job, advice), advice.backtest
    return {
        "job_id": job.id,
        "version": job.version,
        "runs": advice.runs,
        "enough": advice.has_enough_runs,
        "schedule": spec.schedule,
        "timezone": spec.timezone,
        "optimal_time_slots": [slot_document(slot) for slot in advice.slots],
        "suggested_schedule": suggested.text if suggested else None,
        "why": advice.schedule.reason,
        "insights": list(advice.insights),
        "confidence": advice.confidence,
        "retry": {
            "suggested": policy_document(advice.retry.policy) if advice.retry.policy else None,
            "why": advice.retry.reason,
            "cures": recovery_documents(advice.retry),
        },
        "backtest": {
            "learned": test.learned,
            "judged": test.judged,
            "holds": test.holds,
            "time_saved": test.time_saved,
            "failures_saved": test.failures_saved,
            "agreement": test.agreement,
        }
        if test
        else None,
        "next_today": _next_fire_times(job, spec.timing, now),
        "next_suggested": _next_fire_times(job, suggested, now) if suggested else [],
    }


def _suggested_timing(job: Job, advice: Advice) -> Timing | None:
    text = advice.schedule.schedule
    return job.spec.timing._replace(text=text) if text else None


def _next_fire_times(job: Job, timing: Timing, now_us: int) -> list[dict[str, str]]:
    fires = schedule_of(timing, job.id)
    fire_times: list[dict[str, str]] = []
    after_us = now_us
    while len(fire_times) < NEXT_FIRE_COUNT and (fire := fires.next_after(after_us)) is not None:
        fire_times.append({"utc": rfc3339(fire)})
        after_us = fire
    return fire_times


def _outlook(timing: Timing, outlook: SimulatedOutlook) -> Outlook:
    return {
        "schedule": timing.text,
        "fires": outlook.fires,
        "failing": finite_or_none(outlook.failing),
        "turnaround_ms": finite_or_none(outlook.turnaround_ms),
        "by_hour": list(outlook.by_hour),
    }
