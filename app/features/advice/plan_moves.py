"""Applies the moves of a plan together, so that every dependent still waits for the same run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache, partial
from typing import Final

from msgspec import structs
from starlette.concurrency import run_in_threadpool

from app.api.job_lookup import find_job
from app.api.problems import Refusal, invalid, not_found
from app.features.advice.changeover import Retiming, reversed_pair
from app.features.advice.midnight import crossing_obstacle, period_pairs
from app.features.advice.plan_schemas import NightMove
from app.features.advice.planned_week import name_of
from app.features.canaries.trials import move_conflicts, move_obstacle
from app.features.executions.queries import catch_up
from app.features.jobs.rescheduling import (
    BatchResult,
    RestoredFields,
    StartChange,
    apply_moves,
    batch_name,
    result_from_versions,
    undo_moves,
)
from app.node.services import Services
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId, sub_request_id
from engine.history.queries.version_origins import (
    RecordedVersion,
    version_configs,
    versions_by_origin,
)
from engine.model.jobs.following import with_upstream_timing
from engine.model.jobs.job import Document, Job, JobSpec, WindowStart
from engine.model.jobs.job_document import job_document
from engine.model.jobs.origin import OriginKind, PredictedPeak, VersionOrigin
from engine.state.job_graph import upstream_of, with_followers
from engine.state.view import View
from engine.timing.moves import CHECKED_FIRES, SplicedSchedule, switch_time
from engine.timing.periods import Covers
from engine.timing.schedule import Schedule
from engine.timing.zones import find_zone

PLAN: Final = "plan"
"""The start of the ID of a plan's batch."""
MOVE_KINDS: Final = (OriginKind.BALANCE, OriginKind.PLAN)
_MOVED_FIELDS: Final[tuple[str, ...]] = ("schedule", "window", "window_start", "covers")


async def batch_versions(services: Services, batch: str) -> list[RecordedVersion]:
    """Return the job versions that a batch of moves has created."""
    await catch_up(services)
    return await run_in_threadpool(versions_by_origin, services.history, *MOVE_KINDS, batch=batch)


async def apply_plan(
    services: Services, moves: Sequence[NightMove], actor: str, key: str
) -> BatchResult:
    """Apply all moves or none. A repeated request completes one that was interrupted."""
    batch, gate, view = batch_name(key, PLAN), services.gate, services.view
    applied = await run_in_threadpool(in_effect, services, await batch_versions(services, batch))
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
    """Give the jobs of a plan or balancing their former times, if they still have its times."""
    if not (versions := await batch_versions(services, batch)):
        raise not_found(
            "batch", batch[:60], "use one of the `batches` listed by GET /api/v1/balance"
        )
    undo = partial(undo_moves, services.gate, services.view, versions, batch=batch)
    if versions[0].origin.kind is not OriginKind.PLAN:
        return await undo(actor=actor, request_id=key)
    edited, restored = await run_in_threadpool(_checked_undo, services, versions)
    done = await undo(actor=actor, request_id=key, edited=edited)
    for skipped in done.skipped:
        if skipped["job_id"] in restored:
            skipped["reason"] = "it already has its former time"
    return done


def _checked_undo(
    services: Services, versions: Sequence[RecordedVersion]
) -> tuple[dict[JobId, RestoredFields], set[JobId]]:
    """Return the fields to restore in edited jobs, and the jobs that have their former times.

    Raises:
        Refusal: the undo would change the order of the jobs.
    """
    jobs = {job.id: job for each in versions if (job := services.view.job(each.job_id))}
    planned = {version.job_id for version in in_effect(services, versions)}
    before = [(each.job_id, each.version - 1) for each in versions if each.job_id in jobs]
    retimings, edited, restored = [], {}, set()
    for (job_id, number), config in version_configs(services.history, before).items():
        job = jobs[job_id]
        retimings.append(Retiming(job, config["schedule"], is_skipped=job_id not in planned))
        if job_id in planned and job.version != number + 1:
            values = {name: config[name] for name in _MOVED_FIELDS if name in config}
            edited[job_id] = RestoredFields(job.version, values)
        elif _has_times_of(job, config):
            restored.add(job_id)
    _check_order(services, retimings)
    return edited, restored


def in_effect(services: Services, versions: Sequence[RecordedVersion]) -> list[RecordedVersion]:
    """Return each job's newest move that still applies, among versions that are newest first.

    Any edit ends a move of a balancing. That of a plan lasts while the job keeps its times.
    """
    jobs = {job.id: job for each in versions if (job := services.view.job(each.job_id))}
    versions = [version for version in versions if version.job_id in jobs]
    superseded = [
        (version.job_id, version.version)
        for version in versions
        if version.origin.kind is OriginKind.PLAN and version.version < jobs[version.job_id].version
    ]
    configs = version_configs(services.history, superseded)
    found: dict[JobId, RecordedVersion] = {}
    for version in versions:
        job, config = jobs[version.job_id], configs.get((version.job_id, version.version))
        if job.version == version.version or (config and _has_times_of(job, config)):
            found.setdefault(job.id, version)
    return [*found.values()]


def _has_times_of(job: Job, config: Document) -> bool:
    document = job_document(job)
    return all(document.get(name) == config.get(name) for name in (*_MOVED_FIELDS, "timezone"))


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
        pairs = zip(jobs, changes, strict=True)
        _check_order(services, [Retiming(job, change.schedule) for job, change in pairs])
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


def _check_order(services: Services, retimings: Sequence[Retiming]) -> None:
    """Refuse new schedules that would break a declared or an observed order."""
    schedules = {each.job.id: each.schedule for each in retimings if not each.is_skipped}
    _check_dependencies(services, schedules)
    if (pair := reversed_pair(services, retimings)) is None:
        return
    first, later = (name_of(each.job) for each in pair)
    if skipped := next((name_of(each.job) for each in pair if each.is_skipped), None):
        reason = (
            f"it would no longer follow {first}, because {skipped} was rescheduled since the plan; "
            f"give {skipped} its planned or its former time, and try again"
        )
    else:
        reason = f"its next run would not follow {first}; try again after tonight's runs"
    raise _conflict(later, reason)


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
            for upstream in upstream_of(view, job)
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
        links += [(upstream, job) for upstream in upstream_of(view, job)]
        for link in links:
            if link[1].spec.follows_upstream and all(each.spec.covers for each in link):
                continue  # it waits for the run of its own period, whenever that fires
            before, after = awaited(*map(view.fires, link)), awaited(*map(moved, link))
            if any(old != new for old, new in zip(before, after, strict=False)):
                raise _conflict(
                    name_of(job),
                    "a job of its chain would wait for a different run; try again after tonight's "
                    "runs, or plan again if one of them was edited",
                )


def _conflict(job: str, reason: str) -> Refusal:
    return Refusal("CONFLICT", f"nothing was moved, because of {job}: {reason}")
