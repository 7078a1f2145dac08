"""Parses requests to start a canary."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.canary import CanaryRule
from engine.model.jobs.job import Document
from engine.model.validation.reader import Reader, shown

_STEPS: Final = (
    f"up to {limits.CANARY_STEPS.maximum} increasing percentages from 1 to 99, such as [5, 25, 50]"
)
LONGEST_US: Final = 366 * 86_400 * SECOND_US


class CanaryRequest(NamedTuple):
    """A request for a canary: the changes as a merge patch, the rollout rule and a comment."""

    changes: Document
    rule: CanaryRule
    comment: str


def parse_canary(document: Mapping[str, Any]) -> CanaryRequest:
    """Parse and validate a user's request to start a canary.

    Raises:
        InvalidDocument: the request is invalid, with one problem for each error.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    changes = reader.take("changes")
    if not isinstance(changes, dict) or not changes:
        reader.add_problem(
            "changes",
            "must be an object with at least one change",
            'such as {"webhook": {"url": "https://..."}}',
        )
    request = CanaryRequest(
        changes=changes,
        rule=CanaryRule(
            steps=_steps(reader),
            good_runs=reader.number("after_runs", 0, 0, limits.CANARY_RUNS.maximum, int),
            after_us=reader.duration("after", 0, low=0, high=LONGEST_US),
            rolls_back=reader.flag("roll_back", True),
            may_take=reader.number("may_take", 1.2, 0, 1_000, float),
        ),
        comment=reader.text("comment", most=limits.NOTE.maximum),
    )
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return request


def _steps(reader: Reader) -> tuple[int, ...]:
    """Read and validate the percentages of a canary's steps."""
    supplied = reader.take("steps")
    if supplied is None:
        return (10,)
    steps = tuple(supplied) if isinstance(supplied, list) else ()
    is_right = all(type(percent) is int and 1 <= percent <= 99 for percent in steps)
    if (
        not is_right
        or not 1 <= len(steps) <= limits.CANARY_STEPS.maximum
        or list(steps) != sorted(set(steps))
    ):
        reader.add_problem("steps", f"{shown(supplied)} is not a valid list of steps", _STEPS)
    return steps
