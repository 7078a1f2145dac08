"""Shows what syncing a Git commit would change."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.changed_values import fields_with_values
from app.console.table import Cell, badge, static_table
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RESULTS: Final = {"created": "green", "updated": "blue", "removed": "red"}
SHORT: Final = 12
"""How many characters of a commit hash are shown."""
LISTED: Final = 100


def show_plan(plan: types.RepositoryPlan, key: str) -> None:
    """Show a plan's summary, errors, warnings and changes."""
    st.markdown(f"Commit `{plan['commit'][:SHORT]}`: {plain(plan['summary'])}")
    for error in plan["errors"]:
        st.markdown(f":red[{plain(error)}]")
    for warning in plan["warnings"]:
        st.markdown(f":orange[{plain(warning)}]")
    show_ignored(plan)
    if plan["changes"]:
        _changes(plan["changes"], key)


def _changes(changes: Sequence[types.PlannedChange], key: str) -> None:
    columns: dict[str, Sequence[Cell]] = {
        "change": [
            badge(change["result"], RESULTS.get(change["result"], "gray")) for change in changes
        ],
        "resource": [change["resource"] for change in changes],
        "file": [change["path"] for change in changes],
        "fields": [
            "; ".join(fields_with_values(change["fields"], change.get("values", ())))
            for change in changes
        ],
        "effect": [change["effect"] for change in changes],
        "cost": [change.get("cost", "") for change in changes],
    }
    filled = {title: cells for title, cells in columns.items() if any(cells)}
    static_table(filled, key=key, noun="change", wrapped=("fields", "effect"))


def show_ignored(result: types.RepositoryStatus | types.RepositoryPlan) -> None:
    """List the files that a sync skips, if there are any."""
    if ignored := result.get("ignored"):
        st.markdown("Ignored files:")
        show_lines(ignored)


def show_lines(lines: Sequence[str]) -> None:
    """Show the first lines of a list as plain text."""
    st.code("\n".join(lines[:LISTED]), language=None)
