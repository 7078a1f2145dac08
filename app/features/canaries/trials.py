"""Decides whether a job's runs may move to other times, for recommendations and for trials."""

from __future__ import annotations

from collections.abc import Container, Iterator
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, Final

from app.features.notifications.rules import deadlines, rules_of
from engine.core.ids import Instant, JobId
from engine.model.jobs.dependencies import TIMEOUT_US as DEPENDENCY_TIMEOUT_US
from engine.model.jobs.job import Job, JobSpec, WindowStart
from engine.state.view import View
from engine.timing.moves import find_move

if TYPE_CHECKING:
    import pyarrow as pa

FOLLOWS_UPSTREAM: Final = "it has the fire times of its upstream job"


def move_obstacle(
    view: View,
    job: Job,
    new: JobSpec,
    duration_us: int,
    now_us: Instant,
    planned: Container[JobId] = (),
) -> str:
    """Return why a job must not move to the schedule of another spec, or "" if it may.

    Args:
        view: the whole state, because other teams' jobs and rules may rely on the job.
        job: the job with its old schedule.
        new: the spec with the new schedule.
        duration_us: how long a slow run is expected to take.
        now_us: the current time.
        planned: as for `move_conflicts`.
    """
    if job.spec.follows_upstream:
        return FOLLOWS_UPSTREAM
    found = find_move(job.spec.timing, new.timing, job.id, now_us)
    if found is None:
        return (
            "each run must move to another time of the same day without passing the next run, "
            "also when the clocks change"
        )
    if job.spec.schedule_inputs:
        return "its inputs belong to its schedule's expressions"
    pairs = view.move_to(job, new.schedule, is_later=found.is_later).pairs(now_us)
    if pairs is None:
        return f"the calendar {new.calendar} allows only one of the two times on some days"
    return next(
        move_conflicts(view, job, pairs, duration_us + start_delay_us(new), now_us, planned), ""
    )


def start_delay_us(spec: JobSpec) -> int:
    """Return how long after its fire time a run may start."""
    return spec.window_us if spec.window_start is WindowStart.DRAWN else 0


def move_conflicts(
    view: View,
    job: Job,
    pairs: list[tuple[Instant, Instant]],
    duration_us: int,
    now_us: Instant,
    planned: Container[JobId] = (),
) -> Iterator[str]:
    """Yield why a job's runs must not move from the first time of each pair to the second.

    The caller itself keeps the `planned` jobs in order with their dependents.
    """
    moved = [(old, new) for old, new in pairs if old != new and new > now_us]
    if all(old == new for old, new in pairs):
        yield "both schedules have the same fire times"
    for pair, following in pairwise(pairs):
        if min(following) - max(pair) < min(duration_us, following[0] - pair[0]):
            yield "a run would still be running when the next is due"
    for name in job.spec.depends_on:
        upstream = view.job(name)
        if (
            upstream
            and upstream.id not in planned
            and any(view.fires(upstream).count(*sorted(pair)) for pair in moved)
        ):
            yield f"it would wait for a different run of {name}"
    waits = job.spec.dependencies
    if waits and waits.timeout_us < DEPENDENCY_TIMEOUT_US and any(new < old for old, new in moved):
        yield "it would wait longer for its dependencies, whose timeout may then skip it"
    for dependent in () if job.id in planned else view.waited_for_by(job.id):
        fires = view.fires(dependent)
        if any(
            fires.count(min(old, new) - 1, (old if new < old else new + duration_us) - 1)
            for old, new in moved
        ):
            name = dependent.name if dependent.namespace == job.namespace else "another team's job"
            yield f"{name} depends on it, and would start late or use a different run"
    for rule in rules_of(view):
        if rule.spec.done_by and rule.covers(job):
            for old, new in moved:
                _, since_us, until_us = deadlines(rule.spec, old)
                if new < since_us or (new > old and new + duration_us >= until_us):
                    yield f"it would not meet its deadline of {rule.spec.done_by}"
    if any(view.held_at(job, new) and not view.held_at(job, old) for old, new in moved):
        yield "a pause or a policy forbids runs at the new time"


def trial_obstacle(view: View, job_id: JobId, runs: pa.Table, now_us: Instant) -> str:
    """Return why a trial must stop, such as a deadline that was added meanwhile, or ""."""
    job = view.job(job_id)
    if job is None:
        return ""
    good = [row for row in runs.to_pylist() if row["went_well"]]
    usual_ms = median([row["took_ms"] for row in good] or [0])
    duration_us = int(1000 * max(usual_ms, 0, *(row["took_ms"] for row in good if row["is_new"])))
    return move_obstacle(view, view.requested_version(job), job.spec, duration_us, now_us)
