"""Console tab for request bins, which capture incoming webhook requests for inspection."""

from __future__ import annotations

from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Tab
from app.console.session import Console
from app.console.table import Column, Link, lines, table, text, when
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, empty_state, header, section
from engine.core.english import counted
from pages.webhook_studio.capture import show_capture
from pages.webhook_studio.dialogs import capture_job_dialog, new_bin_dialog

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Request bins",
    needs="capture:read",
    keywords="studio bins capture inspect request signature forward replay hook webhooks",
    kinds=("bin",),
)
PACE: Final = "2s"
SHOWN: Final = 200
CHOSEN: Final = "capture"
SIGNED: Final = {True: "valid", False: "invalid", None: ""}


def render(console: Console) -> None:
    with header("Integrations", f"captured requests, exactly as received · {console.times}"):
        if console.may("bin:create") and st.button(
            "New request bin", type="primary", icon=":material/add:"
        ):
            st.dialog("New request bin")(new_bin_dialog)(console)
    bins = console.client.bins.list(namespace=console.namespace or None)
    if not bins:
        empty_state(
            "No request bins yet",
            "A request bin is a URL that stores every request sent to it. Use it to "
            "inspect a request, find out why a signature fails, resend it, or turn it "
            "into a job.",
            key="webhooks",
        )
        return
    names = [f"{request_bin['namespace']}/{request_bin['name']}" for request_bin in bins]
    # The selected request bin was deleted, or belongs to another namespace.
    if st.session_state.get("bin") not in names:
        st.session_state["bin"] = names[0]
    with st.container(horizontal=True, vertical_alignment="bottom", key="webhooks_bin"):
        name = st.selectbox("Request bin", names, key="bin", bind="query-params", width=280)
        request_bin = bins[names.index(name)]
        # The API leaves out the capture path for a user who may not know it.
        may_send = (
            console.may("capture:send", request_bin["namespace"]) and request_bin["capture_path"]
        )
        if may_send and st.button("Capture a job's request", icon=":material/login:"):
            st.dialog("Capture a job's request")(capture_job_dialog)(console, name)
        if console.may("bin:update", request_bin["namespace"]):
            if st.button("Edit", icon=":material/edit:"):
                console.go("resources", id=f"bin/{name}")
            destructive_actions(console, name, request_bin)
    if request_bin["capture_path"]:
        st.code(console.client.url + request_bin["capture_path"], language=None, wrap_lines=True)
    latest = _captures(console, name)
    st.fragment(run_every=PACE, key="webhooks")(_poll_for_captures)(console, name, latest)
    if chosen := st.query_params.get(CHOSEN):
        show_capture(console, request_bin, chosen)


def destructive_actions(console: Console, name: str, request_bin: types.Bin) -> None:
    """Show the irreversible actions on a request bin: emptying it and changing its URL."""

    def clear() -> None:
        if console.carry_out(
            f"clear_{name}",
            lambda key: console.client.bins.clear(name, idempotency_key=key),
            f"Cleared {plain(name)}",
        ):
            st.query_params.pop(CHOSEN, None)
            st.rerun()

    def renew() -> None:
        console.submit(
            f"renew_{name}",
            lambda key: console.client.bins.renew_address(name, idempotency_key=key),
            f"{plain(name)} has a new URL",
        )

    confirm_button(
        "Clear",
        resource_key("clear", request_bin),
        "All requests captured so far will be deleted.",
        clear,
        ":material/mop:",
    )
    effect = "The old URL will stop accepting requests."
    confirm_button(
        "Replace URL", resource_key("renew", request_bin), effect, renew, ":material/key:"
    )


def _captures(console: Console, name: str) -> str:
    """Show a request bin's captured requests, and return the id of the latest."""
    response = console.client.bins.list_captures(name, limit=SHOWN)
    captures = response["captures"]
    with section("Captured requests", counted(len(captures), "request"), key="webhooks_captures"):
        if response["missing"]:
            st.caption(
                f"{', '.join(response['missing'])} did not respond, so some requests may be "
                "missing."
            )
        if not captures:
            st.caption("No requests yet. Send one to the URL above.")
            return ""
        columns: list[Column[types.CaptureSummary]] = [
            Column(
                "Request",
                lambda row: lines(
                    text(f"{row['method']} {row['path'] or '/'}", Link("", {CHOSEN: row["id"]})),
                    row["content_type"],
                ),
                style="prose",
            ),
            Column("Received", lambda row: when(row["at"], console.zone), order=itemgetter("at")),
            Column(
                "Bytes", itemgetter("size"), order=itemgetter("size"), style="number", is_minor=True
            ),
            Column("Response", lambda row: str(row["status"] or "dropped")),
            Column("Client", itemgetter("client"), is_minor=True),
        ]
        if any(capture["signed"] is not None for capture in captures):
            columns.append(Column("Signature", lambda row: SIGNED[row["signed"]]))
        table(
            console,
            captures,
            columns,
            key="captures_table",
            noun="request",
            identify=itemgetter("id", "path"),
            filters=name,
            current=st.query_params.get(CHOSEN, ""),
            page_size=10,
        )
    return captures[0]["id"]


def _poll_for_captures(console: Console, name: str, latest: str) -> None:
    """Redraw the page when a new request has been captured."""
    with suppress(ApiError, Unreachable):  # the node may be reachable at the next poll
        captures = console.client.bins.list_captures(name, limit=1)["captures"]
        if captures and captures[0]["id"] != latest:
            st.rerun()
