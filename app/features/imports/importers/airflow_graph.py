"""Converts the task graph of an Airflow DAG, with its trigger rules, to a workflow's graph.

A step cannot skip itself. A task that Airflow skips therefore succeeds with the output `SKIPPED`,
and condition steps keep the tasks after it from running.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from graphlib import TopologicalSorter
from typing import Final, NamedTuple

from app.features.imports.importers.airflow_runner import SKIPPED, VARIABLES, airflow_step
from app.features.imports.importers.airflow_tasks import NO_TIMEOUT, Task, task_names
from app.features.imports.importers.importer import ImportOptions
from engine.model.jobs.job import Document
from engine.model.workflows.repeats import with_harmless_cleanups

_INVALID_NODE_CHARACTERS: Final = re.compile(r"[^A-Za-z0-9_-]+")
_NODE_ID_MAX: Final = 56
"""The length of a step ID that leaves room for a number."""
_FAILURE_PROPAGATING_RULES: Final = ("all_success", "none_failed", "none_failed_min_one_success")
_SKIP_PROPAGATING_RULES: Final = ("all_success", "none_failed_min_one_success", "one_success")
_JOINS: Final = {
    **dict.fromkeys(_FAILURE_PROPAGATING_RULES, "all_success"),
    "one_success": "any_success",
    "all_done": "all_complete",
    "always": "all_success",
}
"""The step's `condition` for each trigger rule that a workflow can express."""
_TERMS_MAX: Final = 4
"""The most steps that one condition examines, because expressions are limited in length."""


class TaskGraph(NamedTuple):
    """A DAG's tasks as a workflow.

    Attributes:
        workflow: the workflow's nodes, edges and variables.
        differs: how it behaves differently from the DAG.
        width: the most steps that are at the same depth, and so may run at the same time.
        is_sequential: whether runs must not overlap.
    """

    workflow: Document
    differs: tuple[str, ...]
    width: int = 1
    is_sequential: bool = False


def steps_of(dag_id: str, tasks: Sequence[Task], options: ImportOptions) -> TaskGraph:
    """Convert a DAG's tasks to steps, or to one step if they cannot run separately."""
    reasons = [f"{task.id} {reason}" for task in tasks if (reason := _whole_dag_reason(task))]
    if reasons or not tasks:
        reason = reasons[0] if tasks else "the file does not list its tasks"
        graph = _single_step(dag_id, tasks, reason, options)
    else:
        graph = _GraphBuilder(dag_id, tasks, options).build()
    affected = defaultdict[str, list[Task]](list)
    for task in tasks:
        for difference in task.differences():
            affected[difference].append(task)
    differs = (f"{difference} {task_names(group)}" for difference, group in affected.items())
    return graph._replace(differs=(*graph.differs, *differs))


def _whole_dag_reason(task: Task) -> str:
    rule = "" if task.rule in _JOINS else f"uses the trigger rule {task.rule}"
    return task.whole_dag_reason() or rule


def _single_step(
    dag_id: str, tasks: Sequence[Task], reason: str, options: ImportOptions
) -> TaskGraph:
    for task in tasks:
        task.leave_to_dag_run()
    node = airflow_step(options.place, dag_id) | {
        "timeout": NO_TIMEOUT,
        "retry_policy": {"max_attempts": 1},
        "guarantee": "at_most_once",
    }
    return TaskGraph(
        {"nodes": {"dag": node}, "edges": [], "variables": dict(VARIABLES)},
        (f"runs as a single step, one task at a time, because {reason}",),
        is_sequential=any(task.depends_on_past() for task in tasks),
    )


class _GraphBuilder:
    """Builds a workflow that has a step for each task."""

    def __init__(self, dag_id: str, tasks: Sequence[Task], options: ImportOptions):
        self._dag_id, self._options = dag_id, options
        self._tasks = {task.id: task for task in tasks}
        if len(self._tasks) < len(tasks):
            raise ValueError("two tasks have the same ID")
        self._upstream: dict[str, list[str]] = {task.id: [] for task in tasks}
        for task in tasks:
            for after in task.downstream:
                if self._tasks[after].rule != "always":  # such a task waits for no other
                    self._upstream[after].append(task.id)
        self._order = [*TopologicalSorter(self._upstream).static_order()]
        self._nodes: dict[str, Document] = {}
        self._edges: list[Document] = []
        self._id_counts = Counter[str]()
        self._node_ids: dict[str, str] = {}
        self._conditions: dict[tuple[str, ...], str] = {}
        self._start = ""
        self._in_airflow = self._tasks_in_airflow()
        self._skippable = set(self._in_airflow)

    def build(self) -> TaskGraph:
        for task in self._tasks.values():
            node = self._step(task)
            self._node_ids[task.id] = name = self._add_node(task.id, node)
            if name != task.id:
                node["name"] = task.id
        depths: dict[str, int] = {}
        for task_id in self._order:
            self._connect(self._tasks[task_id])
            depths[task_id] = 1 + max(map(depths.__getitem__, self._upstream[task_id]), default=0)
        widths = Counter(depths[task.id] for task in self._tasks.values() if not task.is_empty)
        differs = []
        if sequential := [task for task in self._tasks.values() if task.depends_on_past()]:
            differs.append(
                "waits for its previous run to end but not to succeed, whereas Airflow has "
                f"depends_on_past for {task_names(sequential)}"
            )
        if tolerated := self._tasks_that_may_fail():
            differs.append(
                f"fails if {task_names(tolerated)} fails, whereas Airflow looks only at the last "
                "tasks"
            )
        workflow: Document = {"nodes": self._nodes, "edges": self._edges}
        # Clearing a failed task in Airflow repeats none of those before it.
        workflow["nodes"] = with_harmless_cleanups(workflow)
        if self._in_airflow:
            workflow["variables"] = dict(VARIABLES)
        return TaskGraph(workflow, (*differs,), max(widths.values(), default=0), bool(sequential))

    def _tasks_in_airflow(self) -> set[str]:
        """Return the tasks that need Airflow, and those before them, whose XComs they may read."""
        needed, before_needed = set[str](), set[str]()
        for task in map(self._tasks.__getitem__, reversed(self._order)):
            if not task.is_empty and (task.id in before_needed or not task.is_plain_command()):
                needed.add(task.id)
            if task.id in needed or task.id in before_needed:
                before_needed.update(self._upstream[task.id])
        return needed

    def _tasks_that_may_fail(self) -> list[Task]:
        """Return the tasks whose failure need not reach a last task, which decides the result."""
        decisive = set[str]()
        for task in map(self._tasks.__getitem__, reversed(self._order)):
            if not task.downstream or task.id in decisive:
                decisive.add(task.id)
                upstream = self._upstream[task.id]
                if task.rule in _FAILURE_PROPAGATING_RULES or (
                    task.rule == "one_success" and len(upstream) == 1
                ):
                    decisive.update(upstream)
        return [task for task in self._tasks.values() if not (task.is_empty or task.id in decisive)]

    def _step(self, task: Task) -> Document:
        if task.is_empty:
            node = task.empty_step()
        elif task.id in self._in_airflow:
            node = task.airflow_step(self._dag_id, self._options)
        else:
            node = task.command_step(self._options)
        join = _JOINS[task.rule]
        return node if join == "all_success" else node | {"condition": join}

    def _connect(self, task: Task) -> None:
        """Add the edges and conditions that start a task as its trigger rule says."""
        target, upstream = self._node_ids[task.id], self._upstream[task.id]
        skippable = [before for before in upstream if before in self._skippable]
        if not skippable or task.rule not in _SKIP_PROPAGATING_RULES:
            when = "complete" if task.rule == "all_done" else "success"
            for before in upstream:
                self._add_edge(self._node_ids[before], target, when)
            if skippable:  # a step is skipped if all steps before it are
                self._start = self._start or self._add_node("start", {"type": "trigger"})
                self._add_edge(self._start, target, "success")
            return
        self._skippable.add(task.id)
        if task.rule == "all_success" and len(upstream) > 1:
            # A step ignores a skipped step before it, so a condition has to test them all.
            condition = ""
            for first in range(0, len(upstream), _TERMS_MAX):
                condition = self._condition(upstream[first : first + _TERMS_MAX], condition)
            self._add_edge(condition, target, "true")
            return
        for before in upstream:
            if before not in self._in_airflow:
                self._add_edge(self._node_ids[before], target, "success")
            elif task.rule == "none_failed_min_one_success" and len(upstream) > 1:
                # A false condition right before the task would skip it, although another task ran.
                branch = self._add_node(f"{self._node_ids[before]}-done", {"type": "join"})
                self._add_edge(self._condition([before]), branch, "true")
                self._add_edge(branch, target, "success")
            else:
                self._add_edge(self._condition([before]), target, "true")

    def _condition(self, task_ids: Sequence[str], previous: str = "") -> str:
        """Return a step that tests that the tasks succeeded, and that `previous` is true."""
        key = (previous, *task_ids)
        if key not in self._conditions:
            sources = [self._node_ids[task_id] for task_id in task_ids]
            terms = []
            for task_id, source in zip(task_ids, sources, strict=True):
                step = f"steps[{json.dumps(source)}]"
                terms.append(f'{step}.status == "success"')
                if task_id in self._in_airflow:
                    terms.append(f'{step}.output != "{SKIPPED}"')
            if previous:
                step = f"steps[{json.dumps(previous)}]"
                terms.append(f'{step}.status == "success" && {step}.output')
            node = {"type": "condition", "config": {"expression": " && ".join(terms)}}
            name = f"{sources[0]}-ran" if len(sources) == 1 else f"{sources[0]}-and-others-ran"
            self._conditions[key] = name = self._add_node(name, node)
            for source in filter(None, (*sources, previous)):
                self._add_edge(source, name, "success")
        return self._conditions[key]

    def _add_node(self, preferred: str, node: Document) -> str:
        """Add a node under a valid, unique ID, and return the ID."""
        stem = name = _INVALID_NODE_CHARACTERS.sub("-", preferred).lstrip("-")[:60] or "task"
        while name in self._nodes:
            self._id_counts[stem] += 1
            name = f"{stem[:_NODE_ID_MAX]}_{self._id_counts[stem]}"
        self._nodes[name] = node
        return name

    def _add_edge(self, source: str, target: str, when: str) -> None:
        edge = {"source_node": source, "target_node": target}
        self._edges.append(edge if when == "success" else edge | {"condition": when})
