"""Console page for stepping through a recorded run."""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Final

import streamlit as st
from streamlit.runtime.uploaded_file_manager import UploadedFile

from app.client.errors import ApiError
from app.client.run_summary import is_heartbeat_run
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import clock, full_reason, localize_timestamps, plain, status_badge
from app.console.widgets.layout import empty_state, header
from app.console.widgets.upload import show_file_problems
from engine.core.errors import InvalidDocument
from pages.changes.changes import show_changes
from pages.executions.failure import show_cause
from pages.executions.run_table import FAILED
from pages.replay.replay_session import ReplaySession
from pages.replay.stepper import current_position, export_menu, stepper

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Replay", ":material/slow_motion_video:", 5, "Replay")

UPLOAD, _FILE = "replay_upload", "replay_file"
SEARCHED_RUNS: Final = (3, 50)
"""How many recent runs are searched for one that has recorded steps. The first few usually do."""


def render(console: Console) -> None:
    body = st.container()
    file = _uploaded_file(console)
    with body:
        if file is not None:
            try:
                _replay(console, ReplaySession(console.client, file=file))
            except ApiError as error:
                show_error(error)
            except InvalidDocument as error:
                show_file_problems(error)
        elif run_id := st.query_params.get("id") or _latest_run(console):
            _replay(console, ReplaySession(console.client, run_id))
        else:
            with header("Replay"):
                pass
            text = "Once a job has run, you can step through what it did here."
            empty_state("No run to replay yet", text, key="replay")


def _uploaded_file(console: Console) -> UploadedFile | None:
    """Offer to open an export. The field is drawn on request, because it is slow to load."""
    box = st.expander("Open an exported session", type="compact", key=UPLOAD, on_change="rerun")
    if not (box.open or st.session_state.get(_FILE)):
        return None
    return box.file_uploader(
        "Exported session",
        type="json",
        label_visibility="collapsed",
        key=_FILE,
        on_change=ReplaySession(console.client).update,
        kwargs={"step": "", "other": ""},
    )


def _latest_run(console: Console) -> str:
    """Return the ID of the latest failed run, or else of the latest run, or else ""."""
    for statuses, limit in product(
        (["failed"], ["success", "unknown", "cancelled"]), SEARCHED_RUNS
    ):
        page = console.client.executions.list(
            status=statuses, namespace=console.namespace or None, limit=limit
        ).first()
        if run := next(filter(_has_steps, page["executions"]), None):
            return run["id"]
    return ""


def _has_steps(run: types.Execution) -> bool:
    """Return whether Chronos itself made an attempt of a run, and so recorded its steps."""
    is_imported = run.get("job_version") == 0
    return bool(run["attempts"]) and not (is_imported or is_heartbeat_run(run))


def _replay(console: Console, session: ReplaySession) -> None:
    top, notices = st.container(), st.container()
    with notices:
        position = current_position(session)
    run = position["execution"]
    with top:
        _header(console, session, position)
        has_failed = str(run["status"]) in FAILED
        detail = (
            console.client.executions.read(session.run_id)
            if has_failed and session.run_id
            else None
        )
        reason = localize_timestamps(full_reason(detail or run), console.zone)
        status = run["status"] if str(run["status"]).isalpha() else "unknown"  # a file is untrusted
        with st.container(key="run_cause"):
            if detail:
                show_cause(detail)
            elif line := run.get("cause_line"):
                st.markdown(f":red[**{plain(str(line))}**]")
        st.markdown(f"{status_badge(status)} &nbsp; {plain(reason)}")
        if session.run_id and run["completed_at"]:
            show_changes(console, run)
    stepper(console, session, position)


def _header(console: Console, session: ReplaySession, position: types.ReplayState) -> None:
    run = position["execution"]
    if session.file is not None:
        caption = f"replay of run {run['id']}, from a file"
    elif "id" in st.query_params:
        caption = f"replay of the run of {clock(run['scheduled_time'], console.zone)}"
    else:
        caption = f"replay of the latest {'failed ' * (run['status'] == 'failed')}run"
    with header(str(run["job_name"] or run["job_id"] or "Replay"), caption):
        if session.file is not None:
            return
        console.link("Open run", "execution", id=session.run_id)
        export_menu(session, position)
