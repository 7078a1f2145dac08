"""Console page for event triggers: which events start which jobs, and the latest events."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.resource_form import edit_link, is_form_open, new_resource_button
from app.console.widgets.row_selection import url_row_selection
from app.console.widgets.started_by import unwatched_folder_warning
from pages.triggers.instructions import api_instructions, webhook_instructions
from pages.triggers.trigger_form import trigger_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Triggers",
    ":material/bolt:",
    0,
    "Events",
    needs="trigger:read",
    keywords="events webhook cloudevents start when something happens debounce batch kafka nats "
    "rabbitmq redis mqtt s3 topic queue",
    kinds=("trigger",),
)
CHOSEN: Final = "trigger"
STATES: Final = {
    "success": "green",
    "running": "blue",
    "pending": "blue",
    "waiting": "yellow",
    "left": "gray",
    "dropped": "gray",
    "failed": "red",
    "cancelled": "orange",
    "unknown": "orange",
}
PACE_S: Final = 5.0


def render(console: Console) -> None:
    with header("Triggers", f"start jobs when events arrive · {console.times}"):
        new_resource_button(console, "trigger", "New trigger", trigger_form, is_primary=True)
    triggers = console.client.triggers.list()
    if not triggers:
        empty_state(
            "No trigger yet",
            "A trigger starts a job when a matching event arrives. Events can come from "
            "/api/v1/events, webhooks, files, or a message broker such as Kafka.",
            key="triggers",
        )
        return
    if any(trigger["connection"] or trigger["silence"] for trigger in triggers):
        _sources(console)
    names = [f"{trigger['namespace']}/{trigger['name']}" for trigger in triggers]
    table = pd.DataFrame(
        {
            "trigger": names,
            "job": [trigger["job"] for trigger in triggers],
            "events": [_source(trigger) for trigger in triggers],
            "filter": [trigger["filter"] for trigger in triggers],
            "starts": [_start_condition(trigger) for trigger in triggers],
        }
    )
    st.dataframe(
        table,
        **url_row_selection(CHOSEN, names, "triggers_table"),
        hide_index=True,
        row_height=36,
        alt=f"{counted(len(triggers), 'trigger')} with their jobs and filters",
    )
    chosen = st.query_params.get(CHOSEN, names[0])
    for name, trigger in zip(names, triggers, strict=True):
        if name == chosen:
            _details(console, name, trigger)
    try:
        _events(console, chosen)
    except ApiError as error:
        show_error(error)
    if not is_form_open():
        redraw_on_changes("trigger_runs", pace_s=PACE_S, filters={"kind": "queued,ended"})


def _details(console: Console, name: str, trigger: types.Trigger) -> None:
    """Show how to send events to a trigger."""
    edit_link(console, "trigger", name)
    if trigger.get("unwatched"):
        unwatched_folder_warning(trigger)
    if trigger["webhook"]:
        webhook_instructions(console, trigger)
    elif not (trigger["files"] or trigger["connection"]):
        api_instructions(console, trigger)


@st.fragment(run_every=PACE_S, key="trigger_sources")
def _sources(console: Console) -> None:
    """Show errors of the brokers that triggers read from, and their unread message counts."""
    try:
        sources = console.client.triggers.list_sources()["sources"]
    except ApiError as error:  # there is no leader, so no node is reading the sources
        show_error(error)
        return
    for source in sources:
        trigger = plain(source["trigger"])
        if source["fault"]:
            reason = f"**{trigger}** cannot read its source: {plain(source['fault'])}"
            st.error(f"{reason}. Chronos keeps retrying.", icon=":material/error:")
        if source["silent"]:
            st.warning(
                f"**{trigger}** has received no event for {source['silent']}.",
                icon=":material/hearing:",
            )
    waiting = [
        f"{plain(source['trigger'])}: {counted(source['lag'], 'message')}"
        for source in sources
        if source["lag"]
    ]
    if waiting:
        st.caption(f"Unread messages: {', '.join(waiting)}")


def _source(trigger: types.Trigger) -> str:
    """Describe a trigger's event source and event types."""
    event_types = ", ".join(trigger["event_types"])
    read = f"{trigger['topic']} of {trigger['connection']}" if trigger["connection"] else ""
    source = (
        trigger["files"]
        or read
        or (f"webhook of {trigger['webhook']}" if trigger["webhook"] else "")
    )
    return ": ".join(filter(None, [source, event_types])) or "all"


def _start_condition(trigger: types.Trigger) -> str:
    """Briefly describe when a trigger starts its job."""
    if not trigger["enabled"]:
        return "never: it is off"
    parts = [
        f"after {counted(len(trigger['sequence']), 'step')}" if trigger["sequence"] else "",
        f"{trigger['debounce']} after the last" if trigger["debounce"] else "",
        f"with {trigger['batch']} events" if trigger["batch"] else "",
        f"within {trigger['within']}" if trigger["within"] else "",
        f"every {trigger['throttle']} at most" if trigger["throttle"] else "",
        f"by {trigger['key']}" if trigger["key"] else "",
        f"from {trigger['between']}" if trigger["between"] else "",
    ]
    return ", ".join(filter(None, parts)) or "at each event"


def _events(console: Console, name: str) -> None:
    events = console.client.triggers.list_events(name, limit=100)["events"]
    with card(f"Latest events of {plain(name)}", "and what each started", key="trigger_events"):
        if not events:
            st.caption("No matching event has arrived yet.")
            return
        table = pd.DataFrame(
            {
                "state": [[event["state"]] for event in events],
                "at": [clock(event["at"], console.zone) for event in events],
                "type": [event["type"] for event in events],
                "id": [event["id"] for event in events],
                "key": [event["key"] for event in events],
                "reason": [event["reason"] for event in events],
                "data": [json.dumps(event["event"].get("data"))[:200] for event in events],
            }
        )
        st.dataframe(
            table,
            hide_index=True,
            key="trigger_events_table",
            row_height=36,
            alt=f"{counted(len(events), 'event')}, the latest first",
            column_config={
                "state": st.column_config.MultiselectColumn(
                    options=list(STATES), color=list(STATES.values())
                )
            },
        )
        run = next((event["execution_id"] for event in events if event["execution_id"]), "")
        if run:
            console.link("The latest run", "execution", id=run)
