"""Parses a user's request overrides for replaying a run, validating them like a job.

A replay therefore cannot send anything that a job could not. A secret that is shown as `***` and
submitted unchanged keeps its stored value.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import revealed_body
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.runs.change import FIELDS, REQUEST_FIELDS, job_with_change
from engine.model.runs.execution import Change
from engine.model.runs.target_change import parse_target_change
from engine.model.validation.request_checks import (
    malformed_references,
    mistaken_credentials,
    repeated_headers,
)

_HINT: Final = 'e.g. {"body": "{}"}; any of ' + ", ".join(FIELDS)


def parse_change(document: Any, job: Job) -> Change:
    """Parse and validate a replay's request overrides. `***` keeps the job's stored secret.

    Args:
        document: any of url, method, headers (the whole set), body, and timeout ("30s"). For
            protocols other than HTTP, see `parse_target_change`.
        job: the job that is run again.

    Raises:
        InvalidDocument: one problem for each error, with a field path that starts with `change`.
    """
    if any(placeholder in str(document) for placeholder in job.spec.sealed):
        # Unlike `***`, it would take the credential to any server.
        raise InvalidDocument([Problem("change", "has an encrypted credential", "write ***")])
    change = _read_change(document, job)
    changed = job_with_change(job, change).spec
    stored = {*malformed_references(job.spec), *repeated_headers(job.spec)}
    problems = [
        replace(problem, field=f"change.{problem.field}")
        for problem in (
            *malformed_references(changed),
            *repeated_headers(changed),
            *mistaken_credentials(changed.webhook, job.spec.webhook),
        )
        if problem not in stored
    ]
    InvalidDocument.raise_if_any(problems)
    return change


def _read_change(document: Any, job: Job) -> Change:
    if not isinstance(document, Mapping):
        raise InvalidDocument(
            [Problem("change", "the change to the run's request is not an object", _HINT)]
        )
    if job.spec.is_workflow:
        reason, hint = (
            "is not supported for a workflow",
            "to use other inputs, run chronosctl workflow resume",
        )
        raise InvalidDocument([Problem("change", reason, hint)])
    if job.spec.target is not None and not job.spec.runs_elsewhere:
        return parse_target_change(document, job)
    problems = [
        Problem(f"change.{str(name)[:60]}", "is not a known field", "one of " + ", ".join(FIELDS))
        for name in document
        if name not in FIELDS
    ]
    problems += [
        Problem(f"change.{name}", "the value is null", "leave it out to keep the job's value")
        for name in FIELDS
        if name in document and document[name] is None
    ]
    if not job.spec.calls_a_url:
        reason, hint = (
            "cannot be changed because the job does not call a URL",
            "only the timeout can be changed",
        )
        problems += [
            Problem(f"change.{name}", reason, hint) for name in REQUEST_FIELDS if name in document
        ]
    if not document:
        problems.append(
            Problem("change", "the change is empty; set at least one field of the request", _HINT)
        )
    InvalidDocument.raise_if_any(problems)
    checked = _validated_job(document, job)
    webhook = checked.spec.webhook
    body, missing = revealed_body(webhook.body, job.spec.webhook.body)
    if "body" in document and missing:
        reason = f"has a redacted {missing[0]}, and nothing is stored for it"
        raise InvalidDocument([Problem("change.body", reason, "the real value instead of ***")])
    return Change(
        url=webhook.url if "url" in document else None,
        method=webhook.method if "method" in document else None,
        headers=dict(webhook.headers) if "headers" in document else None,
        body=body if "body" in document else None,
        timeout_us=checked.spec.timeout_us if "timeout" in document else None,
    )


def _validated_job(document: Mapping[str, Any], job: Job) -> Job:
    """Apply a replay's request overrides to the job's document, and validate the result."""
    merged_document = job_document(job)
    if job.spec.calls_a_url:
        merged_document["webhook"] |= {
            name: document[name] for name in REQUEST_FIELDS if name in document
        }
    if "timeout" in document:
        merged_document["timeout"] = document["timeout"]
    try:
        spec, _ = parse_job(merged_document, job)
    except InvalidDocument as error:
        raise InvalidDocument(
            [
                replace(problem, field=f"change.{problem.field.removeprefix('webhook.')}")
                for problem in error.problems
            ]
        ) from None
    return structs.replace(job, spec=spec)
