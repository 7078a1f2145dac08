"""Commands and events for importing run history from other schedulers."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.need import Need, StateLookup
from engine.model.jobs.job import Document
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from engine.model.runs.report import AttemptReport
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event
from engine.state.messages.executions import AttemptEnded, ExecutionEnded


class ImportedJob(NamedTuple):
    """A job that imported runs refer to. It does not have to exist in this cluster."""

    id: JobId
    namespace: str
    name: str
    tags: dict[str, str]


class ImportedRun(NamedTuple):
    """A finished run from another system. `job` is an index into the command's `jobs`."""

    id: ExecutionId
    job: int
    scheduled_us: Instant
    started_us: Instant | None
    completed_us: Instant
    status: Status
    trigger: Trigger = Trigger.SCHEDULE
    attempts: int = 1
    status_code: int = 0
    error: str = ""


class ImportExecutions(Command, frozen=True, kw_only=True):
    """Import finished runs into the history under `label`.

    The proposer has left out the runs that its history already holds for the label, up to log index
    `known_upto`. The command is refused if a later entry imported more, so that no run is imported
    twice. `reports` is separate from `runs`, because older nodes cannot decode a longer tuple.
    """

    ABOUT = "label"

    label: str
    known_upto: int
    jobs: tuple[ImportedJob, ...]
    runs: tuple[ImportedRun, ...]
    reports: dict[ExecutionId, AttemptReport] | UnsetType = UNSET

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `execution:create` in the namespace of each imported job."""
        return [
            Need("execution:create", namespace)
            for namespace in {job.namespace for job in self.jobs}
        ]


class ExecutionsImported(Event, frozen=True, kw_only=True):
    """Finished runs from another system were added to the history."""

    KINDS = ("imported",)

    label: str
    index: int
    jobs: tuple[ImportedJob, ...]
    runs: tuple[ImportedRun, ...]
    reports: dict[ExecutionId, AttemptReport] | UnsetType = UNSET

    def to_document(self, reading: EventContext) -> Document:
        description = f"{len(self.runs)} executions under {self.label}"
        return reading.with_actor("imported", description)


class RecordedRun(NamedTuple):
    """A run of a workflow or of one of its inline steps, with the result of its only attempt."""

    execution: Execution
    result: AttemptResult


class ImportWorkflowRuns(Command, frozen=True, kw_only=True):
    """Record past runs of a workflow's current `version`, with their steps, under `label`.

    Each run follows its steps in `runs`. Those that are not later than the workflow's latest run
    are ignored, so none is recorded twice. Only the demo proposes this: it names files by their
    hashes, which a user's request must not do.
    """

    ABOUT = "label"
    LEVEL = 7
    NEEDS = "execution:create"
    JOB = "job_id"

    label: str
    job_id: JobId
    version: int
    runs: tuple[RecordedRun, ...]


class WorkflowRunsImported(Event, frozen=True, kw_only=True):
    """Past runs of a workflow were recorded.

    `ends` has the events of real runs, so that the history gets the same rows. They are wrapped in
    this event, because they must start no alert, trigger or subscription.
    """

    label: str
    index: int
    ends: tuple[tuple[AttemptEnded, ExecutionEnded], ...]


class DeleteHistory(Command, frozen=True, kw_only=True):
    """Delete the runs that were imported under `labels` so far, and all runs of deleted `jobs`.

    Each node reads the request from its audit log, and spares what is on legal hold. `namespace`
    limits the labels to that namespace. `anomalies` are the IDs of those found in the deleted runs.
    """

    LEVEL = 5
    NEEDS = "admin:cluster"

    labels: tuple[str, ...] = ()
    jobs: tuple[JobId, ...] = ()
    namespace: str = ""
    anomalies: tuple[str, ...] = ()

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Let a namespace's administrator undo its imports."""
        return [Need(self.NEEDS, delegated_to="" if self.jobs else self.namespace)]

    @property
    def audit_subject(self) -> str:
        return ", ".join(self.labels)


class PruneHistory(Command, frozen=True, kw_only=True):
    """Make every node apply its retention now, and shrink its history file."""

    LEVEL = 5
    NEEDS = "admin:cluster"


class ImportDeleted(Event, frozen=True, kw_only=True):
    """The runs that were imported under a label were deleted by a log entry."""

    label: str
    index: int
