"""Reconstructs from the history what a finished workflow run has done."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any

import msgspec

from engine.core.clock import from_datetime
from engine.core.ids import ExecutionId
from engine.history.queries.history import Queries
from engine.history.queries.later_runs import LaterRun
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.run_files import step_runs
from engine.history.queries.workflow_records import RunRecords, records_of
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import WORKFLOW, Job
from engine.model.runs.context import RunContext
from engine.model.runs.sealed import shown_inputs
from engine.model.targets.workflow import WorkflowSteps
from engine.model.workflows.checkpoint import (
    NO_ENTRY,
    Checkpoint,
    StepMark,
    index_key,
)
from engine.model.workflows.repeats import computed_steps
from engine.model.workflows.workflow import Graph, graph_of


class PastWork:
    """The work that a workflow run did or reused, by step and fan-out entry key.

    Attributes:
        outputs: the outputs of the steps and entries that succeeded or were reused.
        unfinished: the last result of each step or entry that did not succeed.
        keys: the entry keys of each step. A step that does not fan out has only `NO_ENTRY`.
        marks: the steps that a user marked as done or skipped.
    """

    def __init__(self, steps: list[PastStep], records: RunRecords):
        start = records.start
        self.outputs = defaultdict[str, dict[str, str]](dict)
        self.outputs |= {node: {NO_ENTRY: output} for node, output in start.steps.items()}
        self.outputs |= {node: dict(outputs) for node, outputs in start.entries.items()}
        self.unfinished = defaultdict[str, dict[str, PastStep]](dict)
        self.keys = {node: [NO_ENTRY] for node in (*start.steps, *start.recovered)}
        latest = defaultdict[str, dict[int | None, PastStep]](dict)
        self.marks = {node: mark for node, mark in start.marks.items() if node in start.steps}
        marked_us = dict[str, int]()
        for step in steps:
            if step.mark:
                self.marks[step.node], marked_us[step.node] = step.mark, step.completed_us or 0
            elif (step.started_us or 0) > marked_us.get(step.node, 0):  # a retry repeated it
                self.marks.pop(step.node, None)
            if step.item is not None:  # a retry got past the failure of the step as a whole
                latest[step.node].pop(None, None)
            latest[step.node][step.item] = step
        for node in dict.fromkeys([*latest, *records.lists]):
            self._add(node, latest[node], records.lists.get(node))
        self.add_marks(self.marks)

    def add_marks(self, marks: Mapping[str, StepMark]) -> None:
        """Replace the results of steps with a user's decisions."""
        for node, mark in marks.items():
            self.marks[node], self.keys[node] = mark, [NO_ENTRY]
            self.outputs[node], self.unfinished[node] = {NO_ENTRY: mark.output}, {}

    def add_repair(self, repair: LaterRun) -> None:
        """Count a step or fan-out entry as done, because its job's run was repeated separately."""
        node, *entry = repair.path
        if not entry:
            key, self.keys[node] = NO_ENTRY, [NO_ENTRY]
        else:  # only the index tells equal entries apart
            listed = dict(enumerate(self.keys.get(node, ()))).get(int(entry[1]), "")
            key = listed if listed.startswith(entry[0].partition(".")[0]) else entry[0]
        self.outputs[node].setdefault(key, repair.output)
        self.unfinished[node].pop(key, None)

    def repairs_as_marks(self, nodes: Collection[str]) -> dict[str, StepMark]:
        """Return a mark for each repaired step, except for fan-outs, whose lists may change."""
        return {
            node: StepMark(note="repaired separately", output=self.output(node), is_inherited=True)
            for node in sorted(nodes)
            if self.keys[node] == [NO_ENTRY]
        }

    def _add(self, node: str, ends: Mapping[int | None, PastStep], keys: list[str] | None) -> None:
        outputs, indexes = self.outputs[node], sorted(item for item in ends if item is not None)
        if keys is None:
            by_index = {index: index_key(index) for index in indexes}
        else:
            by_index = dict(enumerate(keys))
            for index, key in by_index.items():
                if index_key(index) in outputs:
                    outputs[key] = outputs.pop(index_key(index))
        self.keys[node] = [*by_index.values()] or [NO_ENTRY]
        for item, step in ends.items():
            key = NO_ENTRY if item is None else by_index.get(item, index_key(item))
            if step.status == "success":
                outputs[key] = step.reusable_output
            else:
                outputs.pop(key, None)
                self.unfinished[node][key] = step

    def is_complete(self, node: str) -> bool:
        """Return whether a workflow step succeeded, including all of its fan-out entries."""
        if node not in self.keys or self.unfinished[node]:
            return False
        return all(key in self.outputs[node] for key in self.keys[node])

    def failed(self, graph: Graph) -> list[str]:
        """Return the steps of a graph that began and did not succeed."""
        return [node for node in graph.nodes if node in self.keys and not self.is_complete(node)]

    def output(self, node: str) -> str:
        """Return a completed step's output. For a fan-out, list the outputs of its entries."""
        outputs = self.outputs[node]
        if self.keys[node] == [NO_ENTRY]:
            return outputs[NO_ENTRY]
        return "[" + ",".join(_as_json(outputs[key]) for key in self.keys[node]) + "]"

    def had_effect(self, node: str) -> bool:
        """Return whether any part of a workflow step succeeded or may have succeeded."""
        if node in self.marks:
            return not self.marks[node].is_skipped
        ends = self.unfinished[node].values()
        return bool(self.outputs[node]) or any(step.status == "unknown" for step in ends)


class PastRun:
    """A finished run of the workflow `job`, given its `row` in the history.

    `graph`, `guarantee` and the hash `code` are those of the version that ran, unless
    `has_definition` is false.
    """

    def __init__(self, history: Readable, queries: Queries, job: Job, row: Mapping[str, Any]):
        self.id: ExecutionId = row["id"]
        self._history = history
        records = records_of(history, self.id)
        self.row, self.start, self.steps = row, records.start, steps_of(history, self.id)
        self.work = PastWork(self.steps, records)
        self.context = contexts_of(history, [self.id]).get(self.id, RunContext())
        self.graph, self.guarantee = graph_of(job), str(job.spec.guarantee)
        self.code = job.spec.code.digest if job.spec.code else ""
        self.has_definition = row["job_version"] == job.version
        version = None if self.has_definition else queries.version(job.id, row["job_version"])
        if version and (options := version["config"].get("dispatch", {}).get(WORKFLOW)):
            self.graph = Graph(WorkflowSteps.model_validate(options))
            self.code = version["config"].get("code", {}).get("digest", "")
            self.guarantee, self.has_definition = version["config"]["guarantee"], True

    def code_of_called_jobs(self) -> dict[str, set[str]]:
        """Return, for the steps that have run other jobs, the hashes of those jobs' code."""
        runs = step_runs(self._history, self.id, self.row["replay_of"] or "")
        nodes = {run.execution_id: run.node for run in runs if run.is_success}
        code = defaultdict[str, set[str]](set)
        for run, digest in fetch_all(self._history, sql("code_of_step_runs"), {"ids": [*nodes]}):
            code[nodes[run]].add(digest)
        return code

    def redact_inputs(self, names: Collection[str]) -> None:
        """Forget the sensitive parts of some inputs, so that they equal no real value."""
        named = {name: value for name, value in self.context.inputs.items() if name in names}
        self.context = self.context.with_inputs(shown_inputs(named))

    def sub_runs(self, node: str) -> dict[str, ExecutionId]:
        """Return the latest run of each unfinished entry of a step, by entry key."""
        if self.work.is_complete(node):
            return {}
        runs = dict(self.start.sub_runs.get(node, {}))
        for key, end in self.work.unfinished[node].items():
            if latest := end.execution_id or _earlier_run(self.graph, self.steps, end):
                runs[key] = latest
        return {key: run for key, run in runs.items() if key not in self.work.outputs[node]}

    def checkpoint(
        self, graph: Graph, sub_runs: dict[str, dict[str, Checkpoint]], relisted: Collection[str]
    ) -> Checkpoint:
        """Return all finished work. The fan-outs in `relisted` count only as their entries."""
        work = self.work
        complete = {*filter(work.is_complete, graph.nodes)}.difference(relisted)
        begun = [node for node in graph.nodes if work.outputs[node]]
        scheduled_us = from_datetime(datetime.fromisoformat(self.row["scheduled_time"]))
        return Checkpoint(
            run=self.id,
            job_id=self.row["job_id"],
            scheduled_us=self.start.scheduled_us or scheduled_us,
            steps={node: work.output(node) for node in begun if node in complete},
            entries={node: work.outputs[node] for node in begun if node not in complete},
            sub_runs=sub_runs,
            marks=work.marks,
        )


def _earlier_run(graph: Graph, steps: list[PastStep], end: PastStep) -> ExecutionId:
    """Return the earlier run that a workflow step would have resumed if it had started."""
    if end.item is not None:
        return ""
    between = set[str]()
    for step in reversed(steps):
        if step.node != end.node:
            between.add(step.node)
        elif step.execution_id:
            is_outdated = step.status == "success" or end.node in graph.with_descendants(between)
            return "" if is_outdated or step.item is not None else step.execution_id
    return ""


def outdated_steps(graph: Graph, steps: list[PastStep], reused: Collection[str]) -> set[str]:
    """Return the steps that have not run since a retry repeated all of their predecessors."""
    succeeded: set[tuple[str, int | None]] = {(node, None) for node in reused}
    ran, repeated = dict.fromkeys(reused, -1), dict[str, int]()
    computed = computed_steps(graph, graph.nodes)
    for position, step in enumerate(steps):
        ran[step.node] = position
        if (step.node, step.item) in succeeded and step.node not in computed:
            repeated[step.node] = position
        if step.status == "success":
            succeeded.add((step.node, step.item))
    return {
        node
        for node, position in ran.items()
        if (edges := graph.before.get(node))
        and all(repeated.get(edge.node, -1) > position for edge in edges)
    }


def _as_json(output: str) -> str:
    try:
        msgspec.json.decode(output)
    except msgspec.DecodeError, RecursionError:
        return msgspec.json.encode(output or None).decode()
    return output
