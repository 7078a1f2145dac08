"""A replay session, which steps forward and backward through a recording.

Sessions are immutable: every move returns a new one.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, Final, NamedTuple

from analytics.replay.breakpoints import Breakpoint, BreakpointHit, hits, next_stop
from analytics.replay.recording import Recording, is_error_step
from analytics.replay.state import State, Step
from analytics.replay.step_names import describe_step
from analytics.replay.view import ReplayView
from analytics.replay.watches import WatchResult, evaluate_watch, expression_error_document


class Status(StrEnum):
    """The status of a replay session."""

    INITIALIZED = "initialized"
    RUNNING = "running"
    PAUSED = "paused"
    AT_BREAKPOINT = "at_breakpoint"
    COMPLETED = "completed"


class Move(StrEnum):
    """A navigation command in a replay session."""

    FORWARD = "forward"
    BACK = "back"
    GOTO = "goto"
    CONTINUE = "continue"
    RESTART = "restart"


class Change(NamedTuple):
    """A state field that a replay step changed, with its old and new value."""

    name: str
    before: Any
    after: Any


SUMMARY_CHARS_MAX: Final = 200
ALWAYS_CHANGING: Final = frozenset({"step", "phase", "elapsed_ms"})
"""State fields that every step changes, and that are therefore not reported as changes."""


@dataclass(frozen=True, slots=True)
class Session:
    """A position in a run's recording, with breakpoints and watches.

    Attributes:
        recording: the recording being replayed.
        cursor: the number of steps taken, from 0 before the first to `len(recording)` at the end.
        breakpoints: where the replay stops automatically.
        watches: expressions to evaluate at the cursor.
        playing: whether the replay keeps stepping forward until something stops it.
    """

    recording: Recording
    cursor: int = 0
    breakpoints: tuple[Breakpoint, ...] = ()
    watches: tuple[str, ...] = ()
    playing: bool = False

    def __post_init__(self) -> None:
        assert 0 <= self.cursor <= len(self.recording), "the cursor must be within the recording"

    # ---- inspection -----------------------------------------------------------------------------

    @property
    def status(self) -> Status:
        """Status of the session. At the last step it is completed, even on a breakpoint."""
        if self.playing:
            return Status.RUNNING
        if not self.cursor:
            return Status.INITIALIZED
        if self.cursor == len(self.recording):
            return Status.COMPLETED
        return Status.AT_BREAKPOINT if self.hits else Status.PAUSED

    @property
    def step(self) -> Step | None:
        """The step at the cursor, or None before the first step."""
        return self.recording.steps[self.cursor - 1] if self.cursor else None

    @property
    def state(self) -> State:
        """The replay state after all steps up to the cursor."""
        return self.recording.state_at(self.cursor)

    @property
    def view(self) -> ReplayView:
        """The current step and state, as a replay's breakpoint and watch expressions see them."""
        return ReplayView.at(self.recording, self.cursor)

    @property
    def hits(self) -> tuple[BreakpointHit, ...]:
        """The breakpoints that are hit at the cursor."""
        return hits(self.view, self.breakpoints) if self.breakpoints else ()

    @property
    def changes(self) -> tuple[Change, ...]:
        """The state fields that the current step changed. Empty before the first step."""
        if not self.cursor:
            return ()
        before = ReplayView.at(self.recording, self.cursor - 1).summary()
        return tuple(
            Change(name, before[name], value)
            for name, value in self.view.summary().items()
            if name not in ALWAYS_CHANGING and before[name] != value
        )

    def evaluate_watches(self) -> tuple[WatchResult, ...]:
        """Evaluate the session's watch expressions at the cursor."""
        view = self.view
        return tuple(evaluate_watch(expression, view) for expression in self.watches)

    # ---- navigation -----------------------------------------------------------------------------

    def forward(self) -> Session:
        """Step forward unless at the end. Playback pauses at a breakpoint and at the end."""
        if self.cursor == len(self.recording):
            return self.pause()
        moved = replace(self, cursor=self.cursor + 1)
        stops = moved.cursor == len(self.recording) or bool(moved.hits)
        return moved.pause() if stops else moved

    def step_back(self) -> Session:
        """Step back, unless the cursor is already before the first step."""
        return replace(self, cursor=max(0, self.cursor - 1), playing=False)

    def go_to(self, cursor: int) -> Session:
        """Jump to the position just after step `cursor`. 0 is before the first step."""
        return replace(self, cursor=cursor, playing=False)

    def proceed(self, last: int | None = None) -> Session:
        """Continue to the next breakpoint, or else to `last`, which defaults to the end."""
        end = len(self.recording) if last is None else last
        return self.go_to(next_stop(self.recording, self.breakpoints, self.cursor, end))

    def restart(self) -> Session:
        """Move the replay cursor back to before the first step."""
        return self.go_to(0)

    def play(self) -> Session:
        """Return the replay session in playback mode, unless it is at the end."""
        return replace(self, playing=self.cursor < len(self.recording))

    def pause(self) -> Session:
        """Return the replay session with playback stopped."""
        return replace(self, playing=False)

    def navigate(self, move: Move, to: int | None = None) -> Session:
        """Apply a navigation command. `to` is the target of goto and the limit of continue."""
        match move:
            case Move.FORWARD:
                return self.forward()
            case Move.BACK:
                return self.step_back()
            case Move.GOTO:
                return self.go_to(to or 0)
            case Move.CONTINUE:
                return self.proceed(to)
            case Move.RESTART:
                return self.restart()

    def document(self, around: int = 0) -> dict[str, Any]:
        """Return the replay's current state as a dict, summarizing up to `around` nearby steps."""
        step = self.step
        return {
            "execution": dict(self.recording.execution),
            "cursor": self.cursor,
            "total": len(self.recording),
            "status": self.status.value,
            "step": step.document() if step is not None else None,
            "state": self.view.document(),
            "changes": [change._asdict() for change in self.changes],
            "stopped_by": [
                {
                    "breakpoint": hit.breakpoint.text,
                    "error": expression_error_document(hit.error)
                    if hit.error is not None
                    else None,
                }
                for hit in self.hits
            ],
            "breakpoints": [point.text for point in self.breakpoints],
            "watches": [watch.document() for watch in self.evaluate_watches()],
            "around": [
                self._list_entry(nearby)
                for nearby in self.recording.steps_around(self.cursor, around)
            ],
        }

    def _list_entry(self, step: Step) -> dict[str, Any]:
        """Return the summary of a recorded step for a list of steps."""
        name, summary = describe_step(step)
        stops = self.go_to(step.number).hits
        return {
            "number": step.number,
            "attempt": step.attempt,
            "kind": step.kind,
            "name": name,
            "summary": summary[:SUMMARY_CHARS_MAX],
            "offset_ms": step.offset_ms,
            "failed": is_error_step(step),
            "breakpoints": [hit.breakpoint.text for hit in stops],
        }
