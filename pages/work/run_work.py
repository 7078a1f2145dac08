"""Shows on the pages of runs and jobs whether their work is done, and offers a repair."""

from __future__ import annotations

from collections.abc import Mapping
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.live import live
from app.console.widgets.time_range import TimeRange
from engine.core.english import counted
from pages.work.repair import RepairDraft, repair_dialog

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

OUTSTANDING_SINCE: Final = "30d"
"""How far back a job's page looks for work to repair."""


def read_work(console: Console, run_id: str) -> types.Work | None:
    """Return the present outcome of a run's work, or None if it has none of its own."""
    try:
        return console.client.executions.read_work(run_id)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return None


def is_handled(work: types.Work | None) -> bool:
    """Return whether work is done or being done, so that another run would repeat it."""
    return work is not None and work["outcome"] in ("succeeded", "open")


def can_repair(work: types.Work | None) -> bool:
    """Return whether work is a lost or out-of-date fire time of a job that still exists."""
    if work is None or not work["job"]:
        return False
    is_outstanding = work["outcome"] in ("failed", "missed") or work["is_out_of_date"]
    return work["kind"] == "fire_time" and is_outstanding


def work_banner(console: Console, run: Mapping[str, Any], work: types.Work | None) -> None:
    """Show whether a run's work is out of date or has a later run, and follow changes to that."""
    if work is None:
        return

    def draw() -> None:
        if read_work(console, run["id"]) != work:
            st.rerun()
        if work["is_out_of_date"]:
            message = f"**The work for {work['date']} is out of date:** {plain(work['reason'])}"
            st.warning(message, icon=":material/update:")
            return
        if (other := work["execution_id"]) == run["id"]:
            return
        ended = clock(work["completed_at"], console.zone_of(work))
        verb = "Replaced" if run["status"] == "success" else "Repaired"
        text = {
            "succeeded": f":green[:material/check_circle: **{verb}**] by a later run at {ended}",
            "open": ":blue[:material/autorenew: **Being repaired**] by a later run",
        }.get(work["outcome"], f"**Not repaired.** A later run ended as {work['outcome']}")
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(" · ".join(filter(None, (text, plain(work["reason"])))), width="content")
            console.link("Open that run", "execution", id=other)

    namespace, _, name = work["job"].partition("/")
    live("run_work", draw, events={"q": name or None, "namespace": namespace or None})


def repair_button(console: Console, work: types.Work | None, *, is_primary: bool = True) -> None:
    """Offer the repair of a lost or out-of-date fire time."""
    if not (work and can_repair(work)):
        return
    if st.button("Repair", type="primary" if is_primary else "secondary"):
        at, last = work["scheduled_time"], work["last_fire_time"] or ""
        selection: types.WorkSelection = {"job": work["job_id"], "at": at, "through": last}
        repair_dialog(console, RepairDraft({"selection": [selection]}))


def repair_job_button(console: Console, job: types.Job) -> bool:
    """Offer the repair of a job's outstanding fire times, and return whether it has any."""
    if not all(console.may(f"execution:{verb}", job["namespace"]) for verb in ("read", "replay")):
        return False
    try:
        listed = console.client.work.list(
            job=[job["id"]], since=OUTSTANDING_SINCE, outstanding=True
        )
    except ApiError:  # the page does not need the history
        return False
    if not (lost := [*filter(can_repair, listed["work"])]):
        return False
    fires = sum(work["fires"] for work in lost)
    noun = "day" if fires == len({work["date"] for work in lost}) else "run"
    label = "Repair" if listed["more"] else f"Repair {counted(fires, noun)}"
    if st.button(label, type="primary", key="repair_job"):
        since = TimeRange.parse(OUTSTANDING_SINCE).since or ""
        repair_dialog(console, RepairDraft({"jobs": [job["id"]], "since": since}))
    return True


def offer_repair(console: Console, job: Mapping[str, Any]) -> None:
    """Warn that a manual run does not make up for a job's outstanding fire times."""
    if not console.may("execution:read", job["namespace"]):
        return
    try:
        listed = console.client.work.list(
            job=[job["id"]], since=OUTSTANDING_SINCE, outstanding=True
        )
    except ApiError:  # the job can be run without its history
        st.caption("Whether this job has outstanding work cannot be checked at the moment.")
        return
    if not (lost := [*filter(can_repair, listed["work"])]):
        return
    fires = counted(sum(work["fires"] for work in lost), "fire time is", "fire times are")
    st.warning(
        f"**{'At least ' if listed['more'] else ''}{fires} outstanding** since {lost[-1]['date']}. "
        "A run without a date does not make up for that. A repair runs each for its own date."
    )
    if console.may("execution:replay", job["namespace"]):
        console.link("Preview the repair", "work", work_q=lost[0]["job"], repair=job["id"])
