"""Shows what has changed between a run and the last success, or another run of its job."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlencode

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_error
from app.features.changes.wording import NO_SUCCESS, listed, since
from engine.core.english import counted
from engine.model.runs.log_text import plain_line

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STYLE: Final = Path(__file__).with_suffix(".css")
LEADING_MAX: Final = 4
"""The number of changes that are shown before the rest is expanded."""
RUNS_OFFERED: Final = 50
OTHER: Final = "other"
"""The URL parameter with the run to compare with, instead of the last success."""


def read_changes(console: Console, run_id: str, other: str = "") -> types.RunChanges:
    """Compare a finished run once, because that can take seconds and every click redraws a page."""
    found: types.RunChanges
    compared, found = st.session_state.get("_run_changes", (None, None))
    if compared != (run_id, other):
        with st.spinner("Comparing with earlier runs"):
            found = console.client.executions.read_run_changes(run_id, other=other or None)
        st.session_state["_run_changes"] = (run_id, other), found
    return found


def new_columns(run_id: str) -> set[str]:
    """Return the columns that a run's tables have gained, if its changes have been shown."""
    compared, found = st.session_state.get("_run_changes", (("",), None))
    changes = found["changes"] if compared[0] == run_id else ()
    return {name for change in changes for name in change["new_columns"]}


def show_changes(console: Console, run: Mapping[str, Any]) -> None:
    """Show the changes of a finished run, and a menu for comparing it with another one."""
    other, found = st.query_params.get(OTHER, ""), None
    with st.container(key="section_changes", gap="xxsmall"):
        heading = st.container(horizontal=True, vertical_alignment="center")
        try:
            found = read_changes(console, run["id"], other)
        except (ApiError, Unreachable) as error:
            if other and isinstance(error, ApiError):
                show_error(error)
            else:
                st.caption("This run cannot be compared with earlier ones at the moment.")
        compared = found["compared_with"] if found else None
        with heading:
            note = since(compared) if compared else NO_SUCCESS if found else ""
            caption = f" &nbsp; :gray[{note}]" if note else ""
            st.markdown(f"**What changed**{caption}", width="stretch")
            _choose_run(console, run, other)
        if found and compared:
            st.html(STYLE)
            st.html(f'<div class="run-changes">{"".join(_rows(found))}</div>')


def _choose_run(console: Console, run: Mapping[str, Any], other: str) -> None:
    menu = st.popover("Compare with", type="tertiary", key="compare_with", on_change="rerun")
    if not menu.open:  # only then are the runs listed
        return
    page = console.client.executions.list(
        job_id=run["job_id"], status=["success", "failed"], limit=RUNS_OFFERED
    ).first()
    labels = {"": "The last success"} | {
        each["id"]: f"{console.time_of(each, each['started_at'])} · {each['status']}"
        for each in page["executions"]
        if each["id"] != run["id"] and each.get("job_version")
    }

    def choose() -> None:
        st.query_params.pop(OTHER, None)
        if chosen := st.session_state["compared_run"]:
            st.query_params.update({"id": run["id"], OTHER: chosen})

    st.session_state["compared_run"] = other if other in labels else ""
    menu.selectbox(
        "Run", [*labels], format_func=labels.__getitem__, key="compared_run", on_change=choose
    )


def _rows(found: types.RunChanges) -> Iterator[str]:
    """Yield HTML, because Markdown would turn the URLs in a user's text into links."""
    rows = [*map(_change_row, found["changes"])]
    yield from rows[:LEADING_MAX]
    if rest := rows[LEADING_MAX:]:
        text = counted(len(rest) + found["omitted"], "less likely change")
        summary = f'<summary class="row quiet"><b>More</b><span>{text}</span><small>Show</small>'
        yield f"<details>{summary}</summary>{''.join(rest)}</details>"
    for label, text in (
        ("Unchanged", listed(found["unchanged"])),
        ("Not compared", "; ".join(found["not_compared"])),
    ):
        if text:
            sentence = _with_code(text[0].upper() + text[1:])
            yield f'<div class="row quiet"><b>{label}</b><span>{sentence}</span></div>'


def _change_row(change: types.RunChange) -> str:
    style = 'class="row suspect" title="The failure mentions this"'
    style = style if change["is_suspect"] else 'class="row"'
    cells = f"<b>{change['aspect'].capitalize()}</b><span>{_with_code(change['text'])}</span>"
    details = "".join(
        (*map(_diff_line, change["diff"].splitlines()), *map(_log_line, change["lines"]))
    )
    if not details:
        return f"<div {style}>{cells}</div>"
    summary = f"<summary {style}>{cells}<small>Show</small></summary>"
    return f"<details>{summary}<pre>{details}</pre></details>"


def _with_code(text: str) -> str:
    parts = map(escape, text.split("`"))
    return "".join(
        f"<code>{part}</code>" if index % 2 else part for index, part in enumerate(parts)
    )


def _diff_line(line: str) -> str:
    is_heading = line.startswith(("+++ ", "--- "))
    tag = "span" if is_heading else {"+": "ins", "-": "del"}.get(line[:1], "span")
    return f"<{tag}>{escape(line)}</{tag}>"


def _log_line(line: types.ChangedLine) -> str:
    place = {"id": line["execution_id"], "attempt": line["attempt"], "line": line["number"]}
    times = f"  ({line['count']:,} times)" if line["count"] > 1 else ""
    text = escape(f"{line['number']:>5}  {plain_line(line['text'])}{times}")
    return f'<a href="execution?{escape(urlencode(place))}">{text}</a>'
