"""Replays a job's imported runs through anomaly detection, as if they had been watched live."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from analytics.anomaly_detection import RECENT_US, runs_needed, watch
from analytics.feedback import is_same_episode
from analytics.findings import ANALYST, resolved
from analytics.models.detector import SUSTAINED_DETECTORS, Signal, lookback_runs
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.history.queries.imported import ImportedName
from engine.model.finding import Finding, FindingState

STEP_RUNS: Final = 200
"""New runs in each step. The rest of a detector's window precedes them, as it does live."""
LEFT_OPEN_US: Final = 30 * DAY_US
"""Anomalies this close to the end of an imported job's history stay open for users to review."""
PAST_NOTE: Final = "found in imported history"
"""Marks an anomaly that was over when it was found. `happened.sql` publishes no event for it."""


class ReplayStep(NamedTuple):
    """The result of examining a job's runs up to the fire time `until_us`.

    Attributes:
        ended: the anomalies that ended in this step.
        tracked: the anomalies that the next step needs: the open ones and the recently ended ones.
    """

    until_us: Instant
    ended: list[Finding]
    tracked: list[Finding]


def replay(
    job_id: JobId,
    runs: Runs,
    hours: Runs,
    *,
    metrics: Sequence[tuple[Runs, Runs]] = (),
    after_us: Instant | None = None,
    tracked: Sequence[Finding] = (),
    recorded: Sequence[Finding] = (),
) -> Iterator[ReplayStep]:
    """Examine a job's runs in steps of constant cost, oldest first.

    Args:
        job_id: the job that the runs belong to.
        runs: the runs to examine, and up to `runs_needed` earlier ones.
        hours: one value for each hour in which the job ran.
        metrics: the `runs` and `hours` of each of its metrics.
        after_us: the `until_us` of the step to continue from. None starts with the first run.
        tracked: that step's `tracked`.
        recorded: the job's previously reported anomalies, including users' changes to them.
    """
    first = 0 if after_us is None else int(np.searchsorted(runs.at_us, after_us, side="right"))
    runs_max, hours_max = runs_needed(), max(map(lookback_runs, SUSTAINED_DETECTORS))
    by_users = [finding for finding in recorded if _has_ended(finding) and finding.by != ANALYST]
    for start in range(first, len(runs), STEP_RUNS):
        end = min(start + STEP_RUNS, len(runs))
        since_us, until_us = int(runs.at_us[start]), int(runs.at_us[end - 1])
        window = runs.only(slice(max(0, end - runs_max), end))
        is_new_day = runs.at_us[max(0, start - 1)] // DAY_US != until_us // DAY_US
        reports = watch(
            job_id,
            window,
            until_us,
            hours.latest(hours_max, until_us),
            [*tracked, *(finding for finding in by_users if finding.last_us <= until_us)],
            metrics=[
                (values.latest(runs_max, until_us), means.latest(hours_max, until_us))
                for values, means in metrics
            ],
            is_hourly=is_new_day or end == len(runs),
            replayed_since_us=since_us,
        )
        by_id = {finding.id: finding for finding in tracked}
        changed = [finding for report in reports if (finding := _merge(report, by_id))]
        tracked = [
            finding
            for finding in by_id.values()
            if not _has_ended(finding) or finding.last_us >= window.at_us[0] - DAY_US
        ]
        yield ReplayStep(until_us, list(filter(_has_ended, changed)), tracked)


def _merge(report: Finding, by_id: dict[str, Finding]) -> Finding | None:
    """Add a report to the tracked anomalies as the cluster would. None if it changes nothing."""
    earlier = next((other for other in by_id.values() if is_same_episode(report, other)), None)
    if earlier is not None:
        if _has_ended(earlier):
            return None
        first_us, runs = min(earlier.first_us, report.first_us), max(earlier.runs, report.runs)
        report = replace(report, id=earlier.id, first_us=first_us, runs=runs)
    by_id[report.id] = report
    return report


def is_recorded(finding: Finding, recorded: Sequence[Finding]) -> bool:
    """Return whether an anomaly adds nothing to those that were recorded, even long ago."""
    return any(
        is_same_episode(finding, other) and (_has_ended(other) or other.last_us >= finding.last_us)
        for other in recorded
    )


def for_imported_job(finding: Finding, job: ImportedName, last_run_us: Instant) -> Finding:
    """Return an anomaly as it is recorded for a job that exists only in imported runs."""
    finding = replace(finding, job_name=job.name, namespace=job.namespace)
    if finding.detector in SUSTAINED_DETECTORS or finding.last_us < last_run_us - LEFT_OPEN_US:
        return finding
    return replace(finding, state=FindingState.OPEN, by="", note="")


def for_cluster_job(finding: Finding, last_run_us: Instant, now_us: Instant) -> Finding | None:
    """Return an anomaly of one of the cluster's jobs as resolved, so that it raises no alert.

    The result is None for an anomaly that may still continue, which live detection reports.
    """
    if _has_ended(finding):
        return finding
    if (
        finding.detector in SUSTAINED_DETECTORS
        or finding.last_us >= now_us - RECENT_US
        or (finding.signal == Signal.FAILURES and finding.last_us >= last_run_us)
    ):
        return None
    return resolved(finding, "ended with the imported runs")


def mark_if_past(finding: Finding, recorded: Sequence[Finding]) -> Finding:
    """Give an anomaly the `PAST_NOTE` if it has ended without ever having been recorded."""
    if _has_ended(finding) and not any(is_same_episode(finding, other) for other in recorded):
        return replace(finding, note=PAST_NOTE)
    return finding


def _has_ended(finding: Finding) -> bool:
    return finding.state is FindingState.RESOLVED
