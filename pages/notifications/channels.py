"""Console tab for notification channels."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.page import Page, Tab
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header
from app.console.widgets.resource_form import new_resource_button, ref_of
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from pages.notifications.channel_form import channel_form
from pages.notifications.resource_list import resource_list

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Alerts",
    ":material/notifications:",
    -30,
    "Settings",
    tabs=("notifications.channels", "notifications.rules", "notifications.on_call"),
)
TAB = Tab(
    "Channels",
    needs="channel:read",
    keywords="alerts notifications email mail slack teams pagerduty webhook",
    kinds=("channel",),
)


def render(console: Console) -> None:
    with header("Alerts", "where notifications are sent"):
        new_resource_button(console, "channel", "New channel", channel_form, is_primary=True)
    channels = console.client.channels.list(namespace=console.namespace or None)
    if not channels:
        text = "Add a channel to be notified by email, chat or pager when a job fails."
        empty_state("No channels yet", text, key="channels")
    resource_list(console, "channel", channels, _summary, channel_form, _test_button)
    st.caption(
        f"Unless a rule says otherwise, channels in the namespace `{GLOBAL_CHANNEL_NAMESPACE}` are "
        "notified about all jobs, and other channels about the jobs of their own namespace."
    )


def _summary(channel: types.Channel) -> str:
    use = "reports only" if channel.get("reports_only") else ""
    return " · ".join(filter(None, (channel["where"], use, channel["description"])))


def _test_button(console: Console, channel: types.Channel) -> None:
    ref = ref_of(channel)
    is_pressed = st.button("Send test", key=f"test_{ref}", icon=":material/send:")
    if is_pressed and console.attempt(partial(console.client.channels.test, ref)) is not None:
        st.toast(f"Test sent to {plain(ref)}", icon=":material/check:")
