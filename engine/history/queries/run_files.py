"""Finds the files of runs. Those of a workflow run are the files of its steps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from engine.core.ids import ExecutionId
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_records import records_of
from engine.history.queries.workflow_steps import steps_of
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.runs.report import StoredFile
from engine.model.workflows.checkpoint import NO_ENTRY, index_key


class RunFile(NamedTuple):
    """A file, with the attempt that left it. `path` has the folder of its step, if it has one."""

    path: str
    execution_id: ExecutionId
    namespace: str
    attempt: int
    file: StoredFile


class StepRun(NamedTuple):
    """The run that did a step of a workflow run. `item` is its index in a fan-out."""

    node: str
    item: int | None
    execution_id: ExecutionId
    is_success: bool

    @property
    def folder(self) -> str:
        return self.node if self.item is None else f"{self.node}/{self.item}"


def files_of(history: Readable, folders: Mapping[str, ExecutionId]) -> list[RunFile]:
    """Return the files of finished runs, each run's below its folder. That folder may be ""."""
    return sorted(_files_below(history, folders))


def _files_below(history: Readable, folders: Mapping[str, ExecutionId]) -> Iterator[RunFile]:
    if not folders:
        return
    files = defaultdict[ExecutionId, list[RunFile]](list)
    for run, namespace, attempt, name, size, digest, problem in _rows(
        history, "files_of_runs", ids=[*folders.values()]
    ):
        file = StoredFile(name=name, size_bytes=size, digest=digest, problem=problem)
        files[run].append(RunFile(name, run, namespace, attempt, file))
    others = [run for run in folders.values() if run not in files]
    workflows = dict(_rows(history, "workflow_runs_among", ids=others)) if others else {}
    for folder, run in folders.items():
        prefix = f"{folder}/" if folder else ""
        yield from (file._replace(path=prefix + file.path) for file in files.get(run, ()))
        if run in workflows:
            steps = step_runs(history, run, workflows[run])
            yield from _files_below(history, {prefix + s.folder: s.execution_id for s in steps})


def step_runs(
    history: Readable, run: ExecutionId, repeats: ExecutionId, work: str = ""
) -> list[StepRun]:
    """Return the runs of the finished steps of a workflow run, including those that it reused.

    `repeats` is the workflow run that it repeats, if it names one. An open run also gives `work`.
    """
    return [*_by_entry(history, run, repeats, work).values()]


def _by_entry(
    history: Readable, run: ExecutionId, repeats: ExecutionId, work: str = ""
) -> dict[tuple[str, str], StepRun]:
    """Return the runs of steps by step and entry key, which survives a change of the list."""
    records, found = records_of(history, run), dict[tuple[str, str], StepRun]()
    start = records.start
    if (start.steps or start.entries) and (earlier := repeats or _earlier_run(history, run, work)):
        for (node, key), step in _reusable(history, earlier).items():
            keys = records.lists.get(node, [])
            if node in start.steps:
                found[node, key] = step
            elif key in start.entries.get(node, ()) and key in keys:
                found[node, key] = step._replace(item=keys.index(key))
    for past in steps_of(history, run):
        if past.execution_id:
            key = NO_ENTRY
            if past.item is not None:
                listed = records.lists.get(past.node, [])[past.item : past.item + 1]
                key = listed[0] if listed else index_key(past.item)
            is_success = past.status == "success"
            found[past.node, key] = StepRun(past.node, past.item, past.execution_id, is_success)
    return found


def _reusable(history: Readable, run: ExecutionId) -> dict[tuple[str, str], StepRun]:
    """Return the successful steps of a finished workflow run, and those repeated on their own."""
    repeated = dict(_rows(history, "workflow_runs_among", ids=[run]))
    if run not in repeated:  # retention has deleted it
        return {}
    steps = _by_entry(history, run, repeated[run])
    failed = [step.execution_id for step in steps.values() if not step.is_success]
    repeats = dict(_rows(history, "successful_repeats", ids=failed)) if failed else {}
    return {
        key: step._replace(
            execution_id=repeats.get(step.execution_id, step.execution_id), is_success=True
        )
        for key, step in steps.items()
        if step.is_success or step.execution_id in repeats
    }


def _earlier_run(history: Readable, run: ExecutionId, work: str) -> ExecutionId:
    """Return the run that a sub-workflow's run continues, which it does not name."""
    if not work and (context := contexts_of(history, [run]).get(run)):
        work = context.work
    rows = _rows(history, "earlier_run_of_work", run=run, work=work)
    return str(rows[0][0]) if rows else ""


def _rows(history: Readable, name: str, **values: Any) -> list[Any]:
    return fetch_all(history, sql(name), values)
