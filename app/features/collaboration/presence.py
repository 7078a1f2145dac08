"""Tracks who is in a collaboration room, with user names verified by this node."""

from __future__ import annotations

import json
import re
from collections.abc import Hashable
from typing import Any, Final, NamedTuple

from app.features.collaboration.wire import InvalidFrame, State

CLIENTS_MAX: Final = 1_000
"""Maximum number of clients in one room."""
STATE_MAX: Final = 4_000
"""Maximum length of a client's presence state, in characters."""
GONE: Final = "null"
_COLORS: Final = ("color", "colorLight")
_COLOR: Final = re.compile(r"#[0-9A-Fa-f]{3,8}")


class _PresenceEntry(NamedTuple):
    state: State
    connection: Hashable


class Presence:
    """The presence states of the clients in one collaboration room."""

    def __init__(self) -> None:
        self._entries: dict[int, _PresenceEntry] = {}
        self._client_by_connection: dict[Hashable, int] = {}

    @property
    def states(self) -> list[State]:
        """The presence states of all clients in the collaboration room."""
        return [entry.state for entry in self._entries.values()]

    def apply_states(
        self, states: list[State], connection: Hashable, name: str | None
    ) -> list[State]:
        """Apply the presence states from a frame, and return those that are new.

        Args:
            states: the states in the frame.
            connection: the connection on which the frame arrived.
            name: the authenticated user name, which overrides any name in the states. None for
                another node, which has already verified its users.

        Raises:
            InvalidFrame: a state is too large or malformed, or the room is full.
        """
        if name is not None:  # clients echo other clients' states, which may be stale
            own_client = (
                self._client_by_connection.setdefault(connection, states[0].client) if states else 0
            )
            states = [state for state in states if state.client == own_client]
        news = []
        for state in states:
            previous = self._entries.get(state.client)
            is_gone = state.text == GONE
            if previous is not None and state.clock - previous.state.clock < (0 if is_gone else 1):
                continue  # already seen
            if is_gone:
                if previous is not None:
                    del self._entries[state.client]
                    news.append(state)
                continue
            if len(self._entries) >= CLIENTS_MAX and previous is None:
                raise InvalidFrame(
                    f"this editing room already has the maximum of {CLIENTS_MAX} clients"
                )
            vouched = (
                state
                if name is None
                else state._replace(text=_with_verified_name(state.text, name))
            )
            self._entries[state.client] = _PresenceEntry(vouched, connection)
            news.append(vouched)
        return news

    def remove_connection(self, by: Hashable) -> list[State]:
        """Remove a connection's clients, and return the states that announce their departure."""
        self._client_by_connection.pop(by, None)
        departed = [entry.state for entry in self._entries.values() if entry.connection == by]
        for state in departed:
            del self._entries[state.client]
        return [state._replace(text=GONE) for state in departed]


def _with_verified_name(text: str, name: str) -> str:
    """Return a presence state with the authenticated user name, keeping valid colors."""
    if len(text) > STATE_MAX:
        raise InvalidFrame(f"a client's presence state is longer than {STATE_MAX:,} characters")
    try:
        state: Any = json.loads(text)
    except ValueError, RecursionError:
        state = None
    if not isinstance(state, dict):
        raise InvalidFrame("a client's presence state is not a JSON object")
    claimed_user = state.get("user")
    colors = claimed_user if isinstance(claimed_user, dict) else {}
    user = {
        color_key: text
        for color_key in _COLORS
        if _COLOR.fullmatch(text := str(colors.get(color_key)))
    }
    return json.dumps(state | {"user": {**user, "name": name}})
