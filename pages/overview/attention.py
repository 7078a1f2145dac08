"""The overview's "Needs attention" card: alarms, failing jobs and open incidents."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import ago, localize_timestamps, plain, status_badge
from app.console.widgets.layout import card
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

JOBS_MAX: Final = 5
LATE_JOBS_MAX: Final = 2
INCIDENTS_MAX: Final = 3
ALARMS_MAX: Final = 3
DETAIL_CHARS_MAX: Final = 300
COUNTED: Final = {
    "failing": "failed run",
    "missed": "missed run",
    "failed": "failed run",
    "late": "late run",
}


@dataclass(frozen=True, slots=True)
class Problem:
    """One row of the card. `badge` is Markdown, and the other texts are shown literally."""

    badge: str
    title: str
    detail: str
    note: str
    page: str
    params: Mapping[str, str] = field(default_factory=dict)


def needs_attention(
    console: Console, data: types.Overview, alarms: list[str], now: datetime
) -> None:
    """Show what is wrong now, each with its error and a link to the failed run or the details."""
    failing = data.get("failing", [])  # older nodes report only the problems in the window
    listed = {job["job_id"] for job in failing}
    jobs: list[Mapping[str, Any]] = [*failing]
    jobs += [job for job in data["attention"] if job["job_id"] not in listed]
    jobs = jobs[:JOBS_MAX]
    incidents = _open_incidents(console)
    problems = [
        *map(_alarm_problem, alarms[:ALARMS_MAX]),
        *(_job_problem(job, now) for job in jobs if job["status"] != "late"),
        *list(_incident_problems(console, incidents, jobs, alarms, now))[:INCIDENTS_MAX],
        *[_job_problem(job, now) for job in jobs if job["status"] == "late"][:LATE_JOBS_MAX],
    ]
    with card("Needs attention", key="attention"):
        if not problems:
            st.markdown(":green[:material/check:] No failing jobs, open incidents or alarms.")
            return
        for problem in problems:
            _row(console, problem)
        with st.container(horizontal=True):
            if total := data.get("failing_total"):
                console.link(counted(total, "failing job"), "jobs", jobs_state="failing")
            if incidents["total"] and console.may("channel:read"):
                console.link(counted(incidents["total"], "open incident"), "notifications")
            if len(alarms) > ALARMS_MAX:
                console.link(counted(len(alarms), "alarm"), "cluster")


def _open_incidents(console: Console) -> types.Incidents:
    try:
        limit = JOBS_MAX + ALARMS_MAX + INCIDENTS_MAX  # some are left out as duplicates
        return console.client.incidents.list(
            state="open", namespace=console.namespace or None, limit=limit
        )
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # the first release has no incidents
            raise
        return {"incidents": [], "total": 0}


def _alarm_problem(alarm: str) -> Problem:
    title, _, detail = alarm.partition(": ")
    if not detail:  # a link is too narrow for a whole sentence
        title, detail = "Cluster", alarm
    return Problem(":red-badge[alarm]", title, detail, "", "cluster")


def _job_problem(job: Mapping[str, Any], now: datetime) -> Problem:
    # A job that only had a failed run in the window, such as a disabled one, is not "failing".
    state = job.get("health") or ("failed" if job["status"] == "failing" else job["status"])
    run = job.get("execution_id")
    return Problem(
        status_badge(state),
        _full_name(job),
        ": ".join(filter(None, (job["reason"], job.get("error_line")))),
        f"{counted(job['count'], COUNTED.get(state, 'run'))} · {ago(job['last_at'], now)}",
        "execution" if run else "job",
        {"id": run or job["job_id"]},
    )


def _incident_problems(
    console: Console,
    incidents: types.Incidents,
    jobs: list[Mapping[str, Any]],
    alarms: list[str],
    now: datetime,
) -> Iterator[Problem]:
    """Yield the incidents, except those that only repeat one of these jobs or alarms."""
    failing = [[_full_name(job)] for job in jobs if job["status"] == "failing"]
    for incident in incidents["incidents"]:
        kind, title, run = incident["kind"], incident["title"], incident["execution_id"]
        if kind in ("failed", "missed") and incident["jobs"] in failing:
            continue
        if kind == "alarm" and any(alarm.startswith(title) for alarm in alarms):
            continue
        if run:
            page, params = "execution", {"id": run}
        elif console.may("channel:read"):
            page, params = "notifications", {"incident": incident["id"]}
        else:
            page, params = "", {}
        opened = f"opened {ago(incident['opened_at'], now)}"
        detail = incident["cause"]
        if len(incident["jobs"]) == 1:  # a link is too narrow for the whole title
            (job,) = incident["jobs"]
            summary = title.removeprefix(job).strip(" :")
            title, detail = job, f"{summary}: {detail.removeprefix('missed: ')}"
        yield Problem(":orange-badge[incident]", title, detail, opened, page, params)


def _full_name(job: Mapping[str, Any]) -> str:
    return f"{job['namespace']}/{job['job_name']}"


def _row(console: Console, problem: Problem) -> None:
    left, middle, right = st.columns([2, 3, 1.2], vertical_alignment="center", gap="xsmall")
    with left, st.container(horizontal=True, vertical_alignment="center", wrap=False, gap=None):
        st.markdown(problem.badge, width=64)
        if problem.page:
            console.link(f"**{plain(problem.title)}**", problem.page, **problem.params)
        else:
            st.markdown(f"**{plain(problem.title)}**")
    middle.markdown(plain(localize_timestamps(problem.detail, console.zone)[:DETAIL_CHARS_MAX]))
    right.caption(problem.note)
