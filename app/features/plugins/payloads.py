"""The JSON input of plugin hooks, and the output that they may return."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec
from msgspec import UNSET, structs

from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Request, TargetRejection
from engine.dispatch.http.cloudevents import sent_body
from engine.dispatch.http.recording import succeeded
from engine.dispatch.response_capture import LOG_PROTOCOLS, OVER_LIMIT, step_output, text_response
from engine.model.credentials.redaction import redacted_headers
from engine.model.jobs.fields import READ_ONLY
from engine.model.jobs.job import Document, Job, JobSpec, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.runs.change import job_with_change
from engine.model.runs.change_document import parse_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, WholeResponse
from engine.model.runs.http_errors import status_error
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, SERVER_OPTIONS
from engine.model.workflows.step_output import output_text, unavailable
from engine.state.messages.executions import ExecutionEnded

encode = msgspec.json.Encoder().encode


class ValidationProblem(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A problem that a plugin's `validate` hook found in a job definition."""

    field: str
    reason: str
    hint: str = ""


class ResponseVerdict(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A plugin's verdict on a target's response, which overrides the attempt's result.

    A non-empty `error` fails the attempt, and "" makes it succeed. If `retry` is false, a failed
    attempt is not retried.
    """

    status: int | None = None
    body: str | None = None
    error: str | None = None
    retry: bool = True


class HookOutput(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """All fields that a plugin can return. Each hook uses only those that apply to it."""

    problems: tuple[ValidationProblem, ...] = ()
    refuse: str = ""
    request: dict[str, Any] | None = None
    answer: ResponseVerdict | None = None
    count: dict[str, float] = {}  # msgspec copies this default for each instance
    gauge: dict[str, float] = {}


_output_decoder = msgspec.json.Decoder(HookOutput)
EMPTY_OUTPUT = HookOutput()


def read(answer: bytes) -> HookOutput:
    """Parse the output of a plugin hook. Empty output is valid.

    Raises:
        ValueError: the output is not in the expected format.
    """
    try:
        return _output_decoder.decode(answer) if answer else EMPTY_OUTPUT
    except RecursionError:
        raise ValueError("the JSON that the plugin returned is nested too deeply") from None


def of_document(spec: JobSpec, *, enabled: bool) -> Document:
    """Return the input of the `validate` hook for a job that is being saved."""
    document = job_document(unsaved_job(spec, enabled=enabled))
    return {"job": {name: value for name, value in document.items() if name not in READ_ONLY}}


def of_run(execution: Execution, job: Job) -> Document:
    """Return the job and run details that every plugin hook about a run receives."""
    spec = job.spec
    return {
        "job": {"name": spec.name, "namespace": spec.namespace, "tags": spec.tags},
        "run": {
            "id": execution.id,
            "attempt": execution.attempt,
            "trigger": str(execution.trigger),
            "scheduled_at": rfc3339(execution.scheduled_us),
        },
    }


def of_request(job: Job) -> Document:
    """Return a job's request as plugins see it. Secret references are resolved later."""
    spec, target = job.spec, job.spec.target
    if target is None:
        webhook = spec.webhook
        return {
            "url": webhook.url,
            "method": webhook.method,
            "headers": webhook.headers,
            "body": webhook.body,
        }
    options = {name: value for name, value in target.options.items() if name not in SERVER_OPTIONS}
    top_level: Document = {name: options.pop(name) for name in HTTP_LIKE_OPTIONS if name in options}
    return {"url": target.address, "method": target.method, **top_level, "options": options}


def with_request(request: Request, changes: Mapping[str, Any]) -> Request:
    """Apply a plugin's changes to a request. Headers are merged, and null removes one.

    Raises:
        InvalidDocument: the changed request is not valid for a job.
    """
    job = request.job
    if (headers := changes.get("headers")) is not None:
        merged = of_request(job).get("headers") or {}
        by_lower_name = {name.lower(): name for name in merged}
        for name, value in headers.items():
            merged = {
                key: text for key, text in merged.items() if key != by_lower_name.get(name.lower())
            }
            if value is not None:
                merged[name] = value
        changes = {**changes, "headers": merged}
    change = parse_change(changes, job)
    return structs.replace(request, job=job_with_change(job, change))


def of_envelope(request: Request, changed: Request) -> Document | None:
    """Return a request with its structured CloudEvent as the body, if a plugin may have signed it.

    That is so if the plugin changed the headers, but not the body.
    """
    before, after = of_request(request.job), of_request(changed.job)
    body = before.get("body", "")
    if after.get("body", "") != body or after.get("headers") == before.get("headers"):
        return None
    envelope = sent_body(changed)
    return None if envelope in (None, body) else before | {"body": envelope}


def of_answer(job: Job, result: AttemptResult, prefix_max: int) -> tuple[Document | None, Document]:
    """Return a response as plugins see it: whole, unless that is unavailable, and truncated."""
    whole = result.whole or text_response(result.response)
    output, missing = output_text(whole.output)
    prefix = {
        "status": result.status_code,
        "body": result.response[:prefix_max],
        "error": result.error,
        "took_ms": (result.finished_us - result.started_us) // 1000,
        "headers": redacted_headers(whole.headers),
        "truncated": True,
    }
    # A log includes standard error. If it is shorter than standard output, it was cut.
    is_cut = job.spec.protocol in LOG_PROTOCOLS and len(output) > len(whole.body)
    answer = prefix | {"body": output if is_cut else whole.body, "truncated": False}
    if whole.output:
        answer["output"] = output
    return None if missing else answer, prefix


def is_over_limit(result: AttemptResult) -> bool:
    """Return whether a target's response was too large to be captured."""
    return isinstance(result.whole, WholeResponse) and result.whole.output == OVER_LIMIT


def with_answer(
    job: Job,
    result: AttemptResult,
    verdict: ResponseVerdict,
    plugin: str,
    *,
    truncated: bool = False,
) -> AttemptResult:
    """Apply a plugin's verdict to an attempt's result.

    A changed status is checked against the job's success codes. A failure that the plugin reports
    does not count against the target, which did respond.
    """
    status = result.status_code if verdict.status is None else verdict.status
    error = verdict.error
    if error is None and verdict.status is not None and job.spec.target is None:
        error = "" if succeeded(status, job.spec.webhook.success_codes) else status_error(status)
    fields: dict[str, Any] = structs.asdict(result) | {"status_code": status}
    if verdict.body is not None:
        whole = text_response(verdict.body, headers=result.whole.headers if result.whole else None)
        if truncated:  # later readers must not take an edited prefix for the whole response
            cut = unavailable(f"was truncated for the plugin {plugin}, which replaced it")
            whole = structs.replace(whole, output=OVER_LIMIT if is_over_limit(result) else cut)
        fields |= {"response": verdict.body, "whole": whole}
        if result.output is not UNSET:
            fields["output"] = step_output(whole)
    if error is None:
        return structs.replace(result, **fields)
    if not error:
        return structs.replace(result, **fields | {"outcome": AttemptOutcome.SUCCESS, "error": ""})
    fields |= {
        "outcome": AttemptOutcome.FAILED,
        "error": f"{error} (reported by the plugin {plugin})",
    }
    again_us = (result.retry_after_us or 0) if verdict.retry else None
    fields["retry_after_us"] = again_us
    return TargetRejection(**fields)


def of_end(event: ExecutionEnded) -> Document:
    """Return the input of the `after` hook for a finished run."""
    execution, result = event.execution, event.result
    document = of_run(execution, event.job)
    document["run"] |= {
        "status": str(event.status),
        "error": (result.error if result else "") or event.reason,
        "took_ms": (event.completed_us - execution.started_us) // 1000
        if execution.started_us
        else 0,
    }
    return document


def reason_of(error: Exception) -> str:
    """Describe in one line why a plugin's output cannot be used."""
    if isinstance(error, InvalidDocument):
        return "; ".join(str(problem) for problem in error.problems)
    return str(error)
