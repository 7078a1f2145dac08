"""The details of a replay session's current step, with the run's state and the watches."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts.units import format_metric, milliseconds
from app.console.panel import Element, element, panel, parts
from app.console.session import Console
from app.console.table import Cell, badge, lines, value_table
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from engine.model.runs.cause import LOG_METHODS
from engine.model.runs.log_text import plain_lines
from engine.model.runs.stack import frame_in
from engine.model.runs.text_causes import cause_in_response
from pages.changes.changes import new_columns
from pages.executions.run_output import SHORT_CHARS_MAX, SHORT_LINES_MAX, show_text
from pages.files.file_card import ResultFile, file_card
from pages.files.results import STYLE as RESULTS_STYLE
from pages.replay.frame import show_frame
from pages.replay.replay_session import ReplaySession

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_STATE: Final = ("attempt", "outcome", "status", "error", "failures", "retries", "elapsed_ms")
_SHOWN_SEPARATELY: Final = (
    *("body", "headers", "error", "request", "inputs", "url", "method"),
    *("workflow_step", "execution_id"),
)
_LABELS: Final = {
    "dns_us": "DNS lookup",
    "connect_us": "Connection",
    "tls_us": "TLS handshake",
    "cpu_us": "CPU time",
    "memory_bytes": "Peak memory",
    "bytes": "Size",
    "http": "HTTP version",
}


def step_details(console: Console, session: ReplaySession, position: types.ReplayState) -> None:
    """Show the current step, and then the response and the request that led to it."""
    step, state = position["step"], position["state"]
    assert step is not None
    entry = next(entry for entry in position["around"] if entry["number"] == step["number"])
    if step["kind"] in ("file", "frame"):
        _breakpoint_hits(position)
        _file_or_frame(console, session, position, step["detail"])
        return
    detail = state["response"] if step["kind"] == "response" else step["detail"]
    is_workflow = "workflow_step" in (state["response"] or {})
    request = detail.get("request") if is_workflow else state["request"]
    is_command = isinstance(request, dict) and request.get("method") in LOG_METHODS
    caption = f"step {step['number']} · {plain(console.time_of(position['execution'], step['at']))}"
    with section(plain(entry.get("name", step["kind"])), caption, key="replay_step"):
        _breakpoint_hits(position)
        if error := detail.get("error"):
            # The run's cause is at the top of the page. A workflow's steps have their own.
            output = str(detail.get("body", "")) if is_workflow and is_command else ""
            line = cause_in_response(str(error), output, request["method"]).line if output else ""
            text = ": ".join(dict.fromkeys(filter(None, (str(error), line))))
            st.markdown(f":red[**{plain(text)}**]")
        _recorded_fields(detail, key="step")
        if session.run_id and (step_run := detail.get("execution_id")):
            console.link("Replay this step", "replay", id=step_run)
    if state["response"] and step["kind"] != "response" and not is_workflow:
        with section("Output" if is_command else "Response", key="replay_response"):
            if is_command and session.run_id:
                attempt = str(step["attempt"])
                console.link("Open the whole log", "execution", id=session.run_id, attempt=attempt)
            _recorded_fields(state["response"], key="response")
    if isinstance(request, dict) and step["kind"] != "request":
        with section("Command" if is_command else "Request", key="replay_request"):
            _recorded_fields(request, key="request")


def _file_or_frame(
    console: Console, session: ReplaySession, position: types.ReplayState, detail: Mapping[str, Any]
) -> None:
    run = position["execution"]
    if frame := frame_in(detail):
        exception = str(detail.get("exception", ""))
        caption = " · ".join(filter(None, (f"{frame.file} line {frame.line}", exception)))
        st.markdown(f"**{plain(frame.function)}** &nbsp; :gray[{plain(caption)}]")
        show_frame(frame, new_columns(session.run_id))
    elif session.run_id and "file" in detail:
        st.html(RESULTS_STYLE)
        file_card(console, ResultFile(run["id"], run["namespace"], run["job_name"], detail["file"]))
    else:  # an export has only the description of a file
        st.code(json.dumps(detail, indent=2, ensure_ascii=False), language="json", wrap_lines=True)


def _breakpoint_hits(position: types.ReplayState) -> None:
    for hit in position["stopped_by"]:
        problem = f", which cannot be evaluated: {hit['error']['reason']}" if hit["error"] else ""
        st.markdown(f":orange[Stopped at breakpoint {plain(hit['breakpoint'] + problem)}]")


def _recorded_fields(detail: Mapping[str, Any], *, key: str) -> None:
    """Show what a step recorded: its target, its short values, its body and its headers."""
    # A command is recorded with a placeholder as its URL.
    has_url = "url" in detail and not str(detail["url"]).startswith("command:")
    # Empty values are left out, but an exit status of 0 is worth showing.
    facts = [
        _fact(name, value)
        for name, value in detail.items()
        if name not in _SHOWN_SEPARATELY and (value or name == "exit_status")
    ]
    body = str(detail.get("body") or "")
    lines = plain_lines(body)
    is_long = len(lines) > SHORT_LINES_MAX or len(body) > SHORT_CHARS_MAX
    folds = (
        parts.fold(name.capitalize(), _json_block(detail[name]), is_open=name == "inputs")
        for name in ("inputs", "headers")
        if detail.get(name)
    )
    fields = [
        parts.code_block(f"{detail.get('method', '')} {detail['url']}") if has_url else None,
        parts.links(*facts),
        None if is_long else parts.code_block("\n".join(lines)),
        *folds,
    ]
    if any(fields):
        panel(element("div", *fields), key=f"replay_fields_{key}")
    if is_long:
        show_text(body, key=f"replay_body_{key}", at_end="exit_status" in detail)


def _json_block(document: object) -> Element | None:
    return parts.code_block(json.dumps(document, indent=2, ensure_ascii=False))


def _fact(name: str, value: Any) -> Element:
    """Format a recorded value after its label, with a unit if it is a duration or a size."""
    stem, _, unit = name.rpartition("_")
    label, text = name, str(value)
    if unit in ("us", "ms") and isinstance(value, int | float):
        label, text = stem, milliseconds(value / 1000 if unit == "us" else value)
    elif unit == "bytes" and isinstance(value, int):
        text = format_metric(value, unit)
    title = _LABELS.get(name, label.replace("_", " ").capitalize())
    return element("span.wrap", parts.toned(title), " ", text)


def expressions(session: ReplaySession, position: types.ReplayState) -> None:
    """Show the run's state and the watches, and the fields that edit watches and breakpoints."""
    has_watches = "watch" in st.query_params
    is_invalid = st.query_params.get_all("breakpoint") != position["breakpoints"]
    is_needed = has_watches or is_invalid
    box = st.expander(
        "State, watches and breakpoints",
        is_needed,
        key=f"replay_state_{is_needed}",
        on_change="rerun",
    )
    if not box.open:  # its fields take the browser longer to load than the rest of the page
        return
    with box:
        changed = {change["name"] for change in position["changes"]}
        values = {watch["expression"]: _watch_result(watch) for watch in position["watches"]}
        for name in _STATE:
            text = json.dumps(position["state"][name], ensure_ascii=False)
            values[f"state.{name}"] = [text, badge("changed", "blue")] if name in changed else text
        _expression_field(session, "watch", "Watches", "detail.headers")
        _expression_field(session, "breakpoint", "Breakpoints", "error, or detail.status >= 500")
        value_table(values, key="replay_values", noun="expression")


def _watch_result(watch: Mapping[str, Any]) -> Cell:
    if error := watch["error"]:
        problem = f"at character {error['position']}: {error['reason']} ({error['hint']})"
        return lines(badge("error", "red"), problem)
    return json.dumps(watch["value"], ensure_ascii=False)


def _expression_field(session: ReplaySession, parameter: str, label: str, example: str) -> None:
    """Show a field that edits the values of a repeated URL parameter."""
    key = f"replay_{parameter}"
    st.session_state[key] = texts = list(dict.fromkeys(st.query_params.get_all(parameter)))
    st.multiselect(
        label,
        texts,
        key=key,
        accept_new_options=True,
        placeholder=f"For example: {example}",
        on_change=lambda: session.update(**{parameter: st.session_state[key]}),
    )
