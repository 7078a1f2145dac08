"""Shows a failed run's cause, and the lines that successful runs did not have."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.client.run_summary import is_heartbeat_run, runs_a_command
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from engine.core.english import counted
from pages.executions.log_viewer import line_links
from pages.executions.run_table import FAILED, failure_line

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def show_cause(run: types.ExecutionDetail) -> None:
    """Show what a failed run's cause adds to its error, as a link if it is a line of the log."""
    last = next(reversed(run.get("attempts_detail", [])), None)
    if run["status"] in FAILED and last and (number := last.get("cause_line_number")):
        line = {"id": run["id"], "attempt": last["attempt"], "number": number}
        line_links([line | {"text": run.get("cause_line", "")}], key="cause", is_cause=True)
    elif text := failure_line(run):
        st.markdown(f":red[**{plain(text)}**]")


def show_new_lines(console: Console, run: types.ExecutionDetail) -> None:
    """Show the lines of a failed run's log that the successful runs before it did not have."""
    last = next(reversed(run.get("attempts_detail", [])), None)
    if run["status"] not in FAILED or not last:
        return
    has_excerpt = last["response"] and (runs_a_command(run) or is_heartbeat_run(run))
    if not last.get("log_bytes") and not has_excerpt:
        return
    try:
        new = _read_new_lines(console, run["id"])
    except (ApiError, Unreachable):
        st.caption("The log cannot be compared with those of successful runs at the moment.")
        return
    if not new["compared_with"]:
        st.caption("There is no earlier successful run to compare this log with.")
        return
    runs = counted(len(new["compared_with"]), "successful run")
    scope = "; only a part of the logs was compared" if new["is_partial"] else ""
    if not new["lines"]:
        st.caption(f"No line is new, compared with {runs}{scope}.")
        return
    shown = f"{len(new['lines'])} of " if len(new["lines"]) < new["total"] else ""
    caption = f"{shown}{counted(new['total'], 'line')} that {runs} did not have{scope}"
    with section("New since the last success", caption, key="new_lines"):
        link = {"id": run["id"], "attempt": new["attempt"]}
        line_links([{**line, **link} for line in new["lines"]], key="new_lines")


def _read_new_lines(console: Console, run_id: str) -> types.NewLines:
    """Compare a run's log once, because that can take seconds and every click redraws the page."""
    new: types.NewLines
    compared_id, new = st.session_state.get("_new_lines", ("", None))
    if compared_id != run_id or new["state"] == "copying":
        with st.spinner("Comparing the log with those of successful runs"):
            new = console.client.executions.read_new_lines(run_id)
        st.session_state["_new_lines"] = run_id, new
    return new
