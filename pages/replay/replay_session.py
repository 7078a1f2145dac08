"""A replay session in a browser tab. Its state is in the URL, and the node computes the rest."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Unpack

import streamlit as st
from streamlit.runtime.uploaded_file_manager import UploadedFile

from app.client.api import ApiClient
from app.client.errors import ApiError
from app.console.session import show_error
from app.formats.document import parse_json
from app.formats.text import decode

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STEPS_LISTED: Final = 200
"""The number of steps that are listed around the current one."""


@dataclass(frozen=True, slots=True)
class ReplaySession:
    """The recording of a run, or an uploaded export of one.

    The URL has the run's `id`, the position, and any number of `breakpoint` and `watch`. The
    position is in `step_parameter`, because on a run's page `step` names a step of a workflow.
    """

    client: ApiClient
    run_id: str = ""
    file: UploadedFile | None = None
    step_parameter: str = "step"

    def update(self, **parameters: str | Sequence[str]) -> None:
        """Write parameters to the URL, removing those that are empty.

        The run's ID is added only now, because changing the URL when the page opens would trap the
        browser's Back button.
        """
        if "step" in parameters:
            parameters[self.step_parameter] = parameters.pop("step")
        parameters = {"id": self.run_id, **parameters}
        st.query_params.update({name: value for name, value in parameters.items() if value})
        for name in parameters.keys() & st.query_params.keys():
            if not parameters[name]:
                del st.query_params[name]

    def position(self, *, to_breakpoint: bool = False) -> types.ReplayState:
        """Return the session at the URL's step, or at the next breakpoint after that step."""
        start = self._evaluate()
        text = st.query_params.get(self.step_parameter, "")
        step = int(text) if text.isdecimal() and len(text) < 10 else self._opening_step(start)
        request: types.ReplayMoveRequest = {
            "cursor": min(max(step, 1), start["total"]),
            "around": STEPS_LISTED,
        }
        expressions: types.ReplayMoveRequest = {
            "breakpoints": st.query_params.get_all("breakpoint"),
            "watches": st.query_params.get_all("watch"),
            "move": "continue" if to_breakpoint else None,
        }
        try:
            position = self._evaluate(**(request | expressions))
        except ApiError as error:  # an invalid breakpoint must not hide the field that removes it
            show_error(error)
            return self._evaluate(**request)
        if to_breakpoint:
            self.update(step=str(position["cursor"]))
        return position

    def _opening_step(self, start: types.ReplayState) -> int:
        """Return the frame or step at which the last attempt first failed, or else the first."""
        if start["execution"]["status"] == "success":
            return 1
        steps = self._evaluate(cursor=start["total"], around=STEPS_LISTED)["around"]
        failed = [
            step for step in steps if step["failed"] and step["attempt"] == steps[-1]["attempt"]
        ]
        frames = [step for step in failed if step["kind"] == "frame"]
        return (frames or failed)[0]["number"] if failed else 1

    def _evaluate(self, **request: Unpack[types.ReplayMoveRequest]) -> types.ReplayState:
        """Send a request about the recording. A file is uploaded once, and then used by name."""
        if self.file is None:
            return self.client.evaluate_replay(request | {"execution_id": self.run_id})
        key = f"replay_uploaded_{self.file.file_id}"
        if name := st.session_state.get(key):
            try:
                return self.client.evaluate_replay(request | {"recording": name})
            except ApiError as error:
                # A node drops uploads when it restarts or has received many newer ones.
                if error.code != "NOT_FOUND":
                    raise
        document: Any = parse_json(decode(self.file.getvalue(), self.file.name), self.file.name)
        position = self.client.evaluate_replay(request | {"session": document})
        if key not in st.session_state:
            self.update(
                step=str(document.get("cursor") or ""),
                breakpoint=document.get("breakpoints", []),
                watch=document.get("watches", []),
            )
        st.session_state[key] = position["recording"]
        return position
