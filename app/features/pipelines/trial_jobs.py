"""Reads the jobs that `chronosctl try` runs, and refuses those that need a cluster."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any, Final, NamedTuple

from app.cli.documents import FileDocument, is_job, reference, reject_duplicate_jobs
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import JobSpec
from engine.model.jobs.short_form import refers_to_template
from engine.model.targets.workflow import INSTANT_STEP_TYPES, WorkflowSteps
from engine.model.workflows.workflow import Graph
from engine.model.workflows.workflow_document import as_job, workflow_field_paths
from engine.timing.periods import Dates

_HINT: Final = "apply it, and use chronosctl job run"
_ANY_CODE: Final = {"digest": "0" * 64}


class TrialJob(NamedTuple):
    """A command job, or a workflow of commands. A follower has the `dates` of its upstream."""

    entry: FileDocument
    spec: JobSpec
    graph: Graph | None
    dates: Dates

    @property
    def code_folder(self) -> Path | None:
        code = self.entry.document.get("code")
        return (self.entry.folder / Path(code).expanduser()).resolve() if code else None


def trial_jobs(entries: Sequence[FileDocument]) -> dict[str, TrialJob]:
    """Return the jobs by their full names, each after its dependencies.

    Raises:
        InvalidDocument: a job is invalid, or does something that only a cluster can do.
    """
    entries = [entry for entry in entries if is_job(entry.document)]
    reject_duplicate_jobs(entry.document for entry in entries)
    jobs = {reference(entry.document): _read(entry) for entry in entries}
    sorter = TopologicalSorter({name: job.spec.depends_on for name, job in jobs.items()})
    try:
        order = [name for name in sorter.static_order() if name in jobs]
    except CycleError as error:
        reason = f"the jobs form a cycle: {' -> '.join(error.args[1])}"
        raise InvalidDocument([Problem("dependencies", reason)]) from None
    for name in order:
        jobs[name] = _with_upstream_dates(jobs[name], jobs)
    return {name: jobs[name] for name in order}


def _read(entry: FileDocument) -> TrialJob:
    document = dict(entry.document)
    if "code" in document:
        if not isinstance(document["code"], str):
            problem = Problem(f"{entry.location}: code", "is not a folder", "write code: .")
            raise InvalidDocument([problem])
        document["code"] = _ANY_CODE
    try:
        if refers_to_template(document):
            document = _with_built_in_template(document)
        with workflow_field_paths():
            is_workflow = document.pop("kind", "job") == "workflow"
            spec, _ = parse_job(as_job(document) if is_workflow else document)
        options = spec.target.options if spec.target and spec.is_workflow else None
        graph = Graph(WorkflowSteps.model_validate(options)) if options else None
        InvalidDocument.raise_if_any([*_unsupported(spec, graph)])
    except InvalidDocument as error:
        raise InvalidDocument(
            replace(problem, field=f"{entry.location}: {problem.field}")
            for problem in error.problems
        ) from None
    return TrialJob(entry, spec, graph, Dates(spec.covers, spec.timezone))


def _with_built_in_template(document: dict[str, Any]) -> dict[str, Any]:
    # Slow to import, and few trials need them.
    from app.features.templates.marketplace import built_in, by_name, find
    from app.features.templates.template_form import fill_template

    index = by_name(built_in())
    if find(index, str(document["template"])) is None:
        reason = "is not a built-in template, and only those can be tried without a node"
        raise InvalidDocument([Problem("template", reason, _HINT)])
    return fill_template(index, document, None, Defaults())[0]


def _unsupported(spec: JobSpec, graph: Graph | None) -> Iterator[Problem]:
    if graph is None:
        if not spec.has_workspace:
            yield Problem(spec.name, "only commands can be tried on this machine", _HINT)
        return
    for name, node in graph.nodes.items():
        conditions = {edge.when for edge in graph.before.get(name, ())}
        is_command = name in spec.steps and spec.steps[name].has_workspace
        if not (is_command or node.type in INSTANT_STEP_TYPES):
            yield Problem(f"nodes.{name}", f"a step of the type {node.type} cannot be tried", _HINT)
        elif conditions - {"success"} or node.condition != "all_success" or node.compensates:
            yield Problem(f"nodes.{name}", "only steps that follow successes can be tried", _HINT)


def _with_upstream_dates(job: TrialJob, jobs: Mapping[str, TrialJob]) -> TrialJob:
    upstream = [jobs[name] for name in job.spec.depends_on if name in jobs]
    if upstream and job.spec.follows_upstream and job.spec.inherits_covers:
        job = job._replace(dates=upstream[0].dates)
    own = job.dates.covers
    for other in upstream:
        if own and other.dates.covers and own.unit != other.dates.covers.unit:
            reason = f"needs other periods of {other.spec.name}, but one date is tried"
            raise InvalidDocument([Problem(job.spec.name, reason, _HINT)])
    return job
