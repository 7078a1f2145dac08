"""Finds the runs and workflow steps that have waited unusually long, and what they wait for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from engine.core.ids import Instant
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status
from engine.model.workflows.workflow import graph_of
from engine.state.deadlocks import blocked_steps
from engine.state.dependencies import work_at
from engine.state.slots import describe_slot, first_unavailable_slot
from engine.state.state import State
from engine.state.workers import runs_by_worker


def long_waits(
    state: State, now: Instant, limit_us: int, namespaces: NamespaceSet = EVERYWHERE
) -> Counter[str]:
    """Count the runs that have waited longer than `limit_us`, by what they wait for.

    Dependencies are meant for long waits, so a run that waits for one is only counted once half of
    its dependency timeout has passed as well.
    """
    waits = _waits_for_full_workers(state, now - limit_us, namespaces)
    has_overlap = len(state.executions) > len(state.open_by_job)
    if not (state.shares.lines or state.awaited.waiting or state.flows or has_overlap):
        return waits
    causes = _awaited_targets(state) if state.shares.lines else {}
    queued = Counter[tuple[tuple[str, ...], str]]()
    for execution in state.executions.values():
        if not namespaces.is_everywhere and state.job_of(execution).namespace not in namespaces:
            continue
        if execution.after:
            waits.update(_late_dependencies(state, execution, now, limit_us))
        elif execution.is_waiting_for_permits and now - execution.due_us > limit_us:
            queued[execution.permits, execution.waited] += 1
        elif execution.is_queued and now - execution.due_us > limit_us:
            waits[_other_run(state.job_of(execution))] += 1
        elif execution.status is Status.RUNNING and execution.id in state.flows:
            waits.update(_blocking_jobs(state, execution, now - limit_us))
    for (permits, waited), runs in queued.items():  # once per queue, since queues can be long
        key = first_unavailable_slot(state, permits, in_line=True)
        waits[describe_slot(state, key) + causes.get(key, "") if key else waited] += runs
    return waits


def _waits_for_full_workers(
    state: State, since_us: Instant, namespaces: NamespaceSet
) -> Counter[str]:
    """Count the runs that wait for a slot, by their worker and the job that has most of its own."""
    runs = state.executions.values() if state.workers.waiting else ()
    visible = [run for run in runs if state.job_of(run).namespace in namespaces]
    late = Counter(run.wants for run in visible if run.wants and run.due_us < since_us)
    waits, running, visible_running = Counter[str](), runs_by_worker(runs), runs_by_worker(visible)
    for worker in state.workers.known.values() if late else ():
        if len(running[worker.name]) >= worker.places and not worker.is_lost:
            jobs = Counter(state.job_of(run).name for run in visible_running[worker.name])
            cause = "".join(f", which is busiest with {name}" for name, _ in jobs.most_common(1))
            for labels in [*filter(worker.all_labels.issuperset, late)]:
                waits[f"a slot of the worker {worker.name}{cause}"] += late.pop(labels)
    return waits


def _awaited_targets(state: State) -> dict[str, str]:
    """Describe each concurrency slot that is held by a run waiting for its target.

    This includes a workflow run with a step that is waiting.
    """
    return {
        key: f", held by a run that waits for {execution.awaits}"
        for execution in state.executions.values()
        if execution.awaits
        for run in state.lineage(execution)
        for key in run.permits
    }


def _late_dependencies(state: State, run: Execution, now: Instant, limit_us: int) -> Iterator[str]:
    dependencies = state.jobs[run.job_id].spec.dependencies
    timeout_us = dependencies.timeout_us if dependencies else 0
    if now - (run.due_us - timeout_us) <= max(limit_us, timeout_us // 2):
        return
    for job_id in run.after:
        fate, job = work_at(state, job_id, run.scheduled_us), state.jobs.get(job_id)
        if job is not None and (fate is None or fate.status is Status.PENDING):
            yield f"the dependency {job.namespace}/{job.name}"


def _blocking_jobs(state: State, run: Execution, before: Instant) -> Iterator[str]:
    """Yield the jobs whose open runs have kept a step from starting since `before`."""
    steps = state.flows[run.id].steps
    for step in blocked_steps(state, run):
        edges = graph_of(state.dispatched_version(run)).before.get(step.node, ())
        ends = [steps[edge.node].ended_us for edge in edges if edge.node in steps]
        blocking_runs = (state.executions[key] for key in step.blockers)
        # The entries of a fan-out that take turns are making progress.
        is_foreign = any(
            blocker.part is None or blocker.part.run != run.id for blocker in blocking_runs
        )
        if is_foreign and max([run.attempt_started_us, *ends]) < before:
            yield _other_run(step.job)


def _other_run(job: Job) -> str:
    return f"another run of {job.namespace}/{job.name} to end"
