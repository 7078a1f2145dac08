"""Shows a failed run's cause."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.widgets.format import plain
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
