"""Applies the moves of a plan together, so that every dependent still waits for the same run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Final

from msgspec import structs
from starlette.concurrency import run_in_threadpool

from app.api.job_lookup import find_job
from app.api.problems import Refusal, invalid, not_found
from app.features.advice.midnight import crossing_obstacle, period_pairs, with_followers
from app.features.advice.plan_schemas import NightMove
from app.features.canaries.trials import move_conflicts, move_obstacle
from app.features.executions.queries import catch_up
from app.features.jobs.rescheduling import (
    BatchResult,
    StartChange,
    apply_moves,
    batch_name,
    result_from_versions,
    undo_moves,
)
from app.node.services import Services
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId, sub_request_id
from engine.history.queries.version_origins import RecordedVersion, versions_by_origin
from engine.model.jobs.following import with_upstream_timing
from engine.model.jobs.job import Job, JobSpec, WindowStart
from engine.model.jobs.origin import OriginKind, PredictedPeak, VersionOrigin
from engine.state.view import View
from engine.timing.moves import CHECKED_FIRES, SplicedSchedule, switch_time
from engine.timing.periods import Covers
from engine.timing.schedule import Schedule
from engine.timing.zones import find_zone

PLAN: Final = "plan"
"""The start of the ID of a plan's batch."""
MOVE_KINDS: Final = (OriginKind.BALANCE, OriginKind.PLAN)


async def batch_versions(services: Services, batch: str) -> list[RecordedVersion]:
    """Return the job versions that a batch of moves has created."""
    await catch_up(services)
    return await run_in_threadpool(versions_by_origin, services.history, *MOVE_KINDS, batch=batch)


async def apply_plan(
    services: Services, moves: Sequence[NightMove], actor: str, key: str
) -> BatchResult:
    """Apply all moves or none. A repeated request completes one that was interrupted."""
    batch, gate, view = batch_name(key, PLAN), services.gate, services.view
    applied = unedited(services, await batch_versions(services, batch))
    changes = await run_in_threadpool(
        _checked, services, moves, batch, {version.job_id for version in applied}
    )
    done = await apply_moves(gate, view, changes, batch=batch, actor=actor, request_id=key)
    if done.skipped:
        versions, undo_key = await batch_versions(services, batch), sub_request_id(key, "undo")
        await undo_moves(gate, view, versions, batch=batch, actor=actor, request_id=undo_key)
        raise _conflict(done.skipped[0]["job"], done.skipped[0]["reason"])
    done.changed += result_from_versions(batch, applied).changed
    return done


async def undo_batch(services: Services, batch: str, actor: str, key: str) -> BatchResult:
    """Give the jobs of a plan or balancing their former times, unless they were edited since."""
    if not (versions := await batch_versions(services, batch)):
        raise not_found(
            "batch", batch[:60], "use one of the `batches` listed by GET /api/v1/balance"
        )
    if versions[0].origin.kind is OriginKind.PLAN:
        await run_in_threadpool(_check_undo, services, versions)
    gate, view = services.gate, services.view
    return await undo_moves(gate, view, versions, batch=batch, actor=actor, request_id=key)


def _check_undo(services: Services, versions: Sequence[RecordedVersion]) -> None:
    """Refuse to undo a plan if a dependent would then wait for a different run."""
    former = {
        version.job_id: services.queries.versions(version.job_id)[1]["config"]["schedule"]
        for version in unedited(services, versions)
    }
    _check_dependencies(services, former)


def unedited(services: Services, versions: Sequence[RecordedVersion]) -> list[RecordedVersion]:
    return [
        version
        for version in versions
        if (job := services.view.job(version.job_id)) and job.version == version.version
    ]


def _checked(
    services: Services, moves: Sequence[NightMove], batch: str, applied: set[JobId]
) -> list[StartChange]:
    jobs = [find_job(services, move["job"]) for move in moves]
    view, now_us, changes = services.context.view, services.clock.now_us(), []
    planned = {job.id for job in with_followers(view, *jobs)}
    for job, move in zip(jobs, moves, strict=True):
        if job.id in applied:
            continue
        spec = structs.replace(job.spec, schedule=move["schedule"], window_start=WindowStart.FIXED)
        obstacle = "it was edited since" if job.version != move["version"] else ""
        covers = _new_covers(move)
        if not obstacle and covers:
            obstacle = _midnight_obstacle(view, job, structs.replace(spec, covers=covers), now_us)
        elif not obstacle and spec.schedule != job.spec.schedule:
            obstacle = move_obstacle(view, job, spec, 0, now_us, planned)
        if obstacle:
            raise _conflict(move["job"], f"{obstacle}; plan again")
        peak = PredictedPeak(measure=move["measure"], value=move["peak"])
        origin = VersionOrigin(kind=OriginKind.PLAN, batch=batch, peak=peak)
        changes.append(
            StartChange(
                job.id, move["job"], job.version, spec.schedule, move["window"], origin, covers
            )
        )
    if not applied:
        _check_dependencies(services, {change.job_id: change.schedule for change in changes})
    return changes


def _new_covers(move: NightMove) -> Covers | None:
    try:
        return Covers(move["covers"]) if "covers" in move else None
    except ValueError:
        raise invalid(
            "covers", "is not a kind of period", "send the plan's moves as they are"
        ) from None


def _midnight_obstacle(view: View, job: Job, new: JobSpec, now_us: Instant) -> str:
    """Return why a job must not move across midnight to a new spec, or "" if it may."""
    if reason := crossing_obstacle(view, job):
        return f"jobs stay on their side of midnight if {reason}"
    if (pairs := period_pairs(view, job, new, now_us)) is None:
        return "a run would cover another period"
    return next(move_conflicts(view, job, pairs, 0, now_us, {job.id}), "")


def _check_dependencies(services: Services, schedules: Mapping[JobId, str]) -> None:
    """Check that each dependent keeps its upstream runs, also in the night of the change."""
    view, now_us = services.context.view, services.clock.now_us()

    affected = {
        job.id: job for job in with_followers(view, *filter(None, map(view.job, schedules)))
    }

    @cache
    def edited(job_id: JobId) -> Job:
        job = affected[job_id]
        if job_id in schedules:
            return structs.replace(job, spec=structs.replace(job.spec, schedule=schedules[job_id]))
        upstreams = [
            edited(upstream.id) if upstream.id in affected else upstream
            for upstream in filter(None, map(view.job, job.spec.depends_on))
        ]
        return structs.replace(job, spec=with_upstream_timing(job.spec, upstreams))

    def moved(job: Job) -> Schedule:
        old = view.fires(job)
        if job.id not in affected:
            return old
        new = view.fires_of(edited(job.id).spec, job.id)
        return SplicedSchedule(
            old, switch_time(old, new, find_zone(job.spec.timezone), now_us), new
        )

    def awaited(upstream: Schedule, dependent: Schedule) -> list[int]:
        fires = dependent.between(now_us, now_us + 35 * DAY_US, CHECKED_FIRES)
        return [upstream.count(now_us, fire) for fire in fires]

    for job in affected.values():
        links = [(job, dependent) for dependent in view.waited_for_by(job.id)]
        links += [(upstream, job) for upstream in filter(None, map(view.job, job.spec.depends_on))]
        for link in links:
            if link[1].spec.follows_upstream and all(each.spec.covers for each in link):
                continue  # it waits for the run of its own period, whenever that fires
            before, after = awaited(*map(view.fires, link)), awaited(*map(moved, link))
            if any(old != new for old, new in zip(before, after, strict=False)):
                raise _conflict(
                    f"{job.namespace}/{job.name}",
                    "a job of its chain would wait for a different run; try again after tonight's "
                    "runs, or plan again if one of them was edited",
                )


def _conflict(job: str, reason: str) -> Refusal:
    return Refusal("CONFLICT", f"nothing was moved, because of {job}: {reason}")
