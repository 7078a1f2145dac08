"""Console page for one job: its overview, runs, statistics, definition and versions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, health_label, plain, status_badge
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.live import live, showing_errors
from app.console.widgets.pauses import pause_banner, pause_button
from app.console.widgets.run_inputs import changed_inputs
from app.console.widgets.suspension import suspension_notice
from app.console.widgets.versions import earlier_version
from app.features.templates.marketplace import TAGS
from app.formats.document import write_yaml
from engine.model.jobs.job import TEMPLATE_TAG
from engine.timing.parse import MANUALLY, is_reboot
from pages.jobs.canaries import canary_card, canary_form
from pages.jobs.definition import (
    definition_tab,
    editable_fields,
    find_job,
    open_editor,
    protocol_of,
)
from pages.jobs.deleted_job import deleted_job_page
from pages.jobs.job_template import template_dialog
from pages.jobs.overview_tab import overview_tab
from pages.jobs.periods import describe_timing
from pages.jobs.prerequisites import blocking_prerequisite
from pages.jobs.review import review_notice
from pages.jobs.runs_tab import runs_tab
from pages.jobs.statistics_tab import statistics_tab
from pages.jobs.suggested_fixes import suggested_fixes
from pages.jobs.why import why
from pages.work.repair import RepairDraft, repair_form
from pages.work.run_work import offer_repair

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Job", ":material/work:", 10, "Jobs", hidden=True)
ANONYMOUS_USER: Final = "anonymous"
"""The name recorded for changes made on a node without authentication."""
TAB_KEY: Final = "job_tab"
FORMER_TABS: Final = {
    "History": "Runs",
    "Next runs": "Overview",
    "Why": "Troubleshoot",
    "Repairs": "Troubleshoot",
}
"""The tab names that older URLs contain, and the tabs that replaced them."""
MORE_ACTIONS: Final = {
    "Duplicate": "job:create",
    "Save as template": "template:create",
    "Delete": "job:delete",
}
"""The entries of the More menu, and the permission that each needs."""


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No job chosen", "Open one from the Jobs page.", key="job")
        console.link("All jobs", "jobs")
        return
    if renamed := FORMER_TABS.get(st.query_params.get(TAB_KEY, "")):
        console.go("job", **{**st.query_params.to_dict(), TAB_KEY: renamed})
    job = find_job(console, identity)
    if job is None:
        deleted_job_page(console, identity)
        return
    schedule_text = console.client.jobs.next_fires(job["id"], count=1)["words"]
    with header(job["name"], describe_timing(job, schedule_text)):
        _actions(console, job)
    events = {"q": job["name"], "namespace": job["namespace"]}
    live("job_state", lambda: _state(console, job["id"]), events=events)
    suspension_notice(job)
    review_notice(console, job)
    pause_banner(console, job)
    canary_card(console, job)
    _tabs(console, job)


def _state(console: Console, job_id: str) -> None:
    """Show the line below the title. It reads the job again, because runs change its health."""
    job = find_job(console, job_id)
    if job is None:
        st.rerun()
    with st.container(horizontal=True, vertical_alignment="center", gap="small"):
        st.markdown(_badges(console, job), width="content")
        _last_change(console, job)
        if console.may("execution:read", job["namespace"]):
            console.link("Show work by day", "work", work_q=f"{job['namespace']}/{job['name']}")


def _badges(console: Console, job: types.Job) -> str:
    """Return a job's state, namespace, tags and description as one line of Markdown."""
    state = status_badge(health_label(job) or ("enabled" if job["enabled"] else "disabled"))
    if job.get("health") == "healthy" and blocking_prerequisite(console, job):
        state = ":orange-badge[cannot run yet]"
    namespace = f":gray-badge[:material/folder: {plain(job['namespace'])}]"
    tags = [
        f":gray-badge[{plain(f'{key}:{value}')}]"
        for key, value in job["tags"].items()
        if key not in TAGS
    ]
    if template := job["tags"].get(TEMPLATE_TAG):
        tags.append(f":violet-badge[:material/extension: {plain(template)}]")
    return " ".join([state, namespace, *tags, "&nbsp;", plain(job["description"])])


def _last_change(console: Console, job: types.Job) -> None:
    """Show who last changed the job, unless anonymous, with a link to its audit records."""
    if not console.person and job["updated_by"] == ANONYMOUS_USER:
        return
    label = (
        f"Changed by {plain(job['updated_by'])}, {clock(job['updated_at'], console.zone_of(job))}"
    )
    if console.may("admin:audit", job["namespace"]):
        console.link(label, "audit", audit_on=job["id"])
    else:
        st.caption(label, width="content")


def _tabs(console: Console, job: types.Job) -> None:
    tabs = st.tabs(list(TABS), key=TAB_KEY, bind="query-params")
    for tab, draw in zip(tabs, TABS.values(), strict=True):
        if tab.open:  # only fetch and draw the open tab
            with tab:
                draw(console, job)


def _actions(console: Console, job: types.Job) -> None:
    """Show the job's action buttons that the user has permission for."""
    ref, namespace = job["id"], job["namespace"]
    if console.may("job:update", namespace) and st.button(
        "Edit", icon=":material/edit:", shortcut="E"
    ):
        if TEMPLATE_TAG in job["tags"]:
            console.go("template", job=ref)
        open_editor(console, job)
    label, icon = ("Disable", "toggle_off") if job["enabled"] else ("Enable", "toggle_on")
    drawn = st.session_state.get("_job_drawn")
    st.session_state["_job_drawn"] = ref, job["version"]
    if console.may(f"job:{label.lower()}", namespace) and st.button(
        label, icon=f":material/{icon}:"
    ):
        if not job["enabled"] and drawn != (ref, job["version"]):  # enabling approves a version
            st.toast("Not enabled: the job was edited meanwhile. Check it, and enable it again.")
        elif _toggle_enabled(console, job):
            st.rerun()
    if not job.get("paused") and console.may("pause:create", namespace):
        pause_button(console, job)
    _more_actions(console, job)
    if protocol_of(job) != "heartbeat" and console.may("job:trigger", namespace):
        is_requested = st.query_params.pop("action", None) == "run"  # by Save and run now
        is_clicked = st.button(
            "Run now", type="primary", icon=":material/play_arrow:", shortcut="X"
        )
        if is_clicked or is_requested:
            _confirm_run(console, job)


def _toggle_enabled(console: Console, job: types.Job) -> bool:
    """Disable an enabled job or enable a disabled one, and return whether that succeeded."""
    jobs = console.client.jobs
    verb, request = ("Disabled", jobs.disable) if job["enabled"] else ("Enabled", jobs.enable)
    changed = console.carry_out(
        f"{verb}_{job['id']}",
        lambda key: request(job["id"], idempotency_key=key),
        f"{verb} {plain(job['name'])}",
    )
    return changed is not None


def _more_actions(console: Console, job: types.Job) -> None:
    allowed = [name for name, needs in MORE_ACTIONS.items() if console.may(needs, job["namespace"])]
    chosen = st.menu_button("More", allowed, key="job_more") if allowed else None
    if chosen == "Duplicate":
        console.go("editor", copy=job["id"])
    elif chosen == "Save as template":
        template_dialog(console, job)
    elif chosen == "Delete":
        _confirm_delete(console, job)


def _date_field(console: Console, job: types.Job) -> str:
    has_dates = job["schedule"] != MANUALLY and not is_reboot(job["schedule"])
    if not (has_dates and console.may("execution:replay", job["namespace"])):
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
    st.caption("The job runs once now. Its schedule is not affected.")
    offer_repair(console, job)
    inputs = changed_inputs(job, key=job["id"])
    body: types.RunInputs | None = {"inputs": inputs} if inputs else None

    def start(key: str) -> types.Execution:
        if console.client.jobs.read(job["id"])["version"] != job["version"]:
            message = "The job was edited meanwhile. Close this dialog and check it first."
            raise ApiError("CONFLICT", message, [], 409)
        return console.client.jobs.trigger(job["id"], body, idempotency_key=key)

    if st.button("Run", type="primary", icon=":material/play_arrow:", key="really_run"):
        started = console.carry_out(f"run_{job['id']}_{hash(str(inputs))}", start, "Started")
        if started is not None:
            console.go("execution", id=started["id"])


@st.dialog("Delete this job?")
def _confirm_delete(console: Console, job: types.Job) -> None:
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    st.caption(
        "The job stops running and its open runs are cancelled. Its page keeps its history, and "
        "you can restore it there."
    )
    if st.button("Delete", type="primary", key="really_delete"):
        deleted = console.carry_out(
            f"delete_{job['id']}",
            lambda key: console.client.jobs.delete(
                job["id"], if_match=job["version"], idempotency_key=key
            ),
            "Job deleted",
        )
        if deleted is not None:
            console.go("jobs")


def _versions(console: Console, job: types.Job) -> None:
    if protocol_of(job) != "heartbeat":
        canary_form(console, job)
    versions = console.client.jobs.list_versions(job["id"])["versions"]
    number = earlier_version(
        versions,
        _version_lines,
        key="job",
        may_roll_back=console.may("job:update", job["namespace"]),
        zone=console.zone_of(job),
        language="yaml",
    )
    if not number:
        return
    console.submit(
        f"rollback_{job['id']}_{job['version']}_{number}",
        lambda key: console.client.jobs.roll_back(job["id"], number, idempotency_key=key),
        f"Rolled back to version {number}",
    )


def _version_lines(config: Mapping[str, Any]) -> list[str]:
    """Return a job version's YAML lines, without the fields that change in every version."""
    return write_yaml(editable_fields(config)).splitlines()


def _troubleshoot(console: Console, job: types.Job) -> None:
    left, right = st.columns([3, 2])
    with right, card("Why did it run or not?", key="job_why"):
        why(console, job)
    with left:
        suggested_fixes(console, job)


TABS: Final[dict[str, Callable[[Console, types.Job], None]]] = {
    "Overview": overview_tab,
    "Runs": runs_tab,
    "Statistics": statistics_tab,
    "Troubleshoot": _troubleshoot,
    "Definition": definition_tab,
    "Versions": _versions,
}
