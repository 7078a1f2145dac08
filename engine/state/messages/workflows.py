"""Workflows: runs whose steps follow each other."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.need import Known, Need, on_job
from engine.model.checkpoint import Checkpoint
from engine.model.execution import AttemptOutcome, Change, Execution, Part
from engine.model.job import Document, Job
from engine.model.workflow import StepStatus
from engine.state.messages import Command, Event
from engine.state.reading import Reading, of_job, summary


class Spread(NamedTuple):
    """The list over which a step runs."""

    run: ExecutionId
    node: str
    values: list[Any]


class Going(NamedTuple):
    """A step, or an entry of its list, that begins as a run of a job."""

    run: ExecutionId
    node: str
    item: int
    job_id: JobId
    change: Change | None = None
    inputs: dict[str, Any] | None = None


class Settled(NamedTuple):
    """A step that the cluster did by itself; one that waits has `due_us`."""

    run: ExecutionId
    node: str
    status: StepStatus
    output: str = ""
    error: str = ""
    due_us: Instant = 0


class AdvanceWorkflows(Command, frozen=True, kw_only=True):
    """What a leader of `epoch` found to go on with, of any runs."""

    LEVEL = 3
    FEATURE = "workflows"
    IS_AUTOMATIC = True

    epoch: int
    spreads: tuple[Spread, ...] = ()
    settled: tuple[Settled, ...] = ()
    going: tuple[Going, ...] = ()
    over: tuple[ExecutionId, ...] = ()
    """Runs of which no step is open."""
    deadlocked: tuple[ExecutionId, ...] = ()
    """Runs that the leader found in a deadlock (level 4). The state machine checks again."""


class AnswerStep(Command, frozen=True, kw_only=True):
    """A person approves a step, or does not."""

    ABOUT = "run"
    LEVEL = 3
    FEATURE = "workflows"

    run: ExecutionId
    node: str
    is_approved: bool
    note: str = ""

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: where its workflow is."""
        run = known.execution(self.run)
        yield from on_job("workflow:approve", known.job(run.job_id) if run else None)


class FlowPrepared(Event, frozen=True, kw_only=True):
    """A run of a workflow was asked for with inputs, or goes on from another one.

    It reuses the work in `checkpoint`, or below level 4 the step outputs in `kept`. `namespace` is
    set from level 4 on, when the history records this event.
    """

    run: ExecutionId
    inputs: dict[str, Any]
    kept: dict[str, str]
    checkpoint: Checkpoint | None = None
    namespace: str = ""


class StepSpread(Event, frozen=True, kw_only=True):
    """A step runs over a list. `namespace` is as in `FlowPrepared`."""

    spread: Spread
    namespace: str = ""
    is_broadcast: bool = False


class StepBegun(Event, frozen=True, kw_only=True):
    """A step, or an entry of its list, begins as an execution."""

    part: Part
    execution: ExecutionId
    at: Instant


class EntriesAbandoned(Event, frozen=True, kw_only=True):
    """The entries of a fan-out step that have not started will not start, and count as failed."""

    run: ExecutionId
    node: str
    error: str


class FlowAborted(Event, frozen=True, kw_only=True):
    """A run was cancelled or timed out, and executes its cleanup steps before it ends."""

    execution: Execution
    outcome: AttemptOutcome
    reason: str


class FlowUndone(Event, frozen=True, kw_only=True):
    """A run failed, and the latest of its steps that can be undone is."""

    run: ExecutionId


class StepSettled(Event, frozen=True, kw_only=True):
    """A step that is no run of a job is over, or waits."""

    KINDS = ("step",)

    job: Job
    settled: Settled
    started_us: Instant
    at: Instant
    by: str = ""

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        step = self.settled
        said = f"{step.node}: {step.status}" + (f": {step.error}" if step.error else "")
        return summary("step", said) | of_job(self.job) | {"execution_id": step.run}
