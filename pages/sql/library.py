"""Sample queries and saved queries on the SQL page: listing, opening, saving and deleting them."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from pages.sql.editor import TEXT

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB: Final = "sql_tab"
EDITOR, SAVED = "Editor", "Saved queries"
QUERY: Final = "query"
"""URL parameter that names the open saved query."""
LINK: Final = "sql"
"""URL parameter with the text of a query that is not saved."""
FILLED_WITH: Final = "sql_filled_with"
"""Session key of the saved query that was last loaded, so that edits are not overwritten."""
RUN_NOW: Final = "sql_run_now"
"""Session key that makes the editor run its query as soon as it is drawn."""
SAMPLES: Final = (
    "runs-per-day",
    "slowest-jobs",
    "reasons-for-failure",
    "success-rate-by-job",
    "lateness-by-hour",
    "failures-last-night",
)
SAMPLES_PER_ROW: Final = 3


def ref_of(query: types.Query) -> str:
    """Return a query as `namespace/name`, or the name of a built-in one."""
    return query["name"] if query["built_in"] else f"{query['namespace']}/{query['name']}"


def find(saved: Mapping[str, types.Query], ref: str) -> types.Query | None:
    """Return the query that a link names, with or without its namespace."""
    return saved.get(ref) or next((q for q in saved.values() if q["name"] == ref), None)


def open_query(query: types.Query) -> None:
    """Load a saved query into the editor with its default parameters, and run it."""
    state = st.session_state
    state[TEXT], state[FILLED_WITH] = query["sql"], ref_of(query)
    state[TAB], state[RUN_NOW] = EDITOR, True
    st.query_params[QUERY] = ref_of(query)
    st.query_params.pop(LINK, None)
    for parameter in query["parameters"]:
        name = parameter["name"]
        if f"p_{name}" in state:
            state[f"p_{name}"], state[f"t_{name}"] = default_text(parameter), parameter["type"]


def default_text(parameter: Mapping[str, Any]) -> str:
    """Return the default of a saved query's parameter, as the text of its input."""
    return "" if parameter.get("default") is None else str(parameter["default"])


def sample_queries(saved: Mapping[str, types.Query]) -> None:
    """Show a few built-in queries, each of which runs with one click."""
    samples = [saved[name] for name in SAMPLES if name in saved]
    st.markdown("**Sample queries**")
    for first in range(0, len(samples), SAMPLES_PER_ROW):
        for column, query in zip(st.columns(SAMPLES_PER_ROW), samples[first:], strict=False):
            with column.container(border=True, height="stretch", gap=None):
                _open_button(query)
                st.caption(plain(query["description"]))


def saved_queries(console: Console, saved: Mapping[str, types.Query]) -> None:
    """List the users' queries and the built-in ones. Clicking a title runs the query."""
    search = st.text_input("Search", key="sql_search", width=320).strip().lower()
    matches = [
        query
        for query in saved.values()
        if search in f"{query['name']} {query['title']} {query['description']}".lower()
    ]
    own = [
        query
        for query in matches
        if not query["built_in"] and console.namespace in ("", query["namespace"])
    ]
    with section("Saved by users", key="own_queries"):
        if not own and not search:
            st.caption("No query has been saved yet. Write one in the editor and choose **Save**.")
        _rows(console, own, search)
    with section("Built in", key="built_in_queries"):
        _rows(console, [query for query in matches if query["built_in"]], search)


def _rows(console: Console, queries: list[types.Query], search: str) -> None:
    if search and not queries:
        st.caption("No query matches the search.")
    for query in queries:
        with st.container(horizontal=True, vertical_alignment="center"):
            with st.container(width=260):
                _open_button(query)
            st.caption(plain(query["description"]), width="stretch")
            if not query["built_in"]:
                ref = ref_of(query)
                st.caption(plain(ref), width="content")
                if console.may("job:create") and st.button(
                    "Schedule", key=f"schedule_{ref}", type="tertiary"
                ):
                    console.go("editor", writes=ref, report_namespace=query["namespace"])
                if console.may("query:delete", query["namespace"]) and st.button(
                    "Delete", key=resource_key("delete", query), type="tertiary"
                ):
                    _delete_dialog(console, ref, query["version"])


def _open_button(query: types.Query) -> None:
    st.button(
        f"**{plain(query['title'] or query['name'])}**",
        key=f"open_{ref_of(query)}",
        icon=":material/play_arrow:",
        type="tertiary",
        on_click=open_query,
        args=(query,),
    )


@st.dialog("Save query")
def save_dialog(console: Console, fields: dict[str, Any], query: types.Query | None) -> None:
    """Ask for a name, and save the query with its parameters and chart."""
    editable = query if query and not query["built_in"] else None
    # Changed SQL may be an unrelated query that was typed over the open one.
    if editable and not st.checkbox(
        f"Replace **{plain(ref_of(editable))}**", editable["sql"] == fields["sql"]
    ):
        editable = None
    name = st.text_input(
        "Name",
        editable["name"] if editable else "",
        help="Use lower-case letters, digits, _ and -",
        disabled=bool(editable),
    )
    title = st.text_input("Title", editable["title"] if editable else "")
    description = st.text_area(
        "Description", editable["description"] if editable else "", height=80
    )
    if not st.button("Save", type="primary", key="save_it"):
        return
    document: Any = fields | {
        "name": name,
        "namespace": console.default_namespace_for("query:update"),
        "title": title,
        "description": description,
    }
    if editable:
        document["namespace"] = editable["namespace"]
        write = partial(
            console.client.queries.update, ref_of(editable), if_match=editable["version"]
        )
    else:
        write = partial(console.client.queries.create)
    saved = console.carry_out(
        "save_query", lambda key: write(document, idempotency_key=key), f"{plain(name)} saved"
    )
    if saved is not None:
        st.session_state[FILLED_WITH] = st.query_params[QUERY] = ref_of(saved)
        st.rerun()


@st.dialog("Delete the query?")
def _delete_dialog(console: Console, name: str, version: int) -> None:
    st.markdown(
        f"The query **{plain(name)}** will be deleted for all users. The history is not affected."
    )
    if st.button("Delete", type="primary", key="delete_it"):
        console.submit(
            "delete_query",
            lambda key: console.client.queries.delete(name, if_match=version, idempotency_key=key),
            f"{plain(name)} deleted",
        )
