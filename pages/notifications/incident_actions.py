"""The state of an incident and the actions on it, as the tables of all pages show them."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.console.session import Console
from app.console.table import Action, Cell, Item, Result, badge, confirm_each, lines, name_items
from app.console.widgets.format import clock
from pages.work.repair import RepairDraft, repair_rows

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SNOOZES: Final = {"2h": "2 hours", "8h": "8 hours", "1d": "1 day", "7d": "1 week", "0s": "Off"}


def incident_state(incident: types.Incident, zone: str) -> Cell:
    """Return an incident's state. An open one shows whether its cause is new or has returned."""
    if until := incident.get("snoozed_until"):
        return lines(badge("snoozed", "gray"), f"until {clock(until, zone)}")
    if incident["state"] != "open":
        return lines(badge(incident["state"]), incident["by"])
    if previous := incident.get("previous_at"):
        return lines(badge("returned", "red"), f"last seen {clock(previous, zone)}")
    return badge("new", "red")


def describe_change(change: types.PriorChange) -> str:
    """Return an edit in words, such as "ann edited job load (timeout)"."""
    fields = f" ({', '.join(change['fields'][:3])})" if change["fields"] else ""
    return f"{change['by']} edited {change['kind']} {change['name']}{fields}"


def incident_actions[R](
    console: Console, incident_of: Callable[[R], types.Incident | None]
) -> list[Action[R]]:
    """Return the actions that the user may take on the rows that are incidents."""

    def where(test: Callable[[types.Incident], bool]) -> Callable[[R], bool]:
        return lambda row: (incident := incident_of(row)) is not None and test(incident)

    is_open = where(lambda incident: incident["state"] == "open")
    is_unresolved = where(lambda incident: incident["state"] != "resolved")
    is_repairable = where(lambda incident: incident.get("is_repairable", False))
    responses = [
        Action("Acknowledge", partial(_answer, console, "acknowledge"), applies=is_open),
        Action("Snooze", partial(_snooze, console), applies=is_unresolved),
        Action("Resolve", partial(_answer, console, "resolve"), applies=is_unresolved),
    ]
    actions = responses if console.may("incident:update") else []
    if console.may("execution:replay"):
        actions.append(Action("Repair", partial(_repair, console), applies=is_repairable))
    return actions


def _answer(
    console: Console, action: Literal["acknowledge", "resolve"], items: list[Item]
) -> Result | None:
    name_items(items, "incident")
    note = st.text_input("Note", placeholder="Optional", key="incidents_note")
    request = partial(console.client.incidents.update_status, action=action, note=note)
    verb = action.capitalize()
    return confirm_each(console, items, request, noun="incident", verb=verb, past=f"{action}d")


def _snooze(console: Console, items: list[Item]) -> Result | None:
    name_items(items, "incident")
    duration = st.radio("Snooze", [*SNOOZES], format_func=SNOOZES.__getitem__, horizontal=True)
    st.caption("Updates, reminders and escalations wait. Other causes and the recovery are sent.")
    request = partial(console.client.incidents.snooze, duration=duration)
    verb, past = ("Unsnooze", "unsnoozed") if duration == "0s" else ("Snooze", "snoozed")
    return confirm_each(console, items, request, noun="incident", verb=verb, past=past)


def _repair(console: Console, items: list[Item]) -> Result | None:
    return repair_rows(console, items, RepairDraft({"incidents": [item.id for item in items]}))
