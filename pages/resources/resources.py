"""Console page for resources of every kind, with a form, YAML and version history."""

from __future__ import annotations

from collections.abc import Iterable
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.documents import as_written
from app.console.navigation import find_pages
from app.console.page import Page
from app.console.session import Console
from app.console.table import Column, Link, table, text, when
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header
from app.console.widgets.resource_form import in_chosen_namespace, ref_of
from engine.model.kinds import KINDS
from pages.resources.resource_editor import (
    IDENTITY_FIELDS,
    Json,
    describe_kind,
    id_of,
    may_write,
    noun_of,
    path_of,
    resource_editor,
    title_of,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "All resources",
    ":material/category:",
    99,
    "Settings",
    keywords="yaml versions history undo channels rules rotas teams roles users keys",
)
SUMMARY_MAX: Final = 200


def render(console: Console) -> None:
    response = console.client.list_kinds()
    kinds = {kind["name"]: kind for kind in response["kinds"]}
    new, key = st.query_params.get("new", ""), st.query_params.get("id", "")
    name = new or key.partition("/")[0]
    if name and name not in kinds:
        hint = (
            "Newer nodes in the cluster can show this resource. This node stores it, and "
            "will show it after an upgrade."
        )
        empty_state(f"This node does not know the kind {plain(name)}", hint, key="unknown_kind")
    elif name:
        resource_editor(console, kinds[name], key)
    else:
        _list(console, kinds, response["unknown"])


def _list(
    console: Console, kinds: dict[str, types.ResourceKind], unknown: list[types.UnknownKind]
) -> None:
    with header("All resources", "every kind of configuration except jobs, as a form and as YAML"):
        actions = st.container(width="content")
    with st.container(horizontal=True, vertical_alignment="center"):
        kind = _select_kind(console, kinds.values())
        query = st.text_input(
            "Filter",
            key="resources_filter",
            bind="query-params",
            placeholder="Filter by name or content",
            label_visibility="collapsed",
            width=260,
        )
    name = kind["name"]
    if may_write(console, kind, "create") and actions.button(
        "New", type="primary", icon=":material/add:"
    ):
        console.go("resources", new=name)
    with st.container(horizontal=True, vertical_alignment="center"):
        st.caption(plain(describe_kind(kind)), width="stretch")
        _link_to_dedicated_page(console, name)
    _table(console, kind, query)
    if unknown:
        summary = ", ".join(
            f"{plain(unknown_kind['name'])} ({unknown_kind['total']})" for unknown_kind in unknown
        )
        st.caption(f"Resources of kinds that only newer nodes can show: {summary}.")


def _link_to_dedicated_page(console: Console, kind: str) -> None:
    """Show a link to the page or tab that covers a kind, if there is one."""
    for entry in find_pages():
        for part in entry.tabs or (entry,):
            if kind in part.page.kinds:
                params = {"tab": part.path} if entry.tabs else {}
                console.link(f"Open the {part.page.title} page", entry.path, **params)
                return


def _select_kind(console: Console, kinds: Iterable[types.ResourceKind]) -> types.ResourceKind:
    """Show the kinds that the user may read, those in use first, and return the selected one."""
    by_title = {
        title_of(kind): kind
        for kind in sorted(kinds, key=lambda kind: (not kind["total"], noun_of(kind).lower()))
        if kind["name"] not in KINDS or console.may(KINDS[kind["name"]].route_permission("read"))
    }

    def label(title: str) -> str:
        name, noun = by_title[title]["name"], noun_of(by_title[title])
        return noun[0].upper() + noun[1:] + ("" if noun == name else f" (kind: {name})")

    # Not bound to the URL by Streamlit, which would put the label there instead of the title.
    requested = st.query_params.get("kind", "")
    st.session_state["resource_kind"] = requested if requested in by_title else next(iter(by_title))
    title = st.selectbox(
        "Kind",
        list(by_title),
        format_func=label,
        key="resource_kind",
        on_change=lambda: st.query_params.update(kind=st.session_state["resource_kind"]),
        label_visibility="collapsed",
        width=320,
    )
    return by_title[title]


def _table(console: Console, kind: types.ResourceKind, query: str) -> None:
    resources = console.client.request("GET", path_of(kind))[kind["plural"]]
    resources = [item for item in resources if in_chosen_namespace(console, ref_of(item))]
    if not resources:
        hint = "Create one here, or with `chronosctl apply -f FILE`."
        empty_state(f"No {plain(noun_of(kind))} yet", hint, key="resources")
        return
    rows = [
        row
        for row in resources
        if query.casefold() in f"{ref_of(row)} {_summarize(row)}".casefold()
    ]
    columns: list[Column[Json]] = [
        Column(
            "Name",
            lambda row: text(ref_of(row), Link("resources", {"id": id_of(row)})),
            order=ref_of,
        ),
        Column("Settings", lambda row: _summarize(row)[:SUMMARY_MAX], style="prose", is_minor=True),
        Column(
            "Used by",
            lambda row: len(row["used_by"]),
            order=lambda row: len(row["used_by"]),
            style="number",
            is_minor=True,
        ),
        Column(
            "Version",
            itemgetter("version"),
            order=itemgetter("version"),
            style="number",
            is_minor=True,
        ),
        Column(
            "Changed",
            lambda row: when(row["updated_at"], console.zone),
            order=itemgetter("updated_at"),
        ),
        Column("By", itemgetter("updated_by"), is_minor=True),
    ]
    table(
        console,
        rows,
        columns,
        key="resources_table",
        noun="resource",
        identify=lambda row: (id_of(row), ref_of(row)),
        filters=(kind["name"], query),
        empty="No resource matches this filter.",
        is_main=True,
    )


def _summarize(resource: Json) -> str:
    """Return a one-line summary of a resource's user-written fields, with secrets redacted."""
    written = {
        name: value for name, value in as_written(resource).items() if name not in IDENTITY_FIELDS
    }
    return " · ".join(f"{name}: {_short(value)}" for name, value in written.items())


def _short(value: Any) -> str:
    if isinstance(value, dict):
        value = [f"{name}={item}" for name, item in value.items()]
    return ", ".join(map(str, value)) if isinstance(value, list) else str(value)
