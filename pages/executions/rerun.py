"""Reruns one run or several. Work that is done is only repeated if the user insists."""

from __future__ import annotations

from collections import Counter
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.client.run_summary import is_heartbeat_run, is_workflow_run
from app.console.session import Console
from app.console.table import Item, Result, name_items
from app.console.widgets.button_keys import is_click_current
from engine.core.english import counted
from pages.work.run_work import is_handled, read_work

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ALREADY_RERUN: Final = (
    "already run again (if that failed, select the later run), or of a deleted job"
)


def rerun_obstacle(run: types.Execution) -> str | None:
    """Return why a finished run cannot be rerun with others, and what to do instead."""
    if is_heartbeat_run(run):
        return "Chronos does not start the work of a heartbeat monitor."
    if is_workflow_run(run) or "." in run["job_id"]:  # the ID of a step has a dot
        return "Resume a workflow from its run's page, so that finished steps are not repeated."
    if run["status"] not in ("failed", "unknown"):
        return "Repeat runs that did not fail on the Work page, or with Run again on their pages."
    return None


def rerun_button(
    console: Console,
    run: types.ExecutionDetail,
    request: types.ReplayRequest,
    label: str,
    key: str,
) -> None:
    """Show the button that reruns a run. It becomes "Run anyway" if that would repeat work."""
    identity, refused = run["id"], f"_rerun_refused_{run['id']}"
    is_repeat = (
        run["status"] == "success"
        or refused in st.session_state
        or is_handled(read_work(console, identity))
    )

    def start(request_id: str) -> types.Replayed:
        body = request | {"run_anyway": is_repeat}
        try:
            return console.client.jobs.replay_execution(
                run["job_id"], identity, body, idempotency_key=request_id
            )
        except ApiError as error:
            if all(detail.get("field") != "run_anyway" for detail in error.details):
                raise
            st.session_state[refused] = True
            message = "Nothing was started, because this work is done or in progress."
            raise ApiError(error.code, message, [], error.status) from error

    if is_repeat:
        st.warning("This work is done or in progress. Another run does it a second time.")
    is_clicked = st.button(
        "Run anyway" if is_repeat else label, type="primary", icon=":material/replay:", key=key
    )
    if is_click_current(is_clicked, "rerun", identity, is_repeat):
        replay = console.carry_out(f"rerun_{identity}_{request}", start, "Run started")
        if replay is not None:
            console.go("execution", id=replay["replay_execution_id"])


def rerun_dialog(console: Console, items: list[Item]) -> Result | None:
    """Confirm and start a redrive. The `seen` of a row is its `rerun_obstacle`."""
    for obstacle, count in Counter(item.seen for item in items if item.seen).items():
        st.warning(f"**{counted(count, 'run is', 'runs are')} left out.** {obstacle}")
    failed = [item for item in items if not item.seen]
    if not failed:
        return None
    name_items(failed, "run")
    with st.container(horizontal=True, vertical_alignment="bottom"):
        pace = st.number_input("Rate per minute", 1, 60_000, 60, key="dead_pace", width=140)
        note = st.text_input("Note", key="dead_note", max_chars=200)
    request: types.RedriveRequest = {"per_minute": pace, "note": note}
    request["executions"] = [item.id for item in failed]
    st.caption(
        "They run again oldest first, using each job's current definition and the run's fire "
        "time and inputs. Those that have run again or were repaired are skipped."
    )
    if not st.button(f"Run {len(failed):,} again", type="primary", key="table_confirm"):
        return None

    def start(key: str) -> int:
        try:
            return console.client.redrives.start(request, idempotency_key=key)["total"]
        except ApiError as error:
            if error.status != HTTPStatus.NOT_FOUND:
                raise
            return 0

    if (queued := console.carry_out(f"rerun_{hash(str(request))}", start)) is None:
        return None
    skipped = len(failed) - queued
    reasons = [(counted(skipped, "run"), ALREADY_RERUN)] if skipped else []
    return Result(f"Running {queued:,} again", reasons)
