"""Console page for stepping through a recorded run, or comparing it with another run."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import streamlit as st
from streamlit.runtime.uploaded_file_manager import UploadedFile

from app.client.errors import ApiError, Unreachable
from app.client.run_summary import is_heartbeat_run, is_workflow_run
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.layout import card, empty_state, header, unreachable
from app.console.widgets.upload import show_file_problems
from app.features.replay.downloads import download_session
from engine.core.errors import InvalidDocument
from pages.replay.comparison import compare
from pages.replay.cursor_state import STEP, cursor_state_for, unlinked_run
from pages.replay.inspector import panes
from pages.replay.navigation import controls, step_timeline
from pages.replay.playback import PlaybackSpeed, Player
from pages.replay.replay_session import (
    URL_PARAMETERS,
    RecordedRunSource,
    ReplayNavigator,
    UploadedSessionSource,
    failing_step,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Replay", ":material/slow_motion_video:", 5, "Runs")

FILE = "replay_file"
SEARCHED_RUNS = 50
"""How many recent runs are searched for one that has recorded steps."""


def render(console: Console) -> None:
    was_shown = FILE in st.session_state  # Streamlit drops a widget's state on other pages
    stepper = st.container()
    with card("Open an exported session", key="file"):
        file = st.file_uploader(
            "Session", type="json", key=FILE, label_visibility="collapsed", on_change=_leave_run
        )
    with stepper:
        if file is not None:
            _replay_file(console, file)
            return
        identity = (
            st.query_params.get("id") or (was_shown and unlinked_run()) or _open_latest(console)
        )
        if identity:
            facts = _replay(ReplayNavigator(console, identity, RecordedRunSource(identity)))
            compare(console, identity, facts)
            return
        with header("Replay"):
            pass
        empty_state(
            "No run to replay yet",
            "Once a job has run, you can step through its requests, responses and errors here.",
            key="replay",
        )


def _leave_run() -> None:
    for parameter in ("id", STEP, "other"):
        st.query_params.pop(parameter, None)


def _open_latest(console: Console) -> str:
    """Open the latest failed run at its error, or else the latest run. Return its ID, or ""."""
    for statuses in (["failed"], ["success", "unknown", "cancelled"]):
        page = console.client.executions.list(
            status=statuses, namespace=console.namespace or None, limit=SEARCHED_RUNS
        ).first()
        for run in page["executions"]:
            if _has_steps(run):
                state = cursor_state_for(run["id"])
                state.unlinked = True
                if STEP not in st.query_params:
                    state.go_on(failing_step(console.client, run["id"]))
                return run["id"]
    return ""


def _has_steps(run: types.Execution) -> bool:
    """Return whether Chronos itself sent a request for a run, and so recorded its steps."""
    is_imported = run.get("job_version") == 0
    return bool(run["attempts"]) and not (
        is_imported or is_workflow_run(run) or is_heartbeat_run(run)
    )


def _replay(walk: ReplayNavigator) -> Mapping[str, Any]:
    """Show the stepper, and return the summary of the replayed run."""
    facts = walk.facts()
    player = Player(walk)
    pace = player.pace
    # A fragment's interval is fixed when it is created, so it is recreated when the pace changes.
    every = pace.every_s if pace is not None else None
    st.fragment(run_every=every, key="replay_walk")(_walk)(player, pace)
    return facts


def _walk(player: Player, drawn: PlaybackSpeed | None) -> None:
    """Redraw the parts of the page that a replay step changes, without redrawing the rest."""
    if player.pace == drawn:
        player.tick()
    if player.pace != drawn:
        st.rerun()
    try:
        position = player.current_position()
    except ApiError as error:
        show_error(error)
        _offer_to_reset(player.walk, error)
    except Unreachable as error:
        unreachable(error)
    else:
        _draw_step(player, position)
    player.walk.cursor_state.record_drawn()


def _offer_to_reset(walk: ReplayNavigator, error: ApiError) -> None:
    """Offer to continue without the URL's breakpoints or watches if they are invalid here."""
    fields = [str(detail.get("field", "")) for detail in error.details]
    for setting in URL_PARAMETERS:
        if any(field.startswith(setting) for field in fields):
            st.button(
                f"Ignore the link's {setting}",
                icon=":material/close:",
                key=f"replay_without_{setting}",
                on_click=walk.write_list,
                args=(setting, ()),
            )


def _draw_step(player: Player, position: types.ReplayState) -> None:
    walk, facts = player.walk, position["execution"]
    of_file = isinstance(walk.source, UploadedSessionSource)
    origin = f"from a file · run {facts['id']}" if of_file else f"run {facts['id']}"
    if walk.cursor_state.unlinked:
        origin = f"the latest {'failed ' * (facts['status'] == 'failed')}run · {facts['id']}"
    with header(f"Replay of {facts['job_name'] or facts['job_id'] or 'a run'}", origin):
        if not of_file:
            _header_actions(walk, facts)
    walk.show_last_error()
    if position["total"]:
        controls(player, position)
        step_timeline(walk, position)
        panes(walk, position)
    else:
        empty_state(
            "No steps were recorded",
            "The run was skipped, ended before its first attempt, or its attempt was lost.",
            key="steps",
        )


def _replay_file(console: Console, file: UploadedFile) -> None:
    """Replay a session that was exported from any cluster."""
    walk = ReplayNavigator(console, file.file_id, source := UploadedSessionSource(file))
    if not source.is_new or _load_session(walk, source, file):
        _replay(walk)


def _load_session(walk: ReplayNavigator, source: UploadedSessionSource, file: UploadedFile) -> bool:
    """Have the node validate an uploaded replay session, and load its breakpoints and watches."""
    try:
        session = source.session()
        with st.spinner("Reading the session"):
            source.query(walk.console.client, {})
    except ApiError as error:
        show_error(error)
        return False
    except InvalidDocument as error:
        show_file_problems(error)
        return False
    for setting in ("breakpoints", "watches"):
        walk.write_list(setting, session.get(setting, []))
    return True


def _header_actions(walk: ReplayNavigator, facts: Mapping[str, Any]) -> None:
    """Show the buttons that return to the run, rerun it and export the replay session."""
    console = walk.console
    if st.button("Open run", icon=":material/receipt_long:", key="open_execution"):
        console.go("execution", id=walk.name)
    may_rerun = console.may("execution:replay", facts.get("namespace", ""))
    if (
        may_rerun
        and facts.get("completed_at")
        and st.button(
            "Rerun with changes",
            icon=":material/edit:",
            key="again_changed",
            help="Repeat this run with a modified request.",
        )
    ):
        console.go("again", id=walk.name)
    for form, mime, icon in (
        ("html", "text/html", ":material/html:"),
        ("json", "application/json", ":material/data_object:"),
    ):
        st.download_button(
            form.upper(),
            _lazy_export(walk, form, walk.cursor_state.cursor),
            file_name=f"replay-{walk.name}.{form}",
            mime=mime,
            icon=icon,
            on_click="ignore",
            key=f"export_{form}",
            help=f"Download the session as one {form.upper()} file, with secrets redacted.",
        )


def _lazy_export(walk: ReplayNavigator, form: str, cursor: int) -> Callable[[], bytes]:
    """Return a function that only requests the export file when it is downloaded."""
    breakpoints, watches = list(walk.read_list("breakpoints")), list(walk.read_list("watches"))
    return lambda: download_session(
        walk.console.client,
        walk.name,
        form,
        cursor=cursor,
        breakpoints=breakpoints,
        watches=watches,
    )
