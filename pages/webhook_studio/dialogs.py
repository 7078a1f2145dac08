"""Dialogs that create a request bin and capture a job's request."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.references import reference_choices
from engine.model.events.hooks import SENDERS

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def new_bin_dialog(console: Console) -> None:
    """Show the form for a new request bin, with an optional sender for signature checks."""
    name = st.text_input("Name", key="bin_name", placeholder="github-pushes")
    namespace = st.text_input(
        "Namespace", console.default_namespace_for("bin:create"), key="bin_namespace"
    )
    status = st.number_input("Response status", 200, 599, 200, key="bin_status")
    sender = st.selectbox(
        "Sender",
        [*SENDERS],
        index=None,
        key="bin_sender",
        placeholder="Any sender",
        help="If you choose a sender, the signature of each request is checked when it arrives.",
    )
    secret = ""
    if sender:
        secret = st.text_input(
            "Secret", type="password", key="bin_secret", autocomplete="new-password"
        )
    st.caption(
        "To delay, interrupt or vary the responses, use Edit after creating the request bin."
    )
    if not st.button("Create", type="primary", disabled=not name or bool(sender) != bool(secret)):
        return
    document: types.BinRequest = {"name": name, "namespace": namespace}
    if status != 200:
        document["answers"] = [{"status": status}]
    if sender:
        document |= {"webhook": sender, "secret": secret}
    created = console.carry_out(
        "new_bin",
        lambda key: console.client.bins.create(document, idempotency_key=key),
        f"{name} is ready to receive requests",
    )
    if created is not None:
        st.query_params["bin"] = f"{namespace}/{name}"
        st.session_state.pop("bin", None)
        st.rerun()


def capture_job_dialog(console: Console, name: str) -> None:
    """Show the form that captures a job's request in a request bin."""
    job = st.selectbox("Job", reference_choices(console, "")(["job"]), key="taken_job")
    st.caption(
        "The request is captured as the job's target would receive it now, and is not "
        "sent anywhere else. Secrets appear by name only."
    )
    if st.button(
        "Capture request", type="primary", disabled=not job, key=subject_key("capture_job", job)
    ):
        capture = console.attempt(
            lambda: console.client.bins.capture_job_request(name, {"job": job})
        )
        if capture is not None:
            st.query_params["capture"] = capture["id"]
            st.rerun()
