"""The recording of a run: the steps of all its attempts in order, with secrets redacted.

Recordings are meant to be shared, so they redact more than the run itself does, including the
target's responses.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Final

from analytics.replay.state import EMPTY, State, Step, evolve
from engine.model.credentials.redaction import (
    HIDDEN,
    NAME_SUFFIX_LENGTH,
    is_secret_reference,
    is_sensitive,
    redacted_body,
    redacted_url,
)
from engine.model.runs.masking import Path, map_credentials

KINDS: Final = (
    *("schedule", "prepare", "auth", "request", "response"),
    *("file", "frame", "retry", "complete", "error"),
)
"""The kinds of recorded steps. Only runs that leave files have `file` and `frame`."""

FACTS: Final = (
    *("id", "job_id", "job_name", "namespace", "status", "reason", "trigger", "scheduled_time"),
    *("started_at", "completed_at", "duration", "node_id", "replay_of", "cause_line"),
)
"""The fields of a run that its recording includes."""

CHECKPOINT_EVERY: Final = 256
"""Steps between state checkpoints, which limits how many steps a jump has to replay."""

MIN_ERROR_STATUS: Final = 400

_PAIR: Final = re.compile(r'("((?:[^"\\]|\\.){1,100})"\s*:\s*)("(?:[^"\\]|\\.)*"?|-?\d[\d.eE+-]*)')
_PYTHON_STRING: Final = re.compile(r"""(')((?:[^'\\]|\\.)*)('?)|(")((?:[^"\\]|\\.)*)("?)""")
_ASSIGNED_NAME: Final = re.compile(r"""(?<![\w-])([\w-]++)["'\]]*+\s*+[:=]\s*+[a-z]?$""")


@dataclass(frozen=True, slots=True)
class Attempt:
    """The outcome of one recorded attempt. Its actions are recorded as steps."""

    number: int
    node_id: str = ""
    started_at: str | None = None
    completed_at: str | None = None
    outcome: str = ""
    status_code: int | None = None
    error: str = ""
    response: str = ""

    def document(self) -> dict[str, Any]:
        """Return the attempt as a JSON-serializable dict."""
        return {
            "attempt": self.number,
            "node_id": self.node_id,
            "started_at": self.started_at,
            "completed_at": self.completed_at,
            "outcome": self.outcome,
            "status_code": self.status_code,
            "error": self.error,
            "response": self.response,
        }


@dataclass(frozen=True, eq=False)
class Recording:
    """A recorded run that can be replayed step by step.

    Attributes:
        execution: the run's fields that are listed in `FACTS`.
        attempts: the attempts in order, including those without steps.
        steps: the steps of all attempts, numbered from 1.
    """

    execution: Mapping[str, Any]
    attempts: tuple[Attempt, ...]
    steps: tuple[Step, ...]

    def __len__(self) -> int:
        return len(self.steps)

    def attempt(self, number: int) -> Attempt:
        """Return an attempt by number, or a blank one if only its steps were recorded."""
        return self._by_number.get(number) or Attempt(number)

    def state_at(self, cursor: int) -> State:
        """Return the replay state after the first `cursor` steps."""
        checkpoint = cursor // CHECKPOINT_EVERY
        state = self._checkpoints[checkpoint]
        for step in self.steps[checkpoint * CHECKPOINT_EVERY : cursor]:
            state = evolve(state, step)
        return state

    def build_indexes(self) -> Recording:
        """Precompute a recording's indexes, so that a replay's first seek is as fast as later ones.

        Returns self.
        """
        _ = self._checkpoints, self._numbers, self._by_number, self.numbers_of_errors
        return self

    def steps_around(self, cursor: int, most: int) -> tuple[Step, ...]:
        """Return up to `most` recorded steps around a replay position."""
        first = max(0, min(cursor - most // 2, len(self) - most))
        return self.steps[first : first + most]

    def numbers_of_kind(self, kind: str) -> list[int]:
        """Return the numbers of all steps of one kind, in ascending order."""
        return self._numbers.get(kind, [])

    @cached_property
    def numbers_of_errors(self) -> list[int]:
        """Numbers of the steps that report an error, in ascending order."""
        return [step.number for step in self.steps if is_error_step(step)]

    @cached_property
    def _checkpoints(self) -> list[State]:
        state, checkpoints = EMPTY, [EMPTY]
        for step in self.steps:
            state = evolve(state, step)
            if step.number % CHECKPOINT_EVERY == 0:
                checkpoints.append(state)
        return checkpoints

    @cached_property
    def _numbers(self) -> dict[str, list[int]]:
        numbers: dict[str, list[int]] = {}
        for step in self.steps:
            numbers.setdefault(step.kind, []).append(step.number)
        return numbers

    @cached_property
    def _by_number(self) -> dict[int, Attempt]:
        return {attempt.number: attempt for attempt in self.attempts}


def is_error_step(step: Step) -> bool:
    """Return whether a step reports an error or an HTTP status of 400 or above."""
    if step.kind == "error" or step.error:
        return True
    status = step.detail.get("status")
    return isinstance(status, int) and status >= MIN_ERROR_STATUS


def recording_of(execution: Mapping[str, Any]) -> Recording:
    """Build a recording from a run in its API format, including `attempts_detail`."""
    rows = execution.get("attempts_detail") or []
    return assemble(
        execution,
        [attempt_of(row) for row in rows],
        [{**step, "attempt": row["attempt"]} for row in rows for step in row["steps"]],
    )


def attempt_of(row: Mapping[str, Any]) -> Attempt:
    """Build an attempt from its API format, redacting its error and response."""
    return Attempt(
        number=row["attempt"],
        node_id=row.get("node_id") or "",
        started_at=row.get("started_at"),
        completed_at=row.get("completed_at"),
        outcome=row.get("outcome") or "",
        status_code=row.get("status_code"),
        error=redact_recorded_text(row.get("error") or ""),
        response=redact_recorded_text(row.get("response") or ""),
    )


def assemble(
    facts: Mapping[str, Any], attempts: Iterable[Attempt], rows: Iterable[Mapping[str, Any]]
) -> Recording:
    """Build a redacted recording from a run's fields, attempts and steps in API format."""
    all_attempts = tuple(attempts)
    begun_ms = {attempt.number: _milliseconds(attempt.started_at) for attempt in all_attempts}
    first_ms = next((start_ms for start_ms in begun_ms.values() if start_ms is not None), None)
    steps = []
    for number, row in enumerate(rows, 1):
        begun = begun_ms.get(row["attempt"])
        before = begun - first_ms if begun is not None and first_ms is not None else 0.0
        offset = float(row["offset_ms"])
        steps.append(
            Step(
                number=number,
                attempt=row["attempt"],
                kind=row["kind"],
                at=row.get("at"),
                offset_ms=offset,
                elapsed_ms=round(before + offset, 3),
                detail=redact_detail(row.get("detail") or {}),
            )
        )
    execution = {name: facts.get(name) for name in FACTS}
    execution["cause_line"] = redact_recorded_text(str(facts.get("cause_line") or ""))
    return Recording(execution, all_attempts, tuple(steps))


def redact_detail(detail: Mapping[str, Any]) -> dict[str, Any]:
    """Redact everything in a step's detail that looks like a secret, at any depth.

    >>> redact_detail({"url": "http://h/?token=a", "headers": {"Cookie": "b"}, "password": "c"})
    {'url': 'http://h/?token=***', 'headers': {'Cookie': '***'}, 'password': '***'}
    """
    return dict(map_credentials(detail, _redact_part, covers_objects=False))


def _redact_part(path: Path, part: Any, is_whole: bool) -> Any:
    if is_whole or is_sensitive(str(path[-1])):  # in a recording, also a plain `key`
        return part if is_secret_reference(part) else HIDDEN
    if path[0] == "source" or (path[0] == "variables" and path[-1] == "summary"):
        return redact_python(part)
    return redacted_url(part) if path[-1] == "url" else redact_recorded_text(part)


def redact_python(text: str) -> str:
    """Redact the strings in a frame's line of source or in a value, and keep all the rest.

    >>> redact_python("connect(password='a', url='pg://u:p@db', key=len)")
    "connect(password='***', url='pg://***@db', key=len)"
    >>> redact_python("{'X-Api-Key': 'a', 'q': 'token=b', 'n': 1}")
    "{'X-Api-Key': '***', 'q': 'token=***', 'n': 1}"
    """

    def redact(string: re.Match[str]) -> str:
        opening, content, closing = (part for part in string.groups() if part is not None)
        name = _ASSIGNED_NAME.search(
            text[max(0, string.start() - NAME_SUFFIX_LENGTH) : string.start()]
        )
        if name and is_sensitive(name[1]):
            return f"{opening}{HIDDEN}{closing}"
        redacted = redacted_url(content) if "://" in content else redact_recorded_text(content)
        return f"{opening}{redacted}{closing}"

    return _PYTHON_STRING.sub(redact, text)


def redact_recorded_text(text: str) -> str:
    """Redact the values of sensitive keys in text, including in truncated JSON.

    >>> redact_recorded_text('{"user": "bob", "password": "s3cr')
    '{"user": "bob", "password": ***'
    """
    if len(text) < len("a=b"):
        return text
    hidden = redacted_body(text)
    return redact_json_pairs(text) if hidden == text else hidden


def redact_json_pairs(text: str) -> str:
    """Redact the values that follow sensitive quoted keys in JSON-like text."""
    return _PAIR.sub(
        lambda match: f'{match[1]}"{HIDDEN}"' if is_sensitive(match[2]) else match[0], text
    )


def _milliseconds(timestamp: str | None) -> float | None:
    return datetime.fromisoformat(timestamp).timestamp() * 1000 if timestamp else None
