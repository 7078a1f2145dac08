"""The overview's inbox: what is wrong or waiting now, with one row for each cause."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import Console
from app.console.table import Action, Cell, Column, Link, badge, button, lines, table, text, when
from app.console.widgets.format import localize_timestamps
from engine.core.alarms import Alarm
from engine.core.english import counted
from pages.jobs.notices import KINDS, NOTICES_MAX, notice_link, read_notices
from pages.notifications.incident_actions import describe_change, incident_actions, incident_state
from pages.work.run_work import can_repair

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ROWS_MAX: Final = 10
NAMES_MAX: Final = 3
REPAIR_PERIOD: Final = "30d"
WORK_MAX: Final = 1_000
_SECONDS: Final = len("2027-03-12T02:00:00")
GROUPS: Final = {
    "anomaly": ("jobs have anomalies", Link("anomalies", {})),
    "recommendation": ("jobs have recommendations", Link("schedules", {})),
}
"""The kinds of notice that share one row, because they are not urgent."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One row of the inbox."""

    id: str
    state: Cell
    title: str
    link: Link
    details: Cell = ""
    since: str | None = None
    incident: types.Incident | None = None


def needs_attention(console: Console, data: types.Overview, status: types.ClusterStatus) -> None:
    """Show the unresolved incidents with their actions, and what else waits for a user."""
    notices = read_notices(console)["notices"]
    incidents = console.client.incidents.list(
        state="open,acknowledged", namespace=console.namespace or None, limit=NOTICES_MAX
    )["incidents"]
    rows = [_incident_row(console, incident) for incident in incidents]
    rows += _unrecorded_failures(data, incidents, notices)
    answered = {
        row["id"] for row in incidents if row["state"] != "open" or row.get("snoozed_until")
    }
    problems = [
        *_unrecorded_alarms(status, incidents),
        *sorted(rows, key=lambda row: (row.id not in answered, row.since or ""), reverse=True),
        *_work_to_repair(console, data, _failing_jobs(data, incidents, notices)),
        *_notices(notices, incidents),
    ]
    actions: list[Action[Problem]] = incident_actions(console, attrgetter("incident"))
    in_rows = [action for action in actions if action.label != "Resolve"]
    columns: list[Column[Problem]] = [
        Column("Needs attention", partial(_description, console), style="prose"),
        Column("State", attrgetter("state")),
        Column("Since", lambda row: when(row.since, console.zone), is_minor=True),
        Column("Actions", lambda row: [button(act.label) for act in in_rows if act.applies(row)]),
    ]
    table(
        console,
        problems,
        columns if incidents and actions else columns[:-1],
        key="attention",
        noun="item",
        identify=attrgetter("id", "title"),
        actions=actions if incidents else (),
        empty="Nothing needs attention.",
        page_size=ROWS_MAX,
    )
    if data.get("failing_total"):
        console.link("Show outstanding work", "work", work_unfinished="true")


def _description(console: Console, row: Problem) -> Cell:
    """Return a row's main cell. The edits before an incident never change, so they are cached."""
    changes = st.session_state.setdefault("_prior_changes", {})
    if row.incident and row.id not in changes:
        changes[row.id] = console.client.incidents.read(row.id).get("changes")
    cell = lines(text(localize_timestamps(row.title, console.zone), row.link), row.details)
    latest = changes.get(row.id)
    return lines(cell, f"Began after {describe_change(latest[0])}" if latest else "")


def _incident_row(console: Console, incident: types.Incident) -> Problem:
    title, run = incident["title"], incident["execution_id"]
    cause = localize_timestamps(incident["cause"], console.zone)
    details = text(cause, Link("execution", {"id": run}) if run else None)
    if blocked := {*incident.get("blocked", ())} - {*incident.get("recovered", ())}:
        title += f" · {counted(len(blocked), 'job')} blocked"
    link, state = (
        Link("notifications", {"incident": incident["id"]}),
        incident_state(incident, console.zone),
    )
    return Problem(incident["id"], state, title, link, details, incident["opened_at"], incident)


def _unrecorded_alarms(
    status: types.ClusterStatus, incidents: Sequence[types.Incident]
) -> Iterator[Problem]:
    """Yield the alarms without an incident, as when the cluster has no channel or no leader."""
    recorded = {row.get("alarm_key") for row in incidents}
    alarms = {
        row["message"]: Alarm(row["code"], row["message"], row["subject"], row["namespace"])
        for row in status.get("alarm_details", ())  # nodes of 0.1.2 send only the messages
    }
    for message in dict.fromkeys(status["alarms"]):
        if not (alarm := alarms.get(message)) or recorded.isdisjoint((alarm.key, alarm.text_key)):
            title, _, details = message.partition(": ")
            yield Problem(message, badge("new", "red"), title, Link("cluster", {}), details)


def _jobs_with_losses(
    incidents: Sequence[types.Incident], notices: Sequence[types.Notice]
) -> set[str]:
    """Return the IDs of the jobs that have an incident about failed or missed runs."""
    losses = {row["id"] for row in incidents if row["kind"] in ("failed", "missed")}
    return {notice["job_id"] for notice in notices if notice["id"] in losses}


def _failing_jobs(
    data: types.Overview, incidents: Sequence[types.Incident], notices: Sequence[types.Notice]
) -> set[str]:
    """Return the IDs of the jobs whose failures have a row."""
    rows: list[Mapping[str, Any]] = [*data.get("failing", []), *data["attention"]]
    unrecorded = {row["job_id"] for row in rows if row["status"] != "late"}
    return unrecorded | _jobs_with_losses(incidents, notices)


def _work_to_repair(console: Console, data: types.Overview, failing: set[str]) -> Iterator[Problem]:
    """Yield one row for the outstanding fire times of all jobs that are no longer failing."""
    if data.get("failing_total", 0) > len(failing):  # it is unknown which jobs have recovered
        return
    listed = console.client.work.list(
        namespace=console.namespace, since=REPAIR_PERIOD, outstanding=True, limit=WORK_MAX
    )
    works = [work for work in listed["work"] if can_repair(work) and work["job_id"] not in failing]
    if not works:
        return
    runs = counted(sum(work["fires"] for work in works), "run")
    state = "Out of date" if all(work["is_out_of_date"] for work in works) else "Recovered"
    title = f"{state}; {'at least ' if listed['more'] else ''}{runs} to repair"
    jobs = [*dict.fromkeys(work["job"].removeprefix("default/") for work in works)]
    link = Link("work", {"work_view": "List", "since": REPAIR_PERIOD})
    since = works[-1]["scheduled_time"]
    yield Problem("repair", badge("to repair", "orange"), title, link, _names(jobs), since)


def _unrecorded_failures(
    data: types.Overview, incidents: Sequence[types.Incident], notices: Sequence[types.Notice]
) -> Iterator[Problem]:
    """Yield the failures without an incident, as of a disabled job or after a user resolved it."""
    listed = _jobs_with_losses(incidents, notices)
    rows: list[Mapping[str, Any]] = [*data.get("failing", []), *data["attention"]]
    for row in rows:
        if row["status"] != "late" and row["job_id"] not in listed:
            listed.add(row["job_id"])
            name, run = f"{row['namespace']}/{row['job_name']}", row.get("execution_id")
            problem = "missed a run" if row.get("health") == "missed" else "failed"
            title = f"{name.removeprefix('default/')} {problem}"
            link = Link("execution", {"id": run}) if run else Link("job", {"id": row["job_id"]})
            cause = ": ".join(filter(None, (row["reason"], row.get("error_line"))))
            since = row.get("failing_since", row["last_at"])
            yield Problem(name, badge("failed"), title, link, text(cause, link), since)
    if (total := data.get("failing_total", 0)) > len(listed):
        link = Link("jobs", {"jobs_state": "failing"})
        yield Problem("all", badge("failed"), f"Show all {total:,} failing jobs", link)


def _notices(
    notices: Sequence[types.Notice], incidents: Sequence[types.Incident]
) -> Iterator[Problem]:
    # An anomaly gets no row if it has its own incident, or began during its job's failures.
    covered_since = {
        row["id"]: row.get("first_at", row["opened_at"]) if row["kind"] == "failed" else ""
        for row in incidents
        if row["kind"] in ("failed", "finding")
    }
    starts: defaultdict[str, list[str]] = defaultdict(list)
    for notice in notices:
        if notice["id"] in covered_since:
            starts[notice["job_id"]].append(covered_since[notice["id"]][:_SECONDS])
    groups: defaultdict[str, list[types.Notice]] = defaultdict(list)
    for notice in notices:
        is_covered = any(start <= (notice["since"] or "") for start in starts[notice["job_id"]])
        if notice["kind"] == "incident" or (notice["kind"] == "anomaly" and is_covered):
            continue
        groups[notice["kind"] if notice["kind"] in GROUPS else notice["id"]].append(notice)
    for key, group in groups.items():
        first, jobs = group[0], list(dict.fromkeys(notice["job"] for notice in group))
        title, link, kind = first["text"], notice_link(first), KINDS[first["kind"]]
        if key in GROUPS and len(jobs) > 1:
            title, link = f"{len(jobs):,} {GROUPS[key][0]}", GROUPS[key][1]
        since = min(filter(None, (notice["since"] for notice in group)), default=None)
        yield Problem(key, badge(kind.label, kind.color), title, link, _names(jobs), since)


def _names(jobs: Sequence[str]) -> str:
    named = ", ".join(jobs[:NAMES_MAX])
    return f"{named} and {len(jobs) - NAMES_MAX:,} more" if len(jobs) > NAMES_MAX else named
