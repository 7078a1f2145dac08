"""References to jobs: dependencies, workflow steps and triggers. Names are `namespace/name`.

Selectors, such as the `jobs` of an alert rule, are patterns that may match nothing. They are not
references.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from engine.core.errors import InvalidDocument
from engine.model.jobs.dependencies import DEPENDENCY_ALIASES, FIELD, sort_by_dependencies
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.part_fields import Dependencies
from engine.model.resource import Resource
from engine.model.validation.document_model import Problems
from engine.model.validation.names import qualified
from engine.model.workflows.workflow import jobs_run_by

_STEP_TYPES: Final = ("job", "sub_workflow")


def jobs_used_by(spec: JobSpec) -> frozenset[str]:
    """Return the jobs that a job depends on or runs as workflow steps."""
    return jobs_run_by(spec).union(spec.depends_on)


def job_started_by(resource: Resource) -> str:
    """Return the job that a trigger starts, or "" for other kinds of resources."""
    if resource.kind != "trigger":
        return ""
    return _qualified(resource.body.get("job"), resource.namespace)


def deletion_order(jobs: Iterable[Job]) -> list[Job]:
    """Sort jobs so that each comes before the jobs that it refers to."""
    by_name = {f"{job.namespace}/{job.name}": job for job in jobs}
    uses = {name: jobs_used_by(job.spec) - {name} for name, job in by_name.items()}
    users = [name for name in reversed(sort_by_dependencies(uses)[0]) if uses[name]]
    return [by_name[name] for name in (*users, *(name for name in uses if not uses[name]))]


def creation_order(documents: Sequence[Mapping[str, Any]]) -> list[int]:
    """Return the indexes of job and workflow documents, with referenced ones first.

    The documents need not be valid, and duplicates are retained.

    >>> steps = {"a": {"type": "job", "config": {"job": "load"}}}
    >>> creation_order([{"name": "nightly", "nodes": steps}, {"name": "load"}])
    [1, 0]
    """
    indexes: dict[str, list[int]] = {}
    uses: dict[str, frozenset[str]] = {}
    for index, document in enumerate(documents):
        namespace, name = str(document.get("namespace") or "default"), str(document.get("name"))
        workflow = _mapping(_mapping(document.get("dispatch")).get("workflow")) or document
        used = _step_references(workflow, namespace).union(_upstream_names(document, namespace))
        full_name = f"{namespace}/{name}"
        indexes.setdefault(full_name, []).append(index)
        uses[full_name] = used - {full_name}
    return [index for name in sort_by_dependencies(uses)[0] for index in indexes[name]]


def _upstream_names(document: Mapping[str, Any], namespace: str) -> tuple[str, ...]:
    for name in (FIELD, *DEPENDENCY_ALIASES):
        if written := document.get(name):
            with suppress(InvalidDocument):  # it is reported when the job is read
                return qualified(Problems().read(Dependencies, written).depends_on, namespace)
    return ()


def _step_references(workflow: Mapping[str, Any], namespace: str) -> frozenset[str]:
    nodes = map(_mapping, _mapping(workflow.get("nodes")).values())
    configs = (_mapping(node.get("config")) for node in nodes if node.get("type") in _STEP_TYPES)
    return frozenset(
        _qualified(config.get("job") or config.get("workflow"), namespace) for config in configs
    )


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}


def _qualified(name: object, namespace: str) -> str:
    return str(name) if "/" in str(name) else f"{namespace}/{name}"
