"""Commands and events of workflows, whose runs consist of steps that follow each other."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.guard.delegation import step_output_needs
from engine.guard.need import Need, StateLookup, job_of_run, needs_on_job
from engine.model.jobs.job import Document, Job
from engine.model.runs.execution import AttemptOutcome, Change, Execution, Part
from engine.model.runs.report import AttemptReport
from engine.model.workflows.checkpoint import Checkpoint, StepMark
from engine.model.workflows.workflow import StepStatus
from engine.state.event_documents import EventContext, job_identity, summary
from engine.state.messages import Command, Event


class Spread(NamedTuple):
    """The list of values that a fan-out step runs over."""

    run: ExecutionId
    node: str
    values: list[Any]


class StepStart(NamedTuple):
    """A workflow step, or one entry of a fan-out step, that starts as a run of a job."""

    run: ExecutionId
    node: str
    item: int
    job_id: JobId
    change: Change | None = None
    inputs: dict[str, Any] | None = None


class InternalStepResult(NamedTuple):
    """The result of a step that the cluster performed itself. A waiting step has `due_us`."""

    run: ExecutionId
    node: str
    status: StepStatus
    output: str = ""
    error: str = ""
    due_us: Instant = 0


class RunOutputs(Value, frozen=True, kw_only=True):
    """The outputs that a workflow declares: for the history, and encoded for a parent workflow."""

    report: AttemptReport
    output: str = ""


class AdvanceWorkflows(Command, frozen=True, kw_only=True):
    """Advance workflow runs by the steps that the leader of `epoch` found ready."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    spreads: tuple[Spread, ...] = ()
    settled: tuple[InternalStepResult, ...] = ()
    going: tuple[StepStart, ...] = ()
    over: tuple[ExecutionId, ...] = ()
    """Workflow runs that have no open step left."""
    deadlocked: tuple[ExecutionId, ...] = ()
    """Runs that the leader found in a deadlock (log format level 4).

    The state machine checks them again.
    """
    outputs: dict[ExecutionId, RunOutputs] | UnsetType = UNSET
    """The outputs of the runs in `over`. Only workflows of log format level 6 declare any."""


class AnswerStep(Command, frozen=True, kw_only=True):
    """Approve or reject a workflow's approval step on a user's request."""

    ABOUT = "run"
    LEVEL = 3

    run: ExecutionId
    node: str
    is_approved: bool
    note: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `workflow:approve` in the run's namespace."""
        yield from needs_on_job("workflow:approve", job_of_run(known, self.run))


class MarkStep(Command, frozen=True, kw_only=True):
    """Mark a step of an open workflow run as done or skipped on a user's request."""

    ABOUT = "run"
    LEVEL = 5

    job_id: JobId
    run: ExecutionId
    node: str
    mark: StepMark

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require the permissions to resume and cancel runs, and to supply an output."""
        job = job_of_run(known, self.run) or known.job(self.job_id)
        yield from needs_on_job("execution:replay", job)
        yield from needs_on_job("execution:cancel", job)
        if self.mark.output and job is not None:
            yield from step_output_needs(job, known)


class FlowPrepared(Event, frozen=True, kw_only=True):
    """A workflow run was requested with inputs, or resumes another run.

    It reuses the work in `checkpoint`, or below log format level 4 the step outputs in `kept`.
    `namespace` is set from level 4 on, when the history records this event.
    """

    run: ExecutionId
    inputs: dict[str, Any]
    kept: dict[str, str]
    checkpoint: Checkpoint | None = None
    namespace: str = ""


class StepSpread(Event, frozen=True, kw_only=True):
    """A fan-out step received its list of values. `namespace` is as in `FlowPrepared`."""

    spread: Spread
    namespace: str = ""
    is_broadcast: bool = False


class StepBegun(Event, frozen=True, kw_only=True):
    """A workflow step, or one entry of a fan-out step, started as a run."""

    part: Part
    execution: ExecutionId
    at: Instant


class EntriesAbandoned(Event, frozen=True, kw_only=True):
    """The unstarted entries of a fan-out step were abandoned, and count as failed."""

    run: ExecutionId
    node: str
    error: str


class FlowAborted(Event, frozen=True, kw_only=True):
    """A workflow run was cancelled or timed out, and runs its cleanup steps before it ends."""

    execution: Execution
    outcome: AttemptOutcome
    reason: str
    is_draining: bool = False


class FlowUndone(Event, frozen=True, kw_only=True):
    """A failed workflow run starts rolling back the latest step that can be undone."""

    run: ExecutionId


class StepSettled(Event, frozen=True, kw_only=True):
    """A workflow step that does not run a job has ended or is waiting, or a user marked a step."""

    KINDS = ("step",)

    job: Job
    settled: InternalStepResult
    started_us: Instant
    at: Instant
    by: str = ""
    mark: StepMark | None = None

    def to_document(self, reading: EventContext) -> Document:
        step = self.settled
        description = f"{step.node}: {step.status}" + (f": {step.error}" if step.error else "")
        return summary("step", description) | job_identity(self.job) | {"execution_id": step.run}
