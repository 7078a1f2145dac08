"""Compares the replayed run with the job's last success, or with another of its runs."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from html import escape
from itertools import takewhile
from operator import eq
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.client.run_summary import is_heartbeat_run
from app.console.session import Console, show_error
from pages.replay.replay_session import ReplaySession

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS_OFFERED: Final = 50
LEADING_MAX: Final = 5
"""The number of differences that are shown before the rest is expanded."""
CONTEXT_TOKENS: Final = 40
CHANGED_TOKENS: Final = 120
"""Long values are shortened to this many words, spaces and signs around and within the change."""
_TOKEN: Final = re.compile(r"\w{1,30}|\W")


def compare_button(console: Console, session: ReplaySession, run: Mapping[str, Any]) -> None:
    """Offer to compare with the last success before this run, or else with the latest run."""
    successes = _other_runs(console, run, status=["success"], until=run["completed_at"])
    others = successes or _other_runs(console, run)
    if others:
        st.button(
            "Compare with the last success" if successes else "Compare with another run",
            type="primary",
            icon=":material/difference:",
            key="replay_compare",
            on_click=session.update,
            kwargs={"other": others[0]["id"]},
        )


def _other_runs(console: Console, run: Mapping[str, Any], **filters: Any) -> list[types.Execution]:
    """Return the job's other runs that have recorded steps, newest first."""
    try:
        page = console.client.executions.list(job_id=run["job_id"], limit=RUNS_OFFERED, **filters)
        runs = page.first()["executions"]
    except ApiError:  # the job has been deleted
        return []
    return [other for other in runs if other["id"] != run["id"] and has_steps(other)]


def has_steps(run: types.Execution) -> bool:
    """Return whether Chronos itself made an attempt of a run, and so recorded its steps."""
    is_imported = run.get("job_version") == 0
    return bool(run["attempts"]) and not (is_imported or is_heartbeat_run(run))


def comparison(
    console: Console, session: ReplaySession, run: Mapping[str, Any], other: str
) -> None:
    """Show how this run differs from another, in the order that the node chose."""
    st.html(Path(__file__).with_name("comparison.css"))
    with st.container(border=True, key="card_replay_comparison", gap="xsmall"):
        toolbar = st.container(horizontal=True, vertical_alignment="center")
        toolbar.markdown("**Comparison**", width="stretch")
        others = {row["id"]: row for row in _other_runs(console, run)}
        try:
            compared = console.client.executions.compare(session.run_id, other)
        except ApiError as error:
            show_error(error)
        else:
            with toolbar:
                _select_run(console, session, {other: compared["right"], **others}, other)
            _differences(compared)
        toolbar.button(
            "Close",
            icon=":material/close:",
            type="tertiary",
            on_click=session.update,
            kwargs={"other": ""},
        )


def _select_run(
    console: Console, session: ReplaySession, runs: Mapping[str, Mapping[str, Any]], other: str
) -> None:
    labels = {
        run_id: f"{run['status']} · {console.time_of(run, run['started_at'])} · {run_id[4:8]}"
        for run_id, run in runs.items()
    }
    st.session_state["replay_other"] = other
    st.selectbox(
        "Other run",
        list(labels),
        format_func=labels.__getitem__,
        key="replay_other",
        label_visibility="collapsed",
        width=260,
        on_change=lambda: session.update(other=st.session_state["replay_other"]),
    )


def _differences(compared: types.ExecutionsCompared) -> None:
    differences = compared.get("differences", [])
    leading = [row for row in differences if row["group"] != "detail"][:LEADING_MAX]
    other = "Successful run" if compared["right"]["status"] == "success" else "Other run"
    if "differences" not in compared:
        st.caption("Upgrade the node to see the differences.")
    elif not leading:
        st.markdown("Both runs did the same work and ended in the same way.")
    elif leading[0]["group"] != "cause":
        st.caption("Both runs were given the same work. Only their results differ.")
    if leading:
        _table(leading, other)
    if rest := differences[len(leading) :]:
        with st.expander(f"Other differences ({len(rest)})", type="compact"):
            _table(rest, other)


def _table(differences: Sequence[types.RunDifference], other: str) -> None:
    """Show differences as HTML, because Markdown would turn their URLs into links."""
    rows = "".join(
        f'<tr><th scope="row">{escape(row["label"])}'
        + (f" <small>step {row['step']:d}</small>" if row["step"] else "")
        + f"</th><td>{highlight_change(row['right'], row['left'])}</td>"
        f"<td>{highlight_change(row['left'], row['right'])}</td></tr>"
        for row in differences
    )
    head = f"<tr><th>Difference</th><th>{other}</th><th>This run</th></tr>"
    st.html(f'<table class="replay-differences"><thead>{head}</thead><tbody>{rows}</tbody></table>')


def highlight_change(value: Any, other: Any) -> str:
    """Format a value as HTML, marking the part that is not in the other value.

    >>> highlight_change("copy a > b", "copy c > b")
    'copy <mark>a</mark> &gt; b'
    """
    if value is None:
        return "<small>none</small>"
    tokens, others = _tokens(value), _tokens(other)
    start = _common_length(tokens, others)
    end = len(tokens) - _common_length(tokens[start:][::-1], others[start:][::-1])
    before = _shortened(tokens[:start][::-1], CONTEXT_TOKENS)[::-1]
    changed = _shortened(tokens[start:end], CHANGED_TOKENS)
    after = _shortened(tokens[end:], CONTEXT_TOKENS)
    return "{}<mark>{}</mark>{}".format(
        *(escape("".join(part)) for part in (before, changed, after))
    )


def _shortened(tokens: list[str], most: int) -> list[str]:
    return tokens if len(tokens) <= most else [*tokens[:most], "…"]


def _tokens(value: Any) -> list[str]:
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return _TOKEN.findall(text.strip())


def _common_length(left: Sequence[str], right: Sequence[str]) -> int:
    return len(list(takewhile(bool, map(eq, left, right))))
