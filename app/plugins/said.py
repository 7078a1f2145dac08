"""What hooks are given, and what they may answer: JSON, written without spaces."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec
from msgspec import UNSET, structs

from app.plugins.terms import ANSWER
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Answered, Request
from engine.dispatch.recording import succeeded
from engine.dispatch.step_outputs import replaced_output
from engine.model.asked import APART, PLACE
from engine.model.change import changed
from engine.model.change_document import parse_change
from engine.model.document import READ_ONLY, job_document
from engine.model.execution import AttemptOutcome, AttemptResult, Execution
from engine.model.job import Document, Job, JobSpec, unsaved
from engine.state.messages.executions import ExecutionEnded

encode = msgspec.json.Encoder().encode


class Wrong(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What is wrong with a document."""

    field: str
    reason: str
    hint: str = ""


class Judged(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An answer as it is to count; with an `error` its attempt has failed, with "" it has not.

    Without `retry` it is not tried again.
    """

    status: int | None = None
    body: str | None = None
    error: str | None = None
    retry: bool = True


class Told(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """All that a plugin can answer; each hook reads what is for it."""

    problems: tuple[Wrong, ...] = ()
    refuse: str = ""
    request: dict[str, Any] | None = None
    answer: Judged | None = None
    count: dict[str, float] = {}  # a struct's default, made anew for each
    gauge: dict[str, float] = {}


_told = msgspec.json.Decoder(Told)
NOTHING = Told()


def read(answer: bytes) -> Told:
    """What a hook answered; nothing is an answer, too.

    Raises:
        ValueError: it is none of ours.
    """
    try:
        return _told.decode(answer) if answer else NOTHING
    except RecursionError:
        raise ValueError("it is nested too deeply") from None


def of_document(spec: JobSpec, *, enabled: bool) -> Document:
    """A job that is written, as `validate` gets it."""
    whole = job_document(unsaved(spec, enabled=enabled))
    return {"job": {name: value for name, value in whole.items() if name not in READ_ONLY}}


def of_run(execution: Execution, job: Job) -> Document:
    """What each hook is told of a run."""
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
    """What is sent; secrets that a job only names are put in later."""
    spec, target = job.spec, job.spec.target
    if target is None:
        webhook = spec.webhook
        return {
            "url": webhook.url,
            "method": webhook.method,
            "headers": webhook.headers,
            "body": webhook.body,
        }
    options = {name: one for name, one in target.options.items() if name not in PLACE}
    own: Document = {name: options.pop(name) for name in APART if name in options}
    return {"url": target.address, "method": target.method, **own, "options": options}


def with_request(request: Request, said: Mapping[str, Any]) -> Request:
    """An attempt with what a plugin wants otherwise: headers are added, and null takes one away.

    Raises:
        InvalidDocument: no job could send that.
    """
    job = request.job
    if (headers := said.get("headers")) is not None:
        whole = of_request(job).get("headers") or {}
        known = {name.lower(): name for name in whole}
        for name, value in headers.items():
            whole = {one: text for one, text in whole.items() if one != known.get(name.lower())}
            if value is not None:
                whole[name] = value
        said = {**said, "headers": whole}
    change = parse_change(said, job)
    return structs.replace(request, job=changed(job, change))


def of_answer(result: AttemptResult) -> Document:
    """What came back, as far as it is kept."""
    return {
        ANSWER: {
            "status": result.status_code,
            "body": result.response,
            "error": result.error,
            "took_ms": (result.finished_us - result.started_us) // 1000,
        }
    }


def with_answer(job: Job, result: AttemptResult, said: Judged, plugin: str) -> AttemptResult:
    """A result as a plugin wants it to count: another status is judged by the job's codes.

    What it finds wrong says nothing of the target, which has answered.
    """
    status = result.status_code if said.status is None else said.status
    error = said.error
    if error is None and said.status is not None and job.spec.target is None:
        error = "" if succeeded(status, job.spec.webhook.success_codes) else f"HTTP {status}"
    known = structs.asdict(result) | {"status_code": status}
    if said.body is not None:
        known["response"] = said.body
        if result.output is not UNSET:
            known["output"] = replaced_output(result, said.body)
    if error is None:
        return structs.replace(result, **known)
    if not error:
        return structs.replace(result, **known | {"outcome": AttemptOutcome.SUCCESS, "error": ""})
    known |= {"outcome": AttemptOutcome.FAILED, "error": f"{error} (says the plugin {plugin})"}
    again_us = (result.retry_after_us or 0) if said.retry else None
    return Answered(**known | {"retry_after_us": again_us})


def of_end(event: ExecutionEnded) -> Document:
    """What `after` is told of a run that is over."""
    execution, result = event.execution, event.result
    whole = of_run(execution, event.job)
    whole["run"] |= {
        "status": str(event.status),
        "error": (result.error if result else "") or event.reason,
        "took_ms": (event.completed_us - execution.started_us) // 1000
        if execution.started_us
        else 0,
    }
    return whole


def reason_of(error: Exception) -> str:
    """Why an answer cannot be used, in one line."""
    if isinstance(error, InvalidDocument):
        return "; ".join(str(one) for one in error.problems)
    return str(error)
