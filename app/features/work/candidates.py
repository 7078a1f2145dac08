"""Selects the work that a repair request covers, with the work on which it depends."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import structs

from app.features.work.past_work import PastWork
from app.features.work.schemas import RepairRequest
from engine.core.ids import Instant, JobId
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import previous_work, required_work, work_in_period
from engine.model.runs.context import Trigger
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import RAN_ELSEWHERE
from engine.model.runs.work import WorkRecord, latest_index, unscheduled_work
from engine.state.view import View
from engine.timing.schedule import Span


class Candidate(NamedTuple):
    """Work of a job. `required` has what it depends on, by the `namespace/name` of each job."""

    job: Job
    work: WorkRecord
    required: dict[str, list[WorkRecord]]

    @property
    def needs(self) -> list[WorkRecord]:
        """All the required work."""
        return [work for works in self.required.values() for work in works]


class Selection(NamedTuple):
    """The work that a repair request names, and the work that it passes over.

    Attributes:
        spans: the time ranges that the request names.
        excluded: the jobs whose work is passed over.
        out_of_date: the keys of the successful work that is out of date.
    """

    spans: Mapping[JobId, Sequence[Span]]
    excluded: Collection[JobId] = ()
    out_of_date: Collection[str] = ()


def all_candidates(
    view: View,
    past: PastWork,
    jobs: Sequence[Job],
    is_wanted: Callable[[Candidate], bool] | None = None,
) -> Iterator[Candidate]:
    """Yield the work of jobs that are in dependency order, each job's oldest first.

    With `is_wanted`, only the work that it accepts is yielded, and is assumed to run.
    """
    wanted = set[str]()
    for job in jobs:
        upstream = [
            (other, past.timeline(other))
            for name in job.spec.depends_on
            if (other := view.job(name))
        ]
        own = past.timeline(job)
        for work in past.of(job):
            candidate = Candidate(job, work, _required(view, job, work, own, upstream, wanted))
            will_run = is_wanted is not None and is_wanted(candidate)
            if will_run:
                wanted.add(work.key)
            if will_run or is_wanted is None:
                yield candidate
            if candidate.required:
                own[latest_index(own, work.fire_us)] = _as_previous(candidate, will_run=will_run)


def find_candidates(
    view: View, past: PastWork, jobs: Sequence[Job], selection: Selection, request: RepairRequest
) -> Iterator[Candidate]:
    """Yield the work that a request selects, in the order of `all_candidates`."""
    reached, redone = set[str](), set[str]()

    def is_wanted(candidate: Candidate) -> bool:
        job, work, _ = candidate
        needed = {other.key for other in candidate.needs}
        is_named = any(
            start <= work.fire_us < end for start, end in selection.spans.get(job.id, ())
        )
        # A disabled dependent only gets the work that it had while it was enabled.
        is_downstream = request.downstream and (job.enabled or work.run)
        if not (is_named or (is_downstream and needed & reached)):
            return False
        reached.add(work.key)
        # Work that was built on a result which this repair replaces would be out of date at once.
        is_stale = work.key in selection.out_of_date or bool(needed & redone)
        if job.id in selection.excluded or not _is_selected(work, request, is_stale=is_stale):
            return False
        if not (request.mark_done or work.outcome is Outcome.OPEN):
            redone.add(work.key)
        return True

    return all_candidates(view, past, jobs, is_wanted)


def is_latest(view: View, job: Job, work: WorkRecord, now_us: Instant) -> bool:
    """Return whether no later fire time of a job has come yet. Other work always is the latest."""
    following_us = view.fires(job).next_after(work.fire_us) if work.cause.has_fire_time else None
    return following_us is None or following_us >= min(view.next_us(job.id) or now_us, now_us)


def _as_previous(candidate: Candidate, *, will_run: bool) -> WorkRecord:
    """Return a fire time as the next one sees it, with the late upstream start that it takes."""
    work = candidate.work
    late_us = max((other.fire_us for other in candidate.needs), default=0)
    if will_run:  # it is needed now, even if a user had skipped it
        outcome = Outcome.MISSED if work.outcome is Outcome.SKIPPED else work.outcome
        return structs.replace(work, outcome=outcome, released_us=late_us)
    has_taken = work.status is not Status.SKIPPED and work.decided_us >= late_us
    return structs.replace(work, released_us=late_us) if has_taken else work


def _is_selected(work: WorkRecord, request: RepairRequest, *, is_stale: bool) -> bool:
    # A step is repaired through its workflow, and another region's work by that region.
    if work.cause is Trigger.WORKFLOW or work.reason_code in RAN_ELSEWHERE:
        return False
    if request.mark_wrong:
        return work.outcome is Outcome.SUCCEEDED and work.cause.has_fire_time and not work.is_wrong
    if work.is_outstanding or work.outcome is Outcome.OPEN:
        return True
    # A success is repeated if its upstream data was replaced, or if all work was requested.
    if work.outcome is Outcome.SUCCEEDED and is_stale:
        return True
    if work.outcome is Outcome.SUCCEEDED and (request.which != "all" or request.mark_done):
        return False
    # The rest is work that nobody misses, such as a skip, which only a wider request repeats.
    return request.which != "outstanding" and work.cause.has_fire_time


def _required(
    view: View,
    job: Job,
    work: WorkRecord,
    own: list[WorkRecord],
    upstream: list[tuple[Job, list[WorkRecord]]],
    wanted: Collection[str],
) -> dict[str, list[WorkRecord]]:
    """Return the work that a fire time depends on. `own` and `upstream` have the timelines."""
    if job.spec.dependencies is None or not work.cause.has_fire_time:
        return {}
    required, at = {}, work.fire_us
    for other, timeline in upstream:
        times = needed_times(job, at, work.original_us, other)
        if times is None:
            works = required_work(job, at, own, other, timeline)
        elif (view.next_us(other.id) or times[1]) < times[1]:
            works = [
                unscheduled_work(other.id, 0, at + 1, "its run for this period is not due yet")
            ]
        else:
            works = work_in_period(other.id, timeline, times, at)
            if times[0] < other.created_at < times[1]:
                works = _since_creation(other, works, wanted) or works
        required[f"{other.namespace}/{other.name}"] = works
    if job.spec.dependencies.wait_for_previous:
        required[f"{job.namespace}/{job.name}"] = previous_work(own, at)
    return required


def _since_creation(job: Job, works: list[WorkRecord], wanted: Collection[str]) -> list[WorkRecord]:
    """Leave out the fire times from before a job existed, unless they have run or are to run."""
    return [
        work for work in works if work.last_us >= job.created_at or work.run or work.key in wanted
    ]
