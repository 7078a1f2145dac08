"""Jobs that others wait for: what became of their fire times, and what follows for who waits.

A run of fire time T waits for the run of each dependency's latest fire time at or before T. No
schedule is read for that: such a fire time is still to be decided while the job's next one is not
after T, and else the latest that was decided. `engine/state/rules/awaited.py` writes what is asked
here.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field
from itertools import islice
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from msgspec import UNSET, UnsetType

from engine.core.clock import rfc3339
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record
from engine.model.dependencies import Condition
from engine.model.execution import Execution, Status
from engine.model.job import JobSpec

if TYPE_CHECKING:
    from engine.state.state import State

NAMED_MAX: Final = 3
"""So many of those that a run waits for are told in words."""
_BECAME: Final = {
    Status.FAILED: "failed",
    Status.CANCELLED: "was cancelled",
    Status.UNKNOWN: "is unknown",
    Status.SKIPPED: "was not run",
}
_FIRE: Final = attrgetter("fire_us")


class Fate(Record, frozen=True):
    """What became of the fire times of a job from `fire_us` to `last_us`, mostly a single one.

    It is `pending` until the run is over. `runs` are that one, and the latest by which it was run
    again. `experiment` is set if one caused that outcome.
    """

    fire_us: Instant
    last_us: Instant
    status: Status
    runs: tuple[ExecutionId, ...] = ()
    reason: str = ""
    experiment: str | UnsetType = UNSET


@dataclass(slots=True)
class Awaited:
    """By the ids of the jobs that others wait for.

    `users` are the jobs that do, `fates` what became of the latest fire times, ascending, and
    `waiting` their runs that do. `ready` are those of these for which something was decided since
    they were asked.
    """

    users: dict[JobId, dict[JobId, None]] = field(default_factory=dict)
    fates: dict[JobId, list[Fate]] = field(default_factory=dict)
    waiting: dict[JobId, dict[ExecutionId, None]] = field(default_factory=dict)
    ready: dict[ExecutionId, None] = field(default_factory=dict)


class Answer(NamedTuple):
    """Jobs `after` which a run comes, and what it waits for of these; or why it is not run.

    It begins where it says nothing. `experiment` is set if only injected failures prevent the run.
    """

    after: tuple[JobId, ...] = ()
    words: str = ""
    reason: str = ""
    experiment: str = ""


BEGINS: Final = Answer()


def job_named(state: State, name: str) -> JobId:
    """The id of a job; empty where there is none of that name."""
    namespace, _, own = name.partition("/")
    return state.by_name.get(namespace, {}).get(own, "")


def place_of(fates: list[Fate], at: Instant) -> int:
    """Where the fate stands to which an instant belongs; -1 where it is before all."""
    return bisect_right(fates, at, key=_FIRE) - 1


def fate_at(state: State, job_id: JobId, at: Instant) -> Fate | None:
    """What became of the latest fire time of a job at or before an instant; None: not decided."""
    next_us = state.next_us.get(job_id)
    if job_id in state.unaimed or (next_us is not None and next_us <= at):
        return None
    fates = state.awaited.fates.get(job_id, [])
    place = place_of(fates, at)
    if place < 0:
        return Fate(fire_us=0, last_us=at + 1, status=Status.SKIPPED, reason="it had no fire time")
    return fates[place]


def asked(state: State, spec: JobSpec, at: Instant) -> Answer:
    """Whether the run of a fire time can begin, as far as it waits for other jobs."""
    given = spec.dependencies
    if given is None:
        return BEGINS
    jobs, open_ = [], []
    suits, others, experiments = 0, [], []
    for name in given.depends_on:
        job_id = job_named(state, name)
        jobs.append(job_id)
        fate = fate_at(state, job_id, at)
        if fate is None:
            is_next = state.next_us.get(job_id) == at
            open_.append(f"{name} of {rfc3339(at)}" if is_next else name)
        elif fate.status is Status.PENDING:
            open_.append(f"{name} of {rfc3339(fate.fire_us)}")
        elif _suits(fate.status, given.condition):
            suits += 1
        else:
            others.append(_became(name, fate, at))
            experiments.append(fate.experiment or "")
    if given.condition in (Condition.ALL_SUCCESS, Condition.ALL_COMPLETE):
        is_settled = bool(others) or not open_
    else:
        is_settled = bool(suits) or not open_
        others = [] if suits else others
    if not is_settled:
        return Answer(after=tuple(jobs), words=_listed(open_))
    if not others:
        return BEGINS
    experiment = experiments[0] if all(experiments) else ""
    return Answer(reason=f"dependencies: {_listed(others)}", experiment=experiment)


def awaited_runs(state: State, execution: Execution) -> list[list[ExecutionId]]:
    """The open runs that a dependent run waits for: one run of every group must end."""
    given = state.jobs[execution.job_id].spec.dependencies
    if given is None or execution.id in state.awaited.ready:
        return []
    fates = [fate_at(state, job_id, execution.scheduled_us) for job_id in execution.after]
    runs = [fate.runs[-1] for fate in fates if fate and fate.status is Status.PENDING]
    if given.condition in (Condition.ALL_SUCCESS, Condition.ALL_COMPLETE):
        return [[run] for run in runs]
    return [runs] if runs and None not in fates else []


def _suits(status: Status, condition: Condition) -> bool:
    if condition is Condition.ALL_COMPLETE:
        return True
    if condition is Condition.ANY_COMPLETE:
        return status is not Status.SKIPPED
    return status is Status.SUCCESS


def _became(name: str, fate: Fate, at: Instant) -> str:
    when = f" of {rfc3339(fate.last_us)}" if fate.last_us <= at else ""
    why = f" ({fate.reason})" if fate.reason else ""
    return f"{name}{when} {_BECAME[fate.status]}{why}"


def _listed(names: list[str]) -> str:
    if len(names) > NAMED_MAX:
        names = [*names[:NAMED_MAX], f"{len(names) - NAMED_MAX} more"]
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last


def next_asked(state: State, most: int) -> list[Execution]:
    """Up to `most` runs of which the machine can say more than when it was asked last."""
    return [state.executions[key] for key in islice(state.awaited.ready, most)]
