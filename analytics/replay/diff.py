"""Compares two run recordings, aligned by attempt and step kind.

The comparison separates three things: what the run did (`differences`), context that varies between
runs such as the trigger or node (`circumstances`), and timing. Timing is shown beside each row but
never counts as a difference.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from analytics.replay.recording import Recording
from analytics.replay.state import Step

LOOK_AHEAD: Final = 16
"""Number of steps to search ahead in the other recording for a step of the same kind."""

DEPTH_MAX: Final = 20
MEASUREMENTS: Final = frozenset(
    {"dns_us", "connect_us", "tls_us", "first_byte_us", "wait_ms", "cpu_us", "memory_bytes"}
)
CIRCUMSTANCES: Final = frozenset(
    {
        *("trigger", "node", "execution_id", "http", "headers.date", "headers.age", "headers.etag"),
        *("headers.x-request-id", "headers.traceparent", "headers.server-timing"),
    }
)


class Difference(NamedTuple):
    """A field that differs between two recordings. A side that lacks the field is None."""

    field: str
    left: Any
    right: Any


@dataclass(frozen=True, slots=True)
class Row:
    """One row of a comparison: a pair of aligned steps, or a step that only one side has.

    A row of kind `outcome` closes each attempt.

    Attributes:
        attempt: the attempt number.
        kind: the step kind, or `outcome`.
        left: the step in the left recording.
        right: the step in the right recording.
        differences: the differences in what the run did.
        context_differences: the differences in the run's context.
    """

    attempt: int
    kind: str
    left: Step | None
    right: Step | None
    differences: tuple[Difference, ...] = ()
    context_differences: tuple[Difference, ...] = ()

    @property
    def slower_ms(self) -> float | None:
        """How much later the right step occurred within its attempt, or None if unpaired."""
        if self.left is None or self.right is None:
            return None
        return round(self.right.offset_ms - self.left.offset_ms, 3)

    @property
    def is_same(self) -> bool:
        """Whether the two compared runs behaved the same at this pair of recorded steps."""
        return not self.differences

    def document(self) -> dict[str, Any]:
        """Return the row as a JSON-serializable dict, with each side as a step number."""
        return {
            "attempt": self.attempt,
            "kind": self.kind,
            "left": self.left.number if self.left is not None else None,
            "right": self.right.number if self.right is not None else None,
            "left_offset_ms": self.left.offset_ms if self.left is not None else None,
            "right_offset_ms": self.right.offset_ms if self.right is not None else None,
            "slower_ms": self.slower_ms,
            "same": self.is_same,
            "differences": [difference._asdict() for difference in self.differences],
            "circumstances": [difference._asdict() for difference in self.context_differences],
        }


@dataclass(frozen=True, slots=True)
class Comparison:
    """The aligned rows of two recordings, and the index of the first row that differs."""

    rows: tuple[Row, ...]
    first: int | None

    def document(self) -> dict[str, Any]:
        """Return the comparison as a JSON-serializable dict."""
        first = None
        if self.first is not None:
            row = self.rows[self.first]
            first = {
                "row": self.first,
                "attempt": row.attempt,
                "kind": row.kind,
                "field": row.differences[0].field,
                "left": row.differences[0].left,
                "right": row.differences[0].right,
                "words": describe_difference(row),
            }
        return {
            "rows": [row.document() for row in self.rows],
            "first_difference": first,
            "differing": sum(not row.is_same for row in self.rows),
        }


def compare(left: Recording, right: Recording) -> Comparison:
    """Align two run recordings and find the first difference in their behavior."""
    rows = tuple(_rows(left, right))
    first = next((index for index, row in enumerate(rows) if not row.is_same), None)
    return Comparison(rows, first)


def describe_difference(row: Row) -> str:
    """Describe the first difference in a pair of aligned steps from two run recordings."""
    first = row.differences[0]
    if row.left is None and row.right is None and first.field == "attempt":
        side = "left" if first.right is None else "right"
        return f"attempt {row.attempt} is on the {side} side only"
    if first.field == "step":
        side = "left" if row.right is None else "right"
        return f"attempt {row.attempt} has {_with_article(row.kind)} step on the {side} side only"
    values = f"{_truncate(first.left)} on the left, {_truncate(first.right)} on the right"
    return f"attempt {row.attempt}, {row.kind}, {first.field}: {values}"


def _rows(left: Recording, right: Recording) -> Iterator[Row]:
    left_steps, right_steps = _by_attempt(left), _by_attempt(right)
    for number in sorted({*left_steps, *right_steps}):
        if number not in left_steps or number not in right_steps:
            sides = (number, None) if number in left_steps else (None, number)
            yield Row(number, "attempt", None, None, (Difference("attempt", *sides),))
        for left_step, right_step in _aligned(
            left_steps.get(number, ()), right_steps.get(number, ())
        ):
            yield _row(left, right, left_step, right_step)
        if number in left_steps and number in right_steps:
            yield _outcome_row(left, right, number)


def _by_attempt(recording: Recording) -> dict[int, list[Step]]:
    steps: dict[int, list[Step]] = {attempt.number: [] for attempt in recording.attempts}
    # Parallel steps of a workflow start in any order, so they are aligned by name.
    for step in sorted(recording.steps, key=lambda step: step.workflow_step):
        steps.setdefault(step.attempt, []).append(step)
    return steps


def _aligned(
    left: Sequence[Step], right: Sequence[Step]
) -> Iterator[tuple[Step | None, Step | None]]:
    """Pair up same-kind steps of two run recordings. An unmatched step is paired with None."""
    i = j = 0
    while i < len(left) and j < len(right):
        if _alignment_key(left[i]) == _alignment_key(right[j]):
            yield left[i], right[j]
            i, j = i + 1, j + 1
            continue
        skip_right = _distance(right, j, left[i])
        skip_left = _distance(left, i, right[j])
        if skip_left <= skip_right:
            yield left[i], None
            i += 1
        else:
            yield None, right[j]
            j += 1
    yield from ((step, None) for step in left[i:])
    yield from ((None, step) for step in right[j:])


def _alignment_key(step: Step) -> tuple[str, str]:
    return step.kind, step.workflow_step


def _distance(steps: Sequence[Step], start: int, other: Step) -> int:
    """Return the distance to the next step that pairs with `other`, or `LOOK_AHEAD` if none is."""
    keys = [_alignment_key(step) for step in steps[start : start + LOOK_AHEAD]]
    return keys.index(_alignment_key(other)) if _alignment_key(other) in keys else LOOK_AHEAD


def _row(left: Recording, right: Recording, left_step: Step | None, right_step: Step | None) -> Row:
    step = left_step or right_step
    assert step is not None
    if left_step is None or right_step is None:
        numbers = (
            left_step.number if left_step else None,
            right_step.number if right_step else None,
        )
        return Row(step.attempt, step.kind, left_step, right_step, (Difference("step", *numbers),))
    differences = list(
        find_differences(
            "", _comparable_detail(left, left_step), _comparable_detail(right, right_step), 0
        )
    )
    around = tuple(
        difference for difference in differences if difference.field.lower() in CIRCUMSTANCES
    )
    return Row(
        step.attempt,
        step.kind,
        left_step,
        right_step,
        tuple(difference for difference in differences if difference not in around),
        around,
    )


def _comparable_detail(recording: Recording, step: Step) -> Mapping[str, Any]:
    """Return a recorded step's data for comparison, adding the response body and parsing JSON."""
    detail = dict(step.detail)
    if step.kind == "response" and not step.workflow_step:
        detail["body"] = recording.attempt(step.attempt).response
    if isinstance(body := detail.get("body"), str):
        detail["body"] = _parse_json_body(body)
    return detail


def _parse_json_body(body: str) -> Any:
    """Return a body as an object if it is a JSON object, so that it is compared by member."""
    if body[:1] != "{":
        return body
    try:
        return json.loads(body)
    except ValueError, RecursionError:
        return body


def _outcome_row(left: Recording, right: Recording, number: int) -> Row:
    attempts = left.attempt(number), right.attempt(number)
    ours, theirs = ({"outcome": attempt.outcome, "error": attempt.error} for attempt in attempts)
    return Row(number, "outcome", None, None, tuple(find_differences("", ours, theirs, 0)))


def find_differences(path: str, left: Any, right: Any, depth: int) -> Iterator[Difference]:
    """Yield the most deeply nested differences between two values, ignoring measurements."""
    if isinstance(left, Mapping) and isinstance(right, Mapping) and depth < DEPTH_MAX:
        for key in dict.fromkeys([*left, *right]):
            if key in MEASUREMENTS:
                continue
            inner = f"{path}.{key}" if path else str(key)
            yield from find_differences(inner, left.get(key), right.get(key), depth + 1)
    elif left != right or isinstance(left, bool) != isinstance(right, bool):  # True == 1
        yield Difference(path, left, right)


def _truncate(value: Any) -> str:
    if value is None:
        return "nothing"
    text = str(value)
    return text if len(text) <= 60 else text[:57] + "..."


def _with_article(kind: str) -> str:
    return f"an {kind}" if kind[0] in "aeiou" else f"a {kind}"
