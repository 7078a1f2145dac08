"""The response that says what has changed since a run's job last succeeded."""

from __future__ import annotations

from typing import Literal

from app.api.envelope import ResponseModel
from app.features.logs.schemas import NewLine

Aspect = Literal[
    "code",
    "packages",
    "definition",
    "inputs",
    "secrets",
    "data",
    "metrics",
    "machine",
    "response",
    "log",
]


class ComparedRun(ResponseModel):
    """The run with which another is compared."""

    execution_id: str
    date: str
    """The date of its work."""
    is_last_success: bool
    """False if the caller chose it."""


class ChangedLine(NewLine):
    """A new line, with the attempt whose log has it."""

    execution_id: str
    attempt: int


class RunChange(ResponseModel):
    """One difference from the compared run."""

    aspect: Aspect
    text: str
    """The change in words, with names in backticks."""
    is_suspect: bool
    """Whether the run's error or failing code mentions what has changed."""
    diff: str
    """For code and definitions, the lines that differ."""
    lines: list[ChangedLine]
    """For a log, the first and the last of its new lines."""
    new_columns: list[str]
    """For a table, the columns that it has gained."""


class RunChanges(ResponseModel):
    """What has changed since an earlier run, and what has not. A step stands for its workflow."""

    compared_with: ComparedRun | None
    """Null if the job had not succeeded before."""
    changes: list[RunChange]
    """Up to 30 changes, starting with the most likely cause."""
    omitted: int
    """The number of further changes."""
    unchanged: list[str]
    """What was compared and found equal or as usual, such as `23 packages`."""
    not_compared: list[str]
    """What could not be compared, each with the reason."""
