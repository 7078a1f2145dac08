"""Console page for one incident, beside the list of all. Overview lists the unresolved ones."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.panel import panel, parts
from app.console.session import Console
from app.console.table import (
    Action,
    Column,
    Item,
    Link,
    chosen_id,
    lines,
    start_action,
    table,
    text,
    when,
)
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import empty_state, header, list_and_details, section
from app.console.widgets.live import showing_errors
from app.console.widgets.resource_form import OPEN_PARAM
from engine.core.english import counted
from pages.notifications.incident_actions import describe_change, incident_actions, incident_state
from pages.work.columns import work_table
from pages.work.work_list import OUTCOME

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Incidents", ":material/notifications:", 1, "Overview", hidden=True, needs="execution:read"
)
CHOSEN: Final = "incident"
TABLE: Final = "incidents"
SHOWN: Final = 1_000
STATES: Final = {"All": None, "Unresolved": "open,acknowledged", "Resolved": "resolved"}
PACE_S: Final = 5.0
_FORM_PAGES: Final = {"channel": "channels", "rule": "rules", "rota": "on_call"}


def render(console: Console) -> None:
    if (kind := st.query_params.get(OPEN_PARAM, "")) in _FORM_PAGES:
        console.go("channels", tab=_FORM_PAGES[kind], new=kind)
    with header("Incidents", console.times, parent=("Overview", partial(console.go, "overview"))):
        shown = st.segmented_control(
            "State",
            [*STATES],
            default="All",
            required=True,
            key="incidents_state",
            bind="query-params",
            label_visibility="collapsed",
        )
    namespace = console.namespace or None
    listed = console.client.incidents.list(state=STATES[shown], namespace=namespace, limit=SHOWN)
    listed["incidents"].sort(key=lambda incident: incident["state"] == "resolved")
    if identity := st.query_params.pop("repair", None):  # from a message
        st.query_params[CHOSEN] = identity
        start_action(TABLE, "Repair", Item(identity, ""))
    if chosen := chosen_id(TABLE, CHOSEN, _first_id(listed["incidents"]), (namespace, shown)):
        if shown != "Resolved":
            panel(parts.answer(_summary(listed)), key="incident_summary")
        rows, details = list_and_details()
        with rows:
            _incidents(console, listed, chosen)
        with details, showing_errors():
            _incident(console, console.client.incidents.read(chosen))
    else:
        hint = "An incident appears here when a run fails, is missed or is overdue."
        empty_state("No incidents", hint, key="incidents")
    redraw_on_changes("incident_changes", pace_s=PACE_S, filters={"kind": "incident"})


def _summary(listed: types.Incidents) -> str:
    unresolved = sum(incident["state"] != "resolved" for incident in listed["incidents"])
    scope = f" among the latest {SHOWN:,}" if listed["total"] > SHOWN else ""
    if not unresolved:
        return f"All incidents{scope} are resolved."
    return (
        f"{counted(unresolved, 'incident')}{scope} {'is' if unresolved == 1 else 'are'} unresolved."
    )


def _first_id(incidents: list[types.Incident]) -> str:
    """Return the ID of the latest open incident, or else of the latest one, or else ""."""
    first = min(incidents, key=lambda incident: incident["state"] != "open", default=None)
    return first["id"] if first else ""


def _incidents(console: Console, listed: types.Incidents, chosen: str) -> None:
    columns: list[Column[types.Incident]] = [
        Column(
            "Incident",
            lambda row: text(row["title"], Link("", {CHOSEN: row["id"]}), tooltip=row["cause"]),
            order=itemgetter("title"),
            style="prose",
        ),
        Column("State", lambda row: incident_state(row, console.zone), order=itemgetter("state")),
        Column(
            "Opened",
            lambda row: when(row["opened_at"], console.zone),
            order=itemgetter("opened_at"),
        ),
    ]
    table(
        console,
        listed["incidents"],
        columns,
        key=TABLE,
        noun="incident",
        identify=itemgetter("id", "title"),
        actions=_actions(console),
        current=chosen,
        page_size=20,
        is_main=True,
    )
    if listed["total"] > SHOWN:
        st.caption(f"The latest {SHOWN:,} of {listed['total']:,} are listed.")


def _actions(console: Console) -> list[Action[types.Incident]]:
    return incident_actions(console, lambda row: row)


def _incident(console: Console, incident: types.Incident) -> None:
    with section(plain(incident["title"]), key="incident"):
        st.markdown(f"{status_badge(incident['state'])} {plain(incident['cause'])}")
        labels = dict.fromkeys(incident.get("blocked", []), " (blocked)")
        labels |= dict.fromkeys(incident.get("recovered", []), " (recovered)")
        names = sorted(incident["jobs"], key=lambda name: labels.get(name, ""))[:10]
        jobs = [name + labels.get(name, "") for name in names]
        total = incident["jobs_total"]
        if jobs:
            more = f" and {total - len(jobs)} more" if total > len(jobs) else ""
            st.caption(plain(", ".join(jobs) + more))
        if incident.get("is_repairable"):
            first, last = (
                clock(at, console.zone) for at in (incident["first_at"], incident["last_at"])
            )
            st.caption(f"First lost run: {first} · latest: {last}")
        for change in incident.get("changes") or ():
            at = clock(change["at"], console.zone)
            st.caption(plain(f"Before it began, at {at}, {describe_change(change)}"))
        if incident["by"]:
            note = f": {incident['note']}" if incident["note"] else ""
            st.caption(plain(f"Handled by {incident['by']}{note}"))
        _incident_actions(console, incident)
        if incident.get("is_repairable"):
            _outstanding(console, incident)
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
    item = Item(incident["id"], incident["title"])
    with st.container(horizontal=True, vertical_alignment="center"):
        for label in (action.label for action in _actions(console) if action.applies(incident)):
            start = partial(start_action, TABLE, label, item)
            st.button(label, key=f"{label.lower()}_{item.id}", on_click=start)
        if incident["execution_id"]:
            console.link("Open run", "execution", id=incident["execution_id"])


def _outstanding(console: Console, incident: types.Incident) -> None:
    listed = console.client.work.list(incident=incident["id"], outstanding=True, limit=SHOWN)
    st.markdown(f"**Still to repair**{f' (the latest {SHOWN:,})' if listed['more'] else ''}")
    rows = [{**work, "reason": ""} for work in listed["work"]]  # the cause is shown above
    options = {"filters": incident["id"], "page_size": 8, "empty": "Nothing is outstanding."}
    work_table(console, rows, OUTCOME, key="incident_work", **options)
