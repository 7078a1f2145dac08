"""Registry of the functions that decide commands and apply events to the state.

A decision is a generator that yields events. Each event is applied to the state before the next is
decided, so that the second fire time of a batch sees the first. The generator returns the command's
result. It may only reject before its first event, so a rejected command changes nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any

from engine.core.ids import Instant, RequestId
from engine.state.levels import Rules
from engine.state.messages import Event, Result
from engine.state.state import State


@dataclass(frozen=True, slots=True)
class Context:
    """The metadata of the log entry being applied. `at` is the state machine's own time.

    `rules` are those of the entry's log format level. `is_replicated` means that another
    region has already accepted the change.
    """

    index: int
    at: Instant
    actor: str
    request_id: RequestId
    rules: Rules
    is_replicated: bool = False


type Decision = Generator[Event, None, Result]
type Decide = Callable[[State, Any, Context], Decision]
type Evolve = Callable[[State, Any], None]

DECIDES: dict[type[Any], Decide] = {}
EVOLVES: dict[type[Any], Evolve] = {}


def decides[D: Callable[..., Decision]](command: type[Any]) -> Callable[[D], D]:
    """Register the decorated function as the only one that decides `command`."""

    def register(function: D) -> D:
        assert command not in DECIDES, f"{command.__name__} already has a decision function"
        DECIDES[command] = function
        return function

    return register


def evolves[V: Callable[..., None]](event: type[Any]) -> Callable[[V], V]:
    """Register the decorated function as the only one that applies `event` to the state."""

    def register(function: V) -> V:
        assert event not in EVOLVES, f"{event.__name__} already has a function that applies it"
        EVOLVES[event] = function
        return function

    return register
