"""The button that adds a view of runs or an SQL result to a report."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Collection, Mapping
from contextlib import ExitStack
from itertools import count
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.resource_form import ref_of
from app.console.widgets.time_range import shown_range
from engine.model.kinds.report import PERIOD
from engine.model.run_view import RunView

PERMISSION: Final = "query:update"
TILE_WIDTH: Final = 6
NUMBER_WIDTH: Final = 4
DEFAULT_PERIOD: Final = "7d"
"""The period of a report that names none."""
MENU: Final = "pin_menu"
LIMIT_TO_PERIOD: Final = "Limit it to the report's period"
_QUERY_FIELDS: Final = ("sql", "parameters", "chart", "columns")
_PATH: Final = "/api/v1/report_definitions"


def pin_button(
    console: Console,
    title: str,
    *,
    view: RunView | None = None,
    query: Mapping[str, Any] | None = None,
) -> None:
    """Offer to pin a view, a saved query, or the `sql`, `parameters` and `chart` of an unsaved one.

    A view is pinned with the period of the page's time range control. Only a saved query has a
    `name`. It is copied if the report is in another namespace.
    """
    if not console.may(PERMISSION):
        return
    menu = st.popover(
        "Pin to a report", icon=":material/push_pin:", type="tertiary", key=MENU, on_change="rerun"
    )
    if menu.open:
        with menu:
            _form(console, title, view, query)


def _form(
    console: Console, title: str, view: RunView | None, query: Mapping[str, Any] | None
) -> None:
    reports = {
        ref_of(report): f"{report['title'] or report['name']} ({report['namespace']})"
        for report in console.client.request("GET", _PATH)["report_definitions"]
        if console.may(PERMISSION, report["namespace"])
    } | {"": "New report"}
    shown = shown_range() if view is not None else None
    # A report's period is relative, such as 7d, so a fixed time range cannot become one.
    period = shown.preset if shown and re.fullmatch(PERIOD, shown.preset) else ""
    ref = st.selectbox("Report", [*reports], format_func=reports.__getitem__)
    with st.form("pin", border=False):
        name = "" if ref else st.text_input("Report name", "My report")
        part: dict[str, Any] = {"title": st.text_input("Tile title", title), "width": TILE_WIDTH}
        if st.checkbox("Show as a single number"):
            part |= {"show": "number", "width": NUMBER_WIDTH}
        if query is not None and not st.checkbox(LIMIT_TO_PERIOD):
            part["ignores_period"] = True
        # A new report takes the period without asking. An existing one has other tiles to consider.
        if shown and period and ref:
            label = f"Set the report's period to: {shown.label(console.zone)}"
            period = period if st.checkbox(label, value=True) else ""
        is_submitted = st.form_submit_button("Pin tile", type="primary")
    if view is not None:
        part["view"] = view.model_dump(exclude_defaults=True)
    if is_submitted and (
        saved := console.attempt(lambda: _pin(console, ref, name, part, query, period))
    ):
        source = saved["queries"][-1]["query"]
        origin = f" The tile shows the saved query {plain(source)}." if source else ""
        st.success(f"Pinned to {plain(saved['title'] or saved['name'])}.{origin}")
        console.link(
            "Open report", "reports", report=ref_of(saved), **(shown.params if shown else {})
        )


def query_tile(query: Mapping[str, Any]) -> dict[str, Any]:
    """Return the tile for a saved query: its chart at half width, or else its table."""
    if (query["chart"] or {}).get("kind", "") not in ("", "none"):
        return {"query": query["name"], "show": "chart", "width": TILE_WIDTH}
    return {"query": query["name"], "show": "table", "width": 2 * TILE_WIDTH}


def _pin(
    console: Console,
    ref: str,
    title: str,
    part: dict[str, Any],
    query: Mapping[str, Any] | None,
    period: str = "",
) -> Any:
    """Add a part to the report `ref`, or else to a new one with a title, and return that."""
    client = console.client
    namespace = ref.partition("/")[0] or console.default_namespace_for(PERMISSION)
    # A report would hide a query of the same name, since a query can be generated as one too.
    taken = {
        item["name"]
        for plural in ("queries", "report_definitions")
        for item in client.request("GET", f"/api/v1/{plural}")[plural]
        if item["namespace"] == namespace or item.get("built_in")
    }
    fields: dict[str, Any] = (
        {"period": "" if period == DEFAULT_PERIOD else period} if period else {}
    )
    with ExitStack() as on_failure:
        if query is not None:
            is_readable = query.get("built_in") or query.get("namespace") == namespace
            if not is_readable:
                name = _free_name(part["title"], taken)
                taken.add(name)
                document = {field: query[field] for field in _QUERY_FIELDS if field in query}
                document |= {"name": name, "namespace": namespace, "title": part["title"]}
                query = client.request("POST", "/api/v1/queries", document=document)
                if console.may("query:delete", namespace):
                    path = f"/api/v1/queries/{namespace}/{name}"
                    on_failure.callback(client.request, "DELETE", path)
            part = part | ({"query": query["name"]} if "show" in part else query_tile(query))
        if ref:
            stored = client.request("GET", f"{_PATH}/{ref}")
            document = fields | {"queries": [*stored["queries"], part]}
            saved = client.request(
                "PATCH", f"{_PATH}/{ref}", document=document, if_match=stored["version"]
            )
        else:
            document = {"name": _free_name(title, taken), "namespace": namespace, "title": title}
            saved = client.request("POST", _PATH, document=document | fields | {"queries": [part]})
        on_failure.pop_all()
    return saved


def _free_name(title: str, taken: Collection[str]) -> str:
    letters = unicodedata.normalize("NFKD", title).encode("ascii", "ignore").decode()
    stem = "-".join(re.findall(r"[a-z0-9]+", letters.lower()))[:100] or "untitled"
    names = (f"{stem}-{number}" if number > 1 else stem for number in count(1))
    return next(name for name in names if name not in taken)
