"""Backfill planning: how many runs, at which fire times, and how long they will take."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Final

from app.writes.refused import needs_upstream_outputs
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.core.ranges import merge_spans
from engine.history.queries.job_patterns import usual_duration_ms
from engine.history.queries.work import (
    partly_repaired,
    read_work,
    with_effects,
)
from engine.history.readable import Readable
from engine.model.jobs.job import Concurrency, Job
from engine.model.pause_document import describe_pause
from engine.model.runs.backfill import Backfill, clip_spans
from engine.model.runs.backfill_document import BackfillOrder, Which
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import RAN_ELSEWHERE
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of, jobs_within
from engine.state.view import View
from engine.timing.parse import schedule_of
from engine.timing.schedule import Schedule, Span

_PREVIEW_FIRES: Final = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillPlan:
    """A preview of a backfill that has not been started.

    Attributes:
        backfill: the backfill in its initial state.
        first: the first fire times that it will run, in microseconds UTC.
        usual_ms: the job's typical run duration, or None if it is unknown.
        lasts_us: the estimated total duration at the backfill's `parallel` setting, or None if it
            is unknown.
    """

    backfill: Backfill
    first: tuple[Instant, ...]
    usual_ms: float | None
    lasts_us: int | None
    warnings: tuple[str, ...] = ()


def plan_backfill(
    history: Readable,
    view: View,
    job: Job,
    request: BackfillOrder,
    identity: str,
    actor: str,
) -> BackfillPlan:
    """Plan a backfill from the job's current schedule and this node's history.

    Raises:
        InvalidDocument: the request covers no fire times, or too many.
    """
    if (
        schedule_of(job.spec.timing, job.id).count(request.since_us, request.until_us)
        > limits.BACKFILL_FIRES.maximum
    ):
        reason = f"the time range contains more than {limits.BACKFILL_FIRES.maximum:,} fire times"
        raise InvalidDocument(
            [
                Problem(
                    "from",
                    reason,
                    "choose a later start, and split the range into several backfills",
                )
            ]
        )
    if job.spec.reads_upstream:
        raise needs_upstream_outputs(job)
    schedule = view.fires(job)
    spans, left_out = _spans(history, view, job, schedule, request)
    blank = Backfill(
        id=identity,
        job_id=job.id,
        spans=spans or ((request.since_us, request.until_us),),
        total=0,
        next_us=None,
        parallel=_parallel(job, request.parallel),
        note=request.note,
        by=actor,
        skips_done=request.which is not Which.ALL,
    )
    fires = blank.fires(schedule)
    total = fires.count(request.since_us - 1, request.until_us - 1) if spans else 0
    if not total:
        reason = f"no fire time in the time range is {request.which}"
        hint = "choose an earlier start, or set which: all"
        raise InvalidDocument([Problem("from", left_out or reason, "" if left_out else hint)])
    first = fires.between(request.since_us - 1, request.until_us - 1, _PREVIEW_FIRES)
    usual_ms = usual_duration_ms(history, job.id)
    lasts = None if usual_ms is None else int(total * usual_ms * 1000 / blank.parallel)
    return BackfillPlan(
        backfill=replace(blank, total=total, next_us=first[0]),
        first=tuple(first),
        usual_ms=usual_ms,
        lasts_us=lasts,
        warnings=tuple(filter(None, (left_out, *_warnings(view, job)))),
    )


def _warnings(view: View, job: Job) -> Iterator[str]:
    if job.spec.dependencies:
        yield "a backfill does not wait for dependencies; chronosctl repair keeps their order"
    if pause := view.pause_at(job, view.now_us):
        yield f"nothing runs until the job is resumed: {describe_pause(pause)}"


def _is_selected(decided: WorkRecord, which: Which) -> bool:
    """Return whether a backfill covers fire times. A run that a user stopped stays stopped."""
    if decided.outcome is Outcome.FAILED:
        return which is not Which.SKIPPED
    if which is Which.UNDONE and decided.reason_code in RAN_ELSEWHERE:
        return False
    return which is not Which.FAILED and decided.status == Status.SKIPPED


def _check_finished_steps(
    history: Readable, view: View, workflow: Job, outcomes: list[WorkRecord]
) -> None:
    """Refuse to start failed workflow runs again if that repeats steps that must not be."""
    failed = [decided.fire_us for decided in outcomes if decided.outcome is Outcome.FAILED]
    steps = [
        step
        for step in graph_of(workflow).nodes
        if any(job.spec.has_at_most_once_request for job in jobs_within(workflow, step, view.job))
    ]
    fires, cause = partly_repaired(history, workflow.id, failed), "was repaired"
    if steps and not fires:
        fires, cause = with_effects(history, workflow.id, failed, steps), "is at_most_once"
    if fires:
        reason = f"the run for {rfc3339(min(fires))} would repeat a step that {cause}"
        hint = "resume that run first, or set which to failed or all to start it from the beginning"
        raise InvalidDocument([Problem("which", reason, hint)])


def _parallel(job: Job, requested: int) -> int:
    return requested if job.spec.concurrency is Concurrency.ALLOW else 1


def _spans(
    history: Readable, view: View, job: Job, schedule: Schedule, request: BackfillOrder
) -> tuple[tuple[Span, ...], str]:
    """Return the time ranges to run, and a warning about work that the schedule no longer has."""
    period = request.since_us, request.until_us
    works = [work for work in read_work(history, {job.id: period}) if work.cause.has_fire_time]
    selected = [work for work in works if _is_selected(work, request.which)]
    former = [
        work.fire_us for work in selected if schedule.next_after(work.fire_us - 1) != work.fire_us
    ]
    warning = ""
    if former:
        warning = (
            f"{counted(len(former), 'fire time')} of an earlier schedule, "
            f"from {rfc3339(former[0])}, cannot be backfilled; use chronosctl repair"
        )
    if request.which is Which.ALL:
        return (period,), warning
    if job.spec.is_workflow and request.which is Which.UNDONE:
        _check_finished_steps(history, view, job, works)
    single = [work.fire_us for work in works if not work.is_range]
    undone = [span for work in selected for span in _own_spans(work, single)]
    for before, work in pairwise(selected):  # the fire times of one skip stay one range
        if before.run == work.run and schedule.next_after(before.last_us) == work.fire_us:
            undone.append((before.last_us, work.fire_us))
    apart = clip_spans(merge_spans(undone), *period)
    spans = tuple(span for span in apart if schedule.count(span[0] - 1, span[1] - 1))
    if len(spans) > limits.BACKFILL_RANGES.maximum:
        reason = f"more than {limits.BACKFILL_RANGES.amount} are {request.which}"
        raise InvalidDocument([Problem("from", reason, "choose a later start, or set which: all")])
    return spans, warning


def _own_spans(work: WorkRecord, single: list[Instant]) -> list[Span]:
    """Return the times of a record. Those of a range leave out the `single` fire times in it."""
    within = (
        single[bisect_left(single, work.fire_us) : bisect_right(single, work.last_us)]
        if work.is_range
        else []
    )
    return [
        *zip([work.fire_us, *(at + 1 for at in within)], [*within, work.last_us + 1], strict=True)
    ]
