"""Workers: who is there, what each takes, and what is reported of attempts under a lease."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.guard.need import Known, Need
from engine.model.execution import AttemptResult, Execution
from engine.model.job import Document
from engine.state.messages import Command, Event
from engine.state.messages.executions import Lost
from engine.state.reading import Reading, summary
from engine.state.workers import Worker, worker_words


class RegisterWorker(Command, frozen=True, kw_only=True):
    """A process begins to run commands under a worker's name.

    What an earlier process of that name ran and did not report is lost. `namespaces` and
    `others` are as in `ClaimAttempts`, and are ignored below level 4.
    """

    LEVEL = 3
    FEATURE = "workers"
    ABOUT = "worker"

    worker: str
    session: str
    labels: tuple[str, ...]
    version: str
    places: int
    namespaces: tuple[str, ...] = ()
    others: bool = True

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: the route asks, and each claim says where a worker may run anything."""
        return ()


class ClaimAttempts(Command, frozen=True, kw_only=True):
    """A worker takes up to `most` runs that wait for one like it, of some namespaces.

    These are those of `namespaces`, or with `others` all but those. A claim with the number of the
    one before gets the same answer.
    """

    LEVEL = 3
    FEATURE = "workers"
    IS_AUTOMATIC = True

    worker: str
    session: str
    turn: int
    most: int
    namespaces: tuple[str, ...] = ()
    others: bool = True


class Said(NamedTuple):
    """An attempt is under way, and wrote this since its last report."""

    execution_id: ExecutionId
    attempt: int
    text: str


class ReportAttempts(Command, frozen=True, kw_only=True):
    """What a worker, or without one their targets, report of attempts.

    The answer has the numbers of those `results` and then `said` that are about no attempt of
    theirs that is under way.
    """

    LEVEL = 3
    FEATURE = "attempts that are reported later"
    IS_AUTOMATIC = True

    worker: str = ""
    results: tuple[AttemptResult, ...] = ()
    said: tuple[Said, ...] = ()


class NoteWorkers(Command, frozen=True, kw_only=True):
    """These workers were heard of."""

    LEVEL = 3
    FEATURE = "workers"
    IS_AUTOMATIC = True

    heard: tuple[str, ...]


class DismissWorker(Command, frozen=True, kw_only=True):
    """A worker's process ends, and what it still had is lost."""

    LEVEL = 3
    FEATURE = "workers"
    IS_AUTOMATIC = True

    worker: str
    session: str


class EndLeases(Command, frozen=True, kw_only=True):
    """Give up what is overdue of these attempts, and what these workers run if they are silent."""

    LEVEL = 3
    FEATURE = "attempts that are reported later"
    IS_AUTOMATIC = True

    attempts: tuple[Lost, ...] = ()
    workers: tuple[str, ...] = ()


class WorkerJoined(Event, frozen=True, kw_only=True):
    """A worker has registered, or the namespaces of its key have changed."""

    KINDS = ("worker",)

    worker: Worker

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        worker = self.worker
        said = f"{worker.name} is {worker_words(worker.labels)}, version {worker.version}"
        return summary("worker", said) | {"node_id": worker.name}


class WorkerGone(Event, frozen=True, kw_only=True):
    """A worker is silent and lost what it ran, or where it `is_over`, it is none any more."""

    KINDS = ("worker",)

    worker: Worker
    is_over: bool

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        worker = self.worker
        said = f"{worker.name} {'has ended' if self.is_over else 'is silent'}"
        return summary("worker", said) | {"node_id": worker.name}


class WorkersHeard(Event, frozen=True, kw_only=True):
    """These workers are there."""

    names: tuple[str, ...]
    at: Instant


class AttemptsGiven(Event, frozen=True, kw_only=True):
    """A worker got these runs by its claim of a number."""

    worker: str
    turn: int
    given: tuple[ExecutionId, ...]
    at: Instant


class AttemptLeased(Event, frozen=True, kw_only=True):
    """An attempt continues under a lease: at its target, or as a command on a node or worker."""

    KINDS = ("reported",)

    execution: Execution

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        text = (
            "its command is being stopped" if self.execution.stop_reason else "its target works on"
        )
        return summary("reported", text) | reading.execution(self.execution)
