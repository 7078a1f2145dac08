"""Finds the work that a fire time depends on, and decides whether its outcomes let it start.

The scheduler applies these functions to the state, and the plan of a repair to the history.
A timeline is a job's work in the order of its fire times.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.jobs.dependencies import Condition, Dependencies
from engine.model.jobs.job import Job
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord, latest_index, unscheduled_work
from engine.timing.schedule import Span

LISTED_DEPENDENCIES_MAX: Final = 3
"""Maximum number of dependencies that a description lists by name."""
NESTED_REASON_MAX: Final = 100
"""A longer reason is not quoted, so that reasons do not grow along a chain."""
RANGES_MAX: Final = 400
"""More than the records of a timeline in the state. Those from the history have no ranges."""
_PHRASES: Final = {
    Status.FAILED: "failed",
    Status.CANCELLED: "was cancelled",
    Status.UNKNOWN: "is unknown",
    Status.SKIPPED: "was not run",
}


class Verdict(NamedTuple):
    """The work that a run `awaits`, or that is `unmet`. With neither, the run can start.

    `experiment` is set if only injected failures rule it out.
    """

    awaits: str = ""
    unmet: str = ""
    experiment: str = ""


def latest_work(job_id: str, timeline: Sequence[WorkRecord], at: Instant) -> WorkRecord:
    """Return the work of a job's latest fire time at or before a time."""
    index = latest_index(timeline, at)
    return (
        timeline[index]
        if index >= 0
        else unscheduled_work(job_id, 0, at + 1, "it had no fire time")
    )


def previous_work(timeline: Sequence[WorkRecord], at: Instant) -> list[WorkRecord]:
    """Return a job's last work before a time that no user decided against, if there is any."""
    for index in range(latest_index(timeline, at - 1), -1, -1):
        if timeline[index].outcome is not Outcome.SKIPPED:
            return [timeline[index]]
    return []


def previous_time(timeline: Sequence[WorkRecord], at: Instant) -> Instant:
    """Return a job's fire time before a time, or 0 if it had none."""
    index = latest_index(timeline, at - 1)
    return min(timeline[index].last_us, at - 1) if index >= 0 else 0


def required_work(
    job: Job,
    at: Instant,
    own: Sequence[WorkRecord],
    upstream: Job,
    timeline: Sequence[WorkRecord],
    *,
    accepts_old_success: bool = False,
) -> list[WorkRecord]:
    """Return the work in an upstream's timeline that a job needs for the fire time `at`.

    With `accepts_old_success`, which only old logs need, a success of a job without a schedule
    satisfies every later fire time.
    """
    if not upstream.spec.has_schedule:
        start = _required_start(upstream, timeline, own, at)
        accepts_old = accepts_old_success and job.spec.accepts_stand_ins
        if start.run or not accepts_old:
            return [start]
    latest = latest_work(upstream.id, timeline, at)
    if not (job.spec.dependencies and job.spec.dependencies.every_fire_time):
        return [latest]
    since_us = previous_time(own, at) or job.created_at
    first, last = (max(0, latest_index(timeline, time)) for time in (since_us, at))
    return [*(work for work in timeline[first:last] if work.last_us > since_us), latest]


def work_in_period(
    job_id: str, timeline: Sequence[WorkRecord], times: Span, at: Instant
) -> list[WorkRecord]:
    """Return the work in a range of an upstream's fire times, for a dependent's fire time `at`."""
    start_us, end_us = times
    first, last = latest_index(timeline, start_us - 1), latest_index(timeline, end_us - 1)
    # A range that begins earlier can reach into the period.
    ranges = [work for work in timeline[: min(first + 1, RANGES_MAX)] if work.last_us >= start_us]
    works = [*ranges, *timeline[first + 1 : last + 1]]
    return works or [unscheduled_work(job_id, 0, at + 1, "it has no run for this period")]


def _required_start(
    upstream: Job, timeline: Sequence[WorkRecord], own: Sequence[WorkRecord], at: Instant
) -> WorkRecord:
    """Return the start of a job without a schedule that belongs to a dependent's fire time.

    That is the latest one that the previous fire time did not get. Unless it has succeeded, a late
    start counts too, up to the next fire time.
    """
    previous, following = latest_index(own, at - 1), latest_index(own, at) + 1
    since_us = max(previous_time(own, at), own[previous].released_us if previous >= 0 else 0)
    end = latest_index(timeline, own[following].fire_us) + 1 if following < len(own) else None
    first = max(latest_index(timeline, since_us) + 1, latest_index(timeline, at))
    starts = timeline[first:end]
    if end and starts and starts[-1].fire_us > at and own[following].status is Status.SUCCESS:
        starts = starts[:-1]  # the next fire time has used it
    if not starts:
        return unscheduled_work(
            upstream.id, 0, at + 1, "it has not been started since the previous fire time"
        )
    return next((work for work in starts if work.status is Status.SUCCESS), starts[-1])


def judge(
    dependencies: Dependencies, at: Instant, required: Mapping[str, Sequence[WorkRecord]]
) -> Verdict:
    """Return whether the condition holds for the required work of each upstream job."""
    condition, awaited, unmet = dependencies.condition, [], {}
    for name, works in required.items():
        if pending := [work for work in works if work.status is Status.PENDING]:
            awaited.append(_name(name, pending[0], at))
        elif lost := [work for work in works if not _meets(work, condition)]:
            unmet[name] = lost[0]
        elif condition in (Condition.ANY_SUCCESS, Condition.ANY_COMPLETE):
            # This upstream job meets the condition, and one is enough.
            return Verdict()
    # If all must succeed and one has failed, waiting for the others cannot change the result.
    is_hopeless = unmet and condition is Condition.ALL_SUCCESS
    if awaited and not is_hopeless:
        return Verdict(awaits=_listed(awaited))
    if not unmet:
        return Verdict()
    # A chaos experiment is the cause only if every unmet dependency failed because of one.
    experiments = [work.experiment for work in unmet.values()]
    return Verdict(
        unmet=_listed([_describe(name, work, at) for name, work in unmet.items()]),
        experiment=experiments[0] if all(experiments) else "",
    )


def judge_previous(job: Job, at: Instant, previous: Sequence[WorkRecord]) -> Verdict:
    """Return whether a job's own previous work has succeeded."""
    return judge(Dependencies(depends_on=()), at, {f"{job.namespace}/{job.name}": previous})


def judge_repair(job: Job, at: Instant, required: Mapping[str, Sequence[WorkRecord]]) -> Verdict:
    """Return whether a repair can start a fire time. `required` may have the job's own work."""
    upstream = dict(required)
    previous = upstream.pop(f"{job.namespace}/{job.name}", ())
    verdict = judge(job.spec.dependencies or Dependencies(depends_on=()), at, upstream)
    own = judge_previous(job, at, previous)
    return verdict if verdict.unmet or (verdict.awaits and not own.unmet) else own


def outputs_of(required: Mapping[str, Sequence[WorkRecord]]) -> dict[str, dict[str, str]]:
    """Return the outputs of the latest required work of each job."""
    return {name: works[-1].outputs for name, works in required.items() if works}


def _meets(work: WorkRecord, condition: Condition) -> bool:
    if condition is Condition.ALL_COMPLETE:
        return True
    if condition is Condition.ANY_COMPLETE:
        return work.status is not Status.SKIPPED
    return work.has_result


def _name(job: str, work: WorkRecord, at: Instant) -> str:
    return f"{job} of {rfc3339(work.last_us)}" if work.last_us <= at else job


def _describe(job: str, work: WorkRecord, at: Instant) -> str:
    if work.is_wrong:
        return f"{_name(job, work, at)} was marked as wrong"
    text = work.reason
    if work.reason_code is Reason.DEPENDENCY and len(text) >= NESTED_REASON_MAX:
        text = "its own dependencies were not met"
    reason = f" ({text})" if text and work.status is Status.SKIPPED else ""
    return f"{_name(job, work, at)} {_PHRASES[work.status]}{reason}"


def _listed(names: list[str]) -> str:
    if len(names) > LISTED_DEPENDENCIES_MAX:
        names = [*names[:LISTED_DEPENDENCIES_MAX], f"{len(names) - LISTED_DEPENDENCIES_MAX} more"]
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last
