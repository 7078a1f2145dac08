"""The grid of jobs by days. Its selection lives in the browser, as job IDs and dates."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import Any, Final

import orjson
import streamlit as st

from app.console.session import Console
from app.console.table import Result
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state
from app.console.widgets.live import showing_errors
from app.console.widgets.time_range import TimeRange
from engine.core.english import abridged_list
from engine.core.ids import new_request_id
from pages.work.columns import work_table
from pages.work.repair import MARKS, RepairDraft, repair_form
from pages.work.work_list import LISTED_MAX, OUTCOME, JobFilter

DAYS_MAX: Final = 366
_KEY: Final = "work_grid"
_EVENT: Final = "_work_grid_event"
_VIEW: Final = Path(__file__).parent / "grid_view"

_grid = st.components.v2.component(
    "chronos_work_grid",
    html=(_VIEW / "grid.html").read_text(encoding="utf-8"),
    css=(_VIEW / "grid.css").read_text(encoding="utf-8"),
    js=(_VIEW / "grid.js").read_text(encoding="utf-8"),
)


@dataclass
class _State:
    """The open dialog's title and content, and a name for the selection. A new name clears it."""

    dialog: tuple[str, Callable[[], Result | None]] | None = None
    selection: str = field(default_factory=new_request_id)


def work_grid(console: Console, jobs: JobFilter, period: TimeRange, *, unfinished: bool) -> None:
    """Show the grid, and the dialog for what the user has chosen in it."""
    if _KEY not in st.session_state:
        st.session_state.pop("_work_grid", None)
    state = st.session_state.setdefault("_work_grid", _State())
    if event := st.session_state.pop(_EVENT, None):
        _open(console, state, event)
    _show_dialog(console, state)
    first, last = period.days
    days = (last - first).days + 1
    grid = console.client.work.read_grid(
        **jobs,
        days=min(days, DAYS_MAX),
        through=None if period.is_rolling else str(last),
        unfinished=unfinished,
    )
    if unchecked := abridged_list(grid.get("unchecked_jobs", []), 5):
        st.warning(f"Too much work to check what is out of date: {plain(unchecked)}")
    if not grid["jobs"]:
        title = "No job has unfinished work" if unfinished else "No jobs to show"
        empty_state(title, "Each job that matches the filters has a row of days here.", key="work")
        return
    data = {
        "grid": orjson.dumps(grid).decode(),  # Streamlit is slow to serialize this many values
        "selection": f"{state.selection} {jobs} {period.params}",
        "mayRepair": console.may("execution:replay"),
    }
    _grid(data=data, key=_KEY, on_event_change=_store_event)
    if days > DAYS_MAX:
        st.caption(f"Only the last {DAYS_MAX} days of this time range are shown.")


def _store_event() -> None:
    """Keep an event until it is handled, because a rerun that is interrupted would drop it."""
    if event := st.session_state[_KEY].get("event"):
        st.session_state[_EVENT] = event


def _open(console: Console, state: _State, event: dict[str, Any]) -> None:
    if event["action"] == "job":
        console.go("job", id=event["job"])
    elif event["action"] == "runs":
        title = plain(f"{event['name']} on {event['day']}")
        state.dialog = title, partial(_runs, console, event["job"], event["day"])
    else:
        mark = event["action"] if event["action"] in MARKS else None
        draft = RepairDraft({"selection": event["selection"]}, mark)
        if mark != "wrong":
            draft.which = "outstanding" if event["outstanding"] else "incomplete"
        title = f"Mark as {mark}" if mark else "Repair"
        state.dialog = title, partial(repair_form, console, draft)


def _show_dialog(console: Console, state: _State) -> None:
    if state.dialog is None:
        return
    title, draw = state.dialog

    @st.dialog(title, width="medium", on_dismiss=partial(setattr, state, "dialog", None))
    def dialog() -> None:
        with showing_errors():
            if result := draw():
                state.dialog, state.selection = None, new_request_id()
                console.flash(result.summary)
                st.rerun()

    dialog()


def _runs(console: Console, job: str, day: str) -> None:
    """List a day's work, with what has not succeeded first. A single run is opened at once."""
    until = str(date.fromisoformat(day) + timedelta(days=1))
    read = partial(console.client.work.list, job=[job], since=day, until=until, limit=LISTED_MAX)
    listed = read()
    works = listed["work"]
    if len(works) == 1:
        console.go("execution", id=works[0]["execution_id"])
    if listed["more"]:
        works = [*{work["work"]: work for work in works + read(outstanding=True)["work"]}.values()]
        st.caption(f"The latest {LISTED_MAX:,} items are listed, and as many outstanding ones.")
    works.sort(key=lambda work: work["outcome"] == "succeeded" and not work["is_out_of_date"])
    work_table(console, works, OUTCOME, key="day_work", page_size=10, empty="Nothing has run yet.")
