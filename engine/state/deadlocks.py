"""Deadlock detection for workflow runs that wait for each other.

Only a workflow run holds something while it waits: it keeps its semaphores, and blocks other runs
of its own job, until its steps have ended. Every deadlock therefore includes a waiting step, and
the state machine resolves the deadlock by failing that step.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Part, Status
from engine.model.workflows.workflow import job_run_by
from engine.state.dependencies import awaited_runs, job_id_by_name
from engine.state.run_queue import runs_ahead
from engine.state.slots import exhausted
from engine.state.state import State
from engine.state.step_overlap import blockers

Vertex = str | Part
"""A vertex of the wait graph: a run id, a semaphore key, or a step without a run yet."""
WaitGraph = dict[Vertex, list[list[Vertex]]]
"""What each vertex waits for, in groups. One member of every group must end."""


class Deadlock(NamedTuple):
    """The step that is failed to resolve a deadlock, and the error that it gets."""

    run: ExecutionId
    node: str
    error: str


class BlockedStep(NamedTuple):
    """A workflow step that waits for other open runs of its job."""

    node: str
    job: Job
    blockers: list[ExecutionId]


def blocked_steps(state: State, run: Execution) -> Iterator[BlockedStep]:
    """Yield a workflow run's steps that wait because their job does not allow overlap."""
    workflow = state.dispatched_version(run)
    for node in state.flows[run.id].ready:
        job = state.jobs.get(job_id_by_name(state, job_run_by(workflow.spec, node)))
        if job is not None and (open_ids := blockers(state, job, run)):
            yield BlockedStep(node, job, open_ids)


def is_waiting_step(execution: Execution) -> bool:
    """Return whether a run is a step that waits for a slot or for earlier runs of its job."""
    return execution.part is not None and (execution.is_waiting_for_permits or execution.is_queued)


def find_deadlock(state: State) -> Deadlock | None:
    """Return a deadlock, or None. The step of the run that started last is chosen to fail."""
    graph = _wait_graph(state)
    cycle = _cycle(graph, _able_to_end(graph))
    if not cycle:
        return None
    runs = [state.executions[key] for key in cycle if key in state.executions]
    waiting = [vertex for vertex in cycle if isinstance(vertex, Part)]
    waiting += [run.part for run in runs if run.part and is_waiting_step(run)]
    step = max(waiting, key=lambda part: (state.executions[part.run].started_us, part))
    # Jobs of other namespaces are not named: the error is visible to the owners of this workflow.
    namespace = state.dispatched_version(state.executions[step.run]).namespace
    jobs = (state.dispatched_version(run) for run in runs if not is_waiting_step(run))
    names = {job.name if job.namespace == namespace else "another namespace" for job in jobs}
    error = (
        f"deadlock: this step waits for a run that waits for it ({', '.join(sorted(names))}); "
        "check their semaphores, dependencies and concurrency policies"
    )
    return Deadlock(step.run, step.node, error)


def _wait_graph(state: State) -> WaitGraph:
    """Build the graph of everything that workflow runs wait for, directly or indirectly."""
    graph: WaitGraph = {}
    pending: list[Vertex] = [*state.flows]
    while pending:
        vertex = pending.pop()
        if vertex in graph:
            continue
        assert isinstance(vertex, str)
        groups: list[list[Vertex]] = []
        execution = state.executions.get(vertex)
        if execution is None:
            # The vertex is a semaphore, which has room again when any holder ends.
            groups = [[*holders]] if (holders := state.shares.holders.get(vertex)) else []
        elif execution.after:
            groups = [[*group] for group in awaited_runs(state, execution)]
        elif execution.is_waiting_for_permits:
            groups = [[key] for key in exhausted(state, execution)]
        elif execution.is_queued:
            groups = [[key] for key in runs_ahead(state, execution)]
        elif execution.status is Status.RUNNING and vertex in state.flows:
            # A workflow run waits for every open step, and for those that cannot start yet.
            groups = [[key] for key in state.flows[vertex].executions]
            for step in blocked_steps(state, execution):
                graph[Part(vertex, step.node)] = [[key] for key in step.blockers]
                groups.append([Part(vertex, step.node)])
                pending += step.blockers
        graph[vertex] = groups
        pending += [member for group in groups for member in group]
    return graph


def _able_to_end(graph: WaitGraph) -> set[Vertex]:
    """Return the vertices of the wait graph that eventually end without intervention."""
    unmet = {vertex: set(range(len(groups))) for vertex, groups in graph.items()}
    waiters = defaultdict[Vertex, list[tuple[Vertex, int]]](list)
    for vertex, groups in graph.items():
        for index, group in enumerate(groups):
            for member in group:
                waiters[member].append((vertex, index))
    ending = [vertex for vertex, groups in graph.items() if not groups]
    for member in ending:  # the list grows while it is read
        for vertex, index in waiters[member]:
            if index in unmet[vertex]:
                unmet[vertex].remove(index)
                if not unmet[vertex]:
                    ending.append(vertex)
    return set(ending)


def _cycle(graph: WaitGraph, ending: set[Vertex]) -> list[Vertex]:
    """Return a cycle among the vertices that cannot end, or [] if all of them can."""
    vertex = next((vertex for vertex in graph if vertex not in ending), None)
    if vertex is None:
        return []
    path: dict[Vertex, int] = {}
    while vertex not in path:
        path[vertex] = len(path)
        vertex = next(group[0] for group in graph[vertex] if ending.isdisjoint(group))
    return [*path][path[vertex] :]
