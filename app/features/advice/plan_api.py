"""Routes that plan the start times of a night, apply the plan, and compare it with real runs."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.planning.night import Night, NightPlan, Replay
from analytics.planning.replay import DAY, peak_of, replay
from app.api.body import read_model
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.advice.balance_api import result_document
from app.features.advice.plan_moves import apply_plan, batch_versions
from app.features.advice.plan_schemas import (
    Measure,
    NightMove,
    NightMoves,
    NightOutcome,
    NightRequest,
    PlannedNight,
    ReplayedNights,
)
from app.features.advice.planned_week import FIRES_MAX, PlannedWeek, demand_of
from app.features.advice.ranking import repository_of
from app.features.advice.schemas import BalanceDone
from app.features.executions.queries import catch_up
from app.node.context import NodeContext
from app.node.services import Services
from app.node.worker_process import WorkerProcess
from engine.core.clock import DAY_US, rfc3339
from engine.core.durations import format_duration
from engine.core.ids import Instant
from engine.history.queries.job_patterns import recent_spans
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.kinds.rule import span_of

router = ApiRouter(
    prefix="/api/v1/night", needs="job:read", tags=["night"], dependencies=[Depends(confirm_read)]
)

TASK: Final = "analytics.planning.planner:serve"
JOBS_MAX: Final = 5_000


@router.post("/plan", responses=errors(400, 404, 503), openapi_extra=json_body(NightRequest))
async def plan_night(request: Request) -> Reply[PlannedNight]:
    """Choose start times that lower the peak load, and replay recent nights with them."""
    services, body = services_of(request), await read_model(request, NightRequest)
    try:
        span_of(body.hours or "00:00-00:00")
    except ValueError:
        raise invalid("hours", "is not a span of the day", "write 01:00-06:00") from None
    selected = _selected(services, body)
    pinned = {find_job(services, ref, body.namespace or None).id for ref in body.pinned}
    await catch_up(services)
    async with services.context.get(_one_at_a_time):
        week = await run_in_threadpool(PlannedWeek, services, selected, body)
        night = await run_in_threadpool(week.night, services.clock.now_us(), pinned)
        async with WorkerProcess(TASK, NightPlan, Path(), nice=5) as worker:
            ((plan,),) = [batch async for batch in worker.request(night)]
    return answer(_plan_document(services, week, night, plan))


@router.post("/apply", responses=errors(400, 404, 409, 503), openapi_extra=json_body(NightMoves))
@needs("job:update")
async def apply_night(request: Request, key: Key) -> Reply[BalanceDone]:
    """Apply all of a plan's moves, or none. `POST /api/v1/balance/undo` undoes them."""
    moves = (await read_model(request, NightMoves)).moves
    return answer(
        result_document(await apply_plan(services_of(request), moves, actor_of(request), key))
    )


@router.get("/{batch}", responses=errors(400, 404))
async def read_night(
    request: Request, batch: str, measure: Measure = "jobs"
) -> Reply[NightOutcome]:
    """Compare the real peak after a batch of moves with the predicted one."""
    services = services_of(request)
    versions = await batch_versions(services, batch)
    if not (jobs := [job for version in versions if (job := services.view.job(version.job_id))]):
        raise not_found("batch", batch, "use the ID that applying the plan returned")
    return fetched(
        request, await run_in_threadpool(_outcome, services, jobs, versions[0].at_us, measure)
    )


def _one_at_a_time(_node: NodeContext) -> asyncio.Lock:
    return asyncio.Lock()


def _selected(services: Services, body: NightRequest) -> list[Job]:
    named = [find_job(services, ref, body.namespace or None) for ref in body.jobs]
    jobs = [
        job
        for job in named or services.view.jobs()
        if (
            named
            or (body.namespace in ("", job.namespace) and (job.enabled or body.include_disabled))
        )
        and (not body.tag or has_tag(job.spec.tags, split_tag(body.tag)))
    ]
    if not 0 < len(jobs) <= JOBS_MAX:
        hint = f"select 1 to {JOBS_MAX:,}; disabled jobs count only if named or included"
        raise invalid("jobs", f"{len(jobs):,} jobs are selected", hint)
    return jobs


def _plan_document(
    services: Services, week: PlannedWeek, night: Night, plan: NightPlan
) -> PlannedNight:
    moves, git_moves = list[NightMove](), list[NightMove]()
    for name, delay in sorted(plan.delays.items(), key=lambda pair: pair[::-1]):
        job = week.jobs[name]
        window = format_duration(max(0, job.spec.window_us - max(0, delay) * week.slot_us))
        move = NightMove(
            job=name,
            version=job.version,
            current=job.spec.schedule,
            schedule=week.schedule(job, delay),
            window=window,
        )
        (git_moves if repository_of(services.context.view, job) else moves).append(move)
    jobs = {job.name: job for job in night.jobs}
    busiest = max(range(7), key=lambda day: sum(peaks[day] for peaks in plan.before.peaks.values()))

    def replayed(result: Replay) -> ReplayedNights:
        return {
            "peaks": {machine: max(peaks) for machine, peaks in result.peaks.items()},
            "deadlines": result.deadlines,
            "end": rfc3339(week.instant(busiest * DAY + max(result.ends)))
            if any(result.ends)
            else "",
            "runs": [
                {
                    "job": name,
                    "machine": jobs[name].machine,
                    "start": rfc3339(week.instant(start)),
                    "end": rfc3339(week.instant(end)),
                    "load": jobs[name].demand,
                }
                for name, start, end in result.runs[busiest]
            ],
        }

    can_move = any(job.delays for job in night.jobs)
    why = "Other start times would gain too little." if can_move else "No job can move."
    return {
        "moves": moves,
        "git_moves": git_moves,
        "why": "" if plan.delays else " ".join(plan.conflicts) or why,
        "is_feasible": not plan.conflicts,
        "notes": week.notes,
        "before": replayed(plan.before),
        "after": replayed(plan.after),
    }


def _outcome(
    services: Services, moved: list[Job], at_us: Instant, measure: Measure
) -> NightOutcome:
    week = PlannedWeek(services, moved, NightRequest(measure=measure))
    night = week.night(at_us, {job.id for job in moved})
    outcome = NightOutcome(predicted={}, measured={})
    # A move takes effect only after the run whose new time has already passed.
    switches = (span.until_us for job in moved for span in job.past[-1:])
    since_us = min(at_us + DAY_US, max(switches, default=at_us) + week.slot_us)
    for machine, peaks in replay(night, {}).peaks.items():
        outcome["predicted"][machine] = max(peaks)
        ids = [week.jobs[job.name].id for job in night.jobs if job.machine == machine]
        if runs := recent_spans(services.history, ids, since_us, since_us + 7 * DAY_US, FIRES_MAX):
            outcome["measured"][machine] = peak_of(
                (run.start_us, run.start_us + run.length_us, demand_of(run, measure))
                for own in runs.values()
                for run in own
            )
    return outcome
