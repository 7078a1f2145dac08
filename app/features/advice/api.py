"""REST routes to view, preview, apply and dismiss the recommendations for a job."""

from __future__ import annotations

from typing import Annotated, Final, Literal, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.advice.backtest import agreement_on_best
from analytics.advice.insights import NO_HOUR_STANDS_OUT, hour_insights, weekend_insights
from analytics.advice.preview import DAYS, what_if
from analytics.advice.preview import Outlook as SimulatedOutlook
from analytics.advice.retry import recoveries_by_attempt
from analytics.advice.schedule import BROKEN_RUNS
from analytics.advice.slots import hours_of_day, score_slots
from analytics.advice.suspects import MIN_HISTORY
from analytics.models.runs import Runs
from app.api.deps import IfVersion, Key, actor_of, confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, fetched
from app.api.routing import ApiRouter, needs
from app.features.advice.analysis import scheduled_runs
from app.features.advice.documents import (
    finite_or_none,
    hourly_load,
    recovery_documents,
    slot_document,
)
from app.features.advice.outcomes import applied, last_trial, predicted_saving
from app.features.advice.ranking import (
    DEFAULT_PARTS,
    JobAdvice,
    advice_for,
    dismissal_key,
)
from app.features.advice.schemas import (
    AdviceBackTest,
    AppliedAdvice,
    Outlook,
    Part,
    RankedRecommendation,
    Recommendations,
    WhatIf,
)
from app.features.advice.writes import AdviceWrites
from app.features.canaries.trials import FOLLOWS_UPSTREAM
from app.features.executions.queries import catch_up
from app.features.jobs.documents import job_model
from app.node.services import Services
from app.writes.followers import allows_trial
from engine.core.clock import DAY_US, rfc3339
from engine.history.queries.job_patterns import hourly_starts
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.timing.parse import Timing, schedule_of
from engine.timing.shift import hours_of

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="execution:read",
    tags=["recommendations"],
    dependencies=[Depends(confirm_read)],
)

NEXT_FIRE_COUNT: Final = 5
STILL_RUNNING: Final = "the comparison with other jobs is still running; try again in a minute"
FAILED: Final = "the analysis of this job failed; see the node's log"
UNTESTED: Final = AdviceBackTest(
    learned=0, judged=0, holds=False, time_saved=0.0, failures_saved=0.0, agreement=0.0
)


@router.get("/{ref:jobref}/recommendations", responses=errors(404))
async def job_recommendations(request: Request, ref: str) -> Reply[Recommendations]:
    """Return the recommendations for a job, and its results by hour of the day.

    If the job has too few runs for a recommendation, the response says so.
    """
    services = services_of(request)
    job = find_job(services, ref)
    await catch_up(services)
    return fetched(request, await run_in_threadpool(_document, services, job))


@router.get("/{ref:jobref}/recommendations/preview", responses=errors(404))
async def preview_recommendations(request: Request, ref: str) -> Reply[WhatIf]:
    """Simulate a job's last 30 days with the recommended schedule.

    The response shows which fire times would move, and the expected load and risk of failure.
    """
    services = services_of(request)
    job = find_job(services, ref)
    advice = await run_in_threadpool(advice_for, services, job)
    runs = await run_in_threadpool(scheduled_runs, services, job)
    today, after = job.spec.timing, _suggested_timing(job, advice)
    until = services.clock.now_us() // DAY_US * DAY_US
    comparison = await run_in_threadpool(what_if, runs, today, after or today, job.id, until)
    suggested, row = _outlook(after, comparison.after) if after else None, advice.find("schedule")
    if suggested and row and row["schedule"] and row["schedule"]["needs_trial"]:
        suggested["failing"] = suggested["turnaround_ms"] = None
    return fetched(
        request,
        {
            "job_id": job.id,
            "since": rfc3339(comparison.since_us),
            "until": rfc3339(comparison.until_us),
            "why": _explain_schedule(services, job, advice, runs),
            "today": _outlook(today, comparison.today),
            "suggested": suggested,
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
        Literal["all", "schedule", "retry", "timeout"],
        Query(description="Which recommendation to apply. `all` means schedule and retry."),
    ] = "all",
    note: Annotated[
        str,
        Query(
            max_length=500, description="Reason for the change, stored with the new job version."
        ),
    ] = "",
) -> Reply[AppliedAdvice]:
    """Apply the recommendations as a new version of the job.

    Roll back to the previous version to undo the change. Neither repeats or skips a run. For a job
    that is managed in Git, the new version is drift, like any other edit.
    """
    services = services_of(request)
    job = find_job(services, ref)
    if (earlier := services.gate.proposer.earlier_result(key)) is not None:
        return answer(_applied_advice(services, job, earlier.value))
    advice = await run_in_threadpool(advice_for, services, job, part)
    rows = list(filter(None, map(advice.find, DEFAULT_PARTS if part == "all" else [part])))
    if not rows and part == "all" and advice.find("timeout"):
        reason = "only the timeout has a recommendation, which is applied separately"
        raise Refusal("CONFLICT", f"{reason}: use --part timeout, or part=timeout in the API")
    if not rows:
        runs = await run_in_threadpool(scheduled_runs, services, job)
        reasons = {"retry": _explain_retries(advice), "timeout": "the timeout fits the job's runs"}
        reason = reasons.get(part) or _explain_schedule(services, job, advice, runs)
        raise Refusal("CONFLICT", f"there is no recommendation to apply: {reason}")
    # The evidence for a schedule may name jobs that the readers of this one must not see.
    texts = [*(row["title"] if row["schedule"] else _describe(row) for row in rows), note]
    changed = await services.gate.jobs.update(
        job.id,
        job_document(job) | {name: value for row in rows for name, value in row["change"].items()},
        actor=actor_of(request),
        request_id=key,
        if_version=job.version if if_version is None else if_version,
        origin=VersionOrigin(
            kind=OriginKind.RECOMMENDATION,
            note="; ".join(filter(None, texts)),
            saving=predicted_saving(rows),
        ),
        is_move=True,
    )
    return answer(_applied_advice(services, changed, changed.version))


def _applied_advice(services: Services, job: Job, version: int) -> AppliedAdvice:
    return {
        "job": job_model(services, job),
        "previous_version": version - 1,
        "new_version": version,
        "rolled_back_by": f"POST /api/v1/jobs/{job.id}/rollback/{version - 1}",
    }


@router.post("/{ref:jobref}/recommendations/dismiss", responses=errors(400, 404, 409, 503))
@needs("job:update")
async def dismiss_recommendation(
    request: Request,
    ref: str,
    key: Key,
    part: Annotated[Part, Query(description="Which recommendation to dismiss.")],
    undo: Annotated[bool, Query(description="Show the recommendation again.")] = False,
) -> Reply[RankedRecommendation]:
    """Hide a recommendation for all users, until the setting that it concerns changes."""
    services = services_of(request)
    job = find_job(services, ref)
    advice = await run_in_threadpool(advice_for, services, job)
    row = next((row for row in advice.recommendations if row["part"] == part), None)
    if row is None:
        raise Refusal("CONFLICT", f"{job.name} has no {part} recommendation")
    await services.gate.writer(AdviceWrites).dismiss(
        job.id,
        dismissal_key(job, part, row["title"]),
        is_dismissed=not undo,
        actor=actor_of(request),
        request_id=key,
    )
    row["dismissed"] = not undo
    return answer(row)


def _document(services: Services, job: Job) -> Recommendations:
    now, spec = services.clock.now_us(), job.spec
    advice, runs = advice_for(services, job), scheduled_runs(services, job)
    starts = hourly_starts(services.history, now - DAYS * DAY_US, now)
    slots = score_slots(runs, hourly_load(starts, spec.timezone))
    suggested, retry = _suggested_timing(job, advice), advice.find("retry")
    moves = advice.result.moves if advice.result and suggested else []
    test = next(
        (move.backtest for move in moves if suggested and move.schedule == suggested.text), None
    )
    why, is_enough = _explain_schedule(services, job, advice, runs), len(runs) >= MIN_HISTORY
    insights = hour_insights(runs, slots) if is_enough else [f"{why[0].upper()}{why[1:]}."]
    # The confidence comes from the backtest if there is one. Otherwise it says how consistently the
    # history favours the best hour, and is 0 if no hour stands out.
    stands_out = is_enough and len(slots) > 1 and insights != [NO_HOUR_STANDS_OUT]
    confidence = agreement_on_best(runs, slots[0].hour) if stands_out and not test else 0.0
    insights += weekend_insights(runs)
    if retry:
        insights.append(f"Retries: {retry['reason']}.")
    if advice.result and advice.result.has_failed:
        insights.append(f"Recommendations may be missing: {FAILED}.")
    return {
        "job_id": job.id,
        "version": job.version,
        "runs": len(runs),
        "enough": is_enough,
        "schedule": spec.schedule,
        "timezone": spec.timezone,
        "optimal_time_slots": list(map(slot_document, slots)),
        "suggested_schedule": suggested.text if suggested else None,
        "why": why,
        "insights": insights,
        "confidence": test["agreement"] if test else confidence,
        "retry": {
            "suggested": retry["change"]["retry_policy"] if retry else None,
            "why": _explain_retries(advice),
            "cures": recovery_documents(
                recoveries_by_attempt(runs, spec.retry_policy.max_attempts)
            ),
        },
        "backtest": cast(AdviceBackTest, test or UNTESTED) if suggested else None,
        "next_today": _next_fire_times(job, spec.timing, now),
        "next_suggested": _next_fire_times(job, suggested, now) if suggested else [],
        "recommendations": advice.recommendations,
        "applied": next(iter(applied(services, job_id=job.id)), None),
        "last_trial": last_trial(services, job),
        "allows_trial": allows_trial(services.context.view, job),
    }


def _describe(row: RankedRecommendation) -> str:
    return f"{row['title']}: {row['reason']}"


def _explain_retries(advice: JobAdvice) -> str:
    if advice.result is None:
        return "not enough data: the job has no results yet"
    return advice.result.retry_reason or FAILED


def _explain_schedule(services: Services, job: Job, advice: JobAdvice, runs: Runs) -> str:
    """Return why another schedule is recommended for a job, or why none is."""
    if row := advice.find("schedule"):
        return _describe(row)
    hours = set(hours_of_day(runs).tolist())
    ending = last_trial(services, job, within=2)
    may_try = allows_trial(services.context.view, job)
    reasons = {
        FOLLOWS_UPSTREAM: job.spec.follows_upstream,
        f"not enough data: {len(runs)} runs, and {MIN_HISTORY} are needed": len(runs) < MIN_HISTORY,
        FAILED: advice.result and advice.result.has_failed,
        STILL_RUNNING: not advice.is_complete,
        "its latest runs all failed, so it needs a fix rather than another time": runs.failed[
            -BROKEN_RUNS:
        ].all(),
        "a canary or trial is in progress": services.view.canary(job.id),
        "the recommendation was dismissed": any(row["schedule"] for row in advice.recommendations),
        f"its trial has ended: {ending}": ending,
        "past runs confirm no other time, and its period or its followers rule out a trial": (
            not may_try and advice.result and any(not move.backtest for move in advice.result.moves)
        ),
        "its duration, dependencies, calendar or deadlines rule out every better time": (
            advice.result and advice.result.moves
        ),
        "the schedule has no times of day that could be moved": hours_of(job.spec.timing) is None,
        "it has only run at one hour, and no other job shows a problem then; a trial can compare "
        "another time": len(hours) == 1 and may_try,
    }
    otherwise = "no move is expected to make its runs faster or more reliable"
    return next((reason for reason, holds in reasons.items() if holds), otherwise)


def _suggested_timing(job: Job, advice: JobAdvice) -> Timing | None:
    row = advice.find("schedule")
    return job.spec.timing._replace(text=row["change"]["schedule"]) if row else None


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
