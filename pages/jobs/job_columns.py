"""The columns of a table of jobs."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping
from datetime import datetime
from statistics import median
from typing import TYPE_CHECKING, Any, Final

from analytics.charts.units import milliseconds
from app.client.job_targets import host_of
from app.console.session import Console
from app.console.table import (
    Cell,
    Column,
    Item,
    Link,
    PageRequest,
    Rows,
    badge,
    bars,
    lines,
    switch,
    text,
    when,
)
from app.console.widgets.format import clock, health_label
from app.console.widgets.target import MAIN_TYPES
from pages.jobs.definition import protocol_of
from pages.jobs.notices import notice_badges, notice_link, read_notices
from pages.jobs.periods import after_upstream

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TROUBLE_FIRST: Final = "health"
"""The API's name for the order that lists failing jobs first."""
RECENT_RUNS: Final = 20
PURPOSE_MAX: Final = 200
SAID_BY_HEALTH: Final = {
    "failing": ("incident",),
    "missed": ("incident",),
    "waiting for approval": ("approval", "review"),
}
"""The kinds of notice that a state of health implies."""
SWITCH_ON: Final = "Switch on"
SWITCH_OFF: Final = "Switch off"
"""The labels of the actions that a job's switch starts."""
_TIME_OF_DAY: Final = re.compile(r"\d:\d\d")


class JobList:
    """The jobs that match some filters, and the columns that show them."""

    def __init__(self, console: Console, filters: dict[str, Any]):
        self._console = console
        self._filters = filters | {"namespace": console.namespace or None}
        self._notices: defaultdict[str, list[types.Notice]] = defaultdict(list)
        self.health_counts: dict[str, int] | None = None

    def fetch(self, page: PageRequest) -> Rows[types.ListedJob]:
        """Request one page of jobs, and the notices of those that are shown."""
        query = self._filters | page.query | {"recent": RECENT_RUNS if page.is_shown else 0}
        listed = self._request({"sort": TROUBLE_FIRST, "summary": page.is_shown} | query)
        self.health_counts = listed.get("health_counts")
        job_ids = [job["id"] for job in listed["jobs"]]
        if job_ids and page.is_shown and self._console.may("execution:read"):
            for notice in read_notices(self._console, job_ids)["notices"]:
                self._notices[notice["job_id"]].append(notice)
        return Rows(listed["jobs"], listed["total"], listed["next_cursor"])

    def _request(self, query: dict[str, Any]) -> types.Jobs:
        # The SDK's method cannot start at a cursor.
        listed: types.Jobs = self._console.client.request("GET", "/api/v1/jobs", query)
        return listed

    def columns(self) -> list[Column[types.ListedJob]]:
        """Return the columns, without the switch."""
        zone_of = self._console.zone_of
        return [
            Column("Job", _name, sort="name"),
            Column("Health", self._health, sort=TROUBLE_FIRST),
            Column("Recent runs", _recent_runs, is_minor=True),
            Column(
                "Last run",
                lambda job: when(_last_run(job), zone_of(job)),
                sort="last_run",
                is_minor=True,
            ),
            Column(
                "Schedule", lambda job: _schedule(job, zone_of(job)), style="prose", is_minor=True
            ),
            Column(
                "Next run",
                lambda job: when(job["next_run"], zone_of(job), is_relative=False),
                sort="next_run",
                is_minor=True,
            ),
        ]

    def _health(self, job: types.ListedJob) -> Cell:
        """Return the health and the notices, and then a pause, which a failure would hide."""
        label = health_label(job) or ("enabled" if job["enabled"] else "disabled")
        # The health already says that there is an incident or an approval, so it links to them.
        notices = self._notices[job["id"]]
        kinds = SAID_BY_HEALTH.get(label, ())
        same = next((notice for notice in notices if notice["kind"] in kinds), None)
        others = [notice for notice in notices if notice["kind"] not in (*kinds, "recommendation")]
        badges = [badge(label, link=same and notice_link(same)), *notice_badges(others)]
        pause = job.get("paused")
        if not pause:
            return badges
        end = "resumed"
        if pause["until"]:
            end = clock(pause["until"], self._console.zone_of(job))
        paused = badge("paused", tooltip=f"Paused until {end}")
        return [paused, *badges[1:]] if label == "paused" else [*badges, paused]


def identify_job(job: types.ListedJob) -> Item:
    """Return a job's ID, its full name, its version and its pause."""
    return Item(job["id"], f"{job['namespace']}/{job['name']}", job["version"], job.get("paused"))


def enabled_switch(job: types.ListedJob) -> Cell:
    """Return the switch that sets the opposite of the state that it shows."""
    action = SWITCH_OFF if job["enabled"] else SWITCH_ON
    return switch(f"{job['name']} is enabled", is_on=job["enabled"], action=action)


def _name(job: types.ListedJob) -> Cell:
    name = text(
        job["name"], Link("job", {"id": job["id"]}), tooltip=f"{job['name']}\n{_purpose(job)}"
    )
    return lines(name, " · ".join(filter(None, (job["namespace"], host_of(job)))))


def _purpose(job: Mapping[str, Any]) -> str:
    """Return what a job does: its description, or else its URL, command or type of target."""
    kind = protocol_of(job)
    if job.get("description"):
        purpose = job["description"]
    elif webhook := job.get("webhook"):
        purpose = f"{webhook['method']} {re.sub(r'^https?://', '', webhook['url'])}"
    elif kind == "command" and (command := job["dispatch"][kind].get("run")):
        purpose = command if isinstance(command, str) else " ".join(command)
    else:
        purpose = MAIN_TYPES.get(kind, kind)
    return " ".join(purpose[:PURPOSE_MAX].split())


def _recent_runs(job: types.ListedJob) -> Cell:
    """Return a bar for each recent run. The tooltip has their success rate and median duration."""
    runs = job.get("recent_runs", [])
    if not runs:
        return None
    durations = [run["duration_ms"] or 0 for run in runs]
    succeeded, usual = sum(not run["failed"] for run in runs), milliseconds(median(durations))
    values = [
        (duration, run["failed"], Link("execution", {"id": run["execution_id"]}))
        for run, duration in zip(runs, durations, strict=True)
    ]
    label = f"{succeeded} of the last {len(runs)} runs succeeded. The median duration is {usual}."
    return bars(label, values, RECENT_RUNS)


def _last_run(job: types.ListedJob) -> str | None:
    """Return the latest scheduled time of a job's runs. A backfill of earlier days may be newer."""
    times = [job["last_run"], *(run["scheduled_time"] for run in job.get("recent_runs", ()))]
    return max(filter(None, times), key=datetime.fromisoformat, default=None)


def _schedule(job: types.ListedJob, shown_zone: str) -> Cell:
    description = (job.get("words") or job["schedule"]).replace(f", {job['timezone']}", "", 1)
    if job.get("follows_upstream"):
        return text(after_upstream(job), tooltip=f"{description} · {job['timezone']}")
    tooltip = f"{description}\n{job['schedule']} · {job['timezone']}"
    if job["timezone"] != shown_zone and _TIME_OF_DAY.search(description):
        description += f" {job['timezone']}"
    return text(description, tooltip=tooltip)
