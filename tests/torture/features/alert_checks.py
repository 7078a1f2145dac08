"""Finds failures that no channel was notified of, and incidents that were resolved too early."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf

from tests.torture.checker import SECOND_US
from tests.torture.features.records import Message, Records, job_names
from tests.torture.records import Finding, Run

REPORTED_WITHIN_S = 360.0
"""Updates of a shared incident are batched for up to five minutes, and a fault can add to that."""
LOST_RUNS_MAX = 6
"""A job that was skipped or replaced this often in a row must be reported. Chronos reports it after
three, but a node that restarts from a snapshot counts from zero."""
RACE_S = 2.0
"""A failure this close to a resolution may not have reached the notifier yet."""


@dataclass
class Opening:
    """A period in which an incident about failed or missed runs was open.

    `end` is when the notifier began the round that resolved it. It may also have seen later runs,
    up to the log entry `end_index` of the resolution.
    """

    incident: str
    kind: str
    start: float
    end: float = inf
    end_index: float = inf
    jobs: set[str] = field(default_factory=set)
    messages: list[Message] = field(default_factory=list)


def check_alerts(records: Records) -> list[Finding]:
    openings = _openings(records)
    return [*_unreported_failures(records, openings), *_early_resolutions(records, openings)]


def _alert_kind(run: Run) -> str:
    """Return the kind of alert that a history row must raise, or an empty string."""
    if run.status in ("failed", "unknown"):
        return "" if "a user stopped it" in run.reason else "failed"
    return "missed" if run.status == "skipped" and run.reason.startswith("missed") else ""


def failures(records: Records) -> list[tuple[Run, str]]:
    """Return the runs that must be reported, with their alert kind, until jobs are disabled."""
    reportable, streaks = [], Counter[str]()
    for run in records.runs:
        if run.index > records.evidence.end_index:
            break
        if kind := _alert_kind(run):
            reportable.append((run, kind))
        elif run.status == "success":
            streaks[run.job_name] = 0
        elif run.reason.startswith(("dependencies:", "replaced by")):
            streaks[run.job_name] += 1
            if streaks[run.job_name] >= LOST_RUNS_MAX:
                reportable.append((run, "missed"))
    return reportable


def _openings(records: Records) -> list[Opening]:
    by_incident = defaultdict[str, list[Opening]](list)
    for row in records.rows("incidents"):
        if row["kind"] not in ("failed", "missed"):
            continue
        at, openings = row["happened_us"] / SECOND_US, by_incident[row["id"]]
        if row["change"] in ("opened", "reopened"):
            openings.append(Opening(row["id"], row["kind"], at))
        elif row["change"] == "resolved":
            openings[-1].end, openings[-1].end_index = at, row["raft_index"]
        openings[-1].jobs.update(job_names(row["jobs"]))
    for message in records.messages:
        begun = [
            opening for opening in by_incident[message.incident] if opening.start <= message.at
        ]
        if begun and message.news != "resolved":
            begun[-1].messages.append(message)
            begun[-1].jobs.update(message.jobs)
    return [opening for openings in by_incident.values() for opening in openings]


def _failed_steps(records: Records) -> dict[str, set[str]]:
    """Return the failed steps of each workflow run by name, including sub-workflows.

    A workflow joins the incident of its failed step, so the message may name only that step.
    """
    parents = {row["execution_id"]: row["run_id"] for row in records.rows("workflow_steps")}
    names = defaultdict[str, set[str]](set)
    for run in records.runs:
        run_id = run.id
        while _alert_kind(run) and (run_id := parents.get(run_id, "")):
            names[run_id].add(run.job_name)
    return names


def _unreported_failures(records: Records, openings: list[Opening]) -> Iterator[Finding]:
    """Check that operators and the job's team were notified of an incident for each failure."""
    namespaces = {row["id"]: row["namespace"] for row in records.rows("executions")}
    reports = defaultdict[tuple[str, str, str], list[tuple[float, float]]](list)
    for opening in openings:
        for message in opening.messages:
            for job in opening.jobs if message.is_abridged else message.jobs:
                reports[job, opening.kind, message.channel].append((message.at, opening.end))
    failed_steps = _failed_steps(records)
    for run, kind in failures(records):
        at = run.recorded_us / SECOND_US
        for channel in sorted({"default", namespaces[run.id]}):
            if not any(
                received <= at + REPORTED_WITHIN_S and resolved >= at
                for job in (run.job_name, *failed_steps[run.id])
                for received, resolved in reports[job, kind, channel]
            ):
                text = f"{run.job_name}: {run.id} is {run.status} at {at:.1f} ({run.reason})"
                yield Finding("unreported", f"{text}, but the channel {channel} was not notified")


def _early_resolutions(records: Records, openings: list[Opening]) -> Iterator[Finding]:
    """When an incident is resolved, each of its jobs has recovered or is in another incident."""
    for opening in openings:
        if opening.end >= records.evidence.end_us / SECOND_US:
            continue
        covered = {
            job
            for other in openings
            if other.start - RACE_S <= opening.end < other.end
            for job in other.jobs
        }
        for job in sorted(opening.jobs - covered):
            if run := _unrecovered_failure(records, job, opening):
                text = f"{opening.incident} at {opening.end:.1f}: {job} still fails since {run.id}"
                yield Finding("resolved while failing", text)


def _unrecovered_failure(records: Records, job: str, opening: Opening) -> Run | None:
    """Return a failure with no later success. A step recovers when its workflow succeeds."""
    failure, succeeded_us = None, 0
    for run in records.runs:
        if run.index > opening.end_index:
            break
        if run.status == "success" and run.job_name == job.partition(".")[0]:
            failure, succeeded_us = None, max(succeeded_us, run.scheduled_us)
        elif run.job_name == job and _alert_kind(run) == opening.kind:
            is_superseded = run.last_us <= succeeded_us
            if not is_superseded and run.recorded_us / SECOND_US < opening.end - RACE_S:
                failure = failure or run
    return failure
