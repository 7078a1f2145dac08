"""Dialog that creates a trigger to start a job for each message from a broker."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.references import reference_choices

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def message_trigger_dialog(console: Console) -> None:
    """Show a form for a job, a connection and a topic, and create a trigger from them."""
    job = st.selectbox("Job", reference_choices(console, "")(["job"]), key="reading_job")
    namespace, _, job_name = (job or "default/").partition("/")
    servers = reference_choices(console, namespace)(["connection"])
    server = st.selectbox(
        "Server",
        servers,
        key="reading_connection",
        placeholder="There are no connections yet" if not servers else "Choose one",
        help=(
            "Kafka, NATS, RabbitMQ, Redis, MQTT or S3. The connection holds the server's "
            "address and credentials."
        ),
    )
    if console.may("connection:create"):
        console.link("New connection", "resources", new="connection")
    topic = st.text_input(
        "Topic",
        key="reading_topic",
        help=(
            "A subject for NATS, a queue for RabbitMQ, a stream for Redis, or a pattern such "
            "as bucket/in/*.csv for S3."
        ),
    )
    usual = f"{job_name}-by-messages"
    name = st.text_input("Name of the trigger", usual, key=f"reading_name_{job}")
    st.caption(
        "Each message starts the job. The job's request can use values from the message, "
        "such as `${{ event.data.id }}`."
    )
    if not st.button("Read", type="primary", disabled=not (job and server and topic)):
        return
    trigger: types.TriggerRequest = {
        "name": name,
        "namespace": namespace,
        "job": job_name,
        "connection": server,
        "topic": topic,
    }
    created = console.carry_out(
        "read_messages",
        lambda key: console.client.triggers.create(trigger, idempotency_key=key),
        f"Messages on {topic} now start {job}",
    )
    if created is not None:
        st.rerun()
