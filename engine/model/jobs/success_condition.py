"""A job's `success_condition`: a CEL expression that decides whether a response is a success."""

from __future__ import annotations

import json
import re
from http import HTTPStatus
from typing import Any, Final

import msgspec

from engine.model.expressions.errors import CelUnavailable, ExpressionError
from engine.model.expressions.expression import Work, check, evaluate, referenced_paths
from engine.model.jobs.job import HEARTBEAT, WORKFLOW, JobSpec
from engine.model.runs.execution import WholeResponse
from engine.model.validation.reader import Reader, one_of
from engine.model.workflows.step_output import output_text

FIELD: Final = "success_condition"
_NAMES: Final = ("response",)
_RESPONSE_FIELDS: Final = ("status", "headers", "body", "json")
_STRING: Final = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\"""")
_WITHOUT_RESPONSE: Final = (
    *("kafka", "mqtt", "rabbitmq", "redis", "cloudrun"),
    *("notification", "report", HEARTBEAT, WORKFLOW),
)


def has_response(protocol: str) -> bool:
    """Return whether a protocol's targets can respond with more than an acknowledgement."""
    return protocol not in _WITHOUT_RESPONSE


def check_condition(spec: JobSpec, reader: Reader) -> None:
    """Report the problems of a job's success condition to the reader of its document."""
    if not has_response(spec.protocol):
        hint = "set it on a step" if spec.is_workflow else "remove it"
        reader.add_problem(FIELD, f"a {spec.protocol} job has no response to check", hint)
    if spec.target and spec.protocol == "nats" and spec.target.options.get("delivery") != "request":
        reader.add_problem(FIELD, "a published message has no response", "set delivery to request")
    try:
        check(spec.success_condition, _NAMES)
    except ExpressionError as error:
        reader.add_problem(FIELD, str(error), "a CEL expression, such as response.json.ok")
    for name in sorted(_used_fields(spec.success_condition).difference(_RESPONSE_FIELDS)):
        reader.add_problem(FIELD, f"a response has no {name}", one_of(name, _RESPONSE_FIELDS))


def condition_error(spec: JobSpec, status: int, response: WholeResponse) -> str:
    """Return why a response does not meet its job's success condition, or "" if it does."""
    condition = spec.success_condition
    if spec.calls_a_url:
        status = status or HTTPStatus.OK.value  # a callback has no status of its own
    content, missing = _content(response, _used_fields(condition))
    if missing:
        return f"the success condition cannot be evaluated: the response {missing}"
    variables = {"response": {"status": status, "headers": response.headers, **content}}
    try:
        with Work(spec.namespace):
            value = evaluate(condition, variables, _NAMES)
    except (ExpressionError, CelUnavailable) as error:
        note = "; the response is not JSON" if content.get("json", "") is None else ""
        return f"the success condition cannot be evaluated: {error}{note}"
    if not isinstance(value, bool):
        return f"the success condition must be true or false, but is {json.dumps(value):.60}"
    return "" if value else f"the success condition is false: {condition}"


def _used_fields(condition: str) -> set[str]:
    """Return the fields of `response` that a condition may read."""
    paths = referenced_paths(_STRING.sub("_", condition), _NAMES)
    return {str(name) for path in paths for name in path[1:2] or _RESPONSE_FIELDS}


def _content(response: WholeResponse, used: set[str]) -> tuple[dict[str, Any], str]:
    """Return the used ones of `body` and `json`, and the reason if they are unavailable."""
    if used.isdisjoint(("body", "json")):
        return {}, ""
    body, missing = output_text(response.output) if response.output else (response.body, "")
    if missing or "json" not in used:
        return {"body": body}, missing
    try:
        return {"body": body, "json": msgspec.json.decode(body.removeprefix("\ufeff"))}, ""
    except (msgspec.DecodeError, RecursionError):
        return {"body": body, "json": None}, ""
