"""Breakpoints for replay sessions: stop at a step, a step kind, an error or a condition.

All interfaces use the same text syntax: `5` or `step 5`, `kind response`, `error`, or an expression
with an optional `if` before it.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final, Literal

from analytics.replay.expression import Expression, ExpressionError, parse
from analytics.replay.recording import KINDS, Recording, is_error_step
from analytics.replay.state import EMPTY, evolve
from analytics.replay.view import ReplayView, views
from engine.core.errors import InvalidDocument, Problem

BREAKPOINTS_MAX: Final = 50
_STEP: Final = re.compile(r"(?:step\s+)?(\d{1,9})")
_KIND: Final = re.compile(r"kind\s+(\w+)")
_CONDITION: Final = re.compile(r"if\s+")


@dataclass(frozen=True, slots=True)
class Breakpoint:
    """A rule for where a replay session stops.

    Attributes:
        text: the breakpoint as the user wrote it.
        on: the type of breakpoint.
        step: the step number, for a step breakpoint.
        kind: the step kind, for a kind breakpoint.
        condition: the expression that must be true, for a conditional breakpoint.
    """

    text: str
    on: Literal["step", "kind", "error", "condition"]
    step: int = 0
    kind: str = ""
    condition: Expression | None = None


@dataclass(frozen=True, slots=True)
class BreakpointHit:
    """A breakpoint that was hit. `error` is set if its condition could not be evaluated.

    A condition that raises an error stops the replay. Otherwise it would look like a condition that
    was never true.
    """

    breakpoint: Breakpoint
    error: ExpressionError | None = None


def parse_breakpoint(text: str, field: str = "breakpoint") -> Breakpoint:
    """Parse a replay breakpoint from text.

    Raises:
        InvalidDocument: the text is not a valid breakpoint. The problem is reported under `field`.
    """
    plain = text.strip()
    if match := _STEP.fullmatch(plain):
        number = int(match[1])
        if not number:
            raise InvalidDocument([Problem(field, "there is no step 0", "steps count from 1")])
        return Breakpoint(plain, "step", step=number)
    if match := _KIND.fullmatch(plain):
        if match[1] not in KINDS:
            hint = "one of " + ", ".join(KINDS)
            raise InvalidDocument(
                [Problem(field, f"{match[1]!r} is not a kind of replay step", hint)]
            )
        return Breakpoint(plain, "kind", kind=match[1])
    if plain == "error":
        return Breakpoint(plain, "error")
    if plain in KINDS:
        return Breakpoint(plain, "kind", kind=plain)
    condition = plain[match.end() :] if (match := _CONDITION.match(plain)) else plain
    try:
        return Breakpoint(plain, "condition", condition=parse(condition))
    except ExpressionError as error:
        raise InvalidDocument([error.problem(field)]) from None


def hits(view: ReplayView, breakpoints: Iterable[Breakpoint]) -> tuple[BreakpointHit, ...]:
    """Return the breakpoints that are hit at a step. None is hit before the first step."""
    return tuple(
        hit for point in breakpoints if view.step and (hit := _check_breakpoint(point, view))
    )


def next_stop(
    recording: Recording, breakpoints: Sequence[Breakpoint], cursor: int, last: int
) -> int:
    """Return the next position after `cursor` where a breakpoint is hit, or else `last`."""
    indexed_stops = [_next_indexed_stop(recording, point, cursor) for point in breakpoints]
    limit = min([max(cursor, last), *(number for number in indexed_stops if number is not None)])
    conditions = [point for point in breakpoints if point.condition is not None]
    if not conditions:
        return limit
    adds_up = any(point.condition.adds_up for point in conditions if point.condition is not None)
    state = recording.state_at(cursor)
    for step in recording.steps[cursor:limit]:
        if adds_up:
            state = evolve(state, step)
        view = ReplayView(recording, step, state)
        if any(_check_breakpoint(point, view) for point in conditions):
            return step.number
    return limit


def stops(recording: Recording, point: Breakpoint) -> Sequence[int]:
    """Return the numbers of all steps at which a breakpoint is hit, in ascending order."""
    if point.on == "step":
        return [point.step] if point.step <= len(recording) else []
    if point.condition is None:
        errors = point.on == "error"
        return recording.numbers_of_errors if errors else recording.numbers_of_kind(point.kind)
    step_views: Iterable[ReplayView] = (
        ReplayView(recording, step, EMPTY) for step in recording.steps
    )
    if point.condition.adds_up:
        step_views = islice(views(recording), 1, None)
    return [number for number, view in enumerate(step_views, 1) if _check_breakpoint(point, view)]


def _next_indexed_stop(recording: Recording, point: Breakpoint, cursor: int) -> int | None:
    """Return a breakpoint's next hit, if it can be found without evaluating each step."""
    if point.on == "condition":
        return None
    numbers = stops(recording, point)
    index = bisect_right(numbers, cursor)
    return numbers[index] if index < len(numbers) else None


def _check_breakpoint(point: Breakpoint, view: ReplayView) -> BreakpointHit | None:
    step = view.step
    assert step is not None
    if point.condition is not None:
        try:
            return BreakpointHit(point) if point.condition.holds(view) else None
        except ExpressionError as error:
            return BreakpointHit(point, error)
    stops = {
        "step": step.number == point.step,
        "kind": step.kind == point.kind,
        "error": point.on == "error" and is_error_step(step),
    }
    return BreakpointHit(point) if stops[point.on] else None
