"""Console page for event triggers: which events start which jobs, and the latest events."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.table import Column, Link, chosen_id, lines, table, text
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import edit_link, is_form_open, new_resource_button, ref_of
from app.console.widgets.started_by import note_if_job_disabled, unwatched_folder_warning
from engine.core.english import counted
from pages.triggers.event_log import event_log
from pages.triggers.event_table import event_table
from pages.triggers.instructions import api_instructions, webhook_instructions
from pages.triggers.trigger_form import trigger_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Triggers",
    ":material/bolt:",
    30,
    "Jobs",
    needs="trigger:read",
    keywords="events webhook cloudevents start when something happens debounce batch kafka nats "
    "rabbitmq redis mqtt s3 topic queue",
    kinds=("trigger",),
)
CHOSEN: Final = "trigger"
PACE_S: Final = 5.0


def render(console: Console) -> None:
    if st.query_params.get("view") == "event_log":
        event_log(console)
        return
    with header("Triggers", f"start jobs when events arrive · {console.times}"):
        if st.button("Show the event log"):
            console.go("triggers", view="event_log")
        new_resource_button(console, "trigger", "New trigger", trigger_form, is_primary=True)
    triggers = console.client.triggers.list(namespace=console.namespace or None)
    if not triggers:
        empty_state(
            "No triggers yet",
            "A trigger starts a job when a matching event arrives. Events can come from "
            "/api/v1/events, webhooks, files, or a message broker such as Kafka.",
            key="triggers",
        )
        return
    if any(trigger["connection"] or trigger["silence"] for trigger in triggers):
        _sources(console)
    names = [*map(ref_of, triggers)]
    chosen = chosen_id("triggers_table", CHOSEN, names[0], console.namespace)
    columns: list[Column[types.Trigger]] = [
        Column(
            "Trigger", lambda row: text(ref_of(row), Link("", {CHOSEN: ref_of(row)})), order=ref_of
        ),
        Column(
            "Job",
            lambda row: text(row["job"], Link("job", {"id": _job_of(row)})),
            order=itemgetter("job"),
        ),
        Column("Events", lambda row: lines(_source(row), row["filter"]), style="prose"),
        Column("Starts the job", _start_condition, is_minor=True),
    ]
    table(
        console,
        triggers,
        columns,
        key="triggers_table",
        noun="trigger",
        identify=lambda row: (ref_of(row), ref_of(row)),
        current=chosen,
        page_size=20,
        is_main=True,
    )
    try:
        is_listed = chosen in names  # a link can name a trigger in another namespace
        shown = triggers[names.index(chosen)] if is_listed else console.client.triggers.read(chosen)
        _details(console, chosen, shown)
        _events(console, chosen)
    except ApiError as error:
        show_error(error)
    if not is_form_open():
        redraw_on_changes("trigger_runs", pace_s=PACE_S, filters={"kind": "queued,ended"})


def _job_of(trigger: types.Trigger) -> str:
    return trigger["job"] if "/" in trigger["job"] else f"{trigger['namespace']}/{trigger['job']}"


def _details(console: Console, name: str, trigger: types.Trigger) -> None:
    """Show how to send events to a trigger."""
    edit_link(console, "trigger", name)
    if trigger["enabled"]:
        note_if_job_disabled(console, _job_of(trigger))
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
    prefix = console.namespace and f"{console.namespace}/"
    sources = [source for source in sources if source["trigger"].startswith(prefix)]
    for source in sources:
        trigger = plain(source["trigger"])
        if source["error"]:
            reason = f"**{trigger}** cannot read its source: {plain(source['error'])}"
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
    read = f"{trigger['topic']} on {trigger['connection']}" if trigger["connection"] else ""
    source = (
        trigger["files"]
        or read
        or (f"webhook ({trigger['webhook']})" if trigger["webhook"] else "")
    )
    return ": ".join(filter(None, [source, event_types])) or "all events"


def _start_condition(trigger: types.Trigger) -> str:
    """Briefly describe when a trigger starts its job."""
    if not trigger["enabled"]:
        return "never (disabled)"
    parts = [
        f"after {counted(len(trigger['sequence']), 'step')}" if trigger["sequence"] else "",
        f"{trigger['debounce']} after the last event" if trigger["debounce"] else "",
        f"with {trigger['batch']} events" if trigger["batch"] else "",
        f"within {trigger['within']}" if trigger["within"] else "",
        f"at most once every {trigger['throttle']}" if trigger["throttle"] else "",
        f"grouped by {trigger['key']}" if trigger["key"] else "",
        f"during {trigger['between']}" if trigger["between"] else "",
    ]
    return ", ".join(filter(None, parts)) or "on every event"


def _events(console: Console, name: str) -> None:
    events = console.client.triggers.list_events(name, limit=100)["events"]
    with section(f"Latest events of {plain(name)}", key="trigger_events"):
        if not events:
            st.caption("No matching event has arrived yet.")
            return
        event_table(console, events, key="trigger_events_table")
