"""The log or response of a run's attempts, with its download."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from analytics.charts.units import format_metric
from app.client.errors import ApiError, Unreachable
from app.client.run_summary import answer_words, is_call, is_workflow_run
from app.console.session import Console
from app.console.widgets.downloads import collect_download
from app.console.widgets.format import injected, plain
from engine.core.english import counted
from engine.model.runs.log_text import plain_lines
from pages.executions.log_viewer import END, log_viewer, number_in_url

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 460
SHORT_LINES_MAX: Final = 20
SHORT_CHARS_MAX: Final = 1_500
"""A text within both limits is shown whole. A longer one scrolls in a box of `HEIGHT_PX`."""
DOWNLOAD_BYTES_MAX: Final = 50 << 20
"""The largest log that the console offers, because it holds a download in memory."""


def run_output(console: Console, execution: types.ExecutionDetail) -> None:
    """Show the output of the latest attempt or the one in the URL, and follow a running one."""
    is_live = execution["status"] == "running" and _has_log(execution)
    st.fragment(_output, run_every="1s" if is_live else None)(console, execution)


def _has_log(execution: types.ExecutionDetail) -> bool:
    return not is_call(execution) and not is_workflow_run(execution)


def _output(console: Console, execution: types.ExecutionDetail) -> None:
    identity, has_log = execution["id"], _has_log(execution)
    attempts = {attempt["attempt"]: attempt for attempt in execution.get("attempts_detail", [])}
    running = [execution["attempts"]] if execution["status"] == "running" else []
    with st.container(key="section_output", gap="xsmall"):
        toolbar = st.container(horizontal=True, vertical_alignment="center")
        with toolbar:
            st.markdown("**Output**" if has_log else "**Response**", width="stretch")
            number = _select_attempt(identity, {*attempts, *running})
        attempt = attempts.get(number)
        with st.container(gap="xsmall"):
            if attempt:
                _attempt_summary(console, execution, attempt)
            elif number:
                st.markdown(f":gray[Attempt {number} · running · {plain(execution['node_id'])}]")
        # Without a number, the run was imported, or its attempts are not available.
        response = attempt["response"] if attempt else "" if number else execution["response"]
        if has_log:
            cause = attempt and attempt.get("cause_line_number")
            try:
                log = log_viewer(console, execution, number, number_in_url("line") or cause or END)
            except (ApiError, Unreachable) as error:
                st.caption(f"The log cannot be read: {plain(str(error))}")
                show_text(response, key=f"output_{identity}_{number}", at_end=True)
            else:
                _log_download(console, toolbar, identity, log)
        elif response.strip():
            _download_button(toolbar, identity, number, response)
            show_text(response, key=f"output_{identity}_{number}", at_end=False)
        else:
            is_waiting = number and not attempt
            st.caption("Waiting for the result." if is_waiting else "There is no response body.")
        if attempt and attempt["steps"]:
            _steps(attempt)


def _select_attempt(identity: str, numbers: set[int]) -> int:
    """Return the number of the attempt to show, by default the latest. 0 if there is none."""
    latest, wanted = max(numbers, default=0), number_in_url("attempt")
    number = wanted if wanted in numbers else latest
    key = f"attempt_{identity}"

    def choose() -> None:
        st.query_params.pop("line", None)
        st.query_params["attempt"] = str(st.session_state[key])

    if len(numbers) > 1:
        st.session_state[key] = number
        st.selectbox(
            "Attempt",
            sorted(numbers, reverse=True),
            format_func=lambda number: f"Attempt {number} of {latest}",
            key=key,
            on_change=choose,
            label_visibility="collapsed",
            width=160,
        )
    return number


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


def _log_download(console: Console, toolbar: Any, identity: str, log: types.LogLines) -> None:
    """Offer a log's download, or the command that saves a large one, or say that it is empty."""
    number, size = log["attempt"], log["size_bytes"]
    if size > DOWNLOAD_BYTES_MAX:
        with toolbar.popover("Download", icon=":material/download:", key="output_command"):
            st.caption(f"This log has {format_metric(size, 'bytes')}. Save it with this command:")
            command = f"chronosctl run logs {identity} --attempt {number} > run.log"
            st.code(command, language=None, wrap_lines=True)
    elif size:
        path, query = f"/api/v1/executions/{identity}/logs/download", {"attempt": number or None}
        download = console.client.download
        _download_button(toolbar, identity, number, lambda: collect_download(download(path, query)))
    elif not log["notice"]:
        st.caption("No output yet." if log["state"] == "running" else "There is no output.")


def _download_button(toolbar: Any, identity: str, number: int, data: Any) -> None:
    toolbar.download_button(
        "Download",
        data,
        f"{identity}-attempt-{number}.log" if number else f"{identity}.log",
        "text/plain",
        key="output_download",
        on_click="ignore",
        icon=":material/download:",
    )


def show_text(text: str, *, key: str, at_end: bool) -> None:
    """Show a stored response or excerpt, without colours and control characters."""
    if not (lines := plain_lines(text)):
        return
    is_long = len(lines) > SHORT_LINES_MAX or len(text) > SHORT_CHARS_MAX
    with st.container(
        height=HEIGHT_PX if is_long else "content", border=False, autoscroll=at_end, key=key
    ):
        st.code("\n".join(lines), language=None, wrap_lines=True)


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
