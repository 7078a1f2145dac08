"""The event log: the latest events of all triggers, and what each of them started."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.layout import empty_state, header, more_menu
from engine.core.english import counted
from pages.triggers.event_table import event_table

SHOWN: Final = 200


def event_log(console: Console) -> None:
    parent = "Triggers", lambda: console.go("triggers")
    with header("Event log", console.times, parent=parent):
        more_menu({"Refresh": st.rerun}, key="event_log")
    log = console.client.triggers.list_event_log(namespace=console.namespace or None, limit=SHOWN)
    if not log["events"]:
        text = "When a trigger receives an event, it is listed here with the run that it started."
        empty_state("No events yet", text, key="event_log")
        return
    event_table(console, log["events"], key="event_log_table")
    st.caption(
        f"Showing the latest {counted(len(log['events']), 'event')}. To search all of them, query "
        "the table `events` on the SQL page."
    )
