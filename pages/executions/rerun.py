"""Reruns selected runs as a redrive, which leaves out work that has been repeated already."""

from __future__ import annotations

from collections import Counter
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.client.run_summary import is_heartbeat_run, is_workflow_run
from app.console.session import Console
from app.console.table import Item, Result, name_items
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ALREADY_RERUN: Final = "already rerun (if that failed too, select the rerun), or of a deleted job"


def rerun_obstacle(run: types.Execution) -> str | None:
    """Return why a finished run cannot be rerun with others, and what to do instead."""
    if is_heartbeat_run(run):
        return "Chronos does not start the work of a heartbeat monitor."
    if is_workflow_run(run) or "." in run["job_id"]:  # the ID of a step has a dot
        return "Resume a workflow from its run's page, so that finished steps are not repeated."
    if run["status"] not in ("failed", "unknown"):
        return "Repeat runs that did not fail with a backfill, or with Run again on their pages."
    return None


def redrive_options() -> types.RedriveRequest:
    """Show the fields for the rate and the note of a redrive."""
    with st.container(horizontal=True, vertical_alignment="bottom"):
        pace = st.number_input("Rate per minute", 1, 60_000, 60, key="dead_pace", width=140)
        note = st.text_input("Note", key="dead_note", max_chars=200)
    return {"per_minute": pace, "note": note}


def rerun_dialog(console: Console, items: list[Item]) -> Result | None:
    """Confirm and start a redrive. The `seen` of a row is its `rerun_obstacle`."""
    for obstacle, count in Counter(item.seen for item in items if item.seen).items():
        st.warning(f"**{counted(count, 'run is', 'runs are')} left out.** {obstacle}")
    failed = [item for item in items if not item.seen]
    if not failed:
        return None
    name_items(failed, "run")
    request = redrive_options()
    request["executions"] = [item.id for item in failed]
    st.caption(
        "The runs are rerun oldest first, using each job's current definition and the run's fire "
        "time and inputs. Those that have been rerun already are skipped."
    )
    if not st.button(f"Rerun {counted(len(failed), 'run')}", type="primary", key="table_confirm"):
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
    return Result(f"Rerunning {counted(queued, 'run')}", reasons)
