"""The buttons and the menu in the header of a job's page, and their dialogs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Item, Result, report_result
from app.console.widgets.format import plain
from app.console.widgets.layout import more_menu
from app.console.widgets.live import showing_errors
from app.console.widgets.pauses import pause_dialog
from app.console.widgets.run_inputs import changed_inputs
from engine.core.english import abridged_list
from engine.model.jobs.job import TEMPLATE_TAG
from engine.timing.parse import MANUALLY, is_reboot
from pages.jobs.definition import is_editor_open, open_editor, protocol_of
from pages.jobs.deleted_jobs import DELETION_EFFECT, restore_jobs
from pages.jobs.job_template import template_dialog
from pages.work.repair import RepairDraft, repair_form
from pages.work.run_work import offer_repair, repair_job_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NAMES_MAX: Final = 3


def job_actions(console: Console, job: types.Job) -> None:
    """Show the actions that the user has permission for. At most one is primary."""
    namespace, has_primary = job["namespace"], is_editor_open()  # the editor has Save
    may_edit = console.may(f"{_kind_of(job)}:update", namespace) and not is_editor_open()
    if may_edit and st.button("Edit", shortcut="E", key="shortcut_edit"):
        if TEMPLATE_TAG in job["tags"]:
            console.go("template", job=job["id"])
        open_editor(console, job)
    if protocol_of(job) != "heartbeat":
        run_button = st.container(width="content")
        has_primary = has_primary or repair_job_button(console, job)
        if console.may("job:trigger", namespace):
            is_requested = st.query_params.pop("action", None) == "run"  # by Save and run now
            is_clicked = run_button.button(
                "Run now",
                type="secondary" if has_primary else "primary",
                shortcut="X",
                key="shortcut_run",
            )
            if is_clicked or is_requested:
                _confirm_run(console, job)
    more_menu(_menu_actions(console, job), key=job["id"])


def _kind_of(job: types.Job) -> str:
    """Return the resource kind whose permissions and routes apply to a job."""
    return "workflow" if protocol_of(job) == "workflow" else "job"


def _menu_actions(console: Console, job: types.Job) -> dict[str, Callable[[], object]]:
    seen = st.session_state.get("_job_drawn")
    st.session_state["_job_drawn"] = job["id"], job["version"]
    switch = "Disable" if job["enabled"] else "Enable"
    name = f"{job['namespace']}/{job['name']}"
    actions: dict[str, tuple[str, Callable[[], object]]] = {
        "Pause": ("pause:create", partial(pause_dialog, console, job)),
        switch: (f"job:{switch.lower()}", partial(_toggle_enabled, console, job, seen)),
        "Show work by day": ("execution:read", partial(console.go, "work", work_q=name)),
        "Explore the runs": ("execution:read", partial(console.go, "explore", view_jobs=job["id"])),
        "Duplicate": ("job:create", partial(console.go, "editor", copy=job["id"])),
        "Save as template": ("template:create", partial(template_dialog, console, job)),
        "Delete": (f"{_kind_of(job)}:delete", partial(_confirm_delete, console, job)),
    }
    if job.get("paused"):
        del actions["Pause"]
    return {
        label: action
        for label, (permission, action) in actions.items()
        if console.may(permission, job["namespace"])
    }


def _toggle_enabled(console: Console, job: types.Job, seen: tuple[str, int] | None) -> None:
    """Disable an enabled job, or enable a disabled one if the user has `seen` its version."""
    if not job["enabled"] and seen != (job["id"], job["version"]):  # enabling approves a version
        st.toast("Not enabled: the job was edited meanwhile. Check it, and enable it again.")
        return
    jobs = console.client.jobs
    verb, request = ("Disabled", jobs.disable) if job["enabled"] else ("Enabled", jobs.enable)
    console.submit(
        f"{verb}_{job['id']}",
        lambda key: request(job["id"], idempotency_key=key),
        f"{verb} {plain(job['name'])}",
    )


def _may_run_for_date(console: Console, job: types.Job) -> bool:
    has_dates = job["schedule"] != MANUALLY and not is_reboot(job["schedule"])
    return has_dates and console.may("execution:replay", job["namespace"])


def _date_field(console: Console, job: types.Job) -> str:
    if not _may_run_for_date(console, job):
        return ""
    # The browser's date field drops an incomplete date, which would start a run for today.
    return st.text_input(
        "For date",
        placeholder="optional, as YYYY-MM-DD",
        key=f"run_date_{job['id']}",
        help="Runs that date's work as it was scheduled, with the upstream results of that date.",
    ).strip()


def _confirm_run(console: Console, job: types.Job) -> None:
    _run_dialog(console, job, drafts={})


@st.dialog("Run this job now?", width="medium")
def _run_dialog(console: Console, job: types.Job, drafts: dict[str, RepairDraft]) -> None:
    """Ask for a run's date or inputs. `drafts` holds each date's preview while this is open."""
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    if day := _date_field(console, job):
        selection: types.WorkSelection = {"job": job["id"], "at": day}
        draft = RepairDraft({"selection": [selection], "needs_work": True}, is_run=True)
        with showing_errors():
            if repair_form(console, drafts.setdefault(day, draft)):
                console.flash(f"Started for {plain(day)}")
                console.go("work", work_q=f"{job['namespace']}/{job['name']}")
        return
    st.caption("The saved version runs once now. Its schedule is not affected.")
    if dependents := job.get("waited_for_by"):
        names = plain(abridged_list([name.rpartition("/")[2] for name in dependents], NAMES_MAX))
        remedy = " To run the whole chain, enter a date." if _may_run_for_date(console, job) else ""
        st.info(f"This starts no new runs of the jobs that depend on it: {names}.{remedy}")
    offer_repair(console, job)
    inputs = changed_inputs(job, key=job["id"])
    body: types.RunInputs | None = {"inputs": inputs} if inputs else None

    def start(key: str) -> types.Execution:
        _require_shown_version(console, job)
        return console.client.jobs.trigger(job["id"], body, idempotency_key=key)

    if st.button("Run", type="primary", icon=":material/play_arrow:", key="really_run"):
        started = console.carry_out(f"run_{job['id']}_{hash(str(inputs))}", start, "Started")
        if started is not None:
            console.go("execution", id=started["id"])


@st.dialog("Delete this job?")
def _confirm_delete(console: Console, job: types.Job) -> None:
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    st.caption(DELETION_EFFECT)

    def delete(key: str) -> object:
        if _kind_of(job) == "job":
            return console.client.jobs.delete(
                job["id"], if_match=job["version"], idempotency_key=key
            )
        _require_shown_version(console, job)
        return console.client.workflows.delete(job["id"], idempotency_key=key)

    is_clicked = st.button("Delete", type="primary", key="really_delete")
    if is_clicked and console.carry_out(f"delete_{job['id']}", delete) is not None:
        undo = partial(restore_jobs, console, [Item(job["id"], job["name"])])
        may_undo = console.may("job:create", job["namespace"])
        report_result("jobs", Result(f"Deleted {job['name']}", undo=undo if may_undo else None))
        console.go("jobs")


def _require_shown_version(console: Console, job: types.Job) -> None:
    """Refuse an action whose route cannot check that the job is still the one that was shown."""
    if console.client.jobs.read(job["id"])["version"] != job["version"]:
        message = "The job was edited meanwhile. Close this dialog and check it first."
        raise ApiError("CONFLICT", message, [], 409)
