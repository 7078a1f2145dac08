"""The state of a replayed run, accumulated by applying its steps one at a time."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple


@dataclass(frozen=True, slots=True)
class Step:
    """One recorded event of an attempt.

    Attributes:
        number: its 1-based position in the recording.
        attempt: the 1-based number of its attempt.
        kind: one of the recording's `KINDS`.
        at: an RFC 3339 timestamp, or None if the attempt's start is unknown.
        offset_ms: the time since the attempt's start. Negative for earlier events.
        elapsed_ms: the time since the start of the first attempt.
        detail: additional data that depends on the kind.
    """

    number: int
    attempt: int
    kind: str
    at: str | None
    offset_ms: float
    elapsed_ms: float
    detail: Mapping[str, Any]

    @property
    def error(self) -> str | None:
        """The error message that this step reports, if any."""
        message = self.detail.get("error")
        return message if isinstance(message, str) and message else None

    @property
    def workflow_step(self) -> str:
        """The name of the workflow step whose result this is, or "" for any other step."""
        return _text(self.detail.get("workflow_step"))

    def document(self) -> dict[str, Any]:
        """Return the step as a JSON-serializable dict."""
        return {
            "number": self.number,
            "attempt": self.attempt,
            "kind": self.kind,
            "at": self.at,
            "offset_ms": self.offset_ms,
            "elapsed_ms": self.elapsed_ms,
            "detail": dict(self.detail),
        }


class State(NamedTuple):
    """The state of a replayed run after a step.

    Attributes:
        step: the number of steps taken.
        attempt: the current attempt, or 0 before the first step.
        phase: the kind of the latest step.
        elapsed_ms: the time since the start of the first attempt.
        late_ms: how long after the fire time the first attempt started.
        trigger: what started the run.
        node: the node that dispatches the attempt.
        job_version: the version of the job that runs.
        auth: the type of credentials used.
        request: the number of the step in which this attempt sent its request.
        response: the number of the step in which it received the response.
        status: the HTTP status of the response.
        error: the error of this attempt.
        ended: whether this attempt has finished.
        failures: the number of attempts that ended with an error.
        retries: the number of retries scheduled.
    """

    step: int = 0
    attempt: int = 0
    phase: str = ""
    elapsed_ms: float = 0.0
    late_ms: float | None = None
    trigger: str = ""
    node: str = ""
    job_version: int | None = None
    auth: str = ""
    request: int | None = None
    response: int | None = None
    status: int | None = None
    error: str | None = None
    ended: bool = False
    failures: int = 0
    retries: int = 0


EMPTY: Final = State()


def evolve(state: State, step: Step) -> State:
    """Return the replay state after applying one more step."""
    changes: dict[str, Any] = {
        "step": step.number,
        "phase": step.kind,
        "elapsed_ms": step.elapsed_ms,
    }
    if step.attempt != state.attempt:
        changes |= _NEW_ATTEMPT
        changes["attempt"] = step.attempt
    detail = step.detail
    match step.kind:
        case "schedule":
            changes["trigger"] = _text(detail.get("trigger")) or state.trigger
            # Only the first attempt says how late the run started.
            if state.late_ms is None:
                changes["late_ms"] = max(0.0, -step.offset_ms)
        case "prepare":
            changes["node"] = _text(detail.get("node"))
            changes["job_version"] = _number(detail.get("job_version"))
        case "auth":
            changes["auth"] = _text(detail.get("type"))
        case "request":
            changes["request"] = step.number
        case "response":
            changes["response"] = step.number
            changes["status"] = _number(detail.get("status"))
        case "complete":
            changes["ended"] = True
        case "error":
            changes |= {"ended": True, "error": step.error, "failures": state.failures + 1}
        case "retry":
            changes["retries"] = state.retries + 1
    return state._replace(**changes)


_NEW_ATTEMPT: Final[Mapping[str, Any]] = {
    "auth": "",
    "request": None,
    "response": None,
    "status": None,
    "error": None,
    "ended": False,
}


def _text(value: Any) -> str:
    return value if isinstance(value, str) else ""


def _number(value: Any) -> int | None:
    return value if isinstance(value, int) and not isinstance(value, bool) else None
