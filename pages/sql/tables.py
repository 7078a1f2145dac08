"""The list of tables and columns beside the SQL editor."""

from __future__ import annotations

from typing import Any, Final

import streamlit as st

from app.console.panel import Element, element, panel, parts
from app.console.session import Console
from app.console.widgets.format import format_time_range
from engine.core.english import counted

MAIN_TABLES: Final = ("runs", "jobs", "metric_values", "anomalies", "incidents", "costs", "work")
"""The everyday tables. The others are folded away, in alphabetical order."""
_SCHEMA, _STATISTICS, _OPENED = "sql_schema", "sql_statistics", "sql_opened_table"


def describe_tables(console: Console) -> list[dict[str, Any]]:
    """Return the node's tables, cached for the session."""
    if _SCHEMA not in st.session_state:
        st.session_state[_SCHEMA] = console.client.sql.describe_tables(facts=False)["tables"]
    tables: list[dict[str, Any]] = st.session_state[_SCHEMA]
    return tables


def table_browser(console: Console) -> None:
    """List the tables. An expanded table shows its columns, and on request sample values."""
    described = st.session_state.get(_STATISTICS) or describe_tables(console)
    tables = {table["name"]: table for table in described}
    main = [_table(tables.pop(name)) for name in MAIN_TABLES if name in tables]
    others = parts.fold(
        parts.toned(f"{len(tables)} more tables"),
        *(_table(tables[name]) for name in sorted(tables)),
        is_open=st.session_state.get(_OPENED) in tables,
    )

    def read_statistics(name: str) -> None:
        with st.spinner("Reading the tables"):
            st.session_state[_STATISTICS] = console.client.sql.describe_tables(facts=True)["tables"]
        st.session_state[_OPENED] = name
        st.rerun()

    search = parts.search_field("Find a table or column")
    listing = element("div", *main, others, parts.no_match("No table or column matches."))
    panel(
        parts.section("Tables", "", search, listing),
        key="sql_tables",
        actions={"statistics": read_statistics},
    )


def _table(table: dict[str, Any]) -> Element:
    name, columns = table["name"], table["columns"]
    has_statistics = _STATISTICS in st.session_state
    fold = parts.fold(
        parts.code(name),
        element("p.muted", table["description"], _size(table)),
        None if has_statistics else parts.button("Show size and examples", "statistics", name),
        *map(_column, columns),
        is_open=st.session_state.get(_OPENED) == name,
    )
    return parts.searchable(fold, name, *(column["name"] for column in columns))


def _size(table: dict[str, Any]) -> str:
    if table.get("rows") is None:
        return ""
    first, last = table["first_at"], table["last_at"]
    period = f", {format_time_range(first, last, 'UTC')}" if first and last else ""
    return f" ({counted(table['rows'], 'row')}{period})"


def _column(column: dict[str, Any]) -> Element:
    samples = ", ".join(map(str, column.get("samples") or []))
    description = column["description"] + (f" Examples: {samples}" if samples else "")
    name = parts.code(column["name"]), " ", parts.toned(column["type"].lower())
    return element("p", *name, element("br"), parts.toned(description))
