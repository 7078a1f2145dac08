"""Console page for incidents, notification channels, alert rules and on-call schedules."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.saving import save_resource
from app.console.session import Console, show_error
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.resource_form import is_form_open, new_resource_button
from app.console.widgets.row_selection import url_row_selection
from pages.notifications.channel_form import channel_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Alerts",
    ":material/notifications:",
    0,
    "Alerts",
    needs="channel:read",
    keywords="alerts incidents mail slack pager on-call channels who was told notifications",
    kinds=("channel", "rota", "rule"),
)
CHOSEN: Final = "incident"
STATES: Final = {"open": "red", "acknowledged": "orange", "resolved": "green"}
KINDS: Final = {
    "failed": "failed runs",
    "missed": "missed, skipped or replaced runs",
    "not_done": "not done in time",
    "long": "runs that take too long",
    "budget": "more failures than the objective allows",
    "finding": "anomalies",
    "forecast": "batches that will probably be late",
    "alarm": "alarms of the cluster",
    "experiment": "failures that experiments inject",
}
PACE_S: Final = 5.0


def render(console: Console) -> None:
    channels = console.client.channels.list()
    with header("Alerts", f"incidents and their notifications · {console.times}"):
        pass
    left, right = st.columns([3, 2])
    with left:
        if channels:
            _incidents(console)
        else:
            empty_state(
                "No notification channel yet",
                "Add a channel to be notified about failed, missed and overdue runs, and "
                "when they recover.",
                key="notifications",
            )
    with right:
        _channels(console, channels)
        if channels:
            rotas = console.client.rotas.list()
            names = [channel["name"] for channel in channels]
            _rules(console, [*names, *(f"@{schedule['name']}" for schedule in rotas)])
            _on_call_schedules(console, rotas)
    if not is_form_open():
        redraw_on_changes("incident_changes", pace_s=PACE_S, filters={"kind": "incident"})


def _incidents(console: Console) -> None:
    incidents = console.client.incidents.list(limit=200)["incidents"]
    if not incidents:
        empty_state(
            "No incidents",
            "Incidents appear here automatically when something goes wrong.",
            key="incidents",
        )
        return
    table = pd.DataFrame(
        {
            "state": [[incident["state"]] for incident in incidents],
            "what": [incident["title"] for incident in incidents],
            "since": [clock(incident["opened_at"], console.zone) for incident in incidents],
            "told": [_notified_channels(incident) for incident in incidents],
            "by": [incident["by"] for incident in incidents],
        }
    )
    identities = [incident["id"] for incident in incidents]
    with card("Incidents", "select one to see who was notified", key="incidents"):
        st.dataframe(
            table,
            **url_row_selection(CHOSEN, identities, f"incidents_{hash(''.join(identities))}"),
            hide_index=True,
            row_height=36,
            alt=f"{counted(len(incidents), 'incident')}, the latest first",
            column_config={
                "state": st.column_config.MultiselectColumn(
                    options=list(STATES), color=list(STATES.values())
                )
            },
        )
    try:
        _incident(
            console, console.client.incidents.read(st.query_params.get(CHOSEN, identities[0]))
        )
    except ApiError as error:
        show_error(error)


def _notified_channels(incident: types.Incident) -> str:
    channels = dict.fromkeys(
        message["channel"].partition("/")[2]
        for message in incident["messages"]
        if message["state"] == "delivered"
    )
    return ", ".join(channels) or "nobody"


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
            st.caption(plain(f"handled by {incident['by']}{note}"))
        _incident_actions(console, incident)
        if sent := incident["messages"]:
            table = pd.DataFrame(
                {
                    "channel": [message["channel"] for message in sent],
                    "news": [message["event"] for message in sent],
                    "state": [message["state"] for message in sent],
                    "at": [
                        clock(message["delivered_at"] or message["made_at"], console.zone)
                        for message in sent
                    ],
                    "attempts": [message["attempts"] for message in sent],
                    "error": [message["error"] for message in sent],
                }
            )
            alt_text = f"{counted(len(sent), 'message')} of this incident"
            st.dataframe(table, hide_index=True, key="incident_messages", alt=alt_text)


def _incident_actions(console: Console, incident: types.Incident) -> None:
    with st.container(horizontal=True, vertical_alignment="bottom"):
        if incident["state"] != "resolved":
            note = st.text_input("Note", key=f"note_{incident['id']}", placeholder="Why", width=240)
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
    act = partial(console.client.incidents.answer, incident["id"], action, note=note)
    name = f"{action}_{incident['id']}_{note}"
    if console.carry_out(name, lambda key: act(idempotency_key=key), f"{action}d") is not None:
        st.rerun()


def _channels(console: Console, channels: list[types.Channel]) -> None:
    with card("Channels", counted(len(channels), "channel"), key="channels"):
        for channel in channels:
            _channel(console, channel)
        new_resource_button(
            console, "channel", "New channel", channel_form, is_primary=not channels
        )


def _channel(console: Console, channel: types.Channel) -> None:
    ref = f"{channel['namespace']}/{channel['name']}"
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(
            f"**{plain(channel['name'])}** :gray[{plain(channel['where'])}]", width="stretch"
        )
        is_asked = st.button("Test", key=f"test_{ref}", icon=":material/send:")
        if is_asked and console.attempt(partial(console.client.channels.test, ref)) is not None:
            st.toast(f"{plain(ref)} accepted the test message", icon=":material/check:")
        _edit(console, "channel", channel)


def _edit(console: Console, kind: str, resource: types.Channel | types.Rule | types.Rota) -> None:
    key = f"{kind}/{resource['namespace']}/{resource['name']}"
    if st.button("Edit", key=f"edit_{key}", icon=":material/edit:"):
        console.go("resources", id=key)


def _rules(console: Console, receivers: list[str]) -> None:
    rules = console.client.rules.list()
    with card("Alert rules", "which alerts go to which channels", key="rules"):
        if all((rule["namespace"], rule["name"]) != ("default", "default") for rule in rules):
            st.caption(
                "By default, channels are notified about all jobs. A rule named `default` "
                "replaces this behaviour."
            )
        for rule in rules:
            with st.container(horizontal=True, vertical_alignment="center"):
                st.markdown(
                    f"**{plain(rule['name'])}** :gray[{plain(_rule_summary(rule))}]",
                    width="stretch",
                )
                _edit(console, "rule", rule)
        with st.popover("Add a rule", icon=":material/add:"), st.form("rule", border=False):
            _rule_form(console, receivers)


def _on_call_schedules(console: Console, rotas: list[types.Rota]) -> None:
    with card(
        "On call", "channels that take turns; a rule refers to the schedule by name", key="rotas"
    ):
        for schedule in rotas:
            turns = f"{', '.join(schedule['channels'])}, {schedule['turn']} each"
            with st.container(horizontal=True, vertical_alignment="center"):
                st.markdown(
                    f"**@{plain(schedule['name'])}** :gray[{plain(turns)}]", width="stretch"
                )
                _edit(console, "rota", schedule)
        new_resource_button(console, "rota", "New on-call schedule")


def _rule_summary(rule: types.Rule) -> str:
    about = ", ".join([*rule["jobs"], *rule["tags"]]) or "all jobs"
    deadline = f", done by {rule['done_by']}" if rule["done_by"] else ""
    to = ", ".join(rule["channels"]) or "all channels"
    reminder = f", reminder every {rule['remind_every']}" if rule.get("remind_every") else ""
    return f"{about}{deadline}: {to}{reminder}" + ("" if rule["enabled"] else " (off)")


def _rule_form(console: Console, receivers: list[str]) -> None:
    document: dict[str, Any] = {
        "name": st.text_input("Name", placeholder="backup-by-three"),
        "on": st.multiselect("Alert on", list(KINDS), ["failed", "not_done"], KINDS.__getitem__),
        "jobs": _split_commas(st.text_input("Jobs", placeholder="backup, etl/*")),
        "tags": _split_commas(st.text_input("Tags", placeholder="team:data")),
        "done_by": st.text_input("Done by", placeholder="03:00"),
        "probability": st.number_input(
            "Lateness risk threshold, %",
            *(1.0, 100.0, 50.0, 5.0),
            help="Alert when a batch is at least this likely to miss the Done by time.",
        ),
        "longer_than": st.text_input("Longer than", placeholder="30m"),
        "objective": st.number_input("Success objective, % over 30 days", 0.0, 99.999, 0.0, 0.1),
        "timezone": console.zone,
        "channels": st.multiselect("Channels", receivers),
    }
    hint = "Repeats the notification until the incident is acknowledged or resolved."
    if interval := st.text_input("Remind every", placeholder="4h", help=hint):
        document["remind_every"] = interval
    if st.form_submit_button("Save", type="primary", icon=":material/check:"):
        save_resource(console, "rules", document, "Rule saved")


def _split_commas(text: str) -> list[str]:
    return [part.strip() for part in text.split(",") if part.strip()]
