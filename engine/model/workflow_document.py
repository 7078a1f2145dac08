"""Workflows as people write them: a job's document whose steps stand at the top.

The requests of a workflow's own steps are read as those of jobs are, and so with the same checks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Final, TypeAlias

from msgspec import structs
from pydantic import ValidationError

from engine.core.errors import InvalidDocument, Problem
from engine.model.asked import shown_options
from engine.model.checked import problem_of
from engine.model.inputs import misplaced
from engine.model.job import (
    COMMAND,
    HEARTBEAT,
    WORKFLOW,
    Concurrency,
    Document,
    Guarantee,
    JobSpec,
    Target,
)
from engine.model.reader import one_of
from engine.model.redaction import HIDDEN
from engine.model.target_document import TYPES, webhook_document
from engine.model.targets.workflow import CONFIGS, Node, WorkflowSteps
from engine.timing.parse import MANUALLY

KIND: Final = "workflow"
FIELDS: Final = tuple(WorkflowSteps.model_fields)
"""What stands at the top of a workflow's document, and in the options of a job."""
SCRIPT: Final = "script"
OF_JOBS: Final = ("timeout", "retry_policy", "guarantee", "semaphores", "on_full")
_NO_STEPS: Final = ("report", HEARTBEAT, WORKFLOW)
"""What a job can do, and a step cannot; it can run such a job."""
STEPS: Final = (*CONFIGS, SCRIPT, *(one for one in TYPES if one not in _NO_STEPS))
ReadJob: TypeAlias = Callable[[Document], JobSpec]


def as_job(document: Mapping[str, Any]) -> Document:
    """The job's document that a workflow's document stands for.

    >>> as_job({"kind": "workflow", "name": "a", "nodes": {}})["dispatch"]
    {'type': 'workflow', 'workflow': {'nodes': {}}}
    """
    own = {name: document[name] for name in FIELDS if name in document}
    rest = {name: value for name, value in document.items() if name not in (*FIELDS, "kind")}
    if not own and "dispatch" in rest:
        return rest
    return {"schedule": MANUALLY, **rest, "dispatch": {"type": WORKFLOW, WORKFLOW: own}}


def as_workflow(document: Mapping[str, Any]) -> Document:
    """The document of a workflow, of that of its job."""
    rest = {name: value for name, value in document.items() if name != "dispatch"}
    return {"kind": KIND, **rest, **document["dispatch"][WORKFLOW]}


@contextmanager
def own_fields() -> Iterator[None]:
    """Faults name the fields as they stand in a workflow's document, and not in its job's."""
    try:
        yield
    except InvalidDocument as error:
        place = f"dispatch.{WORKFLOW}."
        raise InvalidDocument(
            replace(one, field=one.field.replace(place, "", 1)) for one in error.problems
        ) from None


def read_steps(workflow: JobSpec, target: Target, read: ReadJob) -> dict[str, JobSpec]:
    """The requests of a workflow's own steps.

    Args:
        workflow: without its steps.
        target: that of the workflow.
        read: reads a job's document.

    Raises:
        InvalidDocument: the faults of all steps, each with its field.
    """
    nodes = WorkflowSteps.model_validate(target.options).nodes
    steps, problems = {}, []
    for name, node in nodes.items():
        try:
            if node.every_worker:
                _check_broadcast(node)
            if node.type in CONFIGS:
                _check_own(node)
            else:
                request = _request(name, node, workflow, read)
                steps[name] = structs.replace(request, name=f"{workflow.name}.{name}")
        except InvalidDocument as error:
            place = f"nodes.{name}"
            problems += [replace(one, field=f"{place}.{one.field}") for one in error.problems]
    if problems:
        raise InvalidDocument(problems)
    return steps


def _check_broadcast(node: Node) -> None:
    """Check a step with `every_worker`."""
    if node.type not in (SCRIPT, COMMAND):
        problem = Problem("every_worker", "applies only to script steps", "remove it")
    elif node.each:
        problem = Problem("every_worker", "cannot be combined with each", "remove either")
    elif not node.config.get("labels"):
        problem = Problem("config.labels", "are required with every_worker", "labels: {role: web}")
    else:
        return
    raise InvalidDocument([problem])


def _check_own(node: Node) -> None:
    """Check a step that is the cluster's own."""
    kind = CONFIGS[node.type]
    problems = [
        Problem(field, "is for steps that send something", "leave it out")
        for field in OF_JOBS
        if getattr(node, field)
    ]
    try:
        kind.model_validate(node.config)
    except ValidationError as error:
        problems += [problem_of(fault, kind, "config") for fault in error.errors()]
    if problems:
        raise InvalidDocument(problems)


def _request(name: str, node: Node, workflow: JobSpec, read: ReadJob) -> JobSpec:
    """The job that a step is by itself. It inherits `at_most_once` unless it sets a guarantee."""
    protocol = "command" if node.type == SCRIPT else node.type
    if protocol not in TYPES or protocol in _NO_STEPS:
        hint = one_of(node.type, STEPS)
        raise InvalidDocument([Problem("type", f"{node.type!r} is no type of step", hint)])
    given = {field: getattr(node, field) for field in OF_JOBS if getattr(node, field)}
    if node.semaphores:
        given["semaphores"] = [*node.semaphores]
    if workflow.guarantee is Guarantee.AT_MOST_ONCE:
        given.setdefault("guarantee", workflow.guarantee.value)
    namespace = workflow.namespace
    what = {"dispatch": {"type": protocol, protocol: node.config}}
    document = {"name": name.lstrip("_-") or "step", "namespace": namespace, "schedule": MANUALLY}
    try:
        spec = read(document | given | what)
    except InvalidDocument as error:
        place = f"dispatch.{protocol}"
        raise InvalidDocument(
            replace(one, field=one.field.replace(place, "config", 1)) for one in error.problems
        ) from None
    problems = [replace(one, field=f"config.{one.field}") for one in misplaced(spec)]
    problems += [
        Problem(f"config.{field}", "holds a secret", "keep it apart, and write ${secret:NAME}")
        for field in secret_fields(spec)
    ]
    if problems:
        raise InvalidDocument(problems)
    return structs.replace(spec, concurrency=Concurrency.ALLOW)


def _without_key(options: Mapping[str, Any]) -> Document:
    return {name: value for name, value in options.items() if name != "key"}


def secret_fields(spec: JobSpec) -> Iterator[str]:
    """The fields of a request that contain a literal secret. An HTTP body is not inspected."""
    if spec.target is not None:
        # The key of a Kafka message, a Redis key and a SQL parameter `key` are not credentials.
        options = _without_key(spec.target.options)
        if spec.protocol == "sql":
            options["parameters"] = _without_key(options.get("parameters", {}))
        shown = shown_options(options)
        yield from (name for name, value in options.items() if shown[name] != value)
        return
    for name, value in webhook_document(spec.webhook).items():
        if name != "body" and HIDDEN in str(value):
            yield name
