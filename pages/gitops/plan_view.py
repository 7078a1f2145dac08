"""Shows what syncing a Git commit would change."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.console.widgets.format import plain
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RESULTS: Final = {"created": "green", "updated": "blue", "removed": "red"}
SHORT: Final = 12
"""How many characters of a commit hash are shown."""
LISTED: Final = 100


def show_plan(plan: types.RepositoryPlan) -> None:
    """Show a plan's summary, errors, warnings and changes."""
    st.markdown(f"Commit `{plan['commit'][:SHORT]}`: {plain(plan['summary'])}")
    for error in plan["faults"]:
        st.markdown(f":red[{plain(error)}]")
    for warning in plan["warnings"]:
        st.markdown(f":orange[{plain(warning)}]")
    show_ignored(plan)
    if plan["changes"]:
        _changes(plan["changes"])


def _changes(changes: Sequence[types.PlannedChange]) -> None:
    columns: dict[str, Sequence[object]] = {
        "change": [[change["result"]] for change in changes],
        "resource": [change["thing"] for change in changes],
        "file": [change["path"] for change in changes],
        "fields": [", ".join(change["fields"]) for change in changes],
        "effect": [change["effect"] for change in changes],
        "cost": [change.get("cost", "") for change in changes],
    }
    st.dataframe(
        pd.DataFrame({title: cells for title, cells in columns.items() if any(cells)}),
        hide_index=True,
        alt=f"{counted(len(changes), 'resource')} that would change",
        column_config={
            "change": st.column_config.MultiselectColumn(
                options=list(RESULTS), color=list(RESULTS.values())
            )
        },
    )


def show_ignored(result: types.RepositoryStatus | types.RepositoryPlan) -> None:
    """List the files that a sync skips, if there are any."""
    if ignored := result.get("ignored"):
        st.markdown("Ignored files:")
        show_lines(ignored)


def show_lines(lines: Sequence[str]) -> None:
    """Show the first lines of a list as plain text."""
    st.code("\n".join(lines[:LISTED]), language=None)
