"""Examines imported runs for anomalies, from the first to the last, a portion in each round."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np

from analytics.anomaly_detection import runs_needed
from analytics.findings import RUNS_TO_RESOLVE
from analytics.imported_history import for_cluster_job, for_imported_job, is_recorded, replay
from analytics.models.detector import SUSTAINED_DETECTORS, lookback_runs
from analytics.models.runs import Runs, metric_pairs, metric_series
from app.features.anomalies.progress import JobProgress, load_progress, save_progress
from app.features.anomalies.queries import RunReader
from app.features.anomalies.run_cache import runs_by_job
from app.node.worker_tasks import JobDirectory
from engine.core.clock import HOUR_US, SECOND_US, Clock
from engine.core.ids import Instant, JobId, imported_job_id
from engine.history.export.exporter import export_progress
from engine.history.queries.imported import ImportedName
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import Sensitivity

PORTION_US: Final = 15 * SECOND_US
"""Time after which a round leaves the remaining imported runs to the next round."""
SETTLE_US: Final = 5 * SECOND_US
"""An import arrives in parts, so a job is examined once no part has arrived for this long."""
RUNS_PER_READ: Final = 50_000
ALL_ROWS: Final = 2**31 - 1

_LOG: Final = logging.getLogger(__name__)


class _Portion(NamedTuple):
    """A job's next runs and their hourly values, the same of its metrics, and if no runs follow."""

    job: JobId
    runs: Runs
    hours: Runs
    metrics: Sequence[Runs]
    metric_hours: Sequence[Runs]
    is_last: bool


class ImportScanner:
    """Replays imported runs through anomaly detection, and remembers how far it has come.

    Attributes:
        imported_jobs: the jobs that exist only in imported runs.
        groups: the namespace and import label of each of those jobs.
    """

    def __init__(self, export_dir: Path, clock: Clock):
        self._export_dir = export_dir
        self._clock = clock
        self._progress = load_progress(export_dir)
        self._is_saved = False
        self._list_jobs()

    def update(self, now_us: Instant, *, has_new_runs: bool) -> None:
        """Start a round: queue the jobs with newly imported runs, and save the progress.

        The previous round's progress is saved only now, when its anomalies have been recorded.
        """
        if has_new_runs:
            self._queue_new_imports(now_us)
        if not self._is_saved:
            save_progress(self._export_dir, self._progress)
            self._is_saved = True

    def is_pending(self) -> bool:
        """Return whether any imported runs have not been examined yet."""
        return not all(job.is_done for job in self._progress.jobs.values())

    def pending_jobs(self) -> set[JobId]:
        """Return the jobs whose imported runs have not all been examined yet."""
        return {job for job, progress in self._progress.jobs.items() if not progress.is_done}

    def scan(
        self,
        now_us: Instant,
        directory: JobDirectory,
        run_counts: Mapping[JobId, int],
        known: Mapping[JobId, Sequence[Finding]],
    ) -> Iterator[Finding]:
        """Examine the next portion, and yield the anomalies that are not among those `known`."""
        deadline_us = self._clock.monotonic_us() + PORTION_US
        ready = [
            job
            for job, progress in self._progress.jobs.items()
            if not progress.is_done and abs(now_us - progress.queued_us) >= SETTLE_US
        ]
        for read in self._read(ready, run_counts):
            job, self._is_saved = read.job, False
            zone, recorded = directory.zones.get(job, "UTC"), known.get(job, ())
            goals = directory.goals.get(job, ())
            runs, hours = (
                replace(series, timezone=zone, goals=goals) for series in (read.runs, read.hours)
            )
            runs = replace(runs, sensitivity=directory.sensitivities.get(job, Sensitivity.NORMAL))
            portion = read._replace(runs=runs, hours=hours)
            try:
                for finding in self._examine(portion, recorded, deadline_us):
                    report = self.for_job(finding, int(runs.at_us[-1]), now_us)
                    if report is not None and not is_recorded(report, recorded):
                        yield report
            except Exception:
                _LOG.exception("anomaly detection failed for the imported runs of job %s", job)
                self._progress.jobs[job].finish()
            if self._clock.monotonic_us() >= deadline_us:
                return

    def _examine(
        self, portion: _Portion, recorded: Sequence[Finding], deadline_us: int
    ) -> Iterator[Finding]:
        """Yield the anomalies that end in these runs, and after the last run the open ones."""
        job, runs, hours, metrics, metric_hours, is_last = portion
        progress = self._progress.jobs[job]
        # A few of the job's later runs show whether an anomaly ended with the imported ones.
        end = int(np.searchsorted(runs.at_us, progress.last_us, side="right")) + RUNS_TO_RESOLVE
        for step in replay(
            job,
            runs.only(slice(end)),
            hours,
            metrics=metric_pairs(metrics, metric_hours, runs),
            after_us=progress.after_us,
            tracked=progress.tracked,
            recorded=recorded,
        ):
            yield from step.ended
            progress.after_us, progress.tracked = step.until_us, step.tracked
            if self._clock.monotonic_us() >= deadline_us and step.until_us < progress.last_us:
                return
        if is_last or end <= len(runs):
            if len(runs):  # retention may have deleted them
                yield from (f for f in progress.tracked if f.state is not FindingState.RESOLVED)
            progress.finish()

    def for_job(self, finding: Finding, last_run_us: Instant, now_us: Instant) -> Finding | None:
        """Return an anomaly of imported runs as it is recorded, or None if it may continue."""
        progress = self._progress.jobs[finding.job_id]
        if progress.imported is None:
            return for_cluster_job(finding, last_run_us, now_us)
        return for_imported_job(finding, progress.imported, progress.last_us)

    def _read(self, jobs: Sequence[JobId], run_counts: Mapping[JobId, int]) -> Iterator[_Portion]:
        """Yield the next runs of jobs.

        Short histories come first and are read together. Long ones are read in pages.
        """
        batch: list[JobId] = []
        size = 0
        for job in sorted(jobs, key=lambda job: run_counts.get(job, 0)):
            count = run_counts.get(job, 0)
            if batch and size + count > RUNS_PER_READ:
                yield from self._read_whole(batch)
                batch, size = [], 0
            if count <= RUNS_PER_READ:
                batch.append(job)
                size += count
            else:
                while not self._progress.jobs[job].is_done:
                    yield self._read_page(job)
        if batch:
            yield from self._read_whole(batch)

    def _read_whole(self, jobs: Sequence[JobId]) -> Iterator[_Portion]:
        with RunReader(self._export_dir) as reader:
            runs, metrics = _read_series(reader, jobs, by_hour=False)
            hours, means = _read_series(reader, jobs, by_hour=True)
        return (
            _Portion(job, runs[job], hours[job], metrics[job], means[job], True) for job in jobs
        )

    def _read_page(self, job: JobId) -> _Portion:
        after_us = self._progress.jobs[job].after_us
        hours_us = max(map(lookback_runs, SUSTAINED_DETECTORS)) * HOUR_US
        with RunReader(self._export_dir) as reader:
            since_us, until_us, count = reader.page(job, after_us, runs_needed(), RUNS_PER_READ)
            reader.limit_to_times(since_us, until_us)
            runs, metrics = _read_series(reader, [job], by_hour=False)
            reader.limit_to_times(min(since_us, after_us - hours_us), until_us)
            hours, means = _read_series(reader, [job], by_hour=True)
        return _Portion(job, runs[job], hours[job], metrics[job], means[job], count < RUNS_PER_READ)

    def _queue_new_imports(self, now_us: Instant) -> None:
        index, jobs = export_progress(self._export_dir)[0], self._progress.jobs
        with RunReader(self._export_dir) as reader:
            # The export is rewound when the cluster's time is set back.
            reader.limit_to(self._progress.index if self._progress.index <= index else 0, index)
            imports = reader.imports()
        self._progress.index = index
        for job, namespace, name, label, first_us, last_us in imports:
            is_imported_only = job == imported_job_id(label, namespace, name)
            imported = ImportedName(job, namespace, name) if is_imported_only else None
            new = JobProgress(imported, label, now_us, first_us - 1, last_us)
            if (old := jobs.get(job)) is not None:
                if imported or not old.is_done:
                    new.last_us = max(last_us, old.last_us)
                if not old.is_done and old.after_us < first_us:
                    new.after_us, new.tracked = old.after_us, old.tracked
            jobs[job] = new
        if imports:
            self._is_saved = False
            self._list_jobs()

    def _list_jobs(self) -> None:
        jobs = self._progress.jobs
        self.imported_jobs = {job: entry.imported for job, entry in jobs.items() if entry.imported}
        self.groups = {
            job: f"{name.namespace}/{jobs[job].label}" for job, name in self.imported_jobs.items()
        }


def _read_series(
    reader: RunReader, jobs: Sequence[JobId], *, by_hour: bool
) -> tuple[dict[JobId, Runs], dict[JobId, list[Runs]]]:
    """Return all runs of some jobs within the reader's limit, and their metrics."""
    table = reader.runs(jobs, ALL_ROWS, scheduled_only=False, by_hour=by_hour)
    metrics: dict[JobId, list[Runs]] = {job: [] for job in jobs}
    if with_metrics := [*reader.jobs_with_metrics() & metrics.keys()]:
        metrics |= metric_series(reader.metrics(with_metrics, ALL_ROWS, by_hour=by_hour))
    return runs_by_job(table, jobs), metrics
