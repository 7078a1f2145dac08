"""Plans the next steps of workflow runs, and their inputs, for the leader to propose.

The state machine determines which steps may start. This adds what it cannot know: the values of
expressions, whether a pause or a policy blocks a step, and when timed waits end.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from itertools import islice, repeat
from typing import Any, Final, NamedTuple

import msgspec

from engine.core import limits
from engine.core.containment import describe_error, report_item_failure
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.policy.runs import RunPolicies
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import Work, as_text
from engine.model.jobs.job import Concurrency, Job
from engine.model.jobs.selectors import governing_workflows
from engine.model.runs.execution import Change
from engine.model.runs.report import NO_REPORT
from engine.model.runs.sealed import Masked, Sealer
from engine.model.targets.workflow import (
    Approval,
    Condition,
    Delay,
    Node,
    OtherJob,
    Transform,
)
from engine.model.workflows.checkpoint import entry_digest
from engine.model.workflows.workflow import (
    Graph,
    StepStatus,
    graph_of,
    is_inline_step,
    step_job,
    step_job_id,
)
from engine.scheduler.named_outputs import run_outputs
from engine.scheduler.preparation import allowed_change
from engine.scheduler.run_values import entry_variables, masked_input, workflow_variables
from engine.scheduler.turns import Turns
from engine.scheduler.variables import Variables
from engine.state.broadcast import matching_workers
from engine.state.flow_progress import Progress
from engine.state.flows import Items
from engine.state.messages.workflows import (
    AdvanceWorkflows,
    InternalStepResult,
    RunOutputs,
    Spread,
    StepStart,
)
from engine.state.view import View
from engine.timing.moments import parse_moment

BATCH_MAX: Final = 1_000
"""The most workflow steps that start in one log entry."""
SLICE_US: Final = 50_000
"""How long one workflow run may be planned before the other runs get their turn."""


class WorkflowPlan(NamedTuple):
    """The result of planning workflow runs: the command to propose, and what the runs wait for.

    `wake_times` says when to check a run again, and `blocked_by` lists the runs that wait for a
    job's run to end.
    """

    command: AdvanceWorkflows
    wake_times: tuple[tuple[Instant, ExecutionId], ...]
    blocked_by: tuple[tuple[JobId, ExecutionId], ...]
    held: tuple[ExecutionId, ...]
    """The workflow runs that a pause or a policy blocks."""
    cut: tuple[ExecutionId, ...]
    """The workflow runs cut short by the size or time limit, least served first."""

    @property
    def is_empty(self) -> bool:
        """Whether the plan has nothing to propose."""
        command = self.command
        return not (command.spreads or command.settled or command.going or command.over)


def plan_workflows(
    view: View,
    runs: Iterable[ExecutionId],
    *,
    epoch: int,
    now: Instant,
    policies: RunPolicies | None = None,
    monotonic_us: Callable[[], int] = lambda: 0,
) -> WorkflowPlan:
    """Plan the next steps of some workflow runs.

    Args:
        view: the current state.
        runs: the workflow runs that have changed.
        epoch: the leadership epoch in which the plan is proposed.
        now: the log time, in microseconds UTC.
        policies: the run policies, which block steps as a pause does.
        monotonic_us: the clock that limits each run to `SLICE_US`, and each namespace's turn.
    """
    plans = [
        _RunPlan(view, progress, now, policies, monotonic_us)
        for run in runs
        if (progress := view.flow(run)) is not None
    ]
    capacity, turns = BATCH_MAX, Turns(monotonic_us)
    for plan in turns.serve((plan.namespace, plan.run, plan) for plan in plans):
        capacity -= plan.make(capacity)
    cut = sorted((plan for plan in plans if plan.is_cut), key=lambda plan: len(plan.starting))
    command = AdvanceWorkflows(
        epoch=epoch,
        spreads=tuple(spread for plan in plans for spread in plan.spreads),
        settled=tuple(step for plan in plans for step in plan.settled),
        going=tuple(step for plan in plans for step in plan.starting),
        over=tuple(plan.run for plan in plans if plan.is_over),
        outputs={plan.run: plan.outputs for plan in plans if plan.outputs} or msgspec.UNSET,
    )
    return WorkflowPlan(
        command,
        tuple((due_us, plan.run) for plan in plans for due_us in plan.wake_times),
        tuple((job, plan.run) for plan in plans for job in plan.blocked_by),
        tuple(plan.run for plan in plans if plan.is_held),
        (*turns.deferred, *(plan.run for plan in cut)),
    )


class _RunPlan:
    """Builds the plan for the next steps of one workflow run."""

    def __init__(
        self,
        view: View,
        progress: Progress,
        now: Instant,
        policies: RunPolicies | None,
        monotonic_us: Callable[[], int],
    ):
        self._monotonic_us = monotonic_us
        self._deadline_us = 0
        self._view = view
        self._progress = progress
        self._now = now
        self._policies = policies
        self.run = progress.run.id
        self.namespace = progress.workflow.namespace
        self.is_over = False
        self.outputs: RunOutputs | None = None
        self.spreads: list[Spread] = []
        self.settled: list[InternalStepResult] = []
        self.starting: list[StepStart] = []
        self.wake_times: list[Instant] = []
        self.blocked_by: list[JobId] = []
        self.is_held = False
        self.is_cut = False

    def make(self, room: int) -> int:
        """Plan the ready steps, starting at most `room` of them, and return how many start."""
        self._deadline_us = self._monotonic_us() + SLICE_US
        if self._progress.is_over:
            self._finish()
        for name, due_us in self._progress.waits.items():
            try:
                if due_us and due_us <= self._now:
                    self._wake(name, self._graph.nodes[name])
                elif due_us:
                    self.wake_times.append(due_us)
            except Exception as error:
                self._fail_step(name, error)
        for name in self._progress.ready:
            try:
                if self._is_workflow_held:
                    break
                if len(self.starting) >= room or self._is_slice_over():
                    self.is_cut = True
                    break
                with Work(self.namespace):
                    self._plan_step(name, self._graph.nodes[name], room - len(self.starting))
            except (ExpressionError, InvalidDocument) as error:
                self._settle(name, StepStatus.FAILED, error=str(error))
            except Exception as error:
                self._fail_step(name, error)
        return len(self.starting)

    def _finish(self) -> None:
        """End the run with the outputs that its workflow declares."""
        self.is_over = True
        try:
            if self._graph.workflow.outputs:
                self.outputs = run_outputs(self._view, self._progress)
        except Exception as error:
            report_item_failure("run", self.run, error)
            reason = f"the outputs cannot be evaluated: {describe_error(error)}"
            self.outputs = RunOutputs(report=NO_REPORT.with_lost_outputs(reason))

    def _is_slice_over(self) -> bool:
        """Return whether this run has used up its planning time; it always makes some progress."""
        has_progress = bool(self.starting or self.settled or self.spreads)
        return has_progress and self._monotonic_us() > self._deadline_us

    def _fail_step(self, name: str, error: Exception) -> None:
        """Fail one step because of an unexpected error."""
        report_item_failure("run", self.run, error)
        reason = f"the step could not be started: {describe_error(error)}"
        self._settle(name, StepStatus.FAILED, error=reason)

    # Step types

    def _plan_step(self, name: str, node: Node, capacity: int) -> None:
        items = self._progress.items.get(name)
        if node.each and items is None:
            self._fan_out(name, *self._variables.evaluate(node.each, for_each=True))
        elif node.every_worker and items is None:
            workers = self._workers_for(self._job_of(name, node))
            self._fan_out(name, workers, workers)
        elif node.type == "condition":
            expression = Condition.model_validate(node.config).expression
            result, shown = self._variables.evaluate(expression)
            if not isinstance(result, bool):
                raise ExpressionError(
                    f"the step's condition evaluated to {as_text(shown)[:60]!r}, which is "
                    "neither true nor false"
                )
            self._settle(name, StepStatus.SUCCESS, output="true" if result else "false")
        elif node.type == "transform":
            output = self._variables.resolve(Transform.model_validate(node.config).output)
            value = self._sealer.seal(output)
            self._settle(name, StepStatus.SUCCESS, output=_json_text(value))
        elif node.type == "delay":
            due_us = self._delay_end(Delay.model_validate(node.config))
            self._settle(name, StepStatus.WAITING, due_us=due_us)
        elif node.type == "approval":
            timeout = Approval.model_validate(node.config).timeout
            due_us = self._now + parse_duration(timeout) if timeout else 0
            self._settle(name, StepStatus.WAITING, due_us=due_us)
        else:
            self._begin(name, node, items, capacity)

    def _wake(self, name: str, node: Node) -> None:
        """Finish a step whose delay has ended or whose approval has timed out."""
        if node.type == "delay":
            self._settle(name, StepStatus.SUCCESS)
        else:
            waited = Approval.model_validate(node.config).timeout
            self._settle(name, StepStatus.FAILED, error=f"nobody approved it within {waited}")

    def _delay_end(self, delay: Delay) -> Instant:
        if delay.duration:
            return self._now + parse_duration(delay.duration)
        until = self._variables.resolve(delay.until)
        zone = self._progress.workflow.spec.timezone
        try:
            return max(self._now, parse_moment(as_text(until.value), zone, self._now, "until"))
        except InvalidDocument as error:
            reason = "until: is not a time" if until.is_sensitive else str(error.problems[0])
            raise ExpressionError(reason) from None

    def _fan_out(self, name: str, values: Any, shown: Any) -> None:
        if not isinstance(values, list):
            raise ExpressionError(
                f"the step's 'each' expression evaluated to {as_text(shown)[:60]!r}, "
                "which is not a list"
            )
        if len(values) > limits.FAN_OUT_ITEMS.maximum:
            raise ExpressionError(
                f"the step's 'each' list has {len(values):,} entries, but the limit "
                f"is {limits.FAN_OUT_ITEMS.maximum:,}"
            )
        if values:
            entries = map(
                Masked, values, shown if isinstance(shown, list) else repeat(HIDDEN), strict=False
            )
            self.spreads.append(Spread(self.run, name, [*map(self._stored_entry, entries)]))
        else:
            self._settle(name, StepStatus.SUCCESS, output="[]")

    def _stored_entry(self, entry: Masked) -> Any:
        stored = self._sealer.seal(entry)
        return stored if stored is entry.value else stored | {"digest": entry_digest(entry.value)}

    def _workers_for(self, job: Job) -> list[str]:
        if names := matching_workers(self._view.workers(), job):
            return names
        labels = ", ".join(job.spec.labels)
        raise ExpressionError(
            f"no worker has {labels} among its labels and is allowed to run jobs of the "
            f"namespace {job.namespace}"
        )

    def _begin(self, name: str, node: Node, items: Items | None, capacity: int) -> None:
        job = self._job_of(name, node)
        if violation := self._view.residency_violation(job):
            raise ExpressionError(f"data residency: {violation}")
        if self._is_blocked(job) or self._is_denied_as_step(job):
            return
        if job.spec.concurrency is not Concurrency.ALLOW:
            # Also if the job is idle: a step of another run in the same entry may start it first.
            self.blocked_by.append(job.id)
            if self._view.is_step_blocked(job, self._progress.run):
                return
            capacity = 1
        indexes: Iterable[int] = (-1,)
        if items is not None:
            free = node.parallel - len(items.open)
            self.is_cut |= capacity < min(free, len(items.left))
            indexes = [*islice(items.left, min(capacity, free))]
        for index in indexes:
            variables = entry_variables(self._view, self._progress, self._variables, name, index)
            with Work(self.namespace):
                change, inputs = self._step_arguments(node, job, variables)
            self.starting.append(StepStart(self.run, name, index, job.id, change, inputs))
            if self._is_slice_over():
                self.is_cut = True
                break

    def _job_of(self, name: str, node: Node) -> Job:
        workflow = self._progress.workflow
        if is_inline_step(node):
            job = step_job(workflow, name)
            assert job is not None
            assert job.id == step_job_id(workflow.id, name)
            return job
        ref = OtherJob.model_validate(node.config).ref
        full = ref if "/" in ref else f"{workflow.namespace}/{ref}"
        other_job = self._view.job(full)
        if other_job is None:
            raise ExpressionError(f"there is no job {full}")
        if other_job.spec.runs_elsewhere:
            raise ExpressionError(
                f"{full} is a heartbeat job that runs outside Chronos, so a workflow "
                "cannot start it"
            )
        return other_job

    def _step_arguments(
        self, node: Node, job: Job, variables: Variables
    ) -> tuple[Change | None, dict[str, Any]]:
        """Return the request overrides and the workflow inputs for a step's run."""
        if is_inline_step(node):
            return allowed_change(self._view, job, variables, self._now), {}
        written = OtherJob.model_validate(node.config).inputs
        inputs = {name: variables.resolve(value) for name, value in written.items()}
        return None, self._stored_inputs(self._view.requested_version(job), inputs)

    def _stored_inputs(self, job: Job, inputs: Mapping[str, Masked]) -> dict[str, Any]:
        if job.spec.inputs:
            from engine.model.jobs.inputs_document import check_input_names  # few jobs have any

            check_input_names(job.spec, inputs)
        sealer = self._view.sealer(job.id)
        return {
            name: sealer.seal(masked_input(self._view, job, name, given))
            for name, given in inputs.items()
        }

    # Context for steps

    @cached_property
    def _sealer(self) -> Sealer:
        return self._view.sealer(self._progress.workflow.id)

    @cached_property
    def _graph(self) -> Graph:
        return graph_of(self._progress.workflow)

    @cached_property
    def _is_workflow_held(self) -> bool:
        return self._is_blocked(self._progress.workflow)

    @cached_property
    def _variables(self) -> Variables:
        """The variables available to the workflow's expressions."""
        return workflow_variables(self._view, self._progress)

    def _is_blocked(self, job: Job) -> bool:
        """Return whether a pause or a policy prevents a job's runs from starting now."""
        is_held = self._view.held_at(job, self._now) is not None
        self.is_held |= is_held
        return is_held

    def _is_denied_as_step(self, job: Job) -> bool:
        """Return whether a policy that selects an enclosing workflow delays a step.

        Raises:
            ExpressionError: the denial has no end, so waiting would not help.
        """
        if not self._policies:
            return False
        run, workflow = self._progress.run, self._progress.workflow
        workflows = governing_workflows(job, [*self._view.enclosing_runs(run), (run, workflow)])
        denials = self._policies.inherited_denials(job, workflows, self._now)
        for denial in denials:
            if denial.until_us is None:
                raise ExpressionError(f"{job.name} is denied by {denial.reason}")
        self.is_held |= bool(denials)
        return bool(denials)

    def _settle(
        self, name: str, status: StepStatus, *, output: str = "", error: str = "", due_us: int = 0
    ) -> None:
        self.settled.append(InternalStepResult(self.run, name, status, output, error, due_us))


def _json_text(value: Any) -> str:
    return msgspec.json.encode(value).decode()
