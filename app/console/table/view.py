"""Draws a table, and handles what the user does in it.

The selection lives in the browser. An action arrives with the IDs and names that were on the
screen, so it never depends on the rows that a later request returns.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import streamlit as st

from app.console.bundles import bundled_component
from app.console.session import Console
from app.console.table.actions import Action, Item, Result
from app.console.table.paging import Column, PageRequest, Rows, page_of_list
from app.console.widgets.format import plain
from app.console.widgets.live import showing_errors
from engine.core.english import counted
from engine.core.ids import new_request_id

PAGE_SIZE: Final = 50
SELECTED_MAX: Final = 1_000
SORT: Final = "sort"
"""The URL parameter that holds the order of a page's main table."""

_table = bundled_component("chronos_table", "table", "show")


@dataclass
class _State:
    """A table's state in the session, which is reset when its filters change.

    Attributes:
        selection: a name for the browser's selection. A new name clears it.
        cursors: the cursor of each page up to the current one.
        everything: the rows of all pages, once the user has selected them.
        pending: the label and rows of the action whose dialog is open.
    """

    filters: object
    selection: str = field(default_factory=new_request_id)
    sort: str = ""
    cursors: list[str | None] = field(default_factory=lambda: [None])
    everything: dict[str, Any] | None = None
    pending: tuple[str, list[Item]] | None = None
    result: Result | None = None

    def finish(self, result: Result | None) -> None:
        """Close the dialog. After an action that was carried out, clear the selection."""
        self.pending = None
        if result is not None:
            self.result, self.everything, self.selection = result, None, new_request_id()


def table[R](
    console: Console | None,
    source: Sequence[R] | Callable[[PageRequest], Rows[R]],
    columns: Sequence[Column[R]],
    *,
    key: str,
    noun: str,
    identify: Callable[[R], tuple[str, str] | Item],
    actions: Sequence[Action[R]] = (),
    filters: object = None,
    current: str = "",
    empty: str = "",
    page_size: int = PAGE_SIZE,
    default_sort: str = "",
    is_main: bool = False,
) -> None:
    """Show a table.

    Args:
        console: the context of the current page run, or None if the namespace does not matter.
        source: all rows, or a function that requests one page of them from the node.
        columns: the columns. The first link in a row is the one that the Enter key opens.
        key: the Streamlit key of the table.
        noun: what a row is, such as "job".
        identify: returns a row's ID, and the name by which a dialog refers to it.
        actions: what the user may do with selected rows. Without any, rows cannot be selected.
        filters: the values of the page's filters. A change returns to the first page.
        current: the ID of the row whose details the page shows.
        empty: the text for a table without rows.
        page_size: the number of rows on a page.
        default_sort: the order in which the source returns rows if none is requested.
        is_main: whether this is the page's main table, whose order is kept in the URL.
    """
    state = _state(key, (filters, console and console.namespace))
    if result := st.session_state.pop(f"_{key}_result", None):
        state.finish(result)
    fetch = source if callable(source) else partial(page_of_list, source, columns)
    event = st.session_state.pop(f"_{key}_event", {})

    def describe(row: R) -> dict[str, Any]:
        can = [action.label for action in actions if action.applies(row)]
        item = Item(*identify(row))
        return {"id": item.id, "label": item.label, "item": list(item), "can": can}

    if event.get("sort") == default_sort:
        event["sort"] = ""
    _navigate(state, event, columns, is_main=is_main)
    if "select_all" in event:
        rows = fetch(PageRequest(state.sort, None, SELECTED_MAX, is_shown=False)).rows
        state.everything = {"name": new_request_id(), "items": [*map(describe, rows)]}
    if "action" in event:
        state.pending = event["action"], [Item(*item) for item in event["items"]]
    # This is always drawn, so that a message does not rebuild the table below it.
    with st.container(key=f"table_message_{key}"):
        _continue_action(state, actions)
        _show_result(state, key)
    page = fetch(PageRequest(state.sort, state.cursors[-1], page_size))
    data = {
        "key": key,
        "noun": [noun, counted(2, noun).partition(" ")[2]],
        "columns": [
            {"title": c.title, "sort": c.sort_name, "style": c.style, "minor": c.is_minor}
            for c in columns
        ],
        "rows": [describe(row) | {"cells": [c.cell(row) for c in columns]} for row in page.rows],
        "actions": [action.label for action in actions if not action.is_immediate],
        "total": page.total,
        "first": (len(state.cursors) - 1) * page_size,
        "next": page.next_cursor,
        "cursors": state.cursors,
        "sort": state.sort or default_sort,
        "has_default_sort": bool(default_sort),
        "selection": state.selection,
        "everything": state.everything,
        "most": SELECTED_MAX,
        "current": current,
        "empty": empty,
    }
    _table(data, key=key, on_event_change=partial(_store_event, key))


def chosen_id(key: str, parameter: str, default: str, filters: object = None) -> str:
    """Return the ID of the row whose details a page shows: the one in the URL, or else a default.

    The first default stays for as long as the table is shown with the same filters. New rows
    therefore never replace the one that the user is reading or acting on.
    """
    name = f"_{key}_default"
    stored_filters, stored = st.session_state.get(name, (None, ""))
    if not stored or stored_filters != filters or key not in st.session_state:
        st.session_state[name] = (filters, stored := default)
    return st.query_params.get(parameter) or stored


def start_action(key: str, action: str, item: Item) -> None:
    """Start a table's action for one row. This is the callback of a button outside the table."""
    st.session_state[f"_{key}_event"] = {"action": action, "items": [item]}


def report_result(key: str, result: Result) -> None:
    """Show above a table the result of an action that was started outside it, on any page."""
    st.session_state[f"_{key}_result"] = result


def show_actions[R](
    key: str, actions: Sequence[Action[R]], started: tuple[str, list[Item]] | None
) -> None:
    """Show the dialog and the result of an action on rows that the panel `key` has drawn.

    `started` has the label and the rows of an action that the user has just chosen.
    """
    state = _state(key, None)
    state.pending = started or state.pending
    _continue_action(state, actions)
    _show_result(state, key)


def _state(key: str, filters: object) -> _State:
    """Return a table's state. It starts anew when the filters change or the page is opened."""
    state = st.session_state.get(f"_{key}_table")
    if state is None or state.filters != filters or key not in st.session_state:
        state = st.session_state[f"_{key}_table"] = _State(filters)
    return state


def _store_event(key: str) -> None:
    """Keep an event until it is handled, because a rerun that is interrupted would drop it."""
    if event := st.session_state[key].get("event"):
        st.session_state[f"_{key}_event"] = event


def _navigate[R](
    state: _State, event: dict[str, Any], columns: Sequence[Column[R]], *, is_main: bool
) -> None:
    """Apply a change of the order or of the page."""
    sort = event.get("sort", st.query_params.get(SORT, "") if is_main else state.sort)
    if sort and sort.removeprefix("-") not in filter(None, (c.sort_name for c in columns)):
        st.caption(f"This list cannot be sorted by {plain(sort[:60])}.")
        sort = ""
    if is_main and event.get("sort"):
        st.query_params[SORT] = sort
    elif is_main and "sort" in event:
        st.query_params.pop(SORT, None)
    if sort != state.sort:
        state.sort, state.cursors = sort, [None]
    elif "next" in event and event["next"] not in state.cursors:
        state.cursors.append(event["next"])
    elif "cursors" in event:  # the Back button has led here
        state.cursors = event["cursors"]
    elif "previous" in event and len(state.cursors) > 1:
        state.cursors.pop()


def _continue_action[R](state: _State, actions: Sequence[Action[R]]) -> None:
    """Draw the dialog of the pending action. It stays open however often the page is redrawn."""
    label, items = state.pending or ("", [])
    action = next((action for action in actions if action.label == label), None)
    if action is None:
        return
    if action.is_immediate:
        state.finish(None)
        state.result = action.run(items) or state.result
        return

    @st.dialog(label, width="medium", on_dismiss=partial(state.finish, None))
    def dialog() -> None:
        with showing_errors():
            if (result := action.run(items)) is not None:
                state.finish(result)
                st.rerun()

    dialog()


def _show_result(state: _State, key: str) -> None:
    """Show the last action's result until it is dismissed. Plain success is only a toast."""
    result = state.result
    if result is None:
        return
    if not result.skipped and not result.undo:
        st.toast(plain(result.summary), icon=":material/check:")
        state.result = None
        return
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(f":material/check: {plain(result.summary)}", width="content")
        if result.skipped:
            with st.popover(":orange[Show what was skipped]", key=f"{key}_skipped"):
                st.markdown("  \n".join(f"**{plain(n)}** {plain(r)}" for n, r in result.skipped))
        is_undone = result.undo and st.button("Undo", icon=":material/undo:", key=f"{key}_undo")
        if is_undone and result.undo and (undone := result.undo()):
            state.finish(undone)
            st.rerun()
        dismiss = partial(setattr, state, "result", None)
        st.button("Dismiss", type="tertiary", key=f"{key}_dismiss", on_click=dismiss)
