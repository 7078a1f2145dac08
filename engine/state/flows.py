"""How far the runs of workflows are: plain values that `engine/state/rules/steps.py` writes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.model.checkpoint import Checkpoint
from engine.model.execution import AttemptOutcome, Execution, Status
from engine.model.job import Job
from engine.model.workflow import Graph, Step, StepStatus

if TYPE_CHECKING:
    from engine.state.state import State

ITEMS_MAX: Final = 50_000
"""The most entries of a list over which a step runs."""
KEPT_BYTES_MAX: Final = 16 << 20
"""The most that the steps of one run can hand on to others."""


@dataclass(slots=True)
class Items:
    """A step that runs once for each entry of a list.

    Attributes:
        values: the entries.
        left: which are still to be begun, by their places, in order.
        open: which are under way, with their executions.
        failed: which did not succeed.
        outputs: what came of them, by their places, where another step reads it.
        keys: the `entry_keys` of the values; empty until they are needed.
        is_broadcast: whether the values are the workers that must run the entries.
    """

    values: list[Any]
    left: dict[int, None] = field(default_factory=dict)
    open: dict[int, ExecutionId] = field(default_factory=dict)
    failed: dict[int, None] = field(default_factory=dict)
    outputs: dict[int, str] = field(default_factory=dict)
    keys: list[str] = field(default_factory=list)
    is_broadcast: bool = False


class Abort(NamedTuple):
    """How the attempt of a cancelled or timed-out run ends once its cleanup is done."""

    outcome: AttemptOutcome
    reason: str


@dataclass(slots=True)
class Flow:
    """A run of a workflow; its execution says the rest.

    Attributes:
        inputs: what it was given; what is left out is as the workflow says.
        steps: those that have begun, wait to begin, or are over, by their nodes.
        known: those of an earlier try that need not run again, for when it is their turn.
        ready: those that the leader can go on with.
        waits: when those go on that wait for a time.
        left: of the steps that follow others, how many of these are not over.
        items: the lists of steps that run over one.
        open: how many steps are not over.
        kept: what all outputs have in bytes.
        undone: the steps that were undone, or are about to be, since the run failed.
        scheduled_us: the scheduled time of the run that this run resumes, or 0.
        known_entries: the reused outputs of fan-out steps that have no list yet, by entry key.
        sub_runs: where unfinished sub-workflows continue, by step and entry key.
        in_doubt: an `at_most_once` step that may have had its effect. It rules out a retry.
        abort: set while the run only cleans up.
        keeps_all_outputs: set if a step computes which output it reads.
        injected: by step, how many of its executions in this attempt an experiment failed.
    """

    inputs: dict[str, Any] = field(default_factory=dict)
    steps: dict[str, Step] = field(default_factory=dict)
    known: dict[str, Step] = field(default_factory=dict)
    ready: dict[str, None] = field(default_factory=dict)
    waits: dict[str, Instant] = field(default_factory=dict)
    left: dict[str, int] = field(default_factory=dict)
    items: dict[str, Items] = field(default_factory=dict)
    open: int = 0
    kept: int = 0
    undone: dict[str, None] = field(default_factory=dict)
    scheduled_us: Instant = 0
    known_entries: dict[str, dict[str, str]] = field(default_factory=dict)
    sub_runs: dict[str, dict[str, Checkpoint]] = field(default_factory=dict)
    in_doubt: str = ""
    abort: Abort | None = None
    keeps_all_outputs: bool = False
    injected: dict[str, int] = field(default_factory=dict)

    def keeps_output(self, graph: Graph, node: str) -> bool:
        """Whether another step may read the output of a step."""
        return self.keeps_all_outputs or node in graph.read

    @property
    def failed(self) -> list[str]:
        """The steps that failed or were cancelled."""
        unsuccessful = (StepStatus.FAILED, StepStatus.CANCELLED)
        return [name for name, step in self.steps.items() if step.status in unsuccessful]

    @property
    def executions(self) -> list[ExecutionId]:
        """Those of its steps that are under way."""
        steps = [one.execution for one in self.steps.values() if one.status is StepStatus.RUNNING]
        return [
            *filter(None, steps),
            *(key for one in self.items.values() for key in one.open.values()),
        ]


class Progress(NamedTuple):
    """A run of a workflow as it is now, for readers.

    The lists in `items` are not theirs to keep.
    """

    run: Execution
    workflow: Job
    inputs: dict[str, Any]
    steps: dict[str, Step]
    ready: tuple[str, ...]
    waits: dict[str, Instant]
    items: dict[str, Items]
    is_over: bool
    scheduled_us: Instant
    abort: Abort | None


def progress_of(state: State, run: ExecutionId) -> Progress | None:
    """A copy of the progress of a workflow run; None if no such run is open."""
    execution = state.executions.get(run)
    if execution is None or not (workflow := state.sent_by(execution)).spec.is_workflow:
        return None
    flow = state.flows.get(run) or Flow()
    is_running = execution.status is Status.RUNNING
    return Progress(
        run=execution,
        workflow=workflow,
        inputs=flow.inputs,
        steps=flow.steps.copy(),
        ready=tuple(flow.ready) if is_running else (),
        waits=flow.waits.copy() if is_running else {},
        items={name: replace(items) for name, items in flow.items.items()},
        is_over=is_running and not flow.open,
        scheduled_us=flow.scheduled_us or execution.scheduled_us,
        abort=flow.abort if is_running else None,
    )
