"""Table of the events that triggers received, in which each event links to the run it started."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock
from app.console.widgets.rows import link_column
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RESULTS: Final = {
    "success": "green",
    "running": "blue",
    "pending": "blue",
    "waiting": "yellow",
    "ignored": "gray",
    "dropped": "gray",
    "skipped": "violet",
    "failed": "red",
    "cancelled": "orange",
    "unknown": "orange",
}
DATA_SHOWN: Final = 200
_WITHOUT_RUN: Final = ("left", "waiting", "dropped")


def event_table(
    console: Console,
    events: Sequence[types.TriggerEvent | types.LoggedEvent],
    *,
    key: str,
    **options: Any,
) -> None:
    """Show events, newest first. `options` are further arguments for `st.dataframe`."""
    runs = ["" if event["state"] in _WITHOUT_RUN else event["execution_id"] for event in events]
    table = pd.DataFrame(
        {
            "received": [clock(event["at"], console.zone) for event in events],
            "trigger": [event.get("trigger") for event in events],
            "type": [event["type"] for event in events],
            "result": [
                ["ignored" if event["state"] == "left" else event["state"]] for event in events
            ],
            "run": ["Open run" if run else None for run in runs],
            "reason": [event["reason"] for event in events],
            "data": [json.dumps(event["event"].get("data"))[:DATA_SHOWN] for event in events],
            "key": [event["key"] for event in events],
            "event ID": [event["id"] for event in events],
        }
    )
    unused = [column for column in ("trigger", "reason", "key") if not any(table[column])]
    st.dataframe(
        table.drop(columns=unused),
        hide_index=True,
        key=key,
        row_height=36,
        placeholder="",
        alt=f"{counted(len(events), 'event')}, newest first",
        column_config={
            "run": link_column(console, "execution", runs, key=key),
            "reason": st.column_config.TextColumn(width=150),
            "result": st.column_config.MultiselectColumn(
                options=list(RESULTS), color=list(RESULTS.values())
            ),
        },
        **options,
    )
