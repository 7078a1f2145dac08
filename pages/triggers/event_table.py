"""Table of the events that triggers received, in which each event links to the run it started."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from operator import itemgetter
from typing import Any, Final

from app.console.session import Console
from app.console.table import Cell, Column, Link, badge, lines, table, text, when

DATA_SHOWN: Final = 200
_WITHOUT_RUN: Final = ("left", "waiting", "dropped")


def event_table(console: Console, events: Sequence[Mapping[str, Any]], *, key: str) -> None:
    """Show events, newest first."""
    columns: list[Column[Mapping[str, Any]]] = [
        Column("Event", lambda row: lines(row["type"], row["id"]), order=itemgetter("type")),
        Column("Result", _result, order=itemgetter("state")),
        Column("Received", lambda row: when(row["at"], console.zone), order=itemgetter("at")),
        Column(
            "Data",
            lambda row: lines(json.dumps(row["event"].get("data"))[:DATA_SHOWN], row["key"]),
            style="prose",
            is_minor=True,
        ),
    ]
    if any("trigger" in event for event in events):
        columns.insert(0, Column("Trigger", itemgetter("trigger"), order=itemgetter("trigger")))
    table(
        console,
        events,
        columns,
        key=key,
        noun="event",
        identify=lambda row: (
            f"{row.get('trigger')} {row['source']} {row['id']} {row['at']}",
            row["id"],
        ),
        page_size=20,
    )


def _result(event: Mapping[str, Any]) -> Cell:
    state = "ignored" if event["state"] == "left" else event["state"]
    run = text("Open run", Link("execution", {"id": event["execution_id"]}))
    label = badge(state)
    return lines(label if event["state"] in _WITHOUT_RUN else [label, run], event["reason"])
