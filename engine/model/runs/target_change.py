"""Parses overrides for a single run of a job whose protocol is not HTTP.

The server can never be overridden, so a user who may rerun a job cannot send its secrets elsewhere.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import revealed_body, revealed_headers
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.runs.execution import Change
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, SERVER_OPTIONS
from engine.model.targets import PROTOCOLS, options_document
from engine.model.validation.hints import one_of

TIMEOUT: Final = "timeout"
OPTIONS: Final = "options"


def parse_target_change(document: Mapping[str, Any], job: Job) -> Change:
    """Validate a user's overrides for one run; `***` keeps the job's stored secret.

    Args:
        document: may contain `headers` and `body` if the protocol has them, `timeout`, and any
            other protocol options under `options`.
        job: the job that is run again.

    Raises:
        InvalidDocument: lists every problem, with field paths that start with `change`.
    """
    kind = job.spec.protocol
    if kind not in PROTOCOLS:
        reason = f"this node does not support the protocol {kind}"
        raise InvalidDocument(
            [Problem("change", reason, "send the request to a node that supports it")]
        )
    fields = [name for name in PROTOCOLS[kind].model_fields if name not in SERVER_OPTIONS]
    InvalidDocument.raise_if_any([*_field_problems(document, fields)])
    top_level = {name: document[name] for name in HTTP_LIKE_OPTIONS if name in document}
    overrides = top_level | document.get(OPTIONS, {})
    edited_job = job_document(job)
    edited_job["dispatch"][kind] |= overrides
    edited_job[TIMEOUT] = document.get(TIMEOUT, edited_job[TIMEOUT])
    try:
        spec, _ = parse_job(edited_job, job)
    except InvalidDocument as error:
        prefix = f"dispatch.{kind}."
        raise InvalidDocument(
            replace(problem, field=_change_field_path(problem.field.removeprefix(prefix)))
            for problem in error.problems
        ) from None
    assert job.spec.target is not None
    assert spec.target is not None
    stored, read = options_document(job.spec.target), options_document(spec.target)
    return Change(
        url=spec.url if spec.url != job.spec.url else None,
        options={name: _revealed(name, read[name], stored[name]) for name in overrides} or None,
        timeout_us=spec.timeout_us if TIMEOUT in document else None,
    )


def _change_field_path(name: str) -> str:
    """Return the field path of a protocol option in a run's request overrides."""
    is_own = name.partition(".")[0] in (*HTTP_LIKE_OPTIONS, TIMEOUT)
    return f"change.{name}" if is_own else f"change.{OPTIONS}.{name}"


def _field_problems(document: Mapping[str, Any], fields: list[str]) -> Iterator[Problem]:
    """Yield a problem for each request override that is unknown, not allowed or null."""
    top_level_fields = [*(name for name in HTTP_LIKE_OPTIONS if name in fields), OPTIONS, TIMEOUT]
    option_fields = [name for name in fields if name not in HTTP_LIKE_OPTIONS]
    options = document.get(OPTIONS, {})
    if not document:
        yield Problem(
            "change",
            "the change is empty; set at least one field of the request",
            one_of("", top_level_fields),
        )
    if not isinstance(options, Mapping):
        yield Problem(f"change.{OPTIONS}", "the value is not an object", one_of("", option_fields))
        options = {}
    parts = ("change", document, top_level_fields), (f"change.{OPTIONS}", options, option_fields)
    for prefix, values, names in parts:
        for name, value in values.items():
            field = f"{prefix}.{str(name)[:60]}"
            if name in SERVER_OPTIONS:
                yield Problem(field, "the server cannot be changed for one run", "edit the job")
            elif name not in names:
                yield Problem(field, "is not a known field", one_of(str(name), names))
            elif value is None:
                yield Problem(field, "the value is null", "leave it out to keep the job's value")


def _revealed(name: str, value: Any, stored: Any) -> Any:
    """Restore the redacted parts of an option from its stored value."""
    missing: list[str] = []
    if isinstance(value, str) and isinstance(stored, str):
        value, missing = revealed_body(value, stored)
    elif isinstance(value, dict) and isinstance(stored, dict):
        value, missing = revealed_headers(value, stored)
    if missing:
        reason = f"has a redacted {missing[0]}, and nothing is stored for it"
        raise InvalidDocument([Problem(_change_field_path(name), reason, "write the actual value")])
    return value
