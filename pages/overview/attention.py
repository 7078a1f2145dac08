"""The overview's inbox: what is wrong or waiting now, with one row for each cause."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from app.console.session import Console
from app.console.table import Column, Link, badge, lines, table, text, when
from app.console.widgets.format import localize_timestamps, status_color
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import ALL_TIME, TimeRange
from engine.core.english import counted
from pages.jobs.notices import KINDS, notice_link, read_notices

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ROWS_MAX: Final = 8
NAMES_MAX: Final = 3
GROUPS: Final = {
    "anomaly": ("jobs have anomalies", Link("anomalies", {})),
    "recommendation": ("jobs have recommendations", Link("schedules", {})),
}
"""The kinds of notice that share one row, because they are not urgent."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One row of the inbox. `jobs` has the names of the affected jobs."""

    id: str
    kind: str
    title: str
    link: Link
    jobs: Sequence[str] = ()
    since: str | None = None
    color: str = "red"
    incident: Link | None = None


def needs_attention(console: Console, data: types.Overview, alarms: Sequence[str]) -> None:
    """Show the alarms, the failing jobs by cause, and what else waits for a user."""
    notices = read_notices(console)["notices"]
    failures = list(_failures(console, data, notices))
    failing = {job for problem in failures for job in problem.jobs}
    others = [row for row in notices if row["kind"] != "incident" or row["job"] not in failing]
    problems = [
        *(Problem(alarm, "alarm", alarm, Link("cluster", {})) for alarm in dict.fromkeys(alarms)),
        *failures,
        *_notices(console, others),
    ]
    columns: list[Column[Problem]] = [
        Column(
            "Needs attention",
            lambda row: lines(
                text(localize_timestamps(row.title, console.zone), row.link), _names(row.jobs)
            ),
            style="prose",
        ),
        Column(
            "State",
            lambda row: [
                badge(row.kind, row.color),
                *([badge("incident", "orange", row.incident)] if row.incident else []),
            ],
        ),
        Column("Since", lambda row: when(row.since, console.zone), is_minor=True),
    ]
    table(
        console,
        problems,
        columns,
        key="attention",
        noun="problem",
        identify=lambda row: (row.id, row.title),
        empty="Nothing needs attention: no failing jobs, incidents, approvals or alarms.",
        page_size=ROWS_MAX,
    )
    if failures:
        console.link("Show outstanding work", "work", work_unfinished="true")


def _failures(
    console: Console, data: types.Overview, notices: Sequence[types.Notice]
) -> Iterator[Problem]:
    incidents = {
        row["job"]: notice_link(console, row) for row in notices if row["kind"] == "incident"
    }
    causes = data.get("causes", [])
    for cause in causes:
        latest, jobs = cause["latest"], cause["jobs"]
        kind: str = latest.get("health", "failing")
        title = ": ".join(filter(None, (latest["reason"], latest["error_line"]))) or "Failed"
        yield Problem(
            min(jobs),
            kind,
            title,
            _failure_link(cause),
            jobs,
            cause.get("failing_since", cause["since"]),
            incident=next(filter(None, map(incidents.get, jobs)), None),
        )
    if others := data.get("failing_total", 0) - sum(len(cause["jobs"]) for cause in causes):
        title = f"{counted(others, 'more job')} failed earlier"
        yield Problem("more", "failing", title, Link("jobs", {"jobs_state": "failing"}))
    listed = {job for cause in causes for job in cause["jobs"]}
    for row in data[
        "attention"
    ]:  # such as a disabled job, which is not failing, after a manual run
        name = f"{row['namespace']}/{row['job_name']}"
        if row["status"] != "late" and name not in listed and not others:
            kind = "failed" if row["status"] == "failing" else row["status"]
            title = ": ".join(filter(None, (row["reason"], row.get("error_line"))))
            link = _run_link(row.get("execution_id", ""), row["job_id"])
            since = row.get("failing_since", row["last_at"])
            yield Problem(name, kind, title, link, [name], since, status_color(kind))


def _failure_link(cause: types.FailureCause) -> Link:
    """Return the link to a job's failed run, or to the runs that several jobs lost to one cause."""
    latest = cause["latest"]
    if len(cause["runs"]) < 2:
        return _run_link(latest["execution_id"], latest["job_id"])
    runs = RunFilter(TimeRange.parse(ALL_TIME), ids=",".join(cause["runs"]))
    return Link("executions", runs.params)


def _run_link(run_id: str, job_id: str) -> Link:
    return Link("execution", {"id": run_id}) if run_id else Link("job", {"id": job_id})


def _notices(console: Console, notices: Sequence[types.Notice]) -> Iterator[Problem]:
    groups: defaultdict[str, list[types.Notice]] = defaultdict(list)
    for notice in notices:
        groups[notice["kind"] if notice["kind"] in GROUPS else notice["id"]].append(notice)
    for key, group in groups.items():
        first, jobs = group[0], list(dict.fromkeys(notice["job"] for notice in group))
        title, link, kind = first["text"], notice_link(console, first), KINDS[first["kind"]]
        if key in GROUPS and len(jobs) > 1:
            title, link = f"{len(jobs):,} {GROUPS[key][0]}", GROUPS[key][1]
        since = min(filter(None, (notice["since"] for notice in group)), default=None)
        yield Problem(key, kind.label, title, link, jobs, since, kind.color)


def _names(jobs: Sequence[str]) -> str:
    named = ", ".join(jobs[:NAMES_MAX])
    return f"{len(jobs):,} jobs: {named} and more" if len(jobs) > NAMES_MAX else named
