"""Decides which run is the result of some work, for its files, its outputs and its dependents.

The successes and marks of one period are taken in order. Without `covers`, each fire time or
request has its own.

| Event | Effect |
| --- | --- |
| A scheduled run, a repeat or a run by hand succeeds | It is the result. |
| A workflow runs the job as a step | That is the result if there is none. |
| A run with other inputs succeeds | The same, but only once the period is marked as done. |
| The work is marked as wrong | The result is withdrawn. |
| The wrong work is marked as done | The result is restored. |
| A failed repeat is marked as done | Nothing changes. |
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from operator import attrgetter
from typing import NamedTuple

from engine.core.clock import DAY_US
from engine.core.ids import ExecutionId, Instant
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Job
from engine.model.runs.context import Trigger
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord


class CurrentResult(NamedTuple):
    """The successful run that stands for some work, and the log entry and time of its end.

    Attributes:
        is_first: whether it is the work's own first run, so that it has replaced nothing.
        is_by_hand: whether it was started for no fire time, as by **Run now**.
        is_withdrawn: whether it was marked as wrong. `run` and the times are then the mark's.
    """

    run: ExecutionId
    decided_index: int
    decided_us: Instant
    is_first: bool
    is_by_hand: bool
    is_withdrawn: bool = False


class _Event(NamedTuple):
    """A row of `result_events.sql`: a successful run, or a mark, which may follow a lost run."""

    run: ExecutionId
    fire_us: Instant
    decided_index: int
    decided_us: Instant
    reason_code: str = ""
    cause: str = Trigger.SCHEDULE
    is_repeat: bool = False
    has_other_inputs: bool = False
    stands_in_us: Instant = 0
    follows_run: bool = False
    needs_mark: bool = False


def results_of(
    history: Readable, job: Job, works: Sequence[WorkRecord]
) -> dict[str, CurrentResult]:
    """Return the result of each piece of a job's work that has one, by its key. It blocks."""
    found = results_with_withdrawn(history, job, works)
    return {key: result for key, result in found.items() if not result.is_withdrawn}


def results_with_withdrawn(
    history: Readable, job: Job, works: Sequence[WorkRecord]
) -> dict[str, CurrentResult]:
    """Like `results_of`, but with the results that are marked as wrong."""
    works = [work for work in works if work.run and not work.is_range]
    originals = {work.fire_us: work.original_us for work in works}

    def group_of(fire_us: Instant) -> int:
        if job.spec.covers:
            return job.dates.position_of(fire_us, originals.get(fire_us, 0))
        return fire_us

    groups = defaultdict[int, list[_Event]](list)
    for event in _events(history, job, works):
        groups[group_of(event.fire_us)].append(event)
        if event.stands_in_us and not job.spec.covers:
            groups[event.stands_in_us].append(event._replace(needs_mark=True))
    results = {group: _result(job, events) for group, events in groups.items()}
    found = {work.key: results.get(group_of(work.fire_us)) for work in works}
    return {key: result for key, result in found.items() if result}


def _events(history: Readable, job: Job, works: Sequence[WorkRecord]) -> list[_Event]:
    events = {
        work.run: _Event(
            work.run, work.fire_us, work.decided_index, work.decided_us, cause=work.cause
        )
        for work in works
        if work.has_result and not work.is_repeated
    }
    repeated = [work.fire_us for work in works if work.is_repeated]
    # Without `covers`, only a repeat or a mark makes another run the result.
    if times := [work.fire_us for work in works] if job.spec.covers else repeated:
        margin_us = job.dates.longest_us + DAY_US
        span = {"since": max(0, min(times) - margin_us), "until": max(times) + margin_us}
        rows = fetch_all(
            history, sql("result_events"), span | {"job": job.id, "repeated": repeated}
        )
        events |= {row[0]: _Event(*row) for row in rows}
    return sorted(events.values(), key=attrgetter("decided_index"))


def _result(job: Job, events: Iterable[_Event]) -> CurrentResult | None:
    regular: _Event | None = None
    fallback: _Event | None = None
    unconfirmed: _Event | None = None
    wrong_mark: _Event | None = None
    for event in events:
        is_step_of_scheduled_job = event.cause == Trigger.WORKFLOW and job.spec.has_schedule
        if event.reason_code == Reason.MARKED_WRONG:
            wrong_mark = event
        elif event.reason_code == Reason.MARKED_DONE:
            wrong_mark = wrong_mark if event.follows_run else None
            fallback = unconfirmed or fallback
        elif event.needs_mark or (event.has_other_inputs and job.spec.covers):
            unconfirmed = event
        elif event.has_other_inputs or is_step_of_scheduled_job:
            fallback = event
        else:
            regular, wrong_mark = event, None
    if not (chosen := wrong_mark or regular or fallback):
        return None
    is_by_hand = job.spec.has_schedule and chosen.cause not in (Trigger.SCHEDULE, Trigger.BACKFILL)
    return CurrentResult(
        chosen.run,
        chosen.decided_index,
        chosen.decided_us,
        is_first=not (chosen.is_repeat or is_by_hand),
        is_by_hand=is_by_hand,
        is_withdrawn=wrong_mark is not None,
    )
