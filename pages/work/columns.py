"""The table that all lists of work share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import date
from operator import itemgetter
from typing import Any, Final

from app.console.session import Console
from app.console.table import Cell, Column, Item, Link, badge, lines, table, text
from app.console.widgets.format import clock, exact_time, localize_timestamps, short_day

Row = Mapping[str, Any]
"""Any document that has the fields of `WorkIdentity` and a reason."""
_COLORS: Final = {
    "succeeded": "green",
    "repaired": "green",
    "open": "blue",
    "out_of_date": "orange",
}
_LABELS: Final = {"open": "in progress", "out_of_date": "out of date"}


def state_badge(state: str) -> Cell:
    """Return the badge for the state of work, or of a repair."""
    return badge(_LABELS.get(state, state), _COLORS.get(state, ""))


def work_table(
    console: Console, rows: Sequence[Row], *columns: Column[Row], key: str, **options: Any
) -> None:
    """Show each piece of work with its job, its local time, some other columns and its reason."""
    title, cell = ("Date", _date) if any(map(_is_for_another_day, rows)) else ("Due", _due)
    shown: list[Column[Row]] = [
        Column("Job", _job, order=itemgetter("job")),
        Column(title, cell, order=itemgetter("scheduled_time")),
        *columns,
    ]
    if any(row["reason"] for row in rows):
        shown.append(Column("Reason", _reason, style="prose"))
    table(console, rows, shown, key=key, noun="item", identify=_identify, **options)


def _identify(row: Row) -> Item:
    at = row["scheduled_time"]
    selection = {"job": row["job_id"], "at": at, "through": row.get("last_fire_time") or at}
    return Item(row["work"], f"{row['job']} at {clock(at, row['timezone'])}", seen=selection)


def _job(row: Row) -> Cell:
    namespace, _, name = row["job"].partition("/")
    link = Link("execution", {"id": row["execution_id"]}) if row.get("execution_id") else None
    return lines(text(name or "(deleted job)", link), namespace)


def _due(row: Row) -> Cell:
    zone, last = row["timezone"], row.get("last_fire_time")
    return lines(
        clock(row["scheduled_time"], zone), f"to {clock(last, zone)} {zone}" if last else zone
    )


def _is_for_another_day(row: Row) -> bool:
    """Return whether some work covers a period that began before the day of its fire time."""
    return not exact_time(row["scheduled_time"], row["timezone"]).startswith(row["date"])


def _date(row: Row) -> Cell:
    zone, last = row["timezone"], row.get("last_fire_time")
    due = f"due {clock(row['scheduled_time'], zone)}"
    words = short_day(date.fromisoformat(row["date"]))
    return lines(text(words, tooltip=row["date"]), f"{due} to {clock(last, zone)}" if last else due)


def _reason(row: Row) -> Cell:
    return localize_timestamps(row["reason"], row["timezone"])
