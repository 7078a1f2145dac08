"""How a job that runs elsewhere reports: the lines to copy."""

from __future__ import annotations

import shlex
from typing import Any
from urllib.parse import urljoin

import streamlit as st

from app.console.session import Console


def reporting(console: Console, job: dict[str, Any]) -> None:
    """Open until the first report has come."""
    address = urljoin(console.client.url, job["ping"])
    with st.expander("Where it reports", expanded=not job["last_run"], icon=":material/sensors:"):
        st.caption("After the command, in the crontab or script of the machine where it runs:")
        st.code(f"COMMAND && curl -fsS -m 10 --retry 5 {address}", language=None)
        st.caption("With its duration, its exit status and the end of its output:")
        st.code(f"chronosctl exec {address} -- COMMAND", language=None)
        st.caption(
            "By name, with an API key. If the job does not exist, the first ping creates it:"
        )
        options = ["--create", job["schedule"], "--timezone", job["timezone"]]
        words = ["chronosctl", "exec", f"{job['namespace']}/{job['name']}", *options]
        st.code(f"{shlex.join(words)} -- COMMAND", language=None)
        st.caption("By hand: /start, /fail, /log or an exit status at the end of the address.")
