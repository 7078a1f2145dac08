"""Routes that plan the start times of a night, apply the plan, and compare it with real runs."""

from __future__ import annotations

from functools import partial
from typing import Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.planning.hours import Intervals
from analytics.planning.night import Night, NightPlan, Replay
from analytics.planning.replay import DAY, NIGHTS, loads_of
from app.api.body import read_model
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.advice.balance_api import result_document, undoable_batches
from app.features.advice.job_load import demand_of, machine_of, main_machine, with_steps
from app.features.advice.observed_order import likely_upstreams
from app.features.advice.plan_cache import JOBS_MAX, NightPlanner, PlanCache
from app.features.advice.plan_moves import (
    MOVE_KINDS,
    apply_plan,
    batch_versions,
    in_effect,
    undo_batch,
)
from app.features.advice.plan_schemas import (
    AppliedPlans,
    NightMove,
    NightMoves,
    NightOutcome,
    NightRequest,
    OfferedDependency,
    PlannedNight,
    ReplayedNights,
)
from app.features.advice.planned_week import FIRES_MAX, PlannedWeek
from app.features.advice.schemas import BalanceDone
from app.features.executions.queries import catch_up
from app.node.services import Services
from app.writes.job_checks import repository_of
from engine.core.clock import DAY_US, rfc3339
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.ids import Instant
from engine.guard.namespace_set import EVERYWHERE
from engine.history.queries.job_patterns import RunSpan, recent_spans
from engine.history.queries.version_origins import RecordedVersion, versions_by_origin
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.kinds.rule import minute_of, span_of
from engine.state.job_graph import with_followers

router = ApiRouter(
    prefix="/api/v1/night", needs="job:read", tags=["night"], dependencies=[Depends(confirm_read)]
)

_PARTIAL_VIEW: Final = "The load of jobs that you may not see is not counted."


@router.post("/plan", responses=errors(400, 404, 503), openapi_extra=json_body(NightRequest))
async def plan_night(request: Request) -> Reply[PlannedNight]:
    """Choose start times that lower the peak load, and replay recent nights with them."""
    services, body = services_of(request), await read_model(request, NightRequest)
    try:
        span_of(body.hours or "00:00-00:00")
    except ValueError:
        raise invalid("hours", "is not a span of the day", "write 01:00-06:00") from None
    try:
        minute_of(body.finish_by or "00:00")
    except ValueError:
        raise invalid("finish_by", "is not a time of day", "write 06:00") from None
    selected = _selected(services, body)
    pinned = {find_job(services, ref, body.namespace or None).id for ref in body.pinned}
    make = partial(_make_plan, services, body, selected, pinned)
    if body.allow_cached:
        cache = services.context.get(PlanCache)
        return answer(await cache.plan(services, actor_of(request), body, make))
    return answer(await make())


@router.get("")
async def list_night_plans(request: Request) -> Reply[AppliedPlans]:
    """List the applied plans that can still be undone, the latest first."""
    services = services_of(request)
    await catch_up(services)
    return fetched(request, {"batches": await run_in_threadpool(undoable_batches, services)})


@router.post("/apply", responses=errors(400, 404, 409, 503), openapi_extra=json_body(NightMoves))
@needs("job:update")
async def apply_night(request: Request, key: Key) -> Reply[BalanceDone]:
    """Apply all of a plan's moves, or none. The response has the ID of their `batch`."""
    moves = (await read_model(request, NightMoves)).moves
    return answer(
        result_document(await apply_plan(services_of(request), moves, actor_of(request), key))
    )


@router.post("/{batch}/undo", responses=errors(404, 409, 503))
@needs("job:update")
async def undo_night(request: Request, batch: str, key: Key) -> Reply[BalanceDone]:
    """Give the jobs of an applied plan their former times, except for those rescheduled since."""
    done = await undo_batch(services_of(request), batch, actor_of(request), key)
    return answer(result_document(done))


@router.get("/{batch}", responses=errors(404))
async def read_night(request: Request, batch: str) -> Reply[NightOutcome]:
    """Compare the real peak after a plan was applied with the predicted one."""
    services = services_of(request)
    versions = await run_in_threadpool(in_effect, services, await batch_versions(services, batch))
    if not versions:
        raise not_found("batch", batch, "use the ID of an applied plan that was not undone")
    return fetched(request, await run_in_threadpool(_outcome, services, versions))


async def _make_plan(
    services: Services, body: NightRequest, selected: list[Job], pinned: set[str]
) -> PlannedNight:
    await catch_up(services)
    week = await run_in_threadpool(PlannedWeek, services, selected, body, pinned)
    night = await run_in_threadpool(week.night)
    plan = await services.context.get(NightPlanner).plan(night)
    document = await run_in_threadpool(_plan_document, services, week, night, plan, body)
    document["dependencies"] = await run_in_threadpool(_offers, services, week, night, selected)
    return document


def _selected(services: Services, body: NightRequest) -> list[Job]:
    named = [find_job(services, ref, body.namespace or None) for ref in body.jobs]
    # A named job is planned even if it is disabled.
    candidates = named or [
        job
        for job in services.view.jobs()
        if body.namespace in ("", job.namespace) and (job.enabled or body.include_disabled)
    ]
    jobs = [
        job for job in candidates if not body.tag or has_tag(job.spec.tags, split_tag(body.tag))
    ]
    if not 0 < len(jobs) <= JOBS_MAX:
        hint = f"select 1 to {JOBS_MAX:,}; disabled jobs count only if named or included"
        raise invalid("jobs", f"{len(jobs):,} jobs are selected", hint)
    followers = with_followers(services.context.view, *jobs)
    return [job for job in followers if services.view.job(job.id)]


def _offers(
    services: Services, week: PlannedWeek, night: Night, selected: list[Job]
) -> list[OfferedDependency]:
    """Return the likely upstream of the selected jobs that have none."""
    jobs, view = week.jobs | week.neighbors, services.context.view
    ids = {job.id for job in selected}
    upstreams = likely_upstreams([*night.jobs, *night.others], jobs)
    # The order of jobs that a plan has spread out says nothing about what they need.
    moves = versions_by_origin(services.history, *MOVE_KINDS, jobs=ids)
    ids -= {version.job_id for version in in_effect(services, moves)}
    fires = {job.name: week.instant(job.fires[0]) for job in (*night.jobs, *night.others)}
    return [
        {"job": name, "version": job.version, "after": after}
        for name, after in sorted(upstreams.items())
        if (job := jobs[name]).id in ids and not (job.spec.depends_on or repository_of(view, job))
        if job.dates.period_of(fires[name]) == jobs[after].dates.period_of(fires[after])
    ]


def _plan_document(
    services: Services, week: PlannedWeek, night: Night, plan: NightPlan, body: NightRequest
) -> PlannedNight:
    measure = body.measure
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
            timezone=job.spec.timezone,
            measure=measure,
            peak=plan.after.moved_peaks.get(main_machine(services.view, job), 0),
        )
        if (crossed := week.crossed(job, delay)) and crossed.covers:
            move["covers"] = crossed.covers.value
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
                    "load": load,
                }
                for name, start, end, load in result.runs[busiest]
            ],
        }

    sees_all = services.access.where_unconditional("execution:read") == EVERYWHERE
    sentences = [_explain(night, plan, body), _missed_finish(plan, body)]
    sentences += [_later_starts(week, body), _unused_hours(week, body)]
    sentences += [] if sees_all else [_PARTIAL_VIEW]
    unmoved = {
        "Not moved, because they queue for a semaphore at any allowed time": plan.queued,
        "Not moved into these hours, because they would pass another job": plan.out_of_order,
    }
    return {
        "measure": measure,
        "moves": moves,
        "git_moves": git_moves,
        "why": " ".join(filter(None, sentences)),
        "is_feasible": not plan.conflicts,
        "notes": week.notes | {reason: names for reason, names in unmoved.items() if names},
        "reversed": [{"job": later, "after": earlier} for earlier, later in plan.reversed],
        "reversed_total": plan.reversed_total,
        "before": replayed(plan.before),
        "after": replayed(plan.after),
    }


def _explain(night: Night, plan: NightPlan, body: NightRequest) -> str:
    if plan.conflicts:
        remedy = "raise the peak" if night.peak else "pin the jobs concerned"
        if night.has_finish_time:
            remedy = f"finish later, or {remedy}"
        order = " or another order" * plan.is_held_by_order
        return " ".join([*plan.conflicts, f"Allow more hours{order}, or {remedy}."])
    if plan.nights_above:
        return (
            f"Slow runs would have exceeded {night.peak:g} in {plan.nights_above} of the last "
            f"{NIGHTS} nights. Only a semaphore enforces a limit."
        )
    if not any(job.delays for job in night.jobs):
        has_limits = body.hours or body.finish_by
        remedy = "" if has_limits else " Give the hours in which jobs may start, or a finish time."
        return f"No job can move.{remedy}"
    if plan.delays:
        return ""
    order = " in the present order of the jobs" * plan.is_held_by_order
    return f"Other start times would gain too little{order}."


def _missed_finish(plan: NightPlan, body: NightRequest) -> str:
    """Warn if a plan does not meet `finish_by` in all replayed nights."""
    share = plan.after.deadlines.get(body.finish_by, 1)
    if share == 1 or plan.conflicts:
        return ""
    fixed = [*plan.out_of_order, *plan.queued]
    cause = f"jobs that cannot move, such as {fixed[0]}" if fixed else "slow runs"
    return f"{1 - share:.0%} of recent nights would end after {body.finish_by}, because of {cause}."


def _later_starts(week: PlannedWeek, body: NightRequest) -> str:
    """Say which selected jobs the share of nights done by `finish_by` does not include."""
    if not (names := week.starting_after_finish):
        return ""
    return (
        f"The nights done by {body.finish_by} leave out {counted(len(names), 'job')} with a later "
        f"start, such as {names[0]}. To move a job earlier, name it and give hours."
    )


def _unused_hours(week: PlannedWeek, body: NightRequest) -> str:
    """Say which side of midnight no job can use, if the hours have two."""
    first, last = span_of(body.hours or "00:00-00:00")
    if first < last or not week.midnight_reasons:
        return ""
    ((commonest, _),) = week.midnight_reasons.most_common(1)
    for side, minutes in (("before", range(first, DAY)), ("after", range(last))):
        if minutes and week.start_minutes.isdisjoint(minutes):
            unused, total = (round(count / 60, 1) for count in (len(minutes), DAY - first + last))
            return (
                f"{unused:g} of the {total:g} hours, those {side} midnight, are not used. "
                f"The jobs stay on their side of it, because {commonest}."
            )
    return ""


def _outcome(services: Services, versions: list[RecordedVersion]) -> NightOutcome:
    outcome, moved = NightOutcome(measure="jobs", predicted={}, measured={}), []
    for version in versions:
        moved.append(find_job(services, version.job_id))
        if (peak := version.origin.peak) and main_machine(services.view, moved[-1]):
            outcome["measure"] = peak.measure
            outcome["predicted"][main_machine(services.view, moved[-1])] = peak.value
    week, at_us = PlannedWeek(services, moved, NightRequest()), versions[0].at_us
    # A move takes effect only after the run whose new time has already passed.
    switches = (span.until_us for job in moved for span in job.past[-1:])
    since_us = min(at_us + DAY_US, max(switches, default=at_us) + week.slot_us)
    period = since_us, since_us + 7 * DAY_US
    moved_ids = [job.id for job in with_followers(services.context.view, *moved)]
    moved_runs = recent_spans(services.history, moved_ids, *period, FIRES_MAX).values()
    while_moved = Intervals([_interval(run) for own in moved_runs for run in own])
    for machine in outcome["predicted"]:
        ids = [
            job.id
            for owner in services.view.jobs()
            for job in with_steps(owner)
            if machine_of(services.view, job) == machine
        ]
        runs = recent_spans(services.history, ids, *period, FIRES_MAX)
        loads = loads_of(
            (*_interval(run), demand_of(run, outcome["measure"]))
            for own in runs.values()
            for run in own
        )
        if counted_loads := [load for at, load in loads.items() if at in while_moved]:
            outcome["measured"][machine] = max(counted_loads)
    return outcome


def _interval(run: RunSpan) -> tuple[Instant, Instant]:
    """Return a run's start and end. One that took no measurable time still counts."""
    return run.start_us, run.start_us + max(1, run.length_us)
