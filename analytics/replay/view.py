"""The values that replay conditions and watches can read at a cursor, by name."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, Final

from analytics.replay.frames import variables_of
from analytics.replay.recording import FACTS, Recording
from analytics.replay.state import State, Step, evolve

Reader = Callable[["ReplayView"], Any]


@dataclass(frozen=True, slots=True)
class ReplayView:
    """A position in a recording: the current step (None before the first) and the state."""

    recording: Recording
    step: Step | None
    state: State

    @classmethod
    def at(cls, recording: Recording, cursor: int) -> ReplayView:
        """Return the current step and state of a run's replay after `cursor` steps."""
        step = recording.steps[cursor - 1] if cursor else None
        return cls(recording, step, recording.state_at(cursor))

    @property
    def outcome(self) -> str:
        """The current attempt's outcome: "running", its result, or empty before the first."""
        if not self.state.attempt:
            return ""
        if not self.state.ended:
            return "running"
        failed = self.state.error is not None or self.state.phase == "error"
        return self.recording.attempt(self.state.attempt).outcome or (
            "failed" if failed else "success"
        )

    @property
    def request(self) -> Mapping[str, Any] | None:
        """The current attempt's request, or None if it has not been sent yet."""
        return self._detail(self.state.request)

    @property
    def response(self) -> Mapping[str, Any] | None:
        """The current attempt's response with its body, or None if it has not arrived yet."""
        detail = self._detail(self.state.response)
        if detail is None:
            return None
        return {
            **detail,
            "body": detail.get("body", self.recording.attempt(self.state.attempt).response),
        }

    def _detail(self, number: int | None) -> Mapping[str, Any] | None:
        return self.recording.steps[number - 1].detail if number else None

    def summary(self) -> dict[str, Any]:
        """Return the replay state as a dict, with the request and response as step numbers."""
        state = self.state
        return {name: getattr(state, name) for name in _SCALAR_FIELDS} | {
            "outcome": self.outcome,
            "request": state.request,
            "response": state.response,
        }

    def document(self) -> dict[str, Any]:
        """Return the replay state as a dict, with the full request and response."""
        return self.summary() | {"request": self.request, "response": self.response}


def views(recording: Recording, first: int = 0, last: int | None = None) -> Iterator[ReplayView]:
    """Yield the replay's step and state at each cursor from `first` to `last` (default: the end).

    Cursor 0 is before the first step.
    """
    view = ReplayView.at(recording, first)
    yield view
    state = view.state
    for step in recording.steps[first:last]:
        state = evolve(state, step)
        yield ReplayView(recording, step, state)


_SCALAR_FIELDS: Final = tuple(
    name for name in State._fields if name not in ("request", "response", "ended")
)


def _of_step(name: str) -> Reader:
    return lambda view: getattr(view.step, name) if view.step is not None else None


def _of_execution(name: str) -> Reader:
    return lambda view: view.recording.execution.get(name)


OBJECTS: Final[Mapping[str, Mapping[str, Reader]]] = {
    "step": {
        name: _of_step(name)
        for name in ("number", "attempt", "kind", "at", "offset_ms", "elapsed_ms")
    },
    "state": {name: attrgetter(f"state.{name}") for name in _SCALAR_FIELDS}
    | {
        "outcome": lambda view: view.outcome,
        "request": lambda view: view.request,
        "response": lambda view: view.response,
    },
    "execution": {name: _of_execution(name) for name in FACTS},
}
"""Names in expressions that refer to objects with a fixed set of fields."""

VALUES: Final[Mapping[str, Reader]] = {
    "detail": lambda view: view.step.detail if view.step is not None else None,
    "variables": lambda view: variables_of(view.step),
    "attempt": lambda view: view.step.attempt if view.step is not None else None,
    "error": lambda view: view.step.error if view.step is not None else None,
}
"""Names in expressions that are values. The contents of `detail` depend on the step's kind."""
