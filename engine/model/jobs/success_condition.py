"""A job's `success_condition`: a CEL expression that decides whether a response is a success."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from functools import reduce
from http import HTTPStatus
from operator import getitem
from typing import Any, Final, cast

import msgspec

from engine.model.expressions.errors import CelUnavailable, ExpressionError
from engine.model.expressions.expression import Work, check, evaluate, referenced_paths
from engine.model.jobs.job import HEARTBEAT, WORKFLOW, JobSpec
from engine.model.runs.execution import WholeResponse
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.model.validation.document_model import Problems
from engine.model.validation.hints import one_of
from engine.model.workflows.step_output import output_text, typed_output

FIELD: Final = "success_condition"
FALSE_CONDITION: Final = "the success condition is false: "
"""How the error of an attempt that does not meet its success condition starts."""
RESPONSE_NAMES: Final = ("response",)
_NAMES: Final = (*RESPONSE_NAMES, "metrics", "outputs")
_RESPONSE_FIELDS: Final = ("status", "headers", "body", "json")
_STRING: Final = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\"""")
VALUES_SHOWN: Final = 5
_SHORT_TEXT: Final = re.compile(r"[\w .:-]{0,40}")
_WITHOUT_RESPONSE: Final = (
    *("kafka", "mqtt", "rabbitmq", "redis", "cloudrun"),
    *("notification", "report", HEARTBEAT, WORKFLOW),
)


def has_response(protocol: str) -> bool:
    """Return whether a protocol's targets can respond with more than an acknowledgement."""
    return protocol not in _WITHOUT_RESPONSE


def check_condition(spec: JobSpec, problems: Problems) -> None:
    """Report the problems of a job's success condition."""
    check_has_response(spec, FIELD, problems)
    check_expression(spec.success_condition, _NAMES, FIELD, problems, "response.json.ok")


def check_has_response(spec: JobSpec, field: str, problems: Problems) -> None:
    """Report a field that reads the response of a job that gets none."""
    if not has_response(spec.protocol):
        hint = "set it on a step" if spec.is_workflow else "remove it"
        problems.add(field, f"a {spec.protocol} job has no response to check", hint)
    if spec.target and spec.protocol == "nats" and spec.target.options.get("delivery") != "request":
        problems.add(field, "a published message has no response", "set delivery to request")


def check_expression(
    text: str, names: tuple[str, ...], field: str, problems: Problems, example: str
) -> None:
    """Report the problems of an expression over a response."""
    try:
        check(text, names)
    except ExpressionError as error:
        problems.add(field, str(error), f"a CEL expression, such as {example}")
    for name in sorted(_used_fields(text).difference(_RESPONSE_FIELDS)):
        problems.add(field, f"a response has no {name}", one_of(name, _RESPONSE_FIELDS))


def condition_error(
    spec: JobSpec, status: int, response: WholeResponse, report: AttemptReport = NO_REPORT
) -> str:
    """Return why a response does not meet its job's success condition, or "" if it does."""
    condition = spec.success_condition
    outputs = {name: typed_output(text) for name, text in report.outputs.items()}
    metrics = {
        name: outputs[name] if type(outputs.get(name)) is int else number
        for name, number in report.metrics.items()
    }
    reported = {"metrics": metrics, "outputs": outputs}
    try:
        value = response_value(condition, spec, status, response, reported)
    except ExpressionError as error:
        return f"the success condition cannot be evaluated: {error}"
    if not isinstance(value, bool):
        return f"the success condition must be true or false, but is {json.dumps(value):.60}"
    if value:
        return ""
    values = ", ".join(_values_read(spec, _variables(condition, spec, status, response) | reported))
    return f"{FALSE_CONDITION}{condition}" + (f" ({values})" if values else "")


def _values_read(spec: JobSpec, variables: dict[str, Any]) -> list[str]:
    """Describe the values that a job's condition refers to, as far as an error may show them."""
    described = {}
    for path in referenced_paths(spec.success_condition, _NAMES):
        try:
            value = reduce(getitem, path, cast("Any", variables))
        except LookupError, TypeError:
            continue
        if _may_show(spec, path, value):
            name = "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in path)[1:]
            described[name] = f"{name} is {json.dumps(value, ensure_ascii=False)}"
    return [*described.values()][:VALUES_SHOWN]


def _may_show(spec: JobSpec, path: Sequence[object], value: Any) -> bool:
    """Return whether a value is simple, and neither a credential nor output that is not stored.

    Texts are never cut or escaped, because redaction would no longer find a secret in them.
    """
    from engine.model.credentials.literal_secrets import literal_secrets  # rarely needed

    if [*path] == ["response", "status"]:
        return True
    if spec.hides_output and path[0] != "metrics":
        return False
    is_number = value is None or isinstance(value, int | float)
    is_json_field = [*path[:2]] == ["response", "json"]
    is_short_text = is_json_field and isinstance(value, str) and _SHORT_TEXT.fullmatch(value)
    is_credential = any(any(literal_secrets({str(key): value})) for key in path)
    return bool(is_number or is_short_text) and not is_credential


def response_value(
    text: str, spec: JobSpec, status: int, response: WholeResponse, variables: dict[str, Any]
) -> Any:
    """Evaluate an expression over `response` and further variables.

    Raises:
        ExpressionError: it cannot be evaluated.
    """
    known = _variables(text, spec, status, response) | variables
    try:
        with Work(spec.namespace):
            return evaluate(text, known, tuple(known))
    except (ExpressionError, CelUnavailable) as error:
        note = "; the response is not JSON" if known["response"].get("json", "") is None else ""
        raise ExpressionError(f"{error}{note}") from None


def _variables(text: str, spec: JobSpec, status: int, response: WholeResponse) -> dict[str, Any]:
    """Return the variable `response`, with the fields that an expression may read."""
    if spec.calls_a_url:
        status = status or HTTPStatus.OK.value  # a callback has no status of its own
    content, missing = _content(response, _used_fields(text))
    if missing:
        raise ExpressionError(f"the response {missing}")
    return {"response": {"status": status, "headers": response.headers, **content}}


def reads_body(spec: JobSpec) -> bool:
    """Return whether a job's success condition or a metric's expression reads the whole body."""
    expressions = spec.success_condition, *(metric.expression for metric in spec.metrics)
    return any(_used_fields(text) & {"body", "json"} for text in expressions if text)


def _used_fields(text: str) -> set[str]:
    """Return the fields of `response` that an expression may read."""
    paths = referenced_paths(_STRING.sub("_", text), RESPONSE_NAMES)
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
    except msgspec.DecodeError, RecursionError:
        return {"body": body, "json": None}, ""
