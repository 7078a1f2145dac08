"""Finds the files of runs. Those of a workflow run are the files of its steps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from operator import attrgetter
from typing import Any, NamedTuple

import msgspec

from engine.core.ids import ExecutionId, JobId
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_records import RunStart, records_of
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
        return step_folder(self.node, self.item)


def step_folder(node: str, item: int | None) -> str:
    """Return the folder that has the files of a step, or of one item of a fan-out."""
    return node if item is None else f"{node}/{item}"


def files_of(
    history: Readable, folders: Mapping[str, ExecutionId], suffix: str = ""
) -> list[RunFile]:
    """Return the files of finished runs, each run's below its folder. That folder may be "".

    `suffix` selects files by the end of their own name.
    """
    runs = with_steps(history, folders)
    by_run = defaultdict[ExecutionId, list[RunFile]](list)
    rows = _rows(history, "files_of_runs", ids=[*runs.values()], suffix=suffix) if runs else []
    for run, namespace, attempt, text in rows:
        file = msgspec.json.decode(text, type=StoredFile)
        by_run[run].append(RunFile(file.name, run, namespace, attempt, file))
    found = (
        file._replace(path=_below(folder, file.path))
        for folder, run in runs.items()
        for file in by_run.get(run, ())
    )
    return sorted(found, key=attrgetter("path"))


def runs_with_files(history: Readable, runs: Collection[ExecutionId]) -> set[ExecutionId]:
    """Return those of some finished runs that have left files, or whose steps have."""
    folders = with_steps(history, {run: run for run in runs})
    leavers = {run for (run,) in _rows(history, "runs_with_files", ids=[*folders.values()])}
    return {folder.partition("/")[0] for folder, run in folders.items() if run in leavers}


def owners_of_files(history: Readable, digests: Collection[str] | None = None) -> list[JobId]:
    """Return the jobs and workflows whose runs have left files, or one of those with `digests`."""
    listed = None if digests is None else ",".join(digests)
    return [job_id for (job_id,) in _rows(history, "owners_of_files", digests=listed)]


def with_steps(history: Readable, folders: Mapping[str, ExecutionId]) -> dict[str, ExecutionId]:
    """Return runs by their folder, with each workflow run replaced by the runs of its steps."""
    ids = [*folders.values()]
    workflows = dict(_rows(history, "workflow_runs_among", ids=ids)) if ids else {}
    if not workflows:
        return dict(folders)
    steps = _steps_by_workflow_run(history, workflows)
    inner = {
        _below(folder, step): step_run
        for folder, run in folders.items()
        for step, step_run in steps.get(run, {}).items()
    }
    others = {folder: run for folder, run in folders.items() if run not in workflows}
    return others | with_steps(history, inner)


def _below(folder: str, path: str) -> str:
    return f"{folder}/{path}" if folder else path


def _steps_by_workflow_run(
    history: Readable, workflows: Mapping[ExecutionId, ExecutionId]
) -> dict[ExecutionId, dict[str, ExecutionId]]:
    """Return the runs of steps by folder. `workflows` maps runs to the ones that they repeat."""
    steps = defaultdict[ExecutionId, dict[str, ExecutionId]](dict)
    for run, node, item, step_run in _rows(history, "step_runs_of_workflows", ids=[*workflows]):
        steps[run][step_folder(node, item)] = step_run
    for run, data in _rows(history, "workflow_starts", ids=[*workflows]):
        start = msgspec.json.decode(data, type=RunStart)
        if start.steps or start.entries:  # it has reused results, which takes further queries
            reused = step_runs(history, run, workflows[run])
            steps[run] = {step.folder: step.execution_id for step in reused}
    return steps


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
    # A resumed run first inherits the finished steps of the earlier run.
    start = records.start
    if (start.steps or start.entries) and (earlier := repeats or _earlier_run(history, run, work)):
        for (node, key), step in _reusable(history, earlier).items():
            keys = records.lists.get(node, [])
            if node in start.steps:
                found[node, key] = step
            elif key in start.entries.get(node, ()) and key in keys:
                found[node, key] = step._replace(item=keys.index(key))
    # The steps that ran in this run replace the inherited ones.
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
