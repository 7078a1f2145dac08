"""The facts on a job's Overview: its target, next runs, alerts and triggers."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.compact_jobs import template_of
from app.console.session import Console
from app.console.widgets.format import clock, localize_timestamps, plain, status_badge
from app.console.widgets.layout import section
from app.console.widgets.live import live
from app.console.widgets.started_by import started_by
from engine.core.english import counted
from engine.model.jobs.job import TEMPLATE_TAG, TEMPLATE_TAGS
from pages.jobs.definition import protocol_of, target_section
from pages.jobs.dependencies import dependency_links
from pages.jobs.placement import show_placement
from pages.jobs.shown_job import ShownJob
from pages.jobs.template_section import template_section
from pages.triggers.job_trigger import new_trigger_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NEXT_RUNS: Final = 5
ANONYMOUS_USER: Final = "anonymous"
"""The name recorded for changes made on a node without authentication."""


def job_facts(console: Console, shown: ShownJob, *, can_run: bool) -> None:
    """Show a job's description and target, its next runs, and its alerts and triggers."""
    job = shown.job
    about, upcoming, related = st.columns(3, gap="medium")
    with about:
        with section("About", key="job_about"):
            if job["description"]:
                st.markdown(plain(job["description"]))
            st.markdown(_tags(job))
            _last_change(console, job)
        template = template_of(console.client, job)
        if template:
            template_section(console, template)
        has_generated_script = template is not None and protocol_of(job) in ("command", "ssh")
        if not (shown.workflow or has_generated_script):
            target_section(console, job)
    with upcoming:
        live("job_next", partial(_next_runs, console, job, can_run=can_run), events=shown.events)
    with related:
        _alerts(console, job)
        with section("Triggers and dependencies", key="job_related"):
            dependency_links(console, job)
            show_placement(console, job)
            if protocol_of(job) == "heartbeat":
                st.caption("Triggers cannot start a heartbeat monitor.")
            else:
                started_by(console, job)
                new_trigger_button(console, job)


def _tags(job: types.Job) -> str:
    """Return a job's namespace, tags and template as one line of Markdown."""
    badges = [status_badge(job["namespace"], "gray")]
    badges += [
        status_badge(f"{key}:{value}", "gray")
        for key, value in job["tags"].items()
        if key not in TEMPLATE_TAGS
    ]
    if template := job["tags"].get(TEMPLATE_TAG):
        badges.append(status_badge(template, "violet"))
    return " ".join(badges)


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


def _next_runs(console: Console, job: types.Job, *, can_run: bool) -> None:
    zone = console.zone_of(job)
    with section("Next runs", console.times_of(job), key="job_next"):
        if not can_run:
            st.markdown("None until the job can run.")
            return
        if (
            protocol_of(job) == "heartbeat"
            and job["schedule"].startswith("@every")
            and "from" not in job["schedule"].lower()
            and job["next_run"]
        ):  # each ping moves it, so later times are not known yet
            due = clock(job["next_run"], zone)
            st.markdown(f"The next ping is due {due}.")
            return
        schedule = console.client.jobs.next_fires(job["id"], count=NEXT_RUNS)
        if not schedule["enabled"]:
            st.markdown("None: the job is disabled.")
        elif not schedule["next"]:
            st.markdown("No run is scheduled.")
        lines = []
        for fire in schedule["next"]:
            start = clock(fire.get("start") or fire["utc"], zone)
            if not schedule["enabled"]:
                lines.append(f":gray[{start}, if enabled]")
            elif held := fire.get("held"):
                lines.append(f":gray[~~{start}~~ {plain(localize_timestamps(held, zone))}]")
            else:
                lines.append(start)
        st.markdown("  \n".join(lines))
        if change := schedule.get("clock_change"):
            st.caption(f":material/schedule: {plain(change['words'])}")


def _alerts(console: Console, job: types.Job) -> None:
    alerted = console.client.rules.list_recipients(job=job["id"])
    with section("Alerts", "when a run fails", key="job_alerts"):
        for recipient in alerted["recipients"]:
            after = recipient["after"]
            threshold = f" :gray[after {after} failures in a row]" if after > 1 else ""
            st.markdown(f":material/notifications: {plain(recipient['channel'])}{threshold}")
        if alerted["hidden"]:
            st.markdown(f"{counted(alerted['hidden'], 'channel')} that you may not view")
        elif not alerted["recipients"]:
            st.markdown(":orange[:material/notifications_off:] No alerts are sent.")
        if console.may("channel:read"):
            console.link("Manage alerts", "notifications")
