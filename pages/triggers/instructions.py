"""Cards that show how to send events to a trigger, and send a test event."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlencode

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, section
from app.console.widgets.resource_form import ref_of
from engine.core.hosts import is_this_machine
from engine.model.events.event import CLUSTER_EVENT_PREFIX
from pages.triggers.webhook_examples import (
    SENDER_TITLES,
    WebhookRequest,
    example_body,
    example_type,
    new_secret,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ISSUE_THEIR_SECRET: Final = ("shopify", "slack", "stripe")
"""The webhook senders that do not let their user choose the secret."""


def remember_secret(console: Console, trigger: Mapping[str, Any], secret: str) -> None:
    """Retain the secret of a trigger's current version in this session. Nodes never return it."""
    st.session_state[f"_secret_{_session_key(console, trigger)}"] = secret


def _session_key(console: Console, trigger: Mapping[str, Any]) -> str:
    return f"{console.person}_{ref_of(trigger)}_{trigger['updated_at']}"


def webhook_instructions(console: Console, trigger: types.Trigger) -> None:
    """Show a webhook trigger's URL, its secret if it was just set, and an example request."""
    sender, key = trigger["webhook"], _session_key(console, trigger)
    path = f"/hooks/{ref_of(trigger)}"
    event_type = example_type(trigger["event_types"])
    left, right = st.columns(2, gap="large")
    with (
        left,
        section("Webhook URL", plain(SENDER_TITLES.get(sender, sender)), key="trigger_webhook"),
    ):
        st.code(console.client.url + path, language=None, wrap_lines=True)
        if is_this_machine(console.client.url):
            st.caption("From another machine, use an address at which it can reach this node.")
        if sender not in SENDER_TITLES:  # a newer node added it
            return
        if secret := st.session_state.get(f"_secret_{key}", ""):
            st.markdown("**Secret** &nbsp; :gray[Copy it now. It cannot be shown again later.]")
            st.code(secret, language=None, wrap_lines=True)
        else:
            secret = st.text_input(
                "Secret",
                type="password",
                autocomplete="off",
                key=f"typed_secret_{key}",
                placeholder="The stored secret cannot be shown. Paste it to send a test.",
            )
        body = st.text_input("Test payload", example_body(sender, event_type), key=f"body_{key}")
        request = WebhookRequest(sender, secret.strip(), event_type, body)
        with right, section("Example request", key="trigger_example"):
            st.code(request.curl(console.client.url + path), language=None, wrap_lines=True)
        with st.container(horizontal=True, vertical_alignment="center"):
            is_pressed = st.button(
                "Send test",
                icon=":material/send:",
                key=resource_key("test", trigger),
                help="Sends this request, which runs the job.",
            )
            if sender not in ISSUE_THEIR_SECRET:
                _replace_secret_button(console, trigger)
        if is_pressed:
            st.session_state[f"_test_{key}"] = _send(console, path, request)
        if received := st.session_state.get(f"_test_{key}"):
            _show_result(trigger, received, "Test sent. The trigger accepted the event.")


def _send(console: Console, path: str, request: WebhookRequest) -> Any:
    """Send a request to a webhook URL and return the result, or show why that failed."""
    try:
        headers = request.headers()
    except ValueError as error:
        st.error(f"The secret {error}.", icon=":material/error:")
        return None
    if not (request.secret and request.secret.isascii()):
        st.error("Paste the trigger's secret first.", icon=":material/error:")
        return None
    response = console.attempt(
        lambda: console.client.send("POST", path, content=request.body, headers=headers)
    )
    return response.json()["data"] if response else None


def _replace_secret_button(console: Console, trigger: types.Trigger) -> None:
    def replace() -> None:
        secret = new_secret(trigger["webhook"])
        saved = console.attempt(
            lambda: console.client.triggers.patch(ref_of(trigger), {"secret": secret}),
            "Secret replaced",
        )
        if saved is not None:
            remember_secret(console, saved, secret)
            st.rerun()

    if console.may("trigger:update", trigger["namespace"]):
        effect = "Chronos generates a new secret, and rejects requests that use the old one."
        confirm_button(
            "Replace secret", resource_key("replace", trigger), effect, replace, ":material/key:"
        )


def api_instructions(console: Console, trigger: types.Trigger) -> None:
    """Show how to send an event through the REST API, unless only the cluster sends its events."""
    patterns = trigger["event_types"]
    sendable = [pattern for pattern in patterns if not pattern.startswith(CLUSTER_EVENT_PREFIX)]
    if patterns and not sendable:
        return
    event_type, namespace = example_type(sendable), trigger["namespace"]
    query = urlencode({"type": event_type, "namespace": namespace})
    lines = [
        f"curl {shlex.quote(f'{console.client.url}/api/v1/events?{query}')}",
        *(['-H "Authorization: Bearer $CHRONOS_API_KEY"'] if console.person else []),
        '-H "Content-Type: application/json"',
        "-d '{}'",
    ]
    with section("Send an event", key="trigger_api"):
        st.code(" \\\n  ".join(lines), language=None)
        if console.may("event:create", namespace) and st.button(
            "Test", icon=":material/send:", help="Checks this event without running any job."
        ):
            received = console.attempt(
                lambda: console.client.events.send(
                    {}, type=event_type, namespace=namespace, dry_run=True
                )
            )
            if received:
                _show_result(trigger, received, "The trigger would accept this event.")


def _show_result(trigger: types.Trigger, received: types.ReceivedEvents, success: str) -> None:
    reasons = (
        result["reason"]
        for event in received["events"]
        for result in event["results"]
        if result["trigger"] == ref_of(trigger)
    )
    unmatched = "its type does not match" if trigger["enabled"] else "the trigger is disabled"
    if reason := next(reasons, unmatched):
        st.warning(f"The event starts no run: {plain(reason)}.", icon=":material/warning:")
    else:
        st.success(success, icon=":material/check:")
