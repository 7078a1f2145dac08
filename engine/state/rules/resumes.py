"""State machine rules that let a workflow run reuse the finished work of an earlier run."""

from __future__ import annotations

from itertools import islice
from typing import Any, Final

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Guarantee, Job
from engine.model.runs.execution import Execution, Part, Status
from engine.model.runs.outcome import STOPPED_SUFFIX
from engine.model.runs.reason import Reason
from engine.model.workflows.checkpoint import (
    NO_ENTRY,
    Checkpoint,
    entry_keys,
    index_key,
    partly_done,
)
from engine.model.workflows.repeats import Repeats, steps_to_repeat
from engine.model.workflows.workflow import (
    Graph,
    Step,
    StepStatus,
    graph_of,
    jobs_within,
)
from engine.state.flows import Flow, Items
from engine.state.levels import Rules
from engine.state.messages import Rejected
from engine.state.messages.executions import ExecutionEnded, TriggerJob
from engine.state.messages.workflows import FlowPrepared
from engine.state.repeats import awaits_backfill, is_repeated_since
from engine.state.rules.registry import evolves
from engine.state.state import State

RESUMED_MAX: Final = 1_000
"""Maximum number of resumed runs stored in the state. The API finds older ones in the history."""


def reject_repeated_resume(state: State, command: TriggerJob) -> Rejected | None:
    """Return a rejection if a resume without `force` would do the same work as another run."""
    if command.checkpoint is None or command.force:
        return None
    run = command.replay_of
    if first := state.resumed.get(run):
        message = f"run {run} was already resumed as {first}"
        hint = "set force to resume it again"
    elif (
        state.rules.records_repairs
        and command.repeats
        and is_repeated_since(state, command.repeats.work, command.planned_at)
    ):
        message = f"run {run} or one of its steps is being repeated by another run"
        hint = "try again when that run has ended, or set force to resume it anyway"
    elif (
        command.checkpoint.marks
        and command.repeats
        and awaits_backfill(state, command.repeats.work)
    ):
        message = f"a backfill is about to repeat all steps of run {run}"
        hint = "cancel the backfill first"
    else:
        return None
    return Rejected(code="CONFLICT", message=message, field="force", hint=hint)


def flow_prepared_event(
    state: State,
    job: Job,
    run: ExecutionId,
    inputs: dict[str, Any],
    step_outputs: dict[str, str] | None = None,
    checkpoint: Checkpoint | None = None,
) -> FlowPrepared:
    """Return the event that gives a new workflow run its inputs and the work that it reuses."""
    namespace = job.namespace if state.rules.records_workflow_of_steps else ""
    return FlowPrepared(
        run=run, inputs=inputs, kept=step_outputs or {}, checkpoint=checkpoint, namespace=namespace
    )


@evolves(FlowPrepared)
def prepared(state: State, event: FlowPrepared) -> None:
    """Store a workflow run's inputs and reused work until the run starts."""
    checkpoint = event.checkpoint
    outputs = checkpoint.steps if checkpoint else event.kept
    reused = {name: Step(status=StepStatus.SUCCESS, output=text) for name, text in outputs.items()}
    flow = state.flows[event.run] = Flow(inputs=event.inputs, known=reused)
    if checkpoint is None:
        return
    flow.scheduled_us = checkpoint.scheduled_us
    if state.rules.keeps_working_folders:
        flow.resumes, flow.accepted = checkpoint.run, checkpoint.accepted
    flow.marks = {name: mark for name, mark in checkpoint.marks.items() if name in checkpoint.steps}
    flow.known_entries, flow.recovered = dict(checkpoint.entries), checkpoint.recovered
    flow.sub_runs = {name: dict(runs) for name, runs in checkpoint.sub_runs.items()}
    state.resumed[checkpoint.run] = event.run
    if len(state.resumed) > RESUMED_MAX:
        del state.resumed[next(iter(state.resumed))]


def reuse_entries(flow: Flow, node: str, *, is_read: bool) -> None:
    """Mark a new fan-out's entries as done if they succeeded in the earlier run."""
    items, outputs = flow.items[node], flow.known_entries.pop(node, {})
    sub_runs = flow.sub_runs.get(node, {})
    if not (outputs or sub_runs):
        return
    for index, key in enumerate(_keys(items)):
        if index_key(index) in sub_runs:
            sub_runs[key] = sub_runs.pop(index_key(index))
        output = outputs.get(key, outputs.get(index_key(index)))
        if output is not None:
            del items.left[index]
            if is_read:
                items.outputs[index] = output


def sub_run_checkpoint(flow: Flow, part: Part, job: Job) -> Checkpoint | None:
    """Return the checkpoint from which a step continues its sub-workflow `job`, if any."""
    runs = flow.sub_runs.get(part.node)
    if not runs or not job.spec.is_workflow:
        return None
    checkpoint = runs.get(NO_ENTRY if part.item < 0 else flow.items[part.node].keys[part.item])
    return checkpoint if checkpoint and checkpoint.job_id == job.id else None


def prepare_retry(flow: Flow, graph: Graph, rules: Rules) -> None:
    """Keep the results of a failed attempt that the next one reuses, and discard the others."""
    if rules.repeats_undone_steps:
        repeats = _repeats(flow, graph, flow.effective, rules)
        repeated = repeats.steps.union(graph.undoing.values())
        flow.undone, flow.recovered = {}, repeats.recovered
        for name in repeated:
            for results in (flow.known, flow.known_entries, flow.marks):
                results.pop(name, None)
    elif rules.has_checkpoints:
        from engine.state.migrations.workflow_repeats import former_repeats

        repeated = former_repeats(graph, flow.failed, flow.succeeded)
    else:
        repeated = graph.following(flow.failed)
    flow.sub_runs = {name: runs for name, runs in flow.sub_runs.items() if name not in repeated}
    flow.known |= {name: step for name, step in flow.succeeded.items() if name not in repeated}
    flow.items = {name: items for name, items in flow.items.items() if name not in repeated}
    for name, items in flow.items.items():
        if name not in flow.known:
            items.left, items.failed = dict.fromkeys(sorted(items.failed | items.left)), {}


def _repeats(flow: Flow, graph: Graph, effective: set[str], rules: Rules) -> Repeats:
    return steps_to_repeat(
        graph,
        {*flow.failed, *flow.recovered} - flow.succeeded.keys(),
        effective,
        partial=partly_done(flow.sub_runs),
        marked=flow.marks,
        not_cleaned_up=() if rules.has_declared_handlers else graph.nodes,
    )


def retry_obstacle(state: State, run: Execution) -> str:
    """Return why a failed workflow run must not be retried, as the end of its reason, or ""."""
    flow, workflow = state.flows[run.id], state.dispatched_version(run)
    if is_stopped_by_user(flow, workflow, state.rules):
        return STOPPED_SUFFIX
    if flow.stopped:
        return f"; not retried, because a user stopped step {next(iter(flow.stopped))}"
    if flow.in_doubt:
        return f"; not retried, because step {flow.in_doubt} may have had its effect"
    if not state.rules.repeats_undone_steps or not workflow.spec.is_workflow:
        return ""
    graph = graph_of(workflow)
    # Compensations start because no retry follows, so they must not change the answer.
    effective = flow.effective.difference(graph.undoing.values())
    repeats = _repeats(flow, graph, effective, state.rules)
    if repeats.cleaned_up:  # the workflow was given retries after this run had started
        return f"; not retried, because step {min(repeats.cleaned_up.values())} has no undoes"
    for name in sorted(repeats.duplicated):
        if _is_at_most_once(state, workflow, name):
            return f"; not retried, because step {name} is at_most_once and would run again"
    return ""


def is_stopped_by_user(flow: Flow, workflow: Job, rules: Rules) -> bool:
    """Return whether rejections and cancellations by users are all that made a run fail."""
    if not flow.stopped or flow.open or flow.abort:
        return False
    return flow.failed_only_by(flow.stopped, graph_of(workflow), rules)


def remember_for_retry(state: State, flow: Flow, event: ExecutionEnded) -> None:
    """Record what a retry of the workflow must know about a step that did not succeed."""
    step, part = event.execution, event.execution.part
    assert part is not None
    inner = state.flows.get(step.id) if event.job.spec.is_workflow else None
    is_cancelled = event.reason_code is Reason.CANCELLED
    is_stopped = is_cancelled or (inner and is_stopped_by_user(inner, event.job, state.rules))
    if is_stopped and state.rules.remembers_stopped_steps:
        # A retry would undo the user's decision.
        flow.stopped[part.node] = flow.stopped.get(part.node, 0) + 1
    elif inner and inner.stopped:
        flow.stopped.setdefault(part.node, 0)
    if inner is None:
        # The step is a single job. If it may have had its effect, `at_most_once` forbids a retry.
        was_cut_off = event.status is Status.CANCELLED and step.status is Status.RUNNING
        is_ambiguous = was_cut_off or event.status is Status.UNKNOWN
        if is_ambiguous and event.job.spec.guarantee is Guarantee.AT_MOST_ONCE:
            flow.in_doubt = part.node
        return
    # The step is a sub-workflow, whose doubt passes to the enclosing run.
    if inner.in_doubt:
        flow.in_doubt = part.node
    # If any enclosing workflow can be retried, remember which inner steps need not run again.
    enclosing = state.lineage(state.executions[part.run])
    if any(state.job_of(run).spec.retry_policy.max_attempts > 1 for run in enclosing):
        key = NO_ENTRY if part.item < 0 else _keys(flow.items[part.node])[part.item]
        graph, done = graph_of(event.job), _finished_work(inner, step, event.job)
        if state.rules.repeats_undone_steps:
            repeats = _repeats(inner, graph, inner.effective, state.rules)
        else:
            from engine.state.migrations.workflow_repeats import former_sub_run_repeats

            repeats = former_sub_run_repeats(graph, done, inner.failed, inner.undone)
        flow.sub_runs.setdefault(part.node, {})[key] = done.without(graph, repeats)
        is_unsafe = any(_is_at_most_once(state, event.job, name) for name in repeats.duplicated)
        if is_unsafe or repeats.cleaned_up:
            flow.in_doubt = part.node


def _is_at_most_once(state: State, workflow: Job, node: str) -> bool:
    """Return whether a step, or a job that it runs, sends an `at_most_once` request."""

    def find(full_name: str) -> Job | None:
        namespace, _, name = full_name.partition("/")
        return state.jobs.get(state.by_name.get(namespace, {}).get(name, ""))

    jobs_max = None if state.rules.checks_nested_at_most_once_steps else 1
    jobs = islice(jobs_within(workflow, node, find), jobs_max)
    return any(job.spec.has_at_most_once_request for job in jobs)


def _keys(items: Items) -> list[str]:
    if not items.keys:
        items.keys = entry_keys(items.values)
    return items.keys


def _finished_work(flow: Flow, run: Execution, workflow: Job) -> Checkpoint:
    """Return a checkpoint of everything that succeeded in a workflow run that is ending."""
    entries = dict(flow.known_entries)
    for name, items in flow.items.items():
        unfinished = items.left | items.failed | items.open
        keyed = enumerate(_keys(items))
        entries[name] = {key: items.outputs.get(i, "") for i, key in keyed if i not in unfinished}
    steps = {
        name: step.output
        for name, step in (flow.known | flow.steps).items()
        if step.status is StepStatus.SUCCESS and name not in entries
    }
    return Checkpoint(
        run=run.id,
        job_id=workflow.id,
        scheduled_us=flow.scheduled_us or run.scheduled_us,
        steps=steps,
        entries=entries,
        sub_runs=flow.sub_runs,
        marks=flow.marks,
    )
