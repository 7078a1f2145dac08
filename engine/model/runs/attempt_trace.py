"""An attempt's trace: a list of steps `(kind, microseconds since its start, details)`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final

import msgspec

from engine.core.ids import Instant
from engine.model.runs.execution import Execution

Step = tuple[str, int, dict[str, Any]]
"""A step in an attempt's trace: its kind, offset from the start in microseconds, and details."""

_OPENING_KINDS: Final = ("schedule", "prepare", "auth")
_CLOSING_KINDS: Final = ("complete", "error")
_encode = msgspec.json.Encoder().encode
_steps = msgspec.json.Decoder(list[Step])


def opening_steps(execution: Execution) -> str:
    """Return the first two steps of an attempt's trace, as comma-separated JSON.

    They record why the attempt is made, how long it had been due, the node and the job's version.
    """
    requested_us = execution.planned_us if execution.replay_of else 0
    due_us = min(0, (requested_us or execution.scheduled_us) - execution.attempt_started_us)
    return _opening(
        due_us,
        execution.trigger,
        execution.attempt,
        execution.job_version,
        execution.node,
        execution.waited,
    )


def attempt_trace_json(
    execution: Execution, steps: Sequence[Step], took_us: int, error: str
) -> str:
    """Return an attempt's full trace as JSON: opening steps, `steps` and a closing step.

    An empty `error` means that the attempt succeeded.
    """
    return (
        f"[{opening_steps(execution)},"
        f"{_encode([*steps, _closing_step(took_us, error)]).decode()[1:]}"
    )


def interrupted_trace_json(execution: Execution, end: Instant, error: str = "") -> str:
    """Return the JSON trace of an attempt that was not ended by its dispatcher.

    Only the dispatcher knew what had been sent and received, so those steps are missing unless the
    attempt continued under a lease.
    """
    return _append_to_trace(execution, [_closing_step(end - execution.attempt_started_us, error)])


def unfinished_trace_json(trace: str) -> str:
    """Remove the closing step from the trace of an attempt that continues after dispatch."""
    steps = [step for step in _decode_trace(trace) if step[0] not in _CLOSING_KINDS]
    return _encode(steps).decode() if steps else ""


def merged_lease_trace(execution: Execution, trace: str, started_us: Instant) -> str:
    """Combine an asynchronous attempt's trace with that of the request that ended it.

    Args:
        execution: the run to which the attempt belongs.
        trace: the trace of the final exchange.
        started_us: when the final exchange started.
    """
    since_us = max(0, started_us - execution.attempt_started_us)
    steps: list[Step] = [
        (kind, offset + since_us, detail)
        for kind, offset, detail in _decode_trace(trace)
        if kind not in _OPENING_KINDS
    ]
    return _append_to_trace(execution, steps) if steps else trace


def _closing_step(took_us: int, error: str) -> Step:
    return ("error", took_us, {"error": error}) if error else ("complete", took_us, {})


def _append_to_trace(execution: Execution, steps: Sequence[Step]) -> str:
    """Return an attempt's known trace with more steps appended, as JSON."""
    lease = execution.lease
    earlier_steps = lease.steps[1:-1] if lease and lease.steps else opening_steps(execution)
    return f"[{earlier_steps},{_encode(steps).decode()[1:]}"


def _decode_trace(trace: str) -> list[Step]:
    try:
        return _steps.decode(trace)
    except msgspec.DecodeError:
        return []


@lru_cache(maxsize=1024)
def _opening(
    due_us: int, trigger: str, attempt: int, job_version: int, node: str, waited: str
) -> str:
    """Encode and cache a trace's first steps, which thousands of attempts in a log entry share."""
    waits = {"waited_for": waited} if waited else {}
    steps: tuple[Step, Step] = (
        ("schedule", due_us, {"trigger": trigger, "attempt": attempt, **waits}),
        ("prepare", 0, {"job_version": job_version, "node": node}),
    )
    return b",".join(map(_encode, steps)).decode()


def with_replaced_error(trace: str, old: str, new: str) -> str:
    """Return an attempt's trace with another text for one of its errors."""
    steps = [
        ("error", step[1], {"error": new}) if step[2:] == [{"error": old}] else step
        for step in msgspec.json.decode(trace)
    ]
    return msgspec.json.encode(steps).decode()


def with_final_error(trace: str, error: str) -> str:
    """Return an attempt's trace with an error in place of its `complete` step."""
    steps = [
        ("error", step[1], {"error": error}) if step[0] == "complete" else step
        for step in msgspec.json.decode(trace)
    ]
    return msgspec.json.encode(steps).decode()
