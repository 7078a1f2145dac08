"""The state of a replay session in a browser tab.

The node computes everything else each time the user moves to another step.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal, Protocol, TypeVar, Unpack

import streamlit as st
from streamlit.runtime.uploaded_file_manager import UploadedFile

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
from app.formats.document import parse_json
from app.formats.text import decode
from pages.replay.cursor_state import CursorState, cursor_state_for

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

T = TypeVar("T")

_ERROR_KEY: Final = "replay_refused"
URL_PARAMETERS: Final = {"breakpoints": "breakpoint", "watches": "watch"}
"""URL parameter for each kind of expression, repeated per value as in the export API."""

STEPS_AROUND_CURSOR: Final = 60
"""Number of steps that are drawn around the cursor."""


class Source(Protocol):
    """The recording that a replay session steps through."""

    def query(self, client: ApiClient, question: types.ReplayMoveRequest) -> types.ReplayState:
        """Send a replay query about this recording to the node, and return the response."""
        ...


@dataclass(frozen=True, slots=True)
class RecordedRunSource:
    """Replay source for the recorded steps of a run."""

    identity: str

    def query(self, client: ApiClient, question: types.ReplayMoveRequest) -> types.ReplayState:
        """Send a replay query about this run to the node, and return the response."""
        return client.evaluate_replay(question | {"execution_id": self.identity})


@dataclass(frozen=True, slots=True)
class UploadedSessionSource:
    """Replay source for an exported session file. It is uploaded once, then used by name."""

    file: UploadedFile

    def query(self, client: ApiClient, question: types.ReplayMoveRequest) -> types.ReplayState:
        """Send a replay query about this file to the node, uploading the file if necessary."""
        if name := st.session_state.get(self._key):
            try:
                return client.evaluate_replay(question | {"recording": name})
            except ApiError as error:
                # A node drops uploads when it restarts or has received many newer ones.
                if error.code != "NOT_FOUND":
                    raise
        position = client.evaluate_replay(question | {"session": self.session()})
        st.session_state[self._key] = position["recording"]
        return position

    def session(self) -> Any:
        """Parse the uploaded session file as JSON.

        Raises:
            InvalidDocument: the file is not valid JSON.
        """
        return parse_json(decode(self.file.getvalue(), self.file.name), self.file.name)

    @property
    def is_new(self) -> bool:
        """Whether the file has not been sent to the node yet."""
        return self._key not in st.session_state

    @property
    def _key(self) -> str:
        return f"replay_sent_{self.file.file_id}"


def failing_step(client: ApiClient, execution_id: str) -> int:
    """Return the number of a run's last failed step, or 0 if no step failed."""
    total = client.evaluate_replay({"execution_id": execution_id})["total"]
    position = client.evaluate_replay(
        {"execution_id": execution_id, "cursor": total, "around": STEPS_AROUND_CURSOR}
    )
    return max((step["number"] for step in position["around"] if step["failed"]), default=0)


@dataclass(frozen=True, slots=True)
class ReplayNavigator:
    """A replay session: a recording, and this browser tab's position in it.

    Attributes:
        console: the context of the current page run.
        name: the key under which this tab stores the position.
        source: the recording to step through.
    """

    console: Console
    name: str
    source: Source

    @property
    def cursor_state(self) -> CursorState:
        """The replay's cursor state, according to this tab and the URL."""
        return cursor_state_for(self.name)

    def read_list(self, kind: str) -> list[str]:
        """Return the replay's breakpoints or watches from the URL, where a link shares them."""
        return st.query_params.get_all(URL_PARAMETERS[kind])

    def write_list(self, what: str, texts: Sequence[str]) -> None:
        """Replace the replay's breakpoints or watch expressions in the URL."""
        if texts:
            st.query_params[URL_PARAMETERS[what]] = list(texts)
        else:
            st.query_params.pop(URL_PARAMETERS[what], None)

    def remove(self, kind: str, number: int) -> None:
        """Remove a breakpoint or a watch expression from the replay."""
        expressions = self.read_list(kind)
        self.write_list(kind, expressions[:number] + expressions[number + 1 :])

    def query(self, **how: Unpack[types.ReplayMoveRequest]) -> types.ReplayState:
        """Request the replay's position from the node, after a move if one is given."""
        question: types.ReplayMoveRequest = {
            "cursor": self.cursor_state.cursor,
            "breakpoints": self.read_list("breakpoints"),
            "watches": self.read_list("watches"),
            **how,
        }
        return self.source.query(self.console.client, question)

    def facts(self) -> dict[str, Any]:
        """Return the summary of the replayed run, such as its job and its outcome."""
        return self.source.query(self.console.client, {})["execution"]

    def attempt(self, action: Callable[[], T], section: str = "controls") -> T | None:
        """Run an action. On an API error, return None and save the error to show at `section`."""
        try:
            return action()
        except (ApiError, Unreachable) as error:
            # A callback has no position on the page where it could show the error.
            st.session_state[f"{_ERROR_KEY}_{section}"] = error
            return None

    def show_last_error(self, section: str = "controls") -> None:
        """Show the error from the last failed action, if there is one."""
        if error := st.session_state.pop(f"{_ERROR_KEY}_{section}", None):
            show_failure(error)

    def current_position(self) -> types.ReplayState:
        """Return the replay's position and nearby steps, clamping the cursor to the last step."""
        try:
            position = self.query(around=STEPS_AROUND_CURSOR)
        except ApiError as error:
            if all(detail.get("field") != "cursor" for detail in error.details):
                raise
            self.cursor_state.put(self.query(cursor=0)["total"])
            position = self.query(around=STEPS_AROUND_CURSOR)
        self.cursor_state.total = position["total"]
        return position

    def move(self, move: Literal["forward", "back", "continue", "restart"]) -> None:
        """Apply a move, such as forward or back, to the replay's position, and stop playback."""
        position = self.attempt(lambda: self.query(move=move))
        self.cursor_state.put(
            position["cursor"] if position is not None else self.cursor_state.cursor
        )
