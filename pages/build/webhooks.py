"""Webhooks: bins that keep what is sent to them, and what can be done with it."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.studio.capture import show_capture
from app.console.studio.making import new_bin, take_job
from app.console.widgets.choice import choosing
from app.console.widgets.format import clock, counted
from app.console.widgets.layout import card, confirmed, empty_state, header

PAGE = Page(
    "Webhooks",
    ":material/webhook:",
    8,
    "Build",
    needs="capture:read",
    keywords="studio bins capture inspect request signature forward replay hook",
    kinds=("bin",),
)
PACE: Final = "2s"
SHOWN: Final = 200
CHOSEN: Final = "capture"
SIGNED: Final = {True: "signed", False: "not signed", None: ""}


def render(console: Console) -> None:
    with header("Webhooks", f"requests as they came · {console.times}"):
        if console.may("bin:create") and st.button("New bin", icon=":material/add:"):
            st.dialog("New bin")(new_bin)(console)
    bins = console.client.resources("bins")
    if not bins:
        empty_state(
            "No bin keeps requests yet",
            "A bin is an address that keeps whatever is sent there: to look at it, to learn why a "
            "signature fails, to send it again, or to make a job of it.",
            key="webhooks",
        )
        return
    names = [f"{one['namespace']}/{one['name']}" for one in bins]
    if st.session_state.get("bin") not in names:
        st.session_state["bin"] = names[0]
    with st.container(horizontal=True, vertical_alignment="bottom", key="webhooks_bin"):
        name = st.selectbox("Bin", names, key="bin", bind="query-params", width=280)
        one = bins[names.index(name)]
        may_send = console.may("capture:send", one["namespace"]) and one["capture_path"]
        if may_send and st.button("Take a job's request", icon=":material/login:"):
            st.dialog("Take a job's request")(take_job)(console, name)
        if console.may("bin:update", one["namespace"]):
            if st.button("Edit", icon=":material/edit:"):
                console.go("resources", id=f"bin/{name}")
            with_care(console, name)
    if one["capture_path"]:
        st.code(console.client.url + one["capture_path"], language=None)
    latest = _captures(console, name)
    st.fragment(run_every=PACE, key="webhooks")(_look)(console, name, latest)
    if chosen := st.query_params.get(CHOSEN):
        show_capture(console, one, chosen)


def with_care(console: Console, name: str) -> None:
    """What cannot be taken back."""

    def clear() -> None:
        if console.carry_out(
            f"clear_{name}",
            lambda key: console.client.clear_bin(name, idempotency_key=key),
            f"{name} is empty",
        ):
            st.query_params.pop(CHOSEN, None)
            st.rerun()

    def renew() -> None:
        if console.carry_out(
            f"renew_{name}",
            lambda key: console.client.renew_bin(name, idempotency_key=key),
            f"{name} has another address",
        ):
            st.rerun()

    confirmed("Empty", "clear_bin", "What came so far is thrown away.", clear, ":material/mop:")
    effect = "Nothing is taken at the old address any more."
    confirmed("New address", "renew_bin", effect, renew, ":material/key:")


def _captures(console: Console, name: str) -> str:
    """Draw the list; the id of the latest."""
    found = console.client.captures(name, SHOWN)
    captures: list[dict[str, Any]] = found["captures"]
    with card("Captures", counted(len(captures), "request"), key="webhooks_captures"):
        if found["missing"]:
            st.caption(f"{', '.join(found['missing'])} did not answer, and may have more.")
        if not captures:
            st.caption("Nothing came yet. Send something to the address above.")
            return ""
        table = pd.DataFrame(
            {
                "at": [clock(one["at"], console.zone) for one in captures],
                "request": [one["method"] for one in captures],
                "path": [one["path"] or "/" for one in captures],
                "type": [one["content_type"] for one in captures],
                "bytes": [one["size"] for one in captures],
                "answered": [str(one["status"] or "dropped") for one in captures],
                "from": [one["client"] for one in captures],
            }
        )
        if any(one["signed"] is not None for one in captures):
            table["signature"] = [SIGNED[one["signed"]] for one in captures]
        st.dataframe(
            table,
            **choosing(CHOSEN, [one["id"] for one in captures], "captures_table"),
            hide_index=True,
            height=min(300, 36 * (len(captures) + 1)),
            alt=f"{counted(len(captures), 'request')}, the latest first",
        )
    return str(captures[0]["id"])


def _look(console: Console, name: str, latest: str) -> None:
    """Draw the page again once something came."""
    with suppress(ApiError, Unreachable):  # the next look may find the node again
        found = console.client.captures(name, 1)["captures"]
        if found and found[0]["id"] != latest:
            st.rerun()
