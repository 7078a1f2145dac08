"""Console page for incidents. Until there is a channel, it also shows the form for one."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import (
    Action,
    Column,
    Item,
    Link,
    Result,
    badge,
    chosen_id,
    confirm_each,
    lines,
    name_items,
    table,
    text,
    when,
)
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import card, empty_state, header, list_and_details
from app.console.widgets.live import showing_errors
from app.console.widgets.resource_form import OPEN_PARAM, ResourceForm
from pages.notifications.channel_form import channel_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Incidents",
    ":material/notifications:",
    0,
    "Alerts",
    needs="channel:read",
    keywords="alerts notifications acknowledge resolve who was notified",
)
CHOSEN: Final = "incident"
TABLE: Final = "incidents"
SHOWN: Final = 1_000
Change = Literal["acknowledge", "resolve"]
PACE_S: Final = 5.0
_FIRST_DRAFT: Final = "_first_channel_draft"
_FORM_PAGES: Final = {"channel": "channels", "rule": "rules", "rota": "on_call"}


def render(console: Console) -> None:
    if (kind := st.query_params.get(OPEN_PARAM, "")) in _FORM_PAGES:
        console.go(_FORM_PAGES[kind], new=kind)
    with header("Incidents", console.times):
        pass
    listed = console.client.incidents.list(namespace=console.namespace or None, limit=SHOWN)
    form = _first_channel_form(console)
    with st.container():  # always drawn, so that an incident does not displace the form below
        chosen = chosen_id(TABLE, CHOSEN, _first_id(listed["incidents"]), console.namespace)
        if chosen:
            rows, details = list_and_details()
            with rows:
                _incidents(console, listed, chosen)
            with details, showing_errors():
                _incident(console, console.client.incidents.read(chosen))
        elif not form:
            hint = "An incident appears here when a run fails, is missed or is overdue."
            empty_state("No incidents", hint, key="incidents")
    if form:
        with st.container(width=760), card("Get notified when a job fails", key="first_channel"):
            st.caption(
                "Add your first notification channel. It is notified without any alert rule."
            )
            channel_form(form)
    redraw_on_changes("incident_changes", pace_s=PACE_S, filters={"kind": "incident"})


def _first_channel_form(console: Console) -> ResourceForm | None:
    """Return the form for the first channel, or None if it is not needed.

    The form stays open after it has saved a channel whose test failed, so that it can be corrected.
    """
    if not console.may("channel:create"):
        return None
    form = ResourceForm(console, "channel")
    if not console.client.channels.list():
        st.session_state[_FIRST_DRAFT] = form.draft.identity
        return form
    is_open = st.session_state.get(_FIRST_DRAFT) == form.draft.identity and form.draft.is_changed
    return form if is_open else None


def _first_id(incidents: list[types.Incident]) -> str:
    """Return the ID of the latest open incident, or else of the latest one, or else ""."""
    first = min(incidents, key=lambda incident: incident["state"] != "open", default=None)
    return first["id"] if first else ""


def _incidents(console: Console, listed: types.Incidents, chosen: str) -> None:
    columns: list[Column[types.Incident]] = [
        Column(
            "Incident",
            lambda row: lines(text(row["title"], Link("", {CHOSEN: row["id"]})), row["cause"]),
            order=itemgetter("title"),
            style="prose",
        ),
        Column(
            "State", lambda row: lines(badge(row["state"]), row["by"]), order=itemgetter("state")
        ),
        Column(
            "Opened",
            lambda row: when(row["opened_at"], console.zone),
            order=itemgetter("opened_at"),
        ),
    ]
    actions: list[Action[types.Incident]] = [
        Action(
            "Acknowledge",
            partial(_update_many, console, "acknowledge"),
            applies=lambda row: row["state"] == "open",
        ),
        Action(
            "Resolve",
            partial(_update_many, console, "resolve"),
            applies=lambda row: row["state"] != "resolved",
        ),
    ]
    table(
        console,
        listed["incidents"],
        columns,
        key=TABLE,
        noun="incident",
        identify=itemgetter("id", "title"),
        actions=actions if console.may("incident:update") else [],
        current=chosen,
        page_size=20,
        is_main=True,
    )
    if listed["total"] > SHOWN:
        st.caption(f"The latest {SHOWN:,} of {listed['total']:,} are listed.")


def _update_many(console: Console, action: Change, items: list[Item]) -> Result | None:
    name_items(items, "incident")
    note = st.text_input("Note", placeholder="Optional", key="incidents_note")
    request = partial(console.client.incidents.update_status, action=action, note=note)
    verb = action.capitalize()
    return confirm_each(console, items, request, noun="incident", verb=verb, past=f"{action}d")


def _incident(console: Console, incident: types.Incident) -> None:
    with card(plain(incident["title"]), key="incident"):
        st.markdown(f"{status_badge(incident['state'])} {plain(incident['cause'])}")
        recovered = incident.get("recovered", [])  # older nodes do not report it
        names = sorted(incident["jobs"], key=lambda name: name in recovered)[:10]
        jobs = [f"{name} (recovered)" if name in recovered else name for name in names]
        total = incident["jobs_total"]
        if jobs:
            more = f" and {total - len(jobs)} more" if total > len(jobs) else ""
            st.caption(plain(", ".join(jobs) + more))
        if incident["by"]:
            note = f": {incident['note']}" if incident["note"] else ""
            st.caption(plain(f"Handled by {incident['by']}{note}"))
        _incident_actions(console, incident)
        if sent := incident["messages"]:
            _messages(console, sent)


def _messages(console: Console, sent: list[types.SentMessage]) -> None:
    columns: list[Column[types.SentMessage]] = [
        Column("Channel", lambda row: lines(row["channel"], row["event"])),
        Column("Delivery", lambda row: lines(row["state"], row["error"]), style="prose"),
        Column("Time", lambda row: when(row["delivered_at"] or row["made_at"], console.zone)),
    ]
    identify = itemgetter("id", "channel")
    table(console, sent, columns, key="incident_messages", noun="notification", identify=identify)


def _incident_actions(console: Console, incident: types.Incident) -> None:
    with st.container(horizontal=True, vertical_alignment="center"):
        if incident["state"] != "resolved":
            note = st.text_input(
                "Note", key=f"note_{incident['id']}", placeholder="Optional", width=520
            )
            if incident["state"] == "open" and st.button(
                "Acknowledge",
                icon=":material/visibility:",
                key=f"acknowledge_{incident['id']}",
                help="Stop notifying further people about this incident.",
            ):
                _update_incident(console, incident, "acknowledge", note)
            if st.button(
                "Resolve",
                icon=":material/check_circle:",
                key=f"resolve_{incident['id']}",
                help="Mark this incident as resolved.",
            ):
                _update_incident(console, incident, "resolve", note)
        if incident["execution_id"]:
            console.link("Open run", "execution", id=incident["execution_id"])


def _update_incident(console: Console, incident: types.Incident, action: Change, note: str) -> None:
    act = partial(console.client.incidents.update_status, incident["id"], action, note=note)
    name = f"{action}_{incident['id']}_{note}"
    if (
        console.carry_out(name, lambda key: act(idempotency_key=key), f"Incident {action}d")
        is not None
    ):
        st.rerun()
