"""The JSON input of plugin hooks, and the output that they may return."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec
from msgspec import UNSET, structs

from app.features.plugins.protocol import ANSWER, INPUT_BYTES_MAX
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Request, TargetRejection
from engine.dispatch.http.cloudevents import encoded_job, is_envelope
from engine.dispatch.http.recording import succeeded
from engine.dispatch.response_capture import LOG_PROTOCOLS, step_output, text_response
from engine.model.credentials.redaction import redacted_headers
from engine.model.jobs.document import READ_ONLY, job_document
from engine.model.jobs.job import Document, Job, JobSpec, unsaved_job
from engine.model.runs.change import job_with_change
from engine.model.runs.change_document import parse_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, SERVER_OPTIONS
from engine.model.workflows.step_output import output_text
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
    job, seen = request.job, encoded_job(request)
    if seen is not job and is_envelope(changes.get("body")):
        job = seen  # any other body is the event's data, and is encoded when it is sent
    if (headers := changes.get("headers")) is not None:
        merged = of_request(job).get("headers") or {}
        by_lower_name = {name.lower(): name for name in merged}
        seen_headers = of_request(seen).get("headers") or {}
        for name, value in headers.items():
            if value is not None and seen_headers.get(name) == value:
                continue
            merged = {
                key: text for key, text in merged.items() if key != by_lower_name.get(name.lower())
            }
            if value is not None:
                merged[name] = value
        changes = {**changes, "headers": merged}
    change = parse_change(changes, job)
    return structs.replace(request, job=job_with_change(job, change))


def of_answer(job: Job, result: AttemptResult) -> tuple[Document, str]:
    """Return a target's whole response as plugins see it, and the reason if it is unavailable."""
    whole = result.whole or text_response(result.response)
    output, missing = output_text(whole.output)
    # A log includes standard error. If it is shorter than standard output, it was cut.
    is_cut = job.spec.protocol in LOG_PROTOCOLS and len(output) > len(whole.body)
    answer = {
        "status": result.status_code,
        "body": output if is_cut else whole.body,
        "error": result.error,
        "took_ms": (result.finished_us - result.started_us) // 1000,
        "headers": redacted_headers(whole.headers),
        **({"output": output} if whole.output else {}),
    }
    if len(encode(answer)) > INPUT_BYTES_MAX:
        missing = f"exceeds the limit of {INPUT_BYTES_MAX >> 20} MiB"
    return {ANSWER: answer}, missing


def with_answer(
    job: Job, result: AttemptResult, verdict: ResponseVerdict, plugin: str
) -> AttemptResult:
    """Apply a plugin's verdict to an attempt's result.

    A changed status is checked against the job's success codes. A failure that the plugin reports
    does not count against the target, which did respond.
    """
    status = result.status_code if verdict.status is None else verdict.status
    error = verdict.error
    if error is None and verdict.status is not None and job.spec.target is None:
        error = "" if succeeded(status, job.spec.webhook.success_codes) else f"HTTP {status}"
    fields = structs.asdict(result) | {"status_code": status}
    if verdict.body is not None:
        whole = text_response(verdict.body, headers=result.whole.headers if result.whole else None)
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
    return TargetRejection(**fields | {"retry_after_us": again_us})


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
