"""Commands and events of workers: registration, claims, and reports on leased attempts."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec import UNSET, UnsetType, field

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.need import Need, StateLookup
from engine.model.jobs.job import Document
from engine.model.machine import Machine
from engine.model.runs.execution import AttemptResult, Execution
from engine.model.runs.reason import Obstacle
from engine.state.event_documents import EventContext, summary
from engine.state.messages import Command, Event
from engine.state.messages.executions import LostAttempt
from engine.state.worker_registry import Worker, describe_worker


class RegisterWorker(Command, frozen=True, kw_only=True):
    """Register a process that runs commands under a worker's name.

    Unreported attempts of an earlier process with that name are lost, unless this one `holds` them.
    `namespaces` and `others` are as in `ClaimAttempts`, and are ignored below log format level 4.
    """

    LEVEL = 3
    ABOUT = "worker"

    worker: str
    session: str
    labels: tuple[str, ...]
    version: str
    places: int
    namespaces: tuple[str, ...] = ()
    others: bool = True
    machine: Machine | UnsetType = UNSET
    holds: tuple[tuple[ExecutionId, int], ...] | UnsetType = UNSET

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require nothing: the API route checks access, and each claim limits the namespaces."""
        return ()


class ClaimAttempts(Command, frozen=True, kw_only=True):
    """Assign a worker up to `most` of the runs that are waiting for a matching worker.

    The runs come from `namespaces`, or from all other namespaces if `others` is set. A claim that
    repeats the previous `turn` number gets the same result. If the worker `is_full`, it gets only
    runs that need no slot.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    worker: str
    session: str
    turn: int
    most: int
    namespaces: tuple[str, ...] = ()
    others: bool = True
    restrictions: dict[JobId, Obstacle] = field(default_factory=dict)
    is_full: bool = False


class AttemptOutput(NamedTuple):
    """The output that a running attempt has written since its last report."""

    execution_id: ExecutionId
    attempt: int
    text: str


class ReportAttempts(Command, frozen=True, kw_only=True):
    """Record results and output of attempts, from a worker or, without one, from targets.

    The result lists the reports that match no running attempt of the reporter, as indexes into
    `results` followed by `said`. `left_to_cron` has the attempts that the worker did not start,
    because its machine's cron was running their lines.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    worker: str = ""
    results: tuple[AttemptResult, ...] = ()
    said: tuple[AttemptOutput, ...] = ()
    left_to_cron: tuple[tuple[ExecutionId, int], ...] = ()


class NoteWorkers(Command, frozen=True, kw_only=True):
    """Record that these workers were recently in contact with the cluster."""

    LEVEL = 3
    IS_AUTOMATIC = True

    heard: tuple[str, ...]


class DismissWorker(Command, frozen=True, kw_only=True):
    """Deregister a worker whose process is exiting. Its unfinished attempts are lost.

    From log format level 5, its name stays reserved, and a command without a session releases it.
    `namespaces` and `others` are as in `ClaimAttempts`, and are ignored below that level.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    worker: str
    session: str
    namespaces: tuple[str, ...] = ()
    others: bool = True


class EndLeases(Command, frozen=True, kw_only=True):
    """End the leases of overdue attempts, and of the attempts of unresponsive workers."""

    LEVEL = 3
    IS_AUTOMATIC = True

    attempts: tuple[LostAttempt, ...] = ()
    workers: tuple[str, ...] = ()


class WorkerJoined(Event, frozen=True, kw_only=True):
    """A worker has registered, or the namespaces of its key have changed."""

    KINDS = ("worker",)

    worker: Worker

    def to_document(self, reading: EventContext) -> Document:
        worker = self.worker
        description = f"{worker.name} is {describe_worker(worker.labels)}, version {worker.version}"
        return summary("worker", description) | {"node_id": worker.name}


class MachineBooted(Event, frozen=True, kw_only=True):
    """A worker's machine has booted, and `at` is the next fire time of its `@reboot` jobs."""

    LISTS_JOBS = True
    RESCHEDULES = True

    at: Instant
    jobs: tuple[JobId, ...]


class WorkerGone(Event, frozen=True, kw_only=True):
    """A worker stopped responding and lost its attempts. With `is_over`, it was removed.

    With `is_reserved`, it stopped cleanly, and its name is reserved for its namespaces.
    """

    KINDS = ("worker",)

    worker: Worker
    is_over: bool
    is_reserved: bool = False

    def to_document(self, reading: EventContext) -> Document:
        worker = self.worker
        description = f"{worker.name} {'has ended' if self.is_over else 'is silent'}"
        return summary("worker", description) | {"node_id": worker.name}


class WorkersHeard(Event, frozen=True, kw_only=True):
    """Workers were confirmed to be alive at the time `at`."""

    names: tuple[str, ...]
    at: Instant


class AttemptsGiven(Event, frozen=True, kw_only=True):
    """Runs were assigned to a worker in response to its claim number `turn`."""

    worker: str
    turn: int
    given: tuple[ExecutionId, ...]
    at: Instant


class AttemptLeased(Event, frozen=True, kw_only=True):
    """An attempt continues under a lease: at its target, or on a node or worker."""

    KINDS = ("reported",)

    execution: Execution

    def to_document(self, reading: EventContext) -> Document:
        text = (
            "its work is being stopped"
            if self.execution.stop_reason
            else "its target is still working"
        )
        return summary("reported", text) | reading.execution(self.execution)
