"""Lists the differences between two runs, starting with those that may explain a failure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, Literal, NamedTuple

from analytics.replay.diff import CIRCUMSTANCES, find_differences, parse_json_body
from analytics.replay.recording import Recording
from analytics.replay.step_names import COMMAND_METHOD
from app.features.replay.schemas import RunDifference
from engine.core.failure_text import beyond_error
from engine.model.runs.released_causes import cause_in_response

DIFFERENCES_MAX: Final = 100
_FIELDS: Final[Mapping[str, tuple[Literal["cause", "result", "detail"], str]]] = {
    "command": ("cause", "Command"),
    "url": ("cause", "URL"),
    "inputs": ("cause", "Input"),
    "method": ("cause", "Method"),
    "request_body": ("cause", "Request body"),
    "request_headers": ("cause", "Request header"),
    "auth": ("cause", "Authentication"),
    "user": ("cause", "User"),
    "mode": ("cause", "Mode"),
    "exit_status": ("result", "Exit status"),
    "status": ("result", "Status"),
    "error_line": ("result", "Cause"),
    "error": ("result", "Error"),
    "outcome": ("result", "Outcome"),
    "output": ("detail", "Output"),
    "headers": ("detail", "Response header"),
    "attempts": ("detail", "Attempts"),
    "node": ("detail", "Node"),
    "job_version": ("detail", "Job version"),
}
"""The group and label of each compared field, in order of importance."""
_STATUS_FIELDS: Final = ("exit_status", "status")


class _Field(NamedTuple):
    """A recorded value, and the number of the step that recorded it."""

    value: Any = None
    step: int | None = None


_Fields = dict[str, _Field]


def ranked_differences(left: Recording, right: Recording) -> list[RunDifference]:
    """Compare the last attempts of two runs, and their workflow steps by name."""
    left_parts, right_parts = _parts(left), _parts(right)
    ranked: list[tuple[int, RunDifference]] = []
    for part in left_parts | right_parts:
        ranked += _compare(part, left_parts.get(part, {}), right_parts.get(part, {}))
    ranked.sort(key=lambda pair: pair[0])
    return [difference for _, difference in ranked[:DIFFERENCES_MAX]]


def _compare(part: str, left: _Fields, right: _Fields) -> Iterator[tuple[int, RunDifference]]:
    """Yield the rank and description of each difference in a run or in one workflow step."""
    is_explained = False
    for rank, (name, (group, label)) in enumerate(_FIELDS.items()):
        if not (left and right) and name != "outcome":
            continue  # only one run reached this workflow step
        ours, theirs = left.get(name, _Field()), right.get(name, _Field())
        if isinstance(ours.value or theirs.value, Mapping):
            found = find_differences(name, ours.value or {}, theirs.value or {}, 0)
        else:
            found = find_differences(name, ours.value, theirs.value, 0)
        for difference in found:
            member = difference.field.partition(".")[2]
            if member and difference.field.lower() in CIRCUMSTANCES:
                continue
            # An error such as "HTTP 503" and the outcome only repeat a different status.
            is_repeat = is_explained and name in ("error", "outcome")
            is_explained = is_explained or name in (*_STATUS_FIELDS, "error")
            described: RunDifference = {
                "id": f"{part}/{difference.field}" if part else difference.field,
                "label": f"{label} {member}".strip() + (f" of step {part}" if part else ""),
                "group": "detail" if is_repeat else group,
                "left": difference.left,
                "right": difference.right,
                "step": ours.step,
            }
            yield rank + len(_FIELDS) * (described["group"] == "detail"), described


def _parts(recording: Recording) -> dict[str, _Fields]:
    """Return the fields of each workflow step by its name, and those of the run itself under ""."""
    last = recording.attempts[-1] if recording.attempts else recording.attempt(1)
    own = {"outcome": _Field(recording.execution["status"]), "attempts": _Field(last.number)}
    parts = {"": own | {"error": _Field(last.error or None)}}
    for step in recording.steps:
        if step.attempt == last.number and step.kind not in ("file", "frame"):
            values = _values(step.kind, step.detail, last.response)
            fields = parts.setdefault(step.workflow_step, {})
            fields |= {name: _Field(value, step.number) for name, value in values.items()}
    if any("error" in fields for name, fields in parts.items() if name):
        del parts[""]["error"]  # a workflow's error repeats that of its step
    parts[""]["cause_line"] = _Field(recording.execution["cause_line"])
    return {name: _with_output(fields) for name, fields in parts.items()}


def _values(kind: str, detail: Mapping[str, Any], output: str) -> dict[str, Any]:
    """Return what a step recorded, under the names in `_FIELDS`."""
    if kind == "auth":
        return {"auth": detail.get("type")}
    if kind == "request":
        values = {name: detail.get(name) for name in ("url", "method", "user", "mode")}
        body = detail.get("body") or ""
        if values["method"] == COMMAND_METHOD:
            # A command's URL names where it runs, and then repeats the name of its program.
            return values | {"command": body, "url": str(values["url"]).rpartition("/")[0]}
        headers = detail.get("headers")
        return values | {"request_body": parse_json_body(body) or None, "request_headers": headers}
    if "workflow_step" in detail:
        request = _values("request", detail.get("request", {}), "")
        return request | {**detail, "output": detail.get("body", "")}
    return {**detail, "output": output} if kind == "response" else dict(detail)


def _with_output(fields: _Fields) -> _Fields:
    """Parse the output for comparison by member, and add the cause if the work failed."""
    if "output" not in fields:
        return fields
    text, step = fields["output"]
    method = fields.get("method", _Field("")).value
    error = fields.get("error", _Field()).value
    cause_line = fields.get("cause_line", _Field()).value
    line = error and beyond_error(error, cause_line or cause_in_response(error, text, method).line)
    return fields | {
        "output": _Field(parse_json_body(text) or None, step),
        "error_line": _Field(line or None, step),
    }
