"""The list of tables and columns beside the SQL editor."""

from __future__ import annotations

from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section
from engine.core.english import counted

MAIN_TABLES: Final = ("runs", "jobs", "named_runs", "metric_values", "anomalies", "costs", "work")
"""These are listed first, and the others in alphabetical order."""


def describe_tables(console: Console, *, statistics: bool = False) -> list[dict[str, Any]]:
    """Return the node's tables, cached for the session. Their statistics take several queries."""
    key = "sql_statistics" if statistics else "sql_schema"
    if key not in st.session_state:
        st.session_state[key] = console.client.sql.describe_tables(facts=statistics)["tables"]
    tables: list[dict[str, Any]] = st.session_state[key]
    return tables


def table_browser(console: Console) -> None:
    """List the tables. An expanded table shows its size, its columns and sample values."""
    with section("Tables", key="schema"):
        tables = describe_tables(console)
        order = [*MAIN_TABLES, *sorted(table["name"] for table in tables)]
        for index, table in sorted(enumerate(tables), key=lambda e: order.index(e[1]["name"])):
            expander = st.expander(table["name"], key=f"table_{table['name']}", on_change="rerun")
            if expander.open:
                with expander:
                    st.caption(plain(table["description"]))
                    with st.spinner("Reading the table"):
                        _columns(describe_tables(console, statistics=True)[index])


def _columns(table: dict[str, Any]) -> None:
    if table.get("rows") is not None:
        first, last = table["first_at"], table["last_at"]
        period = f", {clock(first, 'UTC')} to {clock(last, 'UTC')}" if first and last else ""
        st.caption(f"{counted(table['rows'], 'row')}{period}")
    for column in table["columns"]:
        samples = ", ".join(map(str, column.get("samples") or []))
        description = plain(column["description"] + (f" Examples: {samples}" if samples else ""))
        name = f"`{column['name']}` :gray[{plain(column['type'].lower())}]"
        st.markdown(f"{name}  \n:small[{description}]")
