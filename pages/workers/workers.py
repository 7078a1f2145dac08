"""Console tab for workers, the machines that run commands, and for their autoscalers."""

from __future__ import annotations

import shlex

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Tab
from app.console.session import Console, show_error
from app.console.widgets.autoscalers import list_autoscalers, select_autoscaler
from app.console.widgets.format import clock, manual_link, plain
from app.console.widgets.layout import header, section, unreachable
from app.console.widgets.resource_form import edit_link, new_resource_button
from engine.core.english import counted
from pages.workers.host import show_host, worker_table

TAB = Tab("Workers", needs="job:read", keywords="agents machines hosts labels commands autoscalers")


def render(console: Console) -> None:
    if host := st.query_params.get("host"):
        show_host(console, host)
        return
    with header("Cluster", f"other machines that run command jobs · {console.times}"):
        new_resource_button(console, "scaler", "New autoscaler")
    _live(console)
    if autoscalers := list_autoscalers(console):
        with section("Autoscalers", "adjust the number of workers to the load", key="autoscalers"):
            name = select_autoscaler(console, autoscalers)
            with st.container(horizontal=True):
                console.link("Show capacity plan", "capacity", scaler=name)
                edit_link(console, "scaler", name)


@st.fragment(run_every="5s", key="workers_live")
def _live(console: Console) -> None:
    """Show the workers, and warn about runs for which no matching worker is available."""
    try:
        response = console.client.list_workers()
    except Unreachable as error:
        unreachable(error)
        return
    except ApiError as error:  # the page's handler does not cover a fragment's reruns
        show_error(error)
        return
    for unserved in response["missing"]:
        st.warning(
            f"No worker with the labels {plain(unserved['labels'])} is available, which has kept "
            f"{counted(unserved['runs'], 'run')} waiting since "
            f"{clock(unserved['since'], console.zone)}.",
            icon=":material/dns:",
        )
    if response["workers"]:
        worker_table(console, response["workers"])
        with st.expander("Add a worker"):
            _instructions(console)
    else:
        with section("No workers yet", key="no_workers"):
            _instructions(console)


def _instructions(console: Console) -> None:
    """Show the commands that start a worker for this cluster."""
    command = f"chronos worker --node {shlex.quote(console.client.url)} --commands host"
    if console.person:
        st.markdown("Create an API key for the worker, and save it in a file on its machine:")
        st.code("chronosctl access key create db1 --role worker", language=None, wrap_lines=True)
        command = f"CHRONOS_API_KEY_FILE=/etc/chronos/worker.key {command}"
    st.markdown("Install Chronos on the machine that should run the commands, and start a worker:")
    st.code(f"{command} --labels host=db1", language=None, wrap_lines=True)
    st.caption(
        "`--node` must be an address at which that machine can reach this cluster. A command job "
        "with the label `host: db1` then runs on the worker. " + manual_link("targets/workers")
    )
