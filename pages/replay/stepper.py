"""A replay session's list of steps beside the current one, for Replay and for a run's page."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.layout import empty_state
from app.features.replay.downloads import download_session
from pages.replay.inspector import expressions, step_details
from pages.replay.replay_session import ReplaySession
from pages.replay.step_list import CONTINUE, step_list

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def current_position(session: ReplaySession) -> types.ReplayState:
    return session.position(to_breakpoint=st.session_state.pop(CONTINUE, False))


def stepper(console: Console, session: ReplaySession, position: types.ReplayState) -> None:
    if not position["total"]:
        text = "The run was skipped, has not finished its first attempt, or lost that attempt."
        empty_state("No steps were recorded", text, key="steps")
        return
    steps, details = st.columns([35, 65], gap="medium")
    with steps:
        step_list(session, position)
    with details:
        step_details(console, session, position)
        expressions(session, position)


def replay_tab(console: Console, run_id: str) -> None:
    """Show the Replay tab of a run's page."""
    session = ReplaySession(console.client, run_id, step_parameter="at")
    position = current_position(session)
    stepper(console, session, position)
    with st.container(horizontal=True, horizontal_alignment="right"):
        export_menu(session, position)


def export_menu(session: ReplaySession, position: types.ReplayState) -> None:
    download = partial(
        download_session,
        session.client,
        session.run_id,
        cursor=position["cursor"],
        breakpoints=position["breakpoints"],
        watches=[watch["expression"] for watch in position["watches"]],
    )
    with st.popover("Export", icon=":material/download:"):
        st.caption("One file with all steps. Secrets are redacted.")
        for form, mime in (("html", "text/html"), ("json", "application/json")):
            st.download_button(
                f"Download {form.upper()}",
                partial(download, form),
                file_name=f"replay-{session.run_id}.{form}",
                mime=mime,
                on_click="ignore",
                key=f"export_{form}",
            )
