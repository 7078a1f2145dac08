"""Keeps live refreshes from undoing the user's input, by changing Streamlit 1.67's rerun queue.

Each rerun request carries the page, URL and widget values that the browser had when it was sent.
A refresh that is queued behind the user's input therefore restores the state before that input.
After a page switch it even blanks the screen, because its fragment no longer exists.

Refreshes on events look like input here, so `widgets/changes_view` delays them in the browser.
"""

from __future__ import annotations

from dataclasses import replace

from streamlit.proto.WidgetStates_pb2 import WidgetStates
from streamlit.runtime.scriptrunner import script_runner
from streamlit.runtime.scriptrunner_utils.script_requests import (
    RerunData,
    ScriptRequests,
    ScriptRequestType,
    _has_active_trigger_value,
)


class RerunQueue(ScriptRequests):
    """Drops timer reruns while input is handled, and fragment reruns for a page the user left.

    Streamlit discards a queue once all its reruns have finished, which resumes the timers.
    """

    _current_page = ""
    """The page of the latest full rerun. Empty on first load, when only its URL is known."""
    _has_input = False

    def _request_rerun_locked(self, new_data: RerunData) -> bool:
        if not new_data.fragment_id:
            self._current_page = new_data.page_script_hash
        elif self._current_page not in ("", new_data.page_script_hash):
            return True  # report it as accepted, or the session would start another runner
        if not new_data.is_auto_rerun:
            self._has_input = True
            return super()._request_rerun_locked(new_data)
        if self._has_input:
            return self._state is not ScriptRequestType.STOP
        return super()._request_rerun_locked(_without_clicks(new_data))


def _without_clicks(timer: RerunData) -> RerunData:
    """Remove clicks that a timer picked up just before the browser sent them in their own request.

    They would count twice, so that Pause, for example, would pause and resume.
    """
    if timer.widget_states is None:
        return timer
    kept = [state for state in timer.widget_states.widgets if not _has_active_trigger_value(state)]
    return replace(timer, widget_states=WidgetStates(widgets=kept))


def install_rerun_queue() -> None:
    """Make all Streamlit sessions of this process use `RerunQueue`."""
    script_runner.ScriptRequests = RerunQueue  # type: ignore[attr-defined]
