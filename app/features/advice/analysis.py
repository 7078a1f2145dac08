"""Runs the analysis of all jobs that a caller may see in a subprocess, and caches the result."""

from __future__ import annotations

import asyncio
import tempfile
import threading
import time
from collections.abc import Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import pyarrow.parquet as pq
import structlog

from analytics.advice.advisor import RETRY_REACH_US, RUNS_MAX
from analytics.advice.job_history import JobSettings
from analytics.advice.limits import MIN_RUNS
from analytics.advice.preview import DAYS
from analytics.models.runs import Runs
from app.features.advice.analysis_messages import RUNS_FILE, AnalysisRequest, JobResult
from app.node.context import NodeContext
from app.node.services import Services
from app.node.worker_process import WorkerProcess
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_server_name
from engine.guard.visibility import Visibility, visibility_of
from engine.history.queries.job_patterns import advice_runs, count_runs, hourly_starts
from engine.model.jobs.document import timeout_us_max
from engine.model.jobs.job import (
    Job,
    JobSpec,
    WindowStart,
)

TASK: Final = "app.features.advice.analysis_worker:analyze"
HISTORY_US: Final = 366 * DAY_US
JOB_RUNS_MIN: Final = 200
JOB_RUNS_MAX: Final = 2_400
TOTAL_RUNS: Final = 2_000_000
"""The runs that are shared out among the jobs, within those two limits for each."""
BACKGROUND_RUNS: Final = 250_000
"""An analysis of more runs has the lowest priority."""
MAX_AGE_US: Final = 5 * MINUTE_US
MAX_GROWTH: Final = 0.01
"""The fraction by which the number of runs may change before they are analyzed again."""
WAIT_S: Final = 20.0
CACHED_SCOPES_MAX: Final = 8

log = structlog.get_logger(__name__)


@dataclass(frozen=True, kw_only=True)
class Analysis:
    """The results of the jobs, and the spec that each job had. `took_s` is how long it took."""

    results: dict[JobId, JobResult] = field(default_factory=dict)
    specs: dict[JobId, JobSpec] = field(default_factory=dict)
    took_s: float = 0.0

    def is_current(self, job: Job) -> bool:
        """Return whether a job was analyzed as it is now."""
        return self.specs.get(job.id) == job.spec


@dataclass(kw_only=True)
class _Round:
    """An analysis that may still be running, what it began with, and the one before it."""

    at_us: Instant
    runs: int
    job_changes: int
    previous: Analysis | None
    future: Future[Analysis] = field(default_factory=Future)

    @property
    def best(self) -> Analysis | None:
        """This finished round's analysis, or the previous one if it failed."""
        return self.previous if self.future.exception() else self.future.result()


class Analyst:
    """Analyzes on demand. Callers who may see the same namespaces share the result."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._lock = threading.Lock()
        self._one_at_a_time = threading.Lock()
        self._one_job_at_a_time = threading.Lock()
        self._rounds: dict[Visibility, _Round] = {}

    def analysis(self, services: Services, only: Job | None = None) -> Analysis | None:
        """Return the latest analysis, or None if the first one is still running. Blocks.

        An outdated one is replaced in the background, and the caller waits if that is quick.
        If the caller needs `only` one job, edits of the others do not make it outdated.

        Raises:
            WorkerFailed: the analysis failed.
        """
        job_changes, deadline = self._node.view.job_changes, time.monotonic() + WAIT_S
        last = self._rounds.get(visibility_of(services.access))
        if only and last and last.future.done() and last.best and last.best.is_current(only):
            job_changes = last.job_changes
        while True:
            latest = self._round(services, job_changes)
            is_quick = latest.previous is None or latest.previous.took_s < WAIT_S / 2
            if not wait([latest.future], deadline - time.monotonic() if is_quick else 0).done:
                return latest.previous
            if latest.job_changes >= job_changes:  # otherwise it began before the latest edit
                return latest.future.result()

    def finished_analysis(self, services: Services) -> Analysis | None:
        """Return the latest finished analysis without waiting, for pages that only mention it.

        A new one starts in the background at most once an hour, if background analysis is on and
        the history is small. Reading a large one would slow down the pages that did not ask for it.
        """
        latest = self._rounds.get(visibility_of(services.access))
        is_due = latest is None or abs(services.clock.now_us() - latest.at_us) > HOUR_US
        is_automatic = is_due and services.config.analytics.enabled
        if is_automatic and count_runs(services.history) <= BACKGROUND_RUNS:
            latest = self._round(services, self._node.view.job_changes)
        if latest is None:
            return None
        return latest.best if latest.future.done() else latest.previous

    def analyze_alone(self, services: Services, job: Job) -> JobResult | None:
        """Analyze a job without the evidence of others. Blocks. Returns None if it has no runs."""
        with self._one_job_at_a_time:
            return next(iter(_analyze(services, [job])), None)

    def _round(self, services: Services, needed_changes: int) -> _Round:
        scope, now_us = visibility_of(services.access), services.clock.now_us()
        runs, job_changes = count_runs(services.history), self._node.view.job_changes
        with self._lock:
            latest = self._rounds.pop(scope, None)
            if latest is None or (
                latest.future.done()
                and (
                    latest.future.exception()
                    or abs(now_us - latest.at_us) > MAX_AGE_US
                    or abs(runs - latest.runs) > MAX_GROWTH * latest.runs
                    or latest.job_changes not in (job_changes, needed_changes)
                )
            ):
                # An analysis that lacks most of the runs, as after an import, would mislead.
                previous = latest.best if latest and runs <= 2 * latest.runs else None
                latest = _Round(at_us=now_us, runs=runs, job_changes=job_changes, previous=previous)
                threading.Thread(
                    target=self._run, args=(services, latest), name="recommendations", daemon=True
                ).start()
            self._rounds[scope] = latest
            if len(self._rounds) > CACHED_SCOPES_MAX:
                del self._rounds[next(iter(self._rounds))]
        return latest

    def _run(self, services: Services, latest: _Round) -> None:
        try:
            with self._one_at_a_time:
                began, jobs = time.monotonic(), services.view.jobs()
                results = _analyze(services, jobs) if latest.runs >= MIN_RUNS else []
            analysis = Analysis(
                results={result.job_id: result for result in results},
                specs={job.id: job.spec for job in jobs},
                took_s=time.monotonic() - began,
            )
        except Exception as error:
            log.exception("the analysis of recommendations failed")
            latest.future.set_exception(error)
        else:
            latest.future.set_result(analysis)


def _analyze(services: Services, jobs: Sequence[Job]) -> list[JobResult]:
    now_us = services.clock.now_us()
    most = max(JOB_RUNS_MIN, min(JOB_RUNS_MAX, TOTAL_RUNS // max(1, len(jobs))))
    request = AnalysisRequest(
        jobs=list(map(settings_of, jobs)),
        runs_max=most,
        starts=hourly_starts(services.history, now_us - DAYS * DAY_US, now_us),
    )

    async def results(folder: Path, nice: int) -> list[JobResult]:
        async with WorkerProcess(TASK, JobResult, folder, nice=nice) as worker:
            return [result async for batch in worker.request(request) for result in batch]

    only_id = jobs[0].id if len(jobs) == 1 else None
    runs = advice_runs(services.history, now_us - HISTORY_US, most, only_id, RETRY_REACH_US)
    nice = 19 if len(runs) > BACKGROUND_RUNS else 0
    with tempfile.TemporaryDirectory(prefix="chronos-advice-") as folder:
        pq.write_table(runs, Path(folder, RUNS_FILE))
        del runs
        return asyncio.run(results(Path(folder), nice))


def scheduled_runs(services: Services, job: Job) -> Runs:
    """Return the latest runs that a job's schedule started."""
    table = services.queries.runs_of_jobs([job.id], RUNS_MAX, scheduled_only=True)
    return Runs.of_table(table, job.spec.timezone)


def settings_of(job: Job) -> JobSettings:
    """Return what the analysis needs to know about a job."""
    spec = job.spec
    return JobSettings(
        id=job.id,
        name=job.name,
        namespace=job.namespace,
        timing=spec.timing,
        retry_policy=spec.retry_policy,
        target=job_server_name(spec) or ("the nodes" if spec.protocol == "command" else ""),
        timeout_us=0 if spec.webhook.accepted else spec.timeout_us,
        timeout_us_max=timeout_us_max(spec.target),
        is_balanced=spec.window_us > 0 and spec.window_start is WindowStart.FIXED,
        may_repeat=spec.has_target and not spec.has_at_most_once_request,
        is_external=spec.runs_elsewhere,
    )
