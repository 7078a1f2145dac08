"""Finds what needs a user now, with one row for each cause."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

from app.console.background import in_background
from app.console.panel.parts import Tone
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import display_now, localize_timestamps
from app.console.widgets.time_range import TimeRange
from engine.core.alarms import Alarm
from engine.core.english import abridged_list, counted
from engine.model.workflows.workflow import workflow_id
from pages.anomalies.wording import anomaly_title, usual_sentence
from pages.explore.trend_tiles import read_anomaly_trends
from pages.jobs.notices import NOTICES_MAX, notice_link, read_notices
from pages.notifications.incident_actions import describe_change
from pages.work.run_work import can_repair

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NAMES_MAX: Final = 3
REPAIR_PERIOD: Final = "30d"
WORK_MAX: Final = 1_000
ANOMALIES_READ: Final = 12
URGENT_AGE: Final = timedelta(days=7)
"""A harmful anomaly has a row for this long. After that, it is only on its own page."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Problem:
    """Something that needs a user.

    Attributes:
        cause: what a program reported. `details` are Chronos's own words.
        action: the label of the button that follows `link`.
        jobs: the IDs of the jobs that it concerns.
    """

    id: str
    tone: Tone
    title: str
    link: Link
    namespace: str = ""
    cause: str = ""
    details: str = ""
    since: str | None = None
    action: str = "Open"
    jobs: Sequence[str] = ()
    incident: types.Incident | None = None


@dataclass(frozen=True, slots=True)
class Situation:
    """The node's reports about the jobs of the chosen namespace."""

    overview: types.Overview
    status: types.ClusterStatus
    notices: Sequence[types.Notice]
    incidents: Sequence[types.Incident]
    anomalies: Sequence[types.Finding]
    trends: Mapping[str, types.Trend]
    outstanding: types.WorkList
    missing_safeguards: Sequence[types.MissingSafeguard]

    @property
    def jobs_with_incidents(self) -> set[str]:
        """The IDs of the jobs that have an incident about failed or missed runs."""
        losses = {row["id"] for row in self.incidents if row["kind"] in ("failed", "missed")}
        return {notice["job_id"] for notice in self.notices if notice["id"] in losses}

    @property
    def failures(self) -> list[Mapping[str, Any]]:
        """The latest failures of the jobs that have not succeeded since."""
        rows: list[Mapping[str, Any]] = [
            *self.overview.get("failing", []),
            *self.overview["attention"],
        ]
        return [row for row in rows if row["status"] != "late"]

    @property
    def failing_jobs(self) -> set[str]:
        """The IDs of the jobs whose failures have a row."""
        return {row["job_id"] for row in self.failures} | self.jobs_with_incidents


def read_situation(console: Console, period: TimeRange) -> Situation:
    """Read the node's reports. The two that take longest are read beside the others."""
    client, namespace = console.client, console.namespace or None
    overview = in_background(
        client.overview,
        window=period.window,
        until=period.until,
        timeline=False,
        namespace=namespace,
    )
    outstanding = in_background(
        client.work.list, namespace=namespace, since=REPAIR_PERIOD, outstanding=True, limit=WORK_MAX
    )
    anomalies = client.findings.list(
        namespace=namespace, state="open", sort="harm", grouped=True, limit=ANOMALIES_READ
    ).first()["findings"]
    measured = [row["id"] for row in anomalies if row["signal"] in ("duration", "metric")]
    incidents = client.incidents.list(
        state="open,acknowledged", namespace=namespace, limit=NOTICES_MAX
    )
    return Situation(
        status=client.cluster.status(),
        notices=read_notices(console)["notices"],
        incidents=incidents["incidents"],
        anomalies=anomalies,
        trends=read_anomaly_trends(console, measured),
        missing_safeguards=client.list_missing_safeguards()["missing"],
        overview=overview.result(),
        outstanding=outstanding.result(),
    )


def find_problems(console: Console, situation: Situation) -> list[Problem]:
    """Return the problems, the most urgent first. Those that a user has answered come last."""
    losses = [_incident_row(console, incident, situation) for incident in situation.incidents]
    losses += _unrecorded_failures(situation)
    losses.sort(key=lambda row: row.since or "", reverse=True)
    problems = [
        *_unrecorded_alarms(situation.status, situation.incidents),
        *losses,
        *_urgent_anomalies(situation),
        *_approvals(situation.notices),
        *_work_to_repair(situation),
    ]
    return sorted(problems, key=lambda row: row.tone == "muted")


def prior_change(console: Console, incident: types.Incident, cache: dict[str, str]) -> str:
    """Describe the last edit before an incident. That never changes, so it is read once."""
    if incident["id"] not in cache:
        changes = console.client.incidents.read(incident["id"]).get("changes")
        cache[incident["id"]] = f"began after {describe_change(changes[0])}" if changes else ""
    return cache[incident["id"]]


def _incident_row(console: Console, incident: types.Incident, situation: Situation) -> Problem:
    title = localize_timestamps(incident["title"], console.zone)
    # A dependent that has recovered is no longer counted as blocked.
    if blocked := {*incident.get("blocked", ())} - {*incident.get("recovered", ())}:
        title += f", and blocks {counted(len(blocked), 'job')}"
    is_snoozed = bool(incident.get("snoozed_until"))
    if is_snoozed:
        state = "snoozed"
    elif incident["state"] != "open":
        state = f"{incident['state']} by {incident['by']}" if incident["by"] else incident["state"]
    else:
        state = "this has happened before" if incident.get("previous_at") else ""
    return Problem(
        id=incident["id"],
        tone="muted" if is_snoozed or incident["state"] != "open" else "bad",
        title=title,
        link=Link("notifications", {"incident": incident["id"]}),
        namespace=incident.get("namespace") or "",
        cause=localize_timestamps(incident["cause"], console.zone),
        details=state,
        since=incident.get("first_at") or incident["opened_at"],
        jobs=[notice["job_id"] for notice in situation.notices if notice["id"] == incident["id"]],
        incident=incident,
    )


def _unrecorded_alarms(
    status: types.ClusterStatus, incidents: Sequence[types.Incident]
) -> Iterator[Problem]:
    """Yield the alarms without an incident, as when the cluster has no channel or no leader."""
    recorded = {row.get("alarm_key") for row in incidents}
    alarms = {
        row["message"]: Alarm(row["code"], row["message"], row["subject"], row["namespace"])
        for row in status.get("alarm_details", ())
    }
    for message in dict.fromkeys(status["alarms"]):
        if not (alarm := alarms.get(message)) or recorded.isdisjoint((alarm.key, alarm.text_key)):
            title, _, details = message.partition(": ")
            link = Link("cluster", {})
            yield Problem(id=message, tone="bad", title=title, link=link, details=details)


def _unrecorded_failures(situation: Situation) -> Iterator[Problem]:
    """Yield the failures without an incident, as of a disabled job or after a user resolved it."""
    listed = situation.jobs_with_incidents
    for row in situation.failures:
        if row["job_id"] not in listed:
            listed.add(row["job_id"])
            name, run = f"{row['namespace']}/{row['job_name']}", row.get("execution_id")
            problem = "missed a run" if row.get("health") == "missed" else "failed"
            yield Problem(
                id=name,
                tone="bad",
                title=f"{name.removeprefix('default/')} {problem}",
                link=Link("execution", {"id": run}) if run else Link("job", {"id": row["job_id"]}),
                namespace=row["namespace"],
                cause=row.get("error_line") or row["reason"],
                since=row.get("failing_since", row["last_at"]),
                jobs=[row["job_id"]],
            )
    if (total := situation.overview.get("failing_total", 0)) > len(listed):
        link = Link("jobs", {"jobs_state": "failing"})
        yield Problem(id="all", tone="bad", title=f"{total:,} jobs are failing in all", link=link)


def _urgent_anomalies(situation: Situation) -> Iterator[Problem]:
    """Yield the harmful anomalies that are new, unless their job already has a row."""
    alerts = {row["id"] for row in situation.incidents if row["kind"] == "finding"}
    listed = situation.failing_jobs | {
        notice["job_id"] for notice in situation.notices if notice["id"] in alerts
    }
    for anomaly in situation.anomalies:
        job_id, trend = workflow_id(anomaly["job_id"]), situation.trends.get(anomaly["id"])
        is_new = display_now() - datetime.fromisoformat(anomaly["first_at"]) < URGENT_AGE
        is_listed = not listed.isdisjoint((job_id, anomaly["job_id"]))
        if anomaly.get("harm") == "high" and is_new and not is_listed and not anomaly["imported"]:
            yield Problem(
                id=anomaly["id"],
                tone="warn",
                title=anomaly_title(anomaly, trend),
                link=Link("anomalies", {"finding": anomaly["id"]}),
                namespace=anomaly["namespace"],
                details=usual_sentence(trend) or anomaly["title"],
                since=anomaly["first_at"],
                jobs=[job_id],
            )


def _approvals(notices: Sequence[types.Notice]) -> Iterator[Problem]:
    for notice in notices:
        if notice["kind"] in ("approval", "review"):
            yield Problem(
                id=notice["id"],
                tone="info",
                title=f"{notice['job'].removeprefix('default/')} waits for approval",
                link=notice_link(notice),
                namespace=notice["job"].partition("/")[0],
                details=notice["text"],
                since=notice["since"],
                action="Review",
                jobs=[notice["job_id"]],
            )


def _work_to_repair(situation: Situation) -> Iterator[Problem]:
    """Yield one row for the outstanding fire times of all jobs that are no longer failing."""
    failing = situation.failing_jobs
    if situation.overview.get("failing_total", 0) > len(failing):
        return  # it is unknown which jobs have recovered
    listed = situation.outstanding
    works = [work for work in listed["work"] if can_repair(work) and work["job_id"] not in failing]
    if not works:
        return
    jobs = {work["job_id"]: work["job"].partition("/")[2] for work in works}
    names, count = [*jobs.values()], sum(work["fires"] for work in works)
    runs = ("at least " if listed["more"] else "") + counted(count, "run is", "runs are")
    if all(work["is_out_of_date"] for work in works):
        title = f"{runs[0].upper()}{runs[1:]} out of date"
    else:
        subject = f"{len(names):,} jobs have" if names[1:] else f"{names[0]} has"
        title = f"{subject} recovered, and {runs} still missing"
    yield Problem(
        id="repair",
        tone="warn",
        title=title,
        link=Link("work", {"work_view": "List", "since": REPAIR_PERIOD}),
        details=abridged_list(names, NAMES_MAX),
        since=works[0]["scheduled_time"],
        action="Repair",
        jobs=[*jobs],
    )
