"""Reads what runs have recorded, in the form in which they are compared. It blocks."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from statistics import fmean
from typing import Any, Final, NamedTuple, cast

import orjson
from msgspec import structs

from app.client.run_summary import is_workflow_run
from app.features.executions.schemas import Execution
from app.node.services import Services
from app.sdk.chronos_client.step_values import MANIFEST
from engine.core.clock import from_datetime
from engine.core.ids import ExecutionId, Instant
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.run_files import RunFile, files_of, step_runs, with_steps
from engine.history.readable import fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.runs.context import RunContext
from engine.model.runs.reason import Reason
from engine.model.runs.report import StoredFile
from engine.model.runs.stack import is_hidden

SUCCESSES_MAX: Final = 14
"""How many successes show what is usual. For a daily job, they have each weekday twice."""
SEARCHED_SUCCESSES: Final = 50
STEP_RUNS_MAX: Final = 2_000
"""Of a large workflow, only as many earlier runs are read as have this many runs of steps."""


@dataclass(slots=True)
class StepRecord:
    """The record of a step or a plain job. A fan-out has the mean of its runs' metrics."""

    runs: list[Execution] = field(default_factory=list)
    files: list[StoredFile] = field(default_factory=list)
    metrics: dict[str, float] = field(default_factory=dict)
    outputs: dict[str, str] = field(default_factory=dict)
    values: list[RunFile] = field(default_factory=list)
    """For each run of a pipeline's step, the file that describes what it has returned."""

    @property
    def has_succeeded(self) -> bool:
        return all(run["status"] == "success" for run in self.runs)

    @property
    def main_run(self) -> Execution:
        """The first of its runs that did not succeed, or else its first run."""
        return min(self.runs, key=lambda run: run["status"] == "success")


@dataclass(frozen=True, slots=True)
class RunRecord:
    """A run with its steps by name. A plain job has one step, whose name is empty."""

    run: Execution
    context: RunContext
    steps: dict[str, StepRecord]

    def with_step_renamed(self, old: str, new: str) -> RunRecord:
        """Return the record with a step's new name, also in its files and metrics."""
        if (step := self.steps.get(old)) is None:
            return self

        def renamed(name: str) -> str:
            return new + name[len(old) :] if name.partition(".")[0] == old else name

        files = [structs.replace(file, name=renamed(file.name)) for file in step.files]
        metrics = {renamed(name): value for name, value in step.metrics.items()}
        outputs = {renamed(name): text for name, text in step.outputs.items()}
        others = {name: other for name, other in self.steps.items() if name != old}
        step = replace(step, files=files, metrics=metrics, outputs=outputs)
        return replace(self, steps=others | {new: step})


class Definitions(NamedTuple):
    """The documents of a job at two of its runs."""

    before: dict[str, Any]
    after: dict[str, Any]

    @property
    def renamed_step(self) -> tuple[str, str] | None:
        """The old and the new name, if a workflow has lost exactly one step and gained one."""
        before, after = (
            {*(job.get("dispatch") or {}).get("workflow", {}).get("nodes", ())} for job in self
        )
        lost, gained = before - after, after - before
        return (lost.pop(), gained.pop()) if len(lost) == len(gained) == 1 else None


def read_definitions(services: Services, earlier: Execution, run: Execution) -> Definitions | None:
    """Return the definitions with which two runs ran, or None if one cannot be read."""
    before, after = (
        services.queries.version(each["job_id"], each["job_version"]) for each in (earlier, run)
    )
    return Definitions(before["config"], after["config"]) if before and after else None


def started_us(run: Execution) -> Instant:
    """Return when a run started. For one that did not, that is when it ended or was due."""
    time = run["started_at"] or run["completed_at"] or run["scheduled_time"]
    return from_datetime(datetime.fromisoformat(time))


def successes_before(services: Services, run: Execution, until_us: Instant) -> list[Execution]:
    """Return the latest successes of a run's job that Chronos ran itself, newest first.

    A success does not count if its result was replaced by another, or marked as wrong.
    """
    found, _, _ = services.queries.executions(
        job_id=run["job_id"],
        namespace=run["namespace"],
        status="success",
        until_us=until_us,
        limit=SEARCHED_SUCCESSES,
    )
    successes, settled_times = [], set[str]()
    for each in cast("list[Execution]", found):
        is_real = each["job_version"] and each["attempts"]  # neither imported nor marked as done
        if each["reason_code"] == Reason.MARKED_WRONG:
            settled_times.add(each["scheduled_time"])
        elif is_real and each["scheduled_time"] not in settled_times and each["id"] != run["id"]:
            successes.append(each)
            settled_times.add(each["scheduled_time"])
    return successes


def read_records(services: Services, runs: Sequence[Execution]) -> list[RunRecord]:
    """Return the records of some runs of one job. Of a large workflow, only the first are read."""
    folders = _folders(services, runs[0])
    runs = runs[: max(2, STEP_RUNS_MAX // max(1, len(folders)))]
    folders |= with_steps(services.history, {run["id"]: run["id"] for run in runs[1:]})
    ids = [*{*folders.values()}]
    finished = runs
    if any(map(is_workflow_run, runs)):
        found, _, _ = services.queries.executions(ids=ids, limit=max(1, len(ids)))
        finished = cast("list[Execution]", found)
    # A sub-workflow may belong to another team, of which an alert must say nothing.
    by_id = {run["id"]: run for run in finished if run["namespace"] == runs[0]["namespace"]}
    files = defaultdict[ExecutionId, list[StoredFile]](list)
    values: dict[ExecutionId, list[RunFile]] = {}
    for stored in files_of(services.history, {run: run for run in by_id}):
        if stored.file.name == MANIFEST:
            values[stored.execution_id] = [stored]
        elif not is_hidden(stored.file.name):
            files[stored.execution_id].append(stored.file)
    metrics, outputs = _reported_values(services, [*by_id])

    steps = {run["id"]: defaultdict[str, StepRecord](StepRecord) for run in runs}
    for folder, run_id in sorted(folders.items()):
        if run_id in by_id:
            owner, *names = folder.split("/")
            step = steps[owner]["/".join(name for name in names if not name.isdecimal())]
            step.runs.append(by_id[run_id])
            step.files += files[run_id]
            step.outputs = outputs.get(run_id, {}) if len(step.runs) == 1 else {}
            step.values += values.get(run_id, ())
    for step in (step for of_run in steps.values() for step in of_run.values()):
        reported = [metrics[run["id"]] for run in step.runs]
        for name in dict.fromkeys(name for values in reported for name in values):
            step.metrics[name] = fmean(values[name] for values in reported if name in values)
    contexts = contexts_of(services.history, [run["id"] for run in runs])
    if still_open := services.view.execution(runs[0]["id"]):
        contexts[still_open.id] = still_open.full_context
    return [
        RunRecord(run, contexts.get(run["id"], RunContext()), dict(steps[run["id"]]))
        for run in runs
    ]


def _folders(services: Services, run: Execution) -> dict[str, ExecutionId]:
    """Return the runs of a run's steps as `RUN/STEP`. An open workflow has those that ended."""
    still_open, folders = services.view.execution(run["id"]), {run["id"]: run["id"]}
    if still_open and is_workflow_run(run):
        work = still_open.full_context.work
        steps = step_runs(services.history, run["id"], still_open.replay_of, work)
        folders = {f"{run['id']}/{step.folder}": step.execution_id for step in steps}
    return with_steps(services.history, folders)


def _reported_values(
    services: Services, ids: list[ExecutionId]
) -> tuple[dict[ExecutionId, dict[str, float]], dict[ExecutionId, dict[str, Any]]]:
    """Return the metrics and the outputs of runs."""
    metrics = defaultdict[ExecutionId, dict[str, float]](dict)
    for run, name, value in fetch_all(services.history, sql("metrics_of_runs"), {"ids": ids}):
        metrics[run][name] = value
    rows = fetch_all(services.history, sql("outputs_of_runs"), {"ids": ids})
    return metrics, {run: orjson.loads(text or "{}") for run, text in rows}
