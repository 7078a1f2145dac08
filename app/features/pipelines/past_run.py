"""Fetches what a finished run had, so that its command can run again on this machine."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from app.cli.session import refuse
from app.features.pipelines.expressions import evaluated_options, run_facts
from app.sdk.chronos_client.errors import NotFound
from engine.core.clock import from_datetime
from engine.core.ids import Instant
from engine.files.names import name_problem
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate
from engine.model.jobs.document import parse_job
from engine.model.runs.inputs import resolve_expressions
from engine.model.targets.shell_command import Line
from engine.model.workflows.workflow import workflow_id
from engine.timing.periods import Covers, Dates

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

FAILED: Final = ("failed", "unknown")
_NO_COMMAND: Final = (
    "only a command can run on this machine; for a request, use chronosctl run replay"
)


class PastRun:
    """The run of a command. For a workflow's run, that is its step which failed first."""

    def __init__(self, client: ApiClient, run_id: str):
        self._client = client
        self.run = _command_run(client, run_id)
        self._job_id, self._version = workflow_id(self.run["job_id"]), self.run["job_version"]
        self._config: Any = client.jobs.read_version(self._job_id, self._version)["config"]

    def read_options(self) -> dict[str, Any]:
        """Return the command's options with the run's values. Anything sensitive is redacted."""
        request: Any = self.run["request"]
        spec, _ = parse_job(self._config)
        if not spec.steps.get(self.run["job_id"].partition(".")[2], spec).has_workspace:
            refuse(_NO_COMMAND)
        if "options" in request:
            return dict(request["options"])
        try:
            return self._step_options(self.run["job_id"].partition(".")[2])
        except ExpressionError as error:
            refuse(f"a value of this step cannot be restored: {error}")

    def _step_options(self, step: str) -> dict[str, Any]:
        """Evaluate a step's expressions again, because their values are not stored."""
        spec, _ = parse_job(self._config)
        assert spec.target is not None
        variables: dict[str, Any] = {"run": run_facts(spec, self.dates, self.fire_us)}
        if step_of := self.run.get("step_of"):
            parent = self._client.workflows.read_run(self._job_id, step_of["run_id"])
            variables["inputs"] = parent["inputs"]
            variables["steps"] = {
                name: {"outputs": state.get("output"), **state}
                for name, state in parent["node_states"].items()
            }
            written = spec.target.options.get("variables", {})
            variables["variables"] = resolve_expressions(written, variables)
            if (index := step_of.get("index")) is not None:
                items = evaluate(spec.target.options["nodes"][step]["each"], variables)
                variables |= {"index": index, "item": items[index]}
        return evaluated_options(spec.steps[step], variables)

    @property
    def dates(self) -> Dates:
        covers = self._config.get("covers")
        return Dates(Covers(covers) if covers else None, self._config["timezone"])

    @property
    def fire_us(self) -> Instant:
        return from_datetime(datetime.fromisoformat(self.run["scheduled_time"]))

    def fetch_code(self, target: Path) -> Path | None:
        """Download the archive with the run's code and locked packages, if it had any."""
        if not self._config.get("code"):
            return None
        path = f"/api/v1/jobs/{self._job_id}/code/download"
        return _save(self._client.download(path, {"version": self._version}), target)

    def fetch_upstream(self, folder: Path) -> dict[str, Path]:
        """Download the files of the run's earlier steps and dependencies."""
        files = {}
        for file in self._client.executions.list_upstream_files(self.run["id"])["files"]:
            if problem := file["problem"] or name_problem(file["path"]):
                refuse(f"the upstream file {file['path']} cannot be fetched, because {problem}")
            path = f"/api/v1/executions/{file['execution_id']}/files/download"
            chunks = self._client.download(path, {"name": file["name"]})
            files[file["path"]] = _save(chunks, folder / file["path"])
        return files

    def fetch_working_folder(self, folder: Path) -> dict[str, Path | None]:
        """Download the files that the run found beside its code, or else the job's present ones.

        None stands for a file of the code that earlier work had deleted.
        """
        if not self._config.get("code") or self._config.get("fresh"):
            return {}
        step_of, path = self.run.get("step_of"), f"/api/v1/jobs/{self._job_id}/folder"
        query = {"run": step_of["run_id"] if step_of else self.run["id"], "before": True}
        try:
            listed: types.WorkingFolder = self._client.request("GET", path, query)
        except NotFound:  # the run has changed nothing, or is an old one
            query, listed = {}, self._client.request("GET", path)
        names = [file["name"] for file in listed["files"]]
        for problem in filter(None, map(name_problem, (*names, *listed["deleted"]))):
            refuse(f"a file of the working folder cannot be fetched, because {problem}")
        files: dict[str, Path | None] = dict.fromkeys(listed["deleted"])
        for name in names:
            chunks = self._client.download(f"{path}/download", query | {"name": name})
            files[name] = _save(chunks, folder / name)
        return files


def _command_run(client: ApiClient, run_id: str) -> types.ExecutionDetail:
    run = client.executions.read(run_id)
    if run["request"] and run["request"]["method"] == "STEPS":
        return _command_run(client, _failed_step_run(client, run))
    if not (run["request"] and run["request"]["method"] == Line.METHOD):
        refuse(_NO_COMMAND)
    return run


def _failed_step_run(client: ApiClient, run: types.ExecutionDetail) -> str:
    """Return the run of the step that failed first. Of a fan-out, that is an entry that failed."""
    workflow_run = client.workflows.read_run(run["job_id"], run["id"], step_runs=True)
    states = workflow_run["node_states"]
    failed = [name for name, state in states.items() if state["status"] in FAILED]
    first = min(failed, key=lambda name: states[name].get("ended_at") or "", default=None)
    runs = (
        each["execution_id"] for each in workflow_run.get("step_runs", ()) if each["step"] == first
    )
    found = next((each for each in runs if client.executions.read(each)["status"] in FAILED), None)
    if found is None:
        refuse("no command of this workflow run has failed; give the run of one of its steps")
    return found


def _save(chunks: Iterator[bytes], path: Path) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("wb") as file:
        file.writelines(chunks)
    return path
