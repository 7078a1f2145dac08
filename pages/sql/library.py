"""Sample queries and saved queries on the SQL page: listing, opening, saving and deleting them."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.panel import Element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.button_keys import DROPPED
from app.console.widgets.format import plain
from pages.sql.editor import TEXT

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB: Final = "sql_tab"
EDITOR, SAVED = "Editor", "Saved queries"
QUERY: Final = "query"
"""URL parameter that names the open saved query."""
RELOAD: Final = "sql_reload"
"""URL parameter that loads the saved query again, even if it is already open."""
LINK: Final = "sql"
"""URL parameter with the text of a query that is not saved."""
FILLED_WITH: Final = "sql_filled_with"
"""Session key of the saved query that was last loaded, so that edits are not overwritten."""
RUN_NOW: Final = "sql_run_now"
"""Session key that makes the editor run its query as soon as it is drawn."""
SAMPLES: Final = (
    "runs-by-day",
    "slowest-jobs",
    "failures-by-cause",
    "success-rate-by-job",
    "lateness-by-hour",
    "failures-last-night",
)
_STORED: Final = "sql_saved_queries"


def ref_of(query: types.Query) -> str:
    """Return a query as `namespace/name`, or the name of a built-in one."""
    return query["name"] if query["built_in"] else f"{query['namespace']}/{query['name']}"


def find(saved: Mapping[str, types.Query], ref: str) -> types.Query | None:
    """Return the query that a link names, with or without its namespace."""
    return saved.get(ref) or next((q for q in saved.values() if q["name"] == ref), None)


def load_query(query: types.Query) -> None:
    """Put a saved query into the editor, and reset the parameters that the URL does not have."""
    state = st.session_state
    state[TEXT], state[FILLED_WITH] = query["sql"], st.query_params[QUERY]
    for parameter in query["parameters"]:
        name = parameter["name"]
        if f"p_{name}" in state and f"p_{name}" not in st.query_params:
            state[f"p_{name}"], state[f"t_{name}"] = default_text(parameter), parameter["type"]


def default_text(parameter: Mapping[str, Any]) -> str:
    """Return the default of a saved query's parameter, as the text of its input."""
    return "" if parameter.get("default") is None else str(parameter["default"])


def stored_queries(console: Console, *, is_fresh: bool) -> dict[str, types.Query]:
    """Return all saved queries by reference. Unless `is_fresh`, the session's copy will do."""
    saved: dict[str, types.Query] | None = st.session_state.get(_STORED)
    linked = st.query_params.get(QUERY)
    if saved is None or is_fresh or (linked and not find(saved, linked)):
        listed = console.client.queries.list()["queries"]
        saved = st.session_state[_STORED] = {ref_of(query): query for query in listed}
    return saved


def sample_queries(saved: Mapping[str, types.Query]) -> None:
    """Show a few built-in queries, each of which runs with one click."""
    cards = (
        parts.card(_open_link(saved[name]), saved[name]["description"])
        for name in SAMPLES
        if name in saved
    )
    everything = parts.link(Link("sql", {TAB: SAVED}), "All saved queries")
    panel(parts.section("Sample queries", "", parts.cards(*cards), more=everything), key="samples")


def saved_queries(console: Console, saved: Mapping[str, types.Query]) -> None:
    """List the users' queries and the built-in ones. Clicking a query runs it."""
    own = [
        _item(console, query)
        for query in saved.values()
        if not query["built_in"] and console.namespace in ("", query["namespace"])
    ]
    built_in = [_item(console, query) for query in saved.values() if query["built_in"]]
    hint = "No query has been saved yet. Write one in the editor and choose Save."

    def delete(value: str) -> None:
        ref, _, version = value.partition(" ")
        if ref in saved and _version(saved[ref]) == version:
            _delete_dialog(console, ref, saved[ref]["version"])
        else:
            st.toast(DROPPED, icon=":material/warning:")

    panel(
        parts.search_field("Search saved queries"),
        parts.section("Saved by users", "", parts.items(*own) if own else parts.toned(hint)),
        parts.section("Built in", "", parts.items(*built_in)),
        parts.no_match("No query matches the search."),
        key="saved_queries",
        actions={"delete": delete},
    )


def _version(query: types.Query) -> str:
    return f"{query.get('created_at')}/{query['version']}"


def _item(console: Console, query: types.Query) -> Element:
    ref, entries = ref_of(query), []
    if not query["built_in"] and console.may("job:create"):
        editor = Link("editor", {"writes": ref, "report_namespace": query["namespace"]})
        entries.append(parts.link_button("Schedule", editor))
    if not query["built_in"] and console.may("query:delete", query["namespace"]):
        entries.append(parts.button("Delete", "delete", f"{ref} {_version(query)}"))
    item = parts.item(
        _open_link(query),
        query["description"],
        parts.toned("" if query["built_in"] else ref),
        parts.menu(f"More about {ref}", *entries),
    )
    return parts.searchable(item, ref, query["title"], query["description"])


def _open_link(query: types.Query) -> Element:
    """Return the link that opens a query in the editor with its default parameters, and runs it."""
    target = Link("sql", {QUERY: ref_of(query), RELOAD: "true"})
    return parts.link(target, query["title"] or query["name"], look="whole")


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
        st.session_state.pop(_STORED, None)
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
