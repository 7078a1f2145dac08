"""API models for stepping through a recorded run and for comparing two runs."""

from __future__ import annotations

from typing import Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.executions.schemas import Step


class ReplayStep(Step):
    """One recorded step of a run, numbered across all of its attempts.

    `state` is the run's accumulated state after this step.
    """

    number: int
    attempt: int
    elapsed_ms: float
    state: dict[str, Any]
    """The run's state after this step. `request` and `response` hold step numbers."""


class ReplayRecording(ResponseModel):
    """A run as one sequence of recorded steps, with secrets redacted."""

    execution: dict[str, Any]
    attempts: list[dict[str, Any]]
    steps: list[ReplayStep]
    total: int


class ReplayStepShort(ResponseModel):
    """A summary of a recorded step, as shown in a list of steps."""

    number: int
    attempt: int
    kind: str
    name: NotRequired[str]
    """The step's display name, such as `Request`, `Command` or the name of a workflow step."""
    summary: NotRequired[str]
    """The step's main fact, such as its URL, exit status or error."""
    breakpoints: NotRequired[list[str]]
    """The session's breakpoints that stop at this step."""
    offset_ms: float
    failed: bool
    """Whether the step records an error or a response with status 400 or higher."""


class ReplayChange(ResponseModel):
    """A state field that the latest replay step changed, other than time and step type."""

    name: str
    before: Any
    after: Any


class ReplayQuestion(ApiModel):
    """The position of a replay session and the move to make from there.

    Identify the recording with exactly one of `execution_id`, `session` and `recording`.
    """

    execution_id: str | None = None
    session: dict[str, Any] | None = None
    """A replay session that was exported earlier."""
    recording: str | None = None
    """The recording name that the server returned for a session sent earlier."""
    cursor: int = 0
    """Number of steps taken so far. 0 is the position before the first step."""
    breakpoints: list[str] = Field([])
    """Breakpoints, each a step number such as `5`, `kind response`, `error`, or a condition."""
    watches: list[str] = Field([])
    move: Literal["forward", "back", "goto", "continue", "restart"] | None = None
    to: int | None = None
    """The target step of `goto`, or the furthest step that `continue` may reach."""
    around: int = 0
    """Number of steps to list around the cursor, at most 200."""


class ReplayPlace(ResponseModel):
    """The full state of a replay session at its cursor."""

    execution: dict[str, Any]
    recording: str | None
    """Recording name to use in later requests instead of sending the session again."""
    cursor: int
    total: int
    status: Literal["initialized", "running", "paused", "at_breakpoint", "completed"]
    step: dict[str, Any] | None
    state: dict[str, Any]
    changes: list[ReplayChange]
    stopped_by: list[dict[str, Any]]
    breakpoints: list[str]
    watches: list[dict[str, Any]]
    around: list[ReplayStepShort]


class ExecutionsCompared(ResponseModel):
    """A side-by-side comparison of two runs.

    `first_difference` is null if both runs behaved the same.
    """

    left: dict[str, Any]
    right: dict[str, Any]
    rows: list[dict[str, Any]]
    first_difference: dict[str, Any] | None
    differing: int
