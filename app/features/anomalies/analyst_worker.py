"""The subprocess that detects anomalies. It reads the runs from the exported history."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

import numpy as np

from analytics.anomaly_detection import runs_needed, watch
from analytics.anomaly_groups import by_job
from analytics.feedback import is_same_episode
from analytics.findings import ANALYST, resolved
from analytics.gaps import NAME as SHARED_GAP
from analytics.gaps import shared_gaps
from analytics.imported_history import is_recorded, mark_if_past
from analytics.models.detector import SUSTAINED_DETECTORS, Signal, detectors, lookback_runs
from analytics.models.runs import Runs, metric_pairs
from analytics.shared_failures import NAME as SHARED_FAILURE
from analytics.shared_failures import QUIET_US, shared_failures, without_repeats
from analytics.table_changes import NAME as TABLE_CHANGE
from app.features.anomalies.import_scanner import ImportScanner
from app.features.anomalies.progress import AnalysisProgress
from app.features.anomalies.run_cache import JobHistory, RunCache
from app.features.anomalies.table_scanner import TableScanner
from app.node.worker_tasks import DETECTOR_RUNS_MIN, AnomalyRequest, JobDirectory
from engine.core.clock import DAY_US, HOUR_US, Clock, SystemClock
from engine.core.ids import Instant, JobId, finding_id
from engine.history.export.reader import SegmentReader
from engine.model.finding import DELETED_IMPORT_NOTE, Finding, FindingState
from engine.model.jobs.job import Sensitivity
from engine.model.workflows.workflow import workflow_id

RUNS_PER_READ: Final = 100_000
ROUND_US: Final = 30_000_000
"""Time after which a round takes no further jobs, so thousands of busy jobs take turns."""
NO_HOURS: Final = Runs.of_values(np.empty(0, np.int64), np.empty(0))

_LOG: Final = logging.getLogger(__name__)


def look(export_dir: Path, request: AnomalyRequest) -> Iterator[Finding]:
    """Run one round of anomaly detection on the jobs that are next in the queue."""
    scanner = _scanner(export_dir)
    yield from scanner.round(request)
    scanner.progress().save(export_dir)


@cache  # one instance for the life of the process
def _scanner(export_dir: Path) -> AnomalyScanner:
    return AnomalyScanner(export_dir)


def take_job_batches(
    waiting: dict[JobId, None], run_counts: Mapping[JobId, int], clock: Clock
) -> Iterator[list[JobId]]:
    """Yield batches of jobs from the front of the queue until the round's time is up."""
    begun_us, runs_per_job = clock.monotonic_us(), runs_needed()
    batch: list[JobId] = []
    runs = 0
    for job in list(waiting):
        del waiting[job]
        batch.append(job)
        runs += min(run_counts[job], runs_per_job)
        if runs >= RUNS_PER_READ:
            yield batch
            batch, runs = [], 0
            if clock.monotonic_us() - begun_us >= ROUND_US:
                break
    if batch:
        yield batch


class AnomalyScanner:
    """Scans jobs for anomalies in rounds, tracking the queue and each hour's scanned jobs."""

    def __init__(self, export_dir: Path):
        self._reader = SegmentReader(export_dir)
        self._cache = RunCache(export_dir, runs_needed())
        self._imports = ImportScanner(export_dir, SystemClock())
        self._tables = TableScanner(export_dir)
        self._jobs = JobDirectory({}, {}, {}, {})
        self._waiting: dict[JobId, None] = {}
        self._examined: set[JobId] = set()
        self._hour = 0
        self._scanned_this_hour: set[JobId] = set()
        self._hours = max(lookback_runs(name) for name in SUSTAINED_DETECTORS)
        # Nothing is known about third-party detectors, so they examine every job with new runs.
        self._has_added_detectors = any(map(detectors.is_added, detectors.names()))

    def round(self, request: AnomalyRequest) -> Iterator[Finding]:
        """Scan the queued jobs once, and yield their anomalies.

        The anomalies of tables and single jobs come first, then periods in which several jobs did
        not run, a portion of the imported runs, and the failures that jobs share.
        Anomalies that have not changed since an earlier round may be left out.
        """
        if request.jobs is not None:
            self._waiting |= dict.fromkeys(self._with_other_goals(request.jobs))
            self._jobs = request.jobs
        yield from self._tables.scan(request.now_us, self._jobs.goals)
        with_new_runs = self._cache.update(request.now_us)
        self._imports.update(request.now_us, has_new_runs=bool(with_new_runs))
        # An import can add months of runs, so this hour's search for slowdowns is out of date.
        self._scanned_this_hour -= self._imports.pending_jobs()
        # A job that is already in the queue keeps its position.
        imported = self._imports.imported_jobs
        self._waiting |= dict.fromkeys(job for job in with_new_runs if job not in imported)
        if not self._waiting and not self._imports.is_pending():
            return
        shared = self._shared_failures(request.now_us)
        recorded = [
            old
            for old in self._reader.findings()
            if old.detector != TABLE_CHANGE and old.note != DELETED_IMPORT_NOTE
        ]
        known, gaps = by_job(recorded), []
        for jobs in take_job_batches(self._waiting, self._cache.run_counts, SystemClock()):
            self._examined.update(jobs)
            for finding in without_repeats(self._scan(jobs, request.now_us, known), shared, known):
                if finding.signal == Signal.CADENCE:
                    gaps.append(finding)
                else:
                    yield finding
        yield from shared_gaps(gaps, recorded, self._jobs.names, self._jobs.namespaces)
        if importing := self._imports.pending_jobs():
            past = self._imports.scan(request.now_us, self._jobs, self._cache.run_counts, known)
            own = list(without_repeats(past, shared, known))
            yield from self._past_reports(own, recorded, known, request.now_us)
        reports = list(self._shared_reports(shared, known, importing, request.now_us))
        yield from reports
        yield from self._recovered(recorded, by_job(reports), request.now_us)

    def _with_other_goals(self, jobs: JobDirectory) -> list[JobId]:
        """Return the examined jobs whose goals were edited, which may end their anomalies."""
        before, after = self._jobs.goals, jobs.goals
        edited = (job for job in before | after if before.get(job) != after.get(job))
        return [job for job in edited if job in self._examined]

    def _namespaces(self) -> dict[JobId, str]:
        imported = self._imports.imported_jobs
        return self._jobs.namespaces | {job: name.namespace for job, name in imported.items()}

    def progress(self) -> AnalysisProgress:
        """Count the jobs that have runs, and those whose history has been examined."""
        imported, namespaces = self._imports.imported_jobs, self._namespaces()
        jobs = self._cache.run_counts.keys() & namespaces.keys()
        examined = (jobs & (self._examined | imported.keys())) - self._imports.pending_jobs()
        return AnalysisProgress(
            index=self._cache.index,
            jobs=Counter(namespaces[job] for job in jobs),
            examined=Counter(namespaces[job] for job in examined),
        )

    def _past_reports(
        self,
        findings: Sequence[Finding],
        recorded: Sequence[Finding],
        known: Mapping[JobId, Sequence[Finding]],
        now_us: Instant,
    ) -> Iterator[Finding]:
        """Yield anomalies of imported runs as they are recorded, with shared gaps merged.

        A gap that several jobs outside the cluster share is left out. They have no schedule here,
        and the gap may only be a period that the import lacks.
        """
        imported, unmerged = self._imports.imported_jobs, set(findings)
        groups = self._jobs.namespaces | self._imports.groups
        for finding in shared_gaps(findings, recorded, self._jobs.names, groups):
            of_job = known.get(finding.job_id, ())
            if finding.job_id in imported and finding not in unmerged:
                continue
            if finding.detector != SHARED_GAP or not is_recorded(finding, of_job):
                yield replace(mark_if_past(finding, of_job), recorded_us=now_us)

    def _shared_failures(self, now_us: Instant) -> list[Finding]:
        """Return the shared failures of the last 30 days, or of all time during an import."""
        failures, runs = self._cache.failures, self._cache.recent_runs
        if self._imports.is_pending():
            failures, runs = self._reader.failures(0), self._cache.run_counts
        return list(shared_failures(failures, runs, self._namespaces(), self._jobs.hosts, now_us))

    def _shared_reports(
        self,
        shared: Sequence[Finding],
        known: Mapping[JobId, Sequence[Finding]],
        importing: set[JobId],
        now_us: Instant,
    ) -> Iterator[Finding]:
        """Yield shared failures as they are recorded, once their jobs' imports are complete."""
        pending = self._imports.pending_jobs()
        for finding in shared:
            job, report = finding.job_id, finding
            ended = [
                old for old in known[job] if is_same_episode(old, finding) and not _is_open(old)
            ]
            if job in pending or (ended and not _is_open(finding)):
                continue
            # Earlier releases resolved a shared failure after an hour, even if it continued.
            end_us = max((old.last_us for old in ended if old.by == ANALYST), default=0)
            if 0 < end_us < finding.last_us:
                new_id = finding_id(job, SHARED_FAILURE, str(end_us))
                report = replace(report, id=new_id, first_us=end_us + 1)
            if job in self._imports.imported_jobs:
                report = self._imports.for_job(report, report.last_us, now_us) or report
            if not _is_open(report) and job in importing:
                report = replace(mark_if_past(report, known[job]), recorded_us=now_us)
            yield report

    def _recovered(
        self,
        recorded: Sequence[Finding],
        shared: Mapping[JobId, Sequence[Finding]],
        now_us: Instant,
    ) -> Iterator[Finding]:
        """Resolve the shared failures that are no longer detected, once their job has succeeded."""
        for old in recorded:
            if (
                old.detector == SHARED_FAILURE
                and _is_open(old)
                and old.job_id in self._jobs.names
                and not self._imports.is_pending()
                and old.last_us
                < min(self._cache.last_success_us.get(old.job_id, 0), now_us - QUIET_US)
                and not any(is_same_episode(old, new) for new in shared[old.job_id])
            ):
                yield resolved(old)

    def _scan(
        self, jobs: Sequence[JobId], now_us: Instant, known: Mapping[JobId, Sequence[Finding]]
    ) -> Iterator[Finding]:
        """Yield the anomalies of these jobs. An error in one job does not stop the others."""
        if self._hour != now_us // HOUR_US:
            self._hour = now_us // HOUR_US
            self._scanned_this_hour.clear()
        hourly = set(jobs) - self._scanned_this_hour
        self._scanned_this_hour |= hourly
        with_open = {job for job in jobs if any(map(_is_open, known.get(job, ())))}
        # A job with few runs is skipped, unless it has an open anomaly or a goal, or an extension's
        # detector may need fewer runs.
        required = set(jobs) if self._has_added_detectors else with_open | self._jobs.goals.keys()
        candidates = [
            job
            for job in jobs
            if job in required or self._cache.run_counts[job] >= DETECTOR_RUNS_MIN
        ]
        histories = self._cache.histories(candidates)
        # Hourly values are expensive to read, so each job's are read at most once an hour.
        need_hours = [
            job
            for job, history in histories.items()
            if job in hourly and (job in with_open or self._may_span_a_day(job, history))
        ]
        hours = self._cache.hourly_values(need_hours, self._hours) if need_hours else {}
        metric_hours = self._cache.hourly_metrics(need_hours, self._hours)
        for job, history in histories.items():
            zone, recorded = self._jobs.zones.get(workflow_id(job), "UTC"), known.get(job, ())
            try:
                past, by_hour = history.runs(zone), replace(hours.get(job, NO_HOURS), timezone=zone)
                sensitivity = self._jobs.sensitivities.get(workflow_id(job), Sensitivity.NORMAL)
                goals = self._jobs.goals.get(job, ())
                past = replace(past, sensitivity=sensitivity, goals=goals)
                by_hour = replace(by_hour, goals=goals)
                series = (values.runs(zone, name) for name, values in history.metrics.items())
                metrics = metric_pairs(series, metric_hours.get(job, ()), past)
                yield from watch(
                    job, past, now_us, by_hour, recorded, metrics=metrics, is_hourly=job in hourly
                )
            except Exception:
                _LOG.exception("anomaly detection failed for job %s", job)

    def _may_span_a_day(self, job: JobId, history: JobHistory) -> bool:
        """Return whether a job may be old enough for the detectors of persistent anomalies."""
        at_us = history.records["at_us"]
        is_complete = len(at_us) == self._cache.run_counts[job]
        return not is_complete or (len(at_us) > 0 and at_us[-1] - at_us[0] >= DAY_US)


def _is_open(finding: Finding) -> bool:
    return finding.state is not FindingState.RESOLVED
