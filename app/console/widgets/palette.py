"""The command palette (Ctrl+K), which finds a job, run, page or action and opens it.

The component only sends the query and shows the results, which the node ranks. It performs no
action itself: an action opens the page where the user confirms it.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.widgets.format import clock, exact_time

RESULTS: Final = 12
_VIEW: Final = Path(__file__).parent / "palette_view"
_QUERY_KEY: Final = "_palette_question"
_RESULTS_KEY: Final = "_palette_answer"
EMPTY_SEARCH: Final[dict[str, Any]] = {
    "question": None,
    "results": [],
    "filters": [],
    "note": "",
    "error": "",
}
_KEY: Final = "palette"
_KIND_LABELS: Final = {"execution": "run", "finding": "anomaly"}
"""The console's terms for the kinds of result that have another name in the API."""

_palette = st.components.v2.component(
    "chronos_palette",
    html=(_VIEW / "palette.html").read_text(encoding="utf-8"),
    css=(_VIEW / "palette.css").read_text(encoding="utf-8"),
    js=(_VIEW / "palette.js").read_text(encoding="utf-8"),
)


@st.fragment(key="palette_fragment")
def palette(console: Console) -> None:
    """Show the command palette and its button. Only this fragment reruns during typing."""
    if _QUERY_KEY in st.session_state:  # search only when the query changes, not on every rerun
        st.session_state[_RESULTS_KEY] = _search(console, st.session_state.pop(_QUERY_KEY))
    chosen = _palette(
        data=st.session_state.get(_RESULTS_KEY, EMPTY_SEARCH),
        key=_KEY,
        on_question_change=_store_query,
        on_go_change=lambda: None,
    )
    if chosen.go:
        console.go(chosen.go["page"], **chosen.go["params"])


def _store_query() -> None:
    st.session_state[_QUERY_KEY] = st.session_state[_KEY].question or ""


def _search(console: Console, question: str) -> dict[str, Any]:
    empty = {**EMPTY_SEARCH, "question": question}
    try:
        response = console.client.search(q=question, limit=RESULTS)
    except ApiError as error:
        return {**empty, "error": error.message}
    except Unreachable as error:
        return {**empty, "error": f"No response from the node: {error.reason}"}
    notes = [*response["hints"], response["note"]]
    if any("scheduled_time" in result for result in response["results"]):
        notes.append(console.times)
    return empty | {
        "results": [_shown_result(console, result) for result in response["results"]],
        "filters": [_shown_filter(console, entry) for entry in response["filters"]],
        "note": " · ".join(filter(None, notes)),
    }


def _shown_result(console: Console, result: Mapping[str, Any]) -> dict[str, Any]:
    """Return a search result in the console's terms and time zone."""
    detail = result["detail"]
    if scheduled := result.get("scheduled_time"):
        detail = detail.replace(
            f"{exact_time(scheduled)} UTC", console.time_of(result, scheduled), 1
        )
    return {**result, "kind": _KIND_LABELS.get(result["kind"], result["kind"]), "detail": detail}


def _shown_filter(console: Console, entry: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a search filter with its time, if it has one, in the console's time zone."""
    if entry["key"] != "since":
        return entry
    try:
        since = clock(entry["value"], console.zone)
    except OverflowError:  # the user typed a date in the year 1 or 9999
        return entry
    return {**entry, "text": f"since {since} {console.zone}"}
