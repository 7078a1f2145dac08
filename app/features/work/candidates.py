"""Selects the work that a repair request covers, with the work on which it depends."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import structs

from app.features.work.past_work import PastWork
from app.features.work.schemas import RepairRequest
from engine.core.ids import JobId
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import previous_work, required_work
from engine.model.runs.context import Trigger
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord, latest_index
from engine.state.view import View
from engine.timing.schedule import Span


class Candidate(NamedTuple):
    """Selected work. `required` has what it depends on, by the `namespace/name` of each job."""

    job: Job
    work: WorkRecord
    required: dict[str, list[WorkRecord]]

    @property
    def needs(self) -> list[WorkRecord]:
        """All the required work."""
        return [work for works in self.required.values() for work in works]


def find_candidates(
    view: View,
    past: PastWork,
    jobs: Sequence[Job],
    spans: Mapping[JobId, Sequence[Span]],
    request: RepairRequest,
) -> Iterator[Candidate]:
    """Yield the selected work of jobs that are in dependency order, each job's oldest first."""
    reached = set[str]()
    for job in jobs:
        upstream = [
            (other, past.timeline(other))
            for name in job.spec.depends_on
            if (other := view.job(name))
        ]
        own = past.timeline(job)
        for work in past.of(job):
            candidate = Candidate(job, work, _required(job, work, own, upstream))
            is_named = any(start <= work.fire_us < end for start, end in spans.get(job.id, ()))
            # A disabled dependent only gets the work that it had while it was enabled.
            is_downstream = request.downstream and (job.enabled or work.run)
            is_reached = is_named or (
                is_downstream and any(other.key in reached for other in candidate.needs)
            )
            if is_reached:
                reached.add(work.key)
            if is_selected := bool(is_reached and _is_selected(work, request)):
                yield candidate
            if candidate.required:
                own[latest_index(own, work.fire_us)] = _as_previous(candidate, will_run=is_selected)


def _as_previous(candidate: Candidate, *, will_run: bool) -> WorkRecord:
    """Return a fire time as the next one sees it, with the late upstream start that it takes."""
    work = candidate.work
    late_us = max((other.fire_us for other in candidate.needs), default=0)
    if will_run:  # it is needed now, even if a user had skipped it
        outcome = Outcome.MISSED if work.outcome is Outcome.SKIPPED else work.outcome
        return structs.replace(work, outcome=outcome, released_us=late_us)
    has_taken = work.status is not Status.SKIPPED and work.decided_us >= late_us
    return structs.replace(work, released_us=late_us) if has_taken else work


def _is_selected(work: WorkRecord, request: RepairRequest) -> bool:
    if work.cause is Trigger.WORKFLOW or work.reason_code is Reason.OTHER_REGION:
        return False
    if work.is_outstanding or work.outcome is Outcome.OPEN:
        return True
    if work.outcome is Outcome.SUCCEEDED and (request.which != "all" or request.mark_done):
        return False
    return request.which != "outstanding" and work.cause.has_fire_time


def _required(
    job: Job, work: WorkRecord, own: list[WorkRecord], upstream: list[tuple[Job, list[WorkRecord]]]
) -> dict[str, list[WorkRecord]]:
    """Return the work that a fire time depends on. `own` and `upstream` have the timelines."""
    if job.spec.dependencies is None or not work.cause.has_fire_time:
        return {}
    required = {
        f"{other.namespace}/{other.name}": required_work(job, work.fire_us, own, other, timeline)
        for other, timeline in upstream
    }
    if job.spec.dependencies.wait_for_previous:
        required[f"{job.namespace}/{job.name}"] = previous_work(own, work.fire_us)
    return required
