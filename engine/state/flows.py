"""The progress of workflow runs, as plain values that the state machine's rules update."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.model.runs.execution import AttemptOutcome
from engine.model.workflows.checkpoint import Checkpoint, StepMark
from engine.model.workflows.workflow import Graph, Step, StepStatus
from engine.state.levels import Rules


@dataclass(slots=True)
class Items:
    """The state of a fan-out step, which runs once for each entry of a list.

    Attributes:
        values: the entries of the list.
        left: the indexes of the entries that have not started, in order.
        open: the run id of each entry in progress, by index.
        failed: the indexes of the entries that did not succeed.
        outputs: the output of each entry by index, if another step reads it.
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
    """The workflow-specific state of a workflow run. Its `Execution` holds the rest.

    Attributes:
        inputs: the inputs given to the run. Omitted inputs use the workflow's defaults.
        steps: the steps that are waiting to start, have started or have ended, by node name.
        known: steps from an earlier attempt whose results are reused when their turn comes.
        ready: the steps that the leader can advance.
        waits: the time at which each step that waits for a time continues.
        left: the number of unfinished predecessors of each step that has any.
        items: the state of each fan-out step.
        open: the number of unfinished steps.
        kept: the total size of all outputs, in bytes.
        undone: the steps that were rolled back, or are about to be, because the run failed.
        scheduled_us: the scheduled time of the run that this run resumes, or 0.
        known_entries: the reused outputs of fan-out steps that have no list yet, by entry key.
        sub_runs: where unfinished sub-workflows continue, by step and entry key.
        in_doubt: a step that may have had an effect which must not repeat. It rules out a retry.
        abort: set while the run only cleans up.
        is_draining: set with `abort` if not even cleanup steps or compensations may start.
        unconfirmed: a step whose work may still be running. A failure of the run is then unknown.
        keeps_all_outputs: set if a step computes which output it reads.
        injected: by step, how many of its runs in this attempt a chaos experiment made fail.
        stopped: the steps in which a user rejected or cancelled something, which rules out a
            retry, each with the number of its runs that failed for no other reason.
        marks: the steps that a user marked as done or skipped.
        recovered: the steps that do not run again, because a fallback has done their work.
        accepted: as in `Checkpoint`.
        resumes: the run whose steps this run reuses, if any.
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
    stopped: dict[str, int] = field(default_factory=dict)
    marks: dict[str, StepMark] = field(default_factory=dict)
    is_draining: bool = False
    unconfirmed: str = ""
    resumes: ExecutionId = ""
    recovered: tuple[str, ...] = ()
    accepted: tuple[str, ...] = ()

    def keeps_output(self, graph: Graph, node: str) -> bool:
        """Return whether another step may read the output of the step `node`."""
        return self.keeps_all_outputs or node in graph.read

    def unhandled_failures(self, graph: Graph, rules: Rules) -> list[str]:
        """Return the failed steps that fail the workflow run, because nothing made up for them."""
        if not rules.has_declared_handlers:
            return [name for name in self.failed if not graph.handlers_of(name)]
        skipped = {name for name, step in self.steps.items() if step.status is StepStatus.SKIPPED}
        return [name for name in self.failed if skipped.issuperset(graph.fallbacks_of(name))]

    def failed_only_by(self, cause: dict[str, int], graph: Graph, rules: Rules) -> bool:
        """Return whether there are unhandled failures, and `cause` counts all of them by step."""
        failures = {
            name: len(self.items[name].failed) if name in self.items else 1
            for name in self.unhandled_failures(graph, rules)
        }
        return bool(failures) and failures.items() <= cause.items()

    @property
    def succeeded(self) -> dict[str, Step]:
        """The steps that have succeeded or were reused in this attempt."""
        return {
            name: step for name, step in self.steps.items() if step.status is StepStatus.SUCCESS
        }

    @property
    def effective(self) -> set[str]:
        """The steps of which any part has succeeded, in this attempt or in the work it reuses."""
        names = {*self.succeeded, *self.known, *filter(self.known_entries.get, self.known_entries)}
        for name, items in self.items.items():
            if len(items.left) + len(items.open) + len(items.failed) < len(items.values):
                names.add(name)
        return names - {name for name, mark in self.marks.items() if mark.is_skipped}

    def runs_of(self, node: str) -> list[ExecutionId]:
        """Return the open runs of a step that the workflow has reached."""
        if node in self.items:
            return [*self.items[node].open.values()]
        step = self.steps[node]
        return [step.execution] if step.status is StepStatus.RUNNING else []

    @property
    def failed(self) -> list[str]:
        """The names of the steps that failed or were cancelled."""
        unsuccessful = (StepStatus.FAILED, StepStatus.CANCELLED)
        return [name for name, step in self.steps.items() if step.status in unsuccessful]

    @property
    def executions(self) -> list[ExecutionId]:
        """The run ids of the workflow's steps and fan-out entries that are in progress."""
        steps = [
            step.execution for step in self.steps.values() if step.status is StepStatus.RUNNING
        ]
        return [
            *filter(None, steps),
            *(key for fan_out in self.items.values() for key in fan_out.open.values()),
        ]
