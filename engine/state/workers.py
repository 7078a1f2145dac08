"""Workers: machines that run commands for the cluster, and the runs that wait for one.

Runs are given out in fair turns: each namespace has its share by its weight, and in it each job has
its turn. `engine/state/rules/workers.py` writes what is asked here.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record
from engine.guard.places import Places
from engine.model.execution import Execution, Status
from engine.model.job import Job
from engine.state.broadcast import PIN, pinned_worker

if TYPE_CHECKING:
    from engine.state.state import State

SILENCE_US: Final = 30 * SECOND_US
"""A worker that was not heard of for so long loses what it runs."""
FORGOTTEN_US: Final = 24 * 3600 * SECOND_US
"""One that stays away for so long is none any more."""
MISSED_US: Final = SILENCE_US
"""Runs that waited for so long for a worker that is not there are worth an alarm."""


class Worker(Record, frozen=True, kw_only=True):
    """A worker: its process is known by its `session`, and whoever lets it in by `by`.

    It runs `places` commands at once. `given` is what it got by its claim number `turn`, in case
    the answer to that was lost. `is_lost`: it was silent for too long, and has what others can run
    no more. Its key may run jobs of `namespaces`, or with `others` of all but those.
    """

    name: str
    session: str
    labels: tuple[str, ...] = ()
    by: str = ""
    version: str = ""
    places: int = 1
    since_us: Instant = 0
    heard_us: Instant = 0
    turn: int = 0
    given: tuple[ExecutionId, ...] = ()
    is_lost: bool = False
    namespaces: tuple[str, ...] = ()
    others: bool = True

    @property
    def scope(self) -> Places:
        """The namespaces whose jobs it may run, as of its registration or latest claim."""
        return Places(frozenset(self.namespaces), self.others)

    @property
    def all_labels(self) -> frozenset[str]:
        """Its labels, and the label that pins the entries of broadcasts to it."""
        return frozenset((*self.labels, PIN + self.name))

    def is_silent(self, at: Instant) -> bool:
        """Whether it was not heard of for too long."""
        return at - self.heard_us > SILENCE_US


@dataclass(slots=True)
class Workers:
    """The workers by their names, and the runs that wait for one.

    `waiting` has these by the labels that they want, then by namespace and job. `turns` says when a
    namespace has its next turn, on a clock that only turns move, and `turn` is the latest.
    """

    known: dict[str, Worker] = field(default_factory=dict)
    waiting: dict[str, dict[str, dict[JobId, dict[ExecutionId, None]]]] = field(
        default_factory=dict
    )
    turns: dict[str, float] = field(default_factory=dict)
    turn: float = 0.0


class Missed(NamedTuple):
    """Runs that wait for a worker, and that none of those that are there may run."""

    labels: str
    runs: int
    since_us: Instant


def worker_words(labels: Collection[str]) -> str:
    """What a run waits for.

    >>> worker_words(("host=db1", "region=eu"))
    'a worker with host=db1, region=eu'
    """
    return f"a worker with {', '.join(labels)}"


def lines_for(state: State, labels: Collection[str]) -> list[str]:
    """What a worker with these labels may run of what waits, by the labels that it wants."""
    own = frozenset(labels)
    return [line for line in state.workers.waiting if _labels_in(line) <= own]


def next_for(state: State, lines: Collection[str], places: Places) -> Execution | None:
    """The run that is next for a worker, of these lines and namespaces."""
    workers = state.workers
    best: tuple[float, dict[JobId, dict[ExecutionId, None]]] | None = None
    for line in lines:
        for namespace, jobs in workers.waiting.get(line, {}).items():
            turn = max(workers.turn, workers.turns.get(namespace, 0.0))
            if namespace in places and (best is None or turn < best[0]):
                best = turn, jobs
    if best is None:
        return None
    runs = next(iter(best[1].values()))
    return state.executions[next(iter(runs))]


def runs_by_worker(executions: Iterable[Execution]) -> defaultdict[str, list[Execution]]:
    """What each worker runs, of these."""
    found: defaultdict[str, list[Execution]] = defaultdict(list)
    for one in executions:
        if one.lease and one.lease.worker:
            found[one.lease.worker].append(one)
    return found


def forsaken(state: State, runs: Sequence[Execution], at: Instant) -> Sequence[Execution]:
    """What a silent worker runs and others can run, who are there; `runs` is all that it has.

    What no other worker can run stays with it: if it was only cut off, its command goes on. An
    entry of a broadcast is always lost, because its step must report that the worker disappeared.
    """
    if not runs:
        return runs
    there = [frozenset(one.labels) for one in state.workers.known.values() if not one.is_silent(at)]
    return [
        one
        for one in runs
        if pinned_worker(state, one)
        or any(labels.issuperset(state.job_of(one).spec.labels) for labels in there)
    ]


def silent(state: State, at: Instant) -> list[str]:
    """The workers of whose silence something follows now."""
    quiet = [one for one in state.workers.known.values() if one.is_silent(at)]
    runs = runs_by_worker(state.executions.values() if quiet else ())
    return [
        one.name
        for one in quiet
        if not one.is_lost
        or at - one.heard_us > FORGOTTEN_US
        or forsaken(state, runs[one.name], at)
    ]


def overdue(execution: Execution, at: Instant) -> str:
    """Why an attempt under a lease is given up; empty while it is not."""
    lease = execution.lease
    if lease is None or execution.status is not Status.RUNNING:
        return ""
    if lease.until_us and at > lease.until_us:
        took_s = (lease.until_us - execution.attempt_started_us) / SECOND_US
        return f"nobody reported its end within {took_s:g} s"
    if lease.silence_us and at - lease.heard_us > lease.silence_us:
        return f"nothing was heard of it for {lease.silence_us / SECOND_US:g} s"
    return ""


def exceeded_timeout(execution: Execution, job: Job, at: Instant) -> str:
    """The error for a workflow run or an accepted request that is past its timeout, or else ""."""
    lease = execution.lease
    if lease is None or not 0 < lease.until_us < at:
        return ""
    if job.spec.is_workflow:
        timeout = format_duration(job.spec.timeout_us)
        return f"the workflow did not finish within its timeout of {timeout}"
    if (accepted := job.spec.webhook.accepted) is not None:
        timeout = format_duration(accepted.timeout_us)
        return f"the target reported no final status within the accepted.timeout of {timeout}"
    return ""


def missed(state: State, at: Instant, places: Places) -> Iterator[Missed]:
    """What of some namespaces waits for workers that are not there."""
    there = [worker.all_labels for worker in state.workers.known.values() if not worker.is_lost]
    for line, namespaces in state.workers.waiting.items():
        wants = _labels_in(line)
        if any(wants <= labels for labels in there):
            continue
        mine = (jobs for namespace, jobs in namespaces.items() if namespace in places)
        jobs = [runs for jobs in mine for runs in jobs.values()]
        if not jobs:
            continue
        since_us = min(state.executions[next(iter(runs))].due_us for runs in jobs)
        if at - since_us > MISSED_US:
            yield Missed(line.replace(",", ", "), sum(map(len, jobs)), since_us)


@lru_cache(10_000)
def _labels_in(line: str) -> frozenset[str]:
    return frozenset(line.split(","))
