"""Runs the jobs of a file on this machine for one date, one command after another."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import date
from graphlib import TopologicalSorter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from msgspec import UNSET

from app.cli.session import print_warning
from app.features.pipelines.expressions import evaluated_options, run_facts
from app.features.pipelines.local_machine import LocalCommand, LocalFolder, LocalResult
from app.features.pipelines.results_folder import emptied, files_below, run_and_report
from app.features.pipelines.trial_jobs import TrialJob
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.dispatch.secrets.redactor import redact_output
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate
from engine.model.jobs.job import JobSpec
from engine.model.runs.inputs import resolve_expressions
from engine.model.workflows.step_output import parse_output, text_output
from engine.model.workflows.workflow import Graph
from engine.state.working_folders import AttemptLayer, RunFolder
from engine.timing.parse import schedule_of


class CommandFailed(Exception):
    """A command has failed, and its error has been shown."""


class JobTrial:
    """One local run of a job or workflow.

    Args:
        root: the folder of all results, which has a folder for each job and date.
        archive: the job's packed code.
        secrets: the values of secrets, by their full names.

    Attributes:
        folder: where the results are.
        outputs: the named outputs of a command job, once it has run.
    """

    def __init__(
        self, job: TrialJob, day: date, root: Path, archive: Path | None, secrets: Mapping[str, str]
    ):
        self._job, self._day, self._root = job, day, root
        self._archive, self._secrets = archive, secrets
        self._fire_us = _fire_time(job, day)
        self._variables: dict[str, Any] = {}
        self._store: Path | None = None
        self._changes = RunFolder(base=(), version=0)
        """The changes of each step to the working folder, whose content is in `_store`."""
        self.folder = root / job.spec.name / str(day)
        self.outputs: dict[str, str] = {}

    def run(self, inputs: Mapping[str, Any], upstream_outputs: Mapping[str, Any]) -> None:
        """Run the job, given the inputs that the user chose and the outputs of earlier jobs.

        Raises:
            CommandFailed: a command has failed.
            InvalidDocument: a command cannot be started.
        """
        job, upstream = self._job, self._dependency_files()
        emptied(self.folder)
        try:
            facts = run_facts(job.spec, job.dates, self._fire_us)
            self._variables = {"run": facts | {"upstream": upstream_outputs}}
            self._variables["inputs"] = self._inputs(inputs)
            if job.graph:
                with TemporaryDirectory(prefix="chronos-") as store:
                    self._store = Path(store) if job.spec.keeps_folder else None
                    self._run_steps(job.graph, upstream)
            else:
                self.outputs = self._run(job.spec, "", upstream, {}).report.outputs
        except ExpressionError as error:
            raise InvalidDocument([Problem(job.spec.name, str(error))]) from None

    def _inputs(self, chosen: Mapping[str, Any]) -> dict[str, Any]:
        job = self._job
        defaults = {declared.name: declared.default for declared in job.spec.inputs}
        defaults |= job.graph.workflow.inputs if job.graph else {}
        inputs = {}
        for name, default in defaults.items():
            if name not in chosen and default is UNSET:
                raise InvalidDocument([Problem(name, "is required", f"add --input {name}=VALUE")])
            inputs[name] = (
                chosen[name] if name in chosen else resolve_expressions(default, self._variables)
            )
        return inputs

    def _dependency_files(self) -> dict[str, Path]:
        files: dict[str, Path] = {}
        for full_name in self._job.spec.depends_on:
            folder = self._root / full_name.partition("/")[2] / str(self._day)
            if not folder.is_dir():
                command = f"chronosctl run files {full_name} --date {self._day} --to {folder}"
                print_warning(f"the files of {full_name} are not here; to fetch them: {command}")
            files |= files_below(folder, full_name.removeprefix(f"{self._job.spec.namespace}/"))
        return files

    def _run_steps(self, graph: Graph, dependency_files: Mapping[str, Path]) -> None:
        self._variables["variables"] = resolve_expressions(
            graph.workflow.variables, self._variables
        )
        steps = self._variables["steps"] = {}
        before = {name: [edge.node for edge in graph.before.get(name, ())] for name in graph.nodes}
        for name in TopologicalSorter(before).static_order():
            upstream = dict(dependency_files)
            for earlier in graph.preceding(name):
                upstream |= files_below(self.folder / earlier, earlier)
            steps[name] = {"status": "success", "error": "", **self._step(graph, name, upstream)}

    def _step(self, graph: Graph, name: str, upstream: Mapping[str, Path]) -> dict[str, Any]:
        """Run a step, and return the values that later steps can read."""
        if (spec := self._job.spec.steps.get(name)) is None:  # it only connects edges
            return {"output": None}
        secrets = tuple(self._secrets[secret] for secret in spec.secrets)
        if not (each := graph.nodes[name].each):
            return _step_values(self._run(spec, name, upstream, {}), secrets)
        if not isinstance(items := evaluate(each, self._variables, for_each=True), list):
            raise InvalidDocument([Problem(f"nodes.{name}.each", "does not give a list")])
        entries = [
            _step_values(
                self._run(spec, f"{name}/{index}", upstream, {"item": item, "index": index}),
                secrets,
            )
            for index, item in enumerate(items)
        ]
        return {field: [entry[field] for entry in entries] for field in ("output", "outputs")}

    def _run(
        self, spec: JobSpec, path: str, upstream: Mapping[str, Path], entry: Mapping[str, Any]
    ) -> LocalResult:
        """Run the command of the job, or of the step whose results have `path`."""
        graph, step = self._job.graph, path.partition("/")[0]
        command = LocalCommand(
            namespace=spec.namespace,
            name=spec.name,
            options=evaluated_options(spec, {**self._variables, **entry}),
            dates=self._job.dates,
            fire_us=self._fire_us,
            secrets={name: self._secrets[name] for name in spec.secrets},
            archive=self._archive,
            upstream=upstream,
            results=self.folder / path,
            captures_output=graph is not None and step in graph.read_whole,
            folder=self._folder_before(graph, step) if graph else None,
        )
        if (result := run_and_report(command, path or spec.name)).error:
            raise CommandFailed
        if graph and result.changes:
            earlier = graph.seen_by(step)
            error = self._changes.clash_of(step, result.changes, lambda other, _: other in earlier)
            if error:
                raise InvalidDocument([Problem(f"nodes.{step}", error)])
            layer = AttemptLayer(run="", changes=result.changes, is_success=True, ended_us=0)
            self._changes.add(step, layer)
        return result

    def _folder_before(self, graph: Graph, step: str) -> LocalFolder | None:
        if self._store is None:
            return None
        layers = self._changes.successes(graph.seen_by(step))
        return LocalFolder(self._store, tuple(layer.changes.layer for layer in layers))


def _step_values(result: LocalResult, secrets: tuple[str, ...]) -> dict[str, Any]:
    """Return what later steps can read. As on the cluster, that excludes the step's secrets."""

    def value_of(text: str) -> Any:
        return parse_output(redact_output(text_output(text), secrets))

    outputs = {name: value_of(text) for name, text in result.report.outputs.items()}
    return {"output": value_of(result.output.strip()), "outputs": outputs}


def _fire_time(job: TrialJob, day: date) -> Instant:
    """Return the job's first fire time whose work covers a day, or else the earliest such time."""
    first_us, end_us = job.dates.times_of(day, day)
    scheduled_us = schedule_of(job.spec.timing, job.spec.name).next_after(first_us - 1)
    return scheduled_us if scheduled_us and scheduled_us < end_us else first_us
