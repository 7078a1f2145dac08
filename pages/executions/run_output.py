"""The output or response of a run's attempts, with search and download."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.client.run_summary import answer_words, is_call, runs_a_command
from app.console.session import Console
from app.console.widgets.format import injected, plain
from engine.core.english import counted
from engine.model.runs.cause import LOG_METHODS
from engine.model.runs.log_text import plain_lines

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 460
SHORT_LINES_MAX: Final = 20
SHORT_CHARS_MAX: Final = 1_500
"""Output within both limits is shown whole. Longer output scrolls in a box of `HEIGHT_PX`."""


def method_of(execution: types.ExecutionDetail) -> str:
    """Return the method of a run's request, or "" if the request is not known."""
    return execution["request"]["method"] if execution["request"] else ""


def run_output(console: Console, execution: types.ExecutionDetail) -> None:
    """Show the output of the latest attempt or the selected one, and follow a running command."""
    is_live = execution["status"] == "running" and runs_a_command(execution)
    st.fragment(_card, run_every="1s" if is_live else None)(console, execution)


def _card(console: Console, execution: types.ExecutionDetail) -> None:
    identity, is_log = execution["id"], method_of(execution) in LOG_METHODS
    attempts = {attempt["attempt"]: attempt for attempt in execution.get("attempts_detail", [])}
    running = [execution["attempts"]] if execution["status"] == "running" else []
    with st.container(border=True, key="card_output", gap="xsmall"):
        toolbar = st.container(horizontal=True, vertical_alignment="center")
        with toolbar:
            st.markdown("**Output**" if is_log else "**Response**", width="stretch")
            number = _select_attempt(identity, {*attempts, *running})
        attempt = attempts.get(number)
        if attempt:
            _attempt_summary(console, execution, attempt)
            text = attempt["response"]
        elif number:
            text = _live_output(console, execution)
        else:  # imported, or its attempts are not available
            text = execution["response"]
        if lines := plain_lines(text):
            with toolbar:
                query = _search_and_download(identity, number, text)
            show_lines(lines, query, key=f"output_{identity}_{number}", at_end=is_log)
        elif attempt or not number:
            st.caption("There is no output." if is_log else "There is no response body.")
        if attempt and attempt["steps"]:
            _steps(attempt)


def _select_attempt(identity: str, numbers: set[int]) -> int:
    """Return the number of the attempt to show, by default the latest. 0 if there is none."""
    latest = max(numbers, default=0)
    if len(numbers) <= 1:
        return latest
    return st.selectbox(
        "Attempt",
        sorted(numbers, reverse=True),
        format_func=lambda number: f"Attempt {number} of {latest}",
        key=f"attempt_{identity}_{latest}",  # a new attempt resets the selection
        label_visibility="collapsed",
        width=160,
    )


def _attempt_summary(
    console: Console, execution: types.ExecutionDetail, attempt: types.AttemptDetail
) -> None:
    """Show an attempt's outcome, and its error unless that is already at the top of the page."""
    response = answer_words(attempt, is_http=is_call(execution))
    parts = [
        f"Attempt {attempt['attempt']}",
        attempt["outcome"],
        injected(attempt),
        "" if response == attempt["error"] else response,
        attempt["node_id"],
        console.time_of(execution, attempt["started_at"]),
    ]
    st.markdown(f":gray[{' · '.join(plain(part) for part in parts if part)}]")
    if attempt["error"] not in ("", execution["error"]):
        st.markdown(f":red[{plain(attempt['error'])}]")


def _live_output(console: Console, execution: types.ExecutionDetail) -> str:
    """Show the state of the running attempt, and return what it has written so far."""
    st.markdown(f":gray[Attempt {execution['attempts']} · running · {plain(execution['node_id'])}]")
    if not runs_a_command(execution):
        st.caption("Waiting for the result.")
        return ""
    try:
        output = console.client.executions.read_output(execution["id"])
    except (ApiError, Unreachable):
        st.caption("The output cannot be read at the moment. Trying again.")
        return ""
    if output["attempt"] != execution["attempts"] or not output["text"]:
        st.caption("No output yet. Live output is available on the node that runs the command.")
        return ""
    if output["missed"]:
        st.caption("Only the latest output is shown while the command runs.")
    return output["text"]


def _search_and_download(identity: str, number: int, text: str) -> str:
    """Show the search box and the download button, and return the search text."""
    query = st.text_input(
        "Search the output",
        key=f"output_search_{identity}",
        type="search",
        placeholder="Search",
        live=True,
        label_visibility="collapsed",
        width=180,
    )
    st.download_button(
        "Download",
        text,
        f"{identity}-attempt-{number}.log" if number else f"{identity}.log",
        "text/plain",
        key="output_download",
        on_click="ignore",
        icon=":material/download:",
    )
    return query


def show_lines(lines: list[str], query: str, *, key: str, at_end: bool) -> None:
    """Show all lines, or those that contain `query` together with their line numbers."""
    if query:
        total, term = len(lines), query.casefold()
        lines = [
            f"{number:>{len(str(total))}}: {line}"
            for number, line in enumerate(lines, 1)
            if term in line.casefold()
        ]
        st.caption(f"Found in {len(lines):,} of {counted(total, 'line')}")
    if not lines:
        return
    text = "\n".join(lines)
    is_long = len(lines) > SHORT_LINES_MAX or len(text) > SHORT_CHARS_MAX
    with st.container(
        height=HEIGHT_PX if is_long else "content", border=False, autoscroll=at_end, key=key
    ):
        st.code(text, language=None, wrap_lines=True)


def _steps(attempt: types.AttemptDetail) -> None:
    """Show an attempt's recorded steps, such as connecting, in a section that starts closed."""
    section = st.expander("Recorded steps", key="attempt_steps", type="compact", on_change="rerun")
    if not section.open:
        return
    steps = attempt["steps"]
    table = pd.DataFrame(
        {
            "step": [step["kind"] for step in steps],
            "after ms": [step["offset_ms"] for step in steps],
            "detail": [step["detail"] for step in steps],
        }
    )
    section.dataframe(
        table,
        hide_index=True,
        alt=f"{counted(len(steps), 'step')} of attempt {attempt['attempt']}",
        column_config={
            "step": st.column_config.TextColumn(width=110),
            "after ms": st.column_config.NumberColumn(width=110, format="%.1f"),
            "detail": st.column_config.JsonColumn(width="large"),
        },
    )
