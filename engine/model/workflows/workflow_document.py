"""Workflow documents: job documents with the workflow's steps at the top level.

The requests of inline steps are parsed and validated in the same way as those of jobs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Final

from msgspec import structs
from pydantic import ValidationError

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.literal_secrets import secret_fields
from engine.model.credentials.redaction import is_sensitive
from engine.model.credentials.references import SECRETS
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import check, expressions_in
from engine.model.jobs.job import (
    COMMAND,
    HEARTBEAT,
    WORKFLOW,
    Concurrency,
    Document,
    Guarantee,
    JobSpec,
    Target,
)
from engine.model.jobs.target_fields import TYPES
from engine.model.runs.inputs import MARK, expression_problems, has_run_facts
from engine.model.runs.report import name_problem
from engine.model.targets.workflow import CONFIGS, Node, WorkflowSteps
from engine.model.validation.checked import problems_of
from engine.model.validation.hints import one_of
from engine.model.validation.texts import texts_in
from engine.timing.parse import MANUALLY

KIND: Final = "workflow"
FIELDS: Final = tuple(WorkflowSteps.model_fields)
"""The fields that a workflow document has at the top level, and a job has in its options."""
SCRIPT: Final = "script"
STEP_JOB_FIELDS: Final = (
    "timeout",
    "retry_policy",
    "guarantee",
    "semaphores",
    "on_full",
    "success_condition",
    "metrics",
)
_NON_STEP_PROTOCOLS: Final = ("report", HEARTBEAT, WORKFLOW)
"""Protocols that a step cannot use directly. It can run a job that uses them."""
STEPS: Final = (
    *CONFIGS,
    SCRIPT,
    *(protocol for protocol in TYPES if protocol not in _NON_STEP_PROTOCOLS),
)
type ReadJob = Callable[[Document], JobSpec]


def as_job(document: Mapping[str, Any]) -> Document:
    """Convert a workflow document to the equivalent job document.

    >>> as_job({"kind": "workflow", "name": "a", "nodes": {}})["dispatch"]
    {'type': 'workflow', 'workflow': {'nodes': {}}}
    """
    document = with_inputs_list(document)
    workflow_fields = {name: document[name] for name in FIELDS if name in document}
    job_fields = {name: value for name, value in document.items() if name not in (*FIELDS, "kind")}
    if isinstance(workflow_fields.get("inputs"), list):  # declarations, as for any job
        job_fields["inputs"] = workflow_fields.pop("inputs")
    if not workflow_fields and "dispatch" in job_fields:
        return job_fields
    return {
        "schedule": MANUALLY,
        **job_fields,
        "dispatch": {"type": WORKFLOW, WORKFLOW: workflow_fields},
    }


def with_inputs_list(document: Mapping[str, Any]) -> Document:
    """Move the `declared_inputs` of a workflow that was read from the API to `inputs`."""
    fields = dict(document)
    if "declared_inputs" in fields:
        declared = fields.pop("declared_inputs")
        fields["inputs"] = fields.get("inputs") or declared
    return fields


def as_workflow(document: Mapping[str, Any]) -> Document:
    """Convert a workflow's job document to a workflow document."""
    job_fields = {name: value for name, value in document.items() if name != "dispatch"}
    declared = {"inputs": document["inputs"]} if "inputs" in document else {}
    return {"kind": KIND, **job_fields, **document["dispatch"][WORKFLOW], **declared}


@contextmanager
def workflow_field_paths() -> Iterator[None]:
    """Rewrite the field paths of validation errors from job to workflow document form."""
    try:
        yield
    except InvalidDocument as error:
        prefix = f"dispatch.{WORKFLOW}."
        raise InvalidDocument(
            replace(problem, field=problem.field.replace(prefix, "", 1))
            for problem in error.problems
        ) from None


def read_steps(workflow: JobSpec, target: Target, read: ReadJob) -> dict[str, JobSpec]:
    """Parse the requests of a workflow's inline steps.

    Args:
        workflow: the workflow's spec, without its steps.
        target: the workflow's target.
        read: the function that parses a job document.

    Raises:
        InvalidDocument: lists the problems of all steps, each with its field.
    """
    options = WorkflowSteps.model_validate(target.options)
    steps, problems = {}, [*_output_problems(options.outputs)]
    for name, node in options.nodes.items():
        try:
            if node.every_worker:
                _check_broadcast(node)
            if node.type in CONFIGS:
                _check_built_in_step(node)
            else:
                request = _read_inline_step(name, node, workflow, read)
                steps[name] = structs.replace(request, name=f"{workflow.name}.{name}")
        except InvalidDocument as error:
            prefix = f"nodes.{name}"
            problems += [
                replace(problem, field=f"{prefix}.{problem.field}") for problem in error.problems
            ]
    InvalidDocument.raise_if_any(problems)
    return steps


def _output_problems(outputs: Mapping[str, Any]) -> Iterator[Problem]:
    """Validate the names and expressions of a workflow's own outputs."""
    for name, written in outputs.items():
        field = f"outputs.{name[:70]}"
        if problem := name_problem(name):
            yield Problem(field, f"is not a valid name: {problem}", "choose another name")
        if isinstance(written, str) and written.startswith(("steps.", "steps[")):
            yield Problem(field, "would be literal text", "write an expression as ${{ ... }}")
        for _, text in texts_in(written):
            for expression in expressions_in(text):
                try:
                    check(expression)
                except ExpressionError as error:
                    yield Problem(field, str(error))


def _check_broadcast(node: Node) -> None:
    """Validate a workflow step that runs on every worker (`every_worker`)."""
    if node.type not in (SCRIPT, COMMAND):
        problem = Problem("every_worker", "this field applies only to script steps", "remove it")
    elif node.each:
        problem = Problem(
            "every_worker", "a step cannot have both every_worker and each", "remove one of them"
        )
    elif not node.config.get("labels"):
        problem = Problem(
            "config.labels", "worker labels are required with every_worker", "labels: {role: web}"
        )
    else:
        return
    raise InvalidDocument([problem])


def _check_built_in_step(node: Node) -> None:
    """Validate a step of a built-in type, which the cluster handles itself."""
    kind = CONFIGS[node.type]
    may_repeat = (
        node.type in ("job", "sub_workflow") and node.guarantee == Guarantee.AT_LEAST_ONCE.value
    )
    problems = [
        Problem(field, "this field applies only to steps that send a request", "leave it out")
        for field in STEP_JOB_FIELDS
        if getattr(node, field) and not (field == "guarantee" and may_repeat)
    ]
    try:
        kind.model_validate(node.config)
    except ValidationError as error:
        problems += problems_of(error, kind, "config")
    InvalidDocument.raise_if_any(problems)


def _read_inline_step(name: str, node: Node, workflow: JobSpec, read: ReadJob) -> JobSpec:
    """Parse an inline step as a job. It inherits `at_most_once` unless it sets a guarantee."""
    protocol = "command" if node.type == SCRIPT else node.type
    if protocol not in TYPES or protocol in _NON_STEP_PROTOCOLS:
        hint = one_of(node.type, STEPS)
        raise InvalidDocument([Problem("type", f"{node.type!r} is not a step type", hint)])
    settings = {field: getattr(node, field) for field in STEP_JOB_FIELDS if getattr(node, field)}
    if protocol == COMMAND:  # a step waits for a slot, and has no fire time to miss
        settings["as_cron"] = False
    if node.semaphores:
        settings["semaphores"] = [*node.semaphores]
    if workflow.guarantee is Guarantee.AT_MOST_ONCE and "guarantee" not in settings:
        settings["guarantee"] = workflow.guarantee.value
    namespace = workflow.namespace
    dispatch = {"dispatch": {"type": protocol, protocol: node.config}}
    document = {"name": name.lstrip("_-") or "step", "namespace": namespace, "schedule": MANUALLY}
    try:
        spec = read(document | settings | dispatch)
    except InvalidDocument as error:
        # The user wrote the options under `config`, so the problems name that field.
        prefix = f"dispatch.{protocol}"
        raise InvalidDocument(
            replace(problem, field=problem.field.replace(prefix, "config", 1))
            for problem in error.problems
        ) from None
    spec = _with_auth_as_header(spec)
    problems = [
        replace(problem, field=f"config.{problem.field}")
        for problem in expression_problems(spec, is_step=True)
    ]
    problems += [
        Problem(
            f"config.{field}",
            "the field holds a secret in plain text",
            "store it separately, and write ${secret:NAME}",
        )
        for field in secret_fields(spec)
    ]
    InvalidDocument.raise_if_any(problems)
    # The workflow's own concurrency policy decides whether its runs overlap.
    return structs.replace(spec, concurrency=Concurrency.ALLOW, has_expressions=has_run_facts(spec))


def _with_auth_as_header(spec: JobSpec) -> JobSpec:
    """Move a credential with an expression to its header, where it is evaluated and redacted."""
    auth, headers = spec.webhook.auth, spec.webhook.headers
    secrets = [value for name in SECRETS if (value := getattr(auth, name, ""))]
    if auth is None or not any(MARK in secret for secret in secrets):
        return spec
    name, value = auth.header, auth.api_key
    if auth.type == "bearer":
        name, value = "Authorization", f"Bearer {auth.token}"
    is_ambiguous = len(secrets) > 1 or name.lower() in map(str.lower, headers)
    if auth.type == "basic" or is_ambiguous or not is_sensitive(name):
        reason = "these credentials cannot contain an expression"
        hint = "use a single bearer token, or an API key in a header such as X-API-Key"
        raise InvalidDocument([Problem("config.auth", reason, hint)])
    webhook = structs.replace(spec.webhook, auth=None, headers={**headers, name: value})
    return structs.replace(spec, webhook=webhook)
