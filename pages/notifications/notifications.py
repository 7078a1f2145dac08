"""Console page for incidents. Until there is a channel, it also shows the form for one."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.resource_form import OPEN_PARAM, ResourceForm
from app.console.widgets.row_selection import url_row_selection
from engine.core.english import counted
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
STATES: Final = {"open": "red", "acknowledged": "orange", "resolved": "green"}
SHOWN: Final = 200
ROWS_VISIBLE: Final = 7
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
        if listed["incidents"]:
            _incidents(console, listed["incidents"])
        elif not form:
            text = "An incident appears here when a run fails, is missed or is overdue."
            empty_state("No incidents", text, key="incidents")
        if chosen := st.query_params.get(CHOSEN) or _first_id(listed["incidents"]):
            try:
                _incident(console, console.client.incidents.read(chosen))
            except ApiError as error:
                show_error(error)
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


def _incidents(console: Console, incidents: list[types.Incident]) -> None:
    table = pd.DataFrame(
        {
            "state": [[incident["state"]] for incident in incidents],
            "incident": [incident["title"] for incident in incidents],
            "cause": [incident["cause"] for incident in incidents],
            "opened": [clock(incident["opened_at"], console.zone) for incident in incidents],
            "notified": [_notified_channels(incident) for incident in incidents],
            "handled by": [incident["by"] for incident in incidents],
        }
    )
    identities = [incident["id"] for incident in incidents]
    st.dataframe(
        table,
        **url_row_selection(CHOSEN, identities, f"incidents_{hash(''.join(identities))}"),
        hide_index=True,
        row_height=36,
        height=min(len(incidents), ROWS_VISIBLE) * 36 + 38,
        alt=f"{counted(len(incidents), 'incident')}, newest first",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=list(STATES), color=list(STATES.values())
            ),
            "incident": st.column_config.ButtonColumn(
                type="tertiary",
                alignment="left",
                key="incident_link",
                on_click=partial(_select, identities),
            ),
        },
    )


def _select(identities: list[str]) -> None:
    if click := st.session_state["incident_link"]:
        st.query_params[CHOSEN] = identities[click["row"]]


def _notified_channels(incident: types.Incident) -> str:
    channels = dict.fromkeys(
        message["channel"].partition("/")[2]
        for message in incident["messages"]
        if message["state"] == "delivered"
    )
    return ", ".join(channels) or "–"


def _incident(console: Console, incident: types.Incident) -> None:
    with card(plain(incident["title"]), incident["state"], key="incident"):
        st.markdown(plain(incident["cause"]))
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
            table = pd.DataFrame(
                {
                    "channel": [message["channel"] for message in sent],
                    "notification": [message["event"] for message in sent],
                    "state": [message["state"] for message in sent],
                    "time": [
                        clock(message["delivered_at"] or message["made_at"], console.zone)
                        for message in sent
                    ],
                    "attempts": [message["attempts"] for message in sent],
                    "error": [message["error"] for message in sent],
                }
            )
            alt_text = f"{counted(len(sent), 'notification')} of this incident"
            st.dataframe(table, hide_index=True, key="incident_messages", alt=alt_text)


def _incident_actions(console: Console, incident: types.Incident) -> None:
    with st.container(horizontal=True, vertical_alignment="bottom"):
        if incident["state"] != "resolved":
            note = st.text_input(
                "Note", key=f"note_{incident['id']}", placeholder="Optional", width=240
            )
            if incident["state"] == "open" and st.button(
                "Acknowledge",
                icon=":material/visibility:",
                help="Stop notifying further people about this incident.",
            ):
                _update_incident(console, incident, "acknowledge", note)
            if st.button(
                "Resolve", icon=":material/check_circle:", help="Mark this incident as resolved."
            ):
                _update_incident(console, incident, "resolve", note)
        if incident["execution_id"] and st.button("Open run", icon=":material/receipt_long:"):
            console.go("execution", id=incident["execution_id"])


def _update_incident(
    console: Console, incident: types.Incident, action: Literal["acknowledge", "resolve"], note: str
) -> None:
    act = partial(console.client.incidents.update_status, incident["id"], action, note=note)
    name = f"{action}_{incident['id']}_{note}"
    if (
        console.carry_out(name, lambda key: act(idempotency_key=key), f"Incident {action}d")
        is not None
    ):
        st.rerun()
