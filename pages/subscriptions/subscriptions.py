"""Console tab for event subscriptions and the events that could not be delivered."""

from __future__ import annotations

import json
from collections.abc import Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page, Tab
from app.console.session import Console, show_error
from app.console.table import Cell, Column, static_table, when
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.console.widgets.moments import moment_field
from app.console.widgets.resource_form import edit_link, status_actions
from app.console.widgets.states import select_status

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Integrations",
    ":material/extension:",
    9,
    "Settings",
    tabs=("subscriptions.subscriptions", "webhook_studio.webhooks", "plugins.plugins"),
)
TAB = Tab(
    "Subscriptions",
    needs="subscription:read",
    keywords="events webhooks publish subscribe mesh deliver replay kafka nats dead letters",
    kinds=("subscription",),
)
STATES: Final = {"delivered": "green", "behind": "blue", "failing": "red", "off": "gray"}
SHOWN: Final = 100


def render(console: Console) -> None:
    with header("Integrations", f"deliver events to other programs · {console.times}"):
        status_actions(console, "subscription", "subscription")
    specs = {
        f"{spec['namespace']}/{spec['name']}": spec
        for spec in console.client.subscriptions.list(namespace=console.namespace or None)
    }
    listed = console.client.subscriptions.list_states()["subscriptions"]
    statuses = [status for status in listed if status["subscription"] in specs]
    if not statuses:
        empty_state(
            "No subscriptions yet",
            "A subscription delivers events to a program, such as the results of runs or "
            "events that other programs publish.",
            key="subscriptions",
        )
        return

    def destination(status: types.SubscriptionState) -> str:
        spec = specs[status["subscription"]]
        return spec["url"] or f"{spec['connection']}: {spec['topic']}"

    columns: list[Column[types.SubscriptionState]] = [
        Column(
            "Events",
            lambda row: ", ".join(specs[row["subscription"]]["event_types"]),
            is_minor=True,
        ),
        Column("Destination", destination, style="prose"),
        Column(
            "Oldest waiting event",
            lambda row: when(row["waits_since"], console.zone),
            order=itemgetter("waits_since"),
            is_minor=True,
        ),
    ]
    chosen = select_status(console, "subscription", statuses, columns, STATES)
    edit_link(console, "subscription", chosen["subscription"])
    try:
        _undelivered(console, chosen["subscription"])
    except ApiError as error:
        show_error(error)


def _undelivered(console: Console, name: str) -> None:
    status = console.client.subscriptions.status(name, limit=SHOWN)
    lost = status["undelivered"]
    with section(
        f"Undelivered events of {plain(name)}",
        "abandoned after a rejection or an expression error",
        key="undelivered",
    ):
        if lost:
            _table(console, lost)
        else:
            st.caption("No event has been abandoned.")
        if console.may("subscription:update"):
            _resend(console, name, status)


def _table(console: Console, lost: list[types.AbandonedEvent]) -> None:
    values: dict[str, Sequence[Cell]] = {
        "time": [clock(event["at"], console.zone) for event in lost],
        "type": [event["type"] for event in lost],
        "event ID": [event["id"] for event in lost],
        "attempts": [event["attempts"] for event in lost],
        "error": [event["error"] for event in lost],
        "data": [json.dumps(event["event"].get("data"))[:200] for event in lost],
    }
    static_table(values, key="undelivered_table", noun="event", wrapped=("error", "data"))


def _resend(console: Console, name: str, status: types.SubscriptionStatus) -> None:
    def send(since: str) -> None:
        console.submit(
            f"resend_{name}_{since}",
            lambda key: console.client.subscriptions.resend_events(
                name, {"since": since}, idempotency_key=key
            ),
            "The events are being sent again",
        )

    if status["redelivering"]:
        st.caption("A resend is in progress.")
    with st.container(horizontal=True, vertical_alignment="bottom", width=640, key="resend"):
        if status["undelivered"] and st.button(
            "Resend undelivered events",
            icon=":material/replay:",
            key=subject_key("resend_undelivered", name),
        ):
            send("")
        since = moment_field(
            "Resend all events since", console.zone, placeholder="1h ago", key="since"
        )
        if since:
            effect = f"Every event since that time will be sent to {plain(name)} again."
            confirm_button(
                "Resend events", subject_key("resend_since", name), effect, lambda: send(since)
            )
