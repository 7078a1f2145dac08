"""Writes a stored job as a document, in the order of `fields.JobDocument`."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from typing import Final

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.expressions.expression import expressions_in, is_path
from engine.model.jobs.code import code_document
from engine.model.jobs.declared_inputs import input_document
from engine.model.jobs.defaults import retry_policy_document
from engine.model.jobs.dependencies import (
    FIELD,
    dependencies_document,
)
from engine.model.jobs.fields import BLANK_SPEC, STORED_FIELDS
from engine.model.jobs.job import (
    COMMAND,
    Document,
    Job,
    JobSpec,
)
from engine.model.jobs.region_config import region_config_document
from engine.model.jobs.target_document import target_document
from engine.model.validation.texts import texts_in


def _target_with_expressions(spec: JobSpec) -> Document:
    """Return a job's target. A credential that is only an expression is not redacted."""
    from engine.model.credentials.literal_secrets import secret_fields  # few jobs need it

    document = target_document(spec)
    if webhook := document.get("webhook"):
        for name in {"url", "headers"}.difference(secret_fields(spec)):
            written = getattr(spec.webhook, name)
            # Any other expression could contain a literal secret.
            if all(
                is_path(found) for _, text in texts_in(written) for found in expressions_in(text)
            ):
                webhook[name] = copy(written)
    return document


def _metrics_section(spec: JobSpec) -> Document:
    if not (spec.metrics or spec.goals):
        return {}
    from engine.model.jobs.metrics import metrics_document  # few jobs have any

    return {"metrics": metrics_document(spec)}


_SECTIONS: Final[dict[str, Callable[[JobSpec], Document]]] = {
    "inherits_covers": lambda spec: (
        {"inherits_covers": True} if spec.inherits_covers and spec.covers else {}
    ),
    "code": lambda spec: {"code": code_document(spec.code)} if spec.code else {},
    "webhook": lambda spec: (
        _target_with_expressions(spec) if spec.has_expressions else target_document(spec)
    ),
    "retry_policy": lambda spec: {"retry_policy": retry_policy_document(spec.retry_policy)},
    "tags": lambda spec: {"tags": dict(spec.tags)},
    "semaphores": lambda spec: {
        "semaphores": [name.removeprefix(f"{spec.namespace}/") for name in spec.semaphores]
    },
    "inputs": lambda spec: {"inputs": [*map(input_document, spec.inputs)]} if spec.inputs else {},
    "metrics": _metrics_section,
    "as_cron": lambda spec: (
        {"as_cron": spec.as_cron} if spec.as_cron or spec.protocol == COMMAND else {}
    ),
    FIELD: lambda spec: {FIELD: dependencies_document(spec.dependencies, spec.namespace)},
    "region_config": lambda spec: {"region_config": region_config_document(spec.region_config)},
}
"""Writes each field that is more than its stored value."""
_WRITERS: Final = tuple(
    (*field, getattr(BLANK_SPEC, field.attribute), _SECTIONS.get(field.key))
    for field in STORED_FIELDS
)


def job_document(
    job: Job, *, next_us: Instant | None = None, last_us: Instant | None = None
) -> Document:
    """Return a job for the API: durations as text, times in RFC 3339, secrets as `"***"`."""
    spec = job.spec
    document: Document = {"id": job.id}
    for key, attribute, is_always_shown, write, default, section in _WRITERS:
        if section:
            document |= section(spec)
        elif (value := getattr(spec, attribute)) != default or is_always_shown:
            document[key] = write(value) if write and value is not None else value
    document |= {
        "enabled": job.enabled,
        "version": job.version,
        "created_at": rfc3339(job.created_at),
        "updated_at": rfc3339(job.updated_at),
        "updated_by": job.updated_by,
        "next_run": rfc3339(next_us),
        "last_run": rfc3339(last_us),
    }
    return document


def omitted_defaults() -> Document:
    """Return the defaults of the plain fields that a job's document has only if they are set."""
    return {
        key: write(default) if write and default is not None else default
        for key, _, is_always_shown, write, default, section in _WRITERS
        if not (is_always_shown or section)
    }
