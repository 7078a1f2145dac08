"""Parses requests to start a canary."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import BeforeValidator, Field

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.model.jobs.canary import CanaryRule
from engine.model.validation.document_model import (
    DocumentModel,
    Problems,
)
from engine.model.validation.field_types import (
    Flag,
    Note,
    duration,
    invalid_value,
    number,
    whole_number,
)
from engine.model.validation.hints import shown

_STEPS: Final = (
    f"up to {limits.CANARY_STEPS.maximum} increasing percentages from 1 to 99, such as [5, 25, 50]"
)
_NO_CHANGES: Final = (
    "must be an object with at least one change",
    'such as {"webhook": {"url": "https://..."}}',
)
LONGEST_US: Final = 366 * 86_400 * SECOND_US


def _read_changes(value: Any) -> Any:
    if not isinstance(value, dict) or not value:
        raise invalid_value(*_NO_CHANGES)
    return value


def _read_steps(value: Any) -> Any:
    steps = value if isinstance(value, list) else []
    are_percentages = all(type(percent) is int and 1 <= percent <= 99 for percent in steps)
    is_valid = are_percentages and steps == sorted(set(steps))
    if not (is_valid and 1 <= len(steps) <= limits.CANARY_STEPS.maximum):
        raise invalid_value(f"{shown(value)} is not a valid list of steps", _STEPS)
    return tuple(steps)


class CanaryRequest(DocumentModel):
    """A request to start a canary: the changes to a job and how to roll them out."""

    REQUIRED = ("changes",)

    changes: Annotated[dict[str, Any], BeforeValidator(_read_changes)] = Field(default_factory=dict)
    """A JSON merge patch (RFC 7396) that turns the job into the new version."""
    steps: Annotated[tuple[int, ...], BeforeValidator(_read_steps)] = (10,)
    """Percentage of runs that use the new version at each step. After the last step, all runs use
    it."""
    good_runs: Annotated[int, whole_number(0, limits.CANARY_RUNS.maximum)] = Field(
        0, alias="after_runs"
    )
    """Number of successful runs after which the canary advances a step. 0 disables this
    condition."""
    after_us: Annotated[int, duration(0, LONGEST_US)] = Field(
        "0s", alias="after", validate_default=True
    )
    """Time after which the canary advances a step, such as "24h". 0s disables this condition."""
    rolls_back: Flag = Field(True, alias="roll_back")
    """Roll back automatically once the new version is clearly worse than the old one."""
    may_take: Annotated[float, number(0, 1_000)] = 1.2
    """The new version counts as worse if it takes more than this multiple of the old version's
    duration. 0 disables this check."""
    comment: Note = ""
    """Comment stored with the new job version."""

    @property
    def rule(self) -> CanaryRule:
        return self.to_stored(CanaryRule)


def parse_canary(document: Mapping[str, Any]) -> CanaryRequest:
    """Parse and validate a user's request to start a canary.

    Raises:
        InvalidDocument: the request is invalid, with one problem for each error.
    """
    problems = Problems()
    request = problems.read(CanaryRequest, document)
    if not request.changes:
        problems.add("changes", *_NO_CHANGES)
    problems.raise_if_any()
    return request
