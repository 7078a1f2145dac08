"""Shows the commands with which an external job sends heartbeat pings."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING
from urllib.parse import urljoin

import streamlit as st

from app.console.session import Console
from app.features.heartbeats.ping_command import curl_command

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def heartbeat_instructions(console: Console, job: types.Job) -> None:
    """Show how to ping a heartbeat job. The section is expanded until the first ping."""
    address = urljoin(console.client.url, job["ping"])
    with st.expander("Ping URL", expanded=not job["last_run"], icon=":material/sensors:"):
        st.caption(
            "Add this after the command, in the crontab or script on the machine where it runs:"
        )
        st.code(f"COMMAND && {curl_command(address)}", language=None)
        st.caption("To also report the duration, the exit status and the end of the output:")
        st.code(f"chronosctl job exec {address} -- COMMAND", language=None)
        st.caption(
            "To ping by job name, with an API key. If the job does not exist, the first "
            "ping creates it:"
        )
        options = ["--create", job["schedule"], "--timezone", job["timezone"]]
        command = ["chronosctl", "exec", f"{job['namespace']}/{job['name']}", *options]
        st.code(f"{shlex.join(command)} -- COMMAND", language=None)
        st.caption("For manual pings, append /start, /fail, /log or an exit status to the URL.")
