"""Leader task that runs anomaly detection in a subprocess and records the anomalies.

It runs while this node owns scheduling. Recording the same anomaly again is harmless, so a new
leader can start without any state.

The subprocess needs more memory than a small node. With few jobs, it therefore exits soon after the
last run.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

import duckdb
import msgspec
import structlog

from app.features.anomalies.progress import AnalysisProgress, has_unexamined_imports
from app.features.anomalies.queries import RunReader
from app.node.worker_process import WorkerFailed, WorkerProcess
from app.node.worker_tasks import AnomalyRequest, JobDirectory
from engine.core.clock import Clock
from engine.core.containment import describe_error, report_item_failure, report_item_success
from engine.core.errors import ChronosError
from engine.core.extensions import extension_names
from engine.core.ids import JobId
from engine.dispatch.target_names import job_server_name, uses_shared_server
from engine.history.export.exporter import export_progress
from engine.history.export.segments import paths_on_disk
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import Job, MetricGoal, Sensitivity
from engine.model.workflows.workflow import step_job_id
from engine.raft.store import Store
from engine.state.messages import Committed
from engine.state.messages.audit import PersonErased
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.messages.findings import RecordFindings
from engine.state.messages.imports import ExecutionsImported, ImportDeleted, WorkflowRunsImported
from engine.state.messages.time import TimeSetBack
from engine.state.rules.findings import ANOMALY_RETENTION_US, FINDINGS_MAX

WORKER_FUNCTION: Final = "app.features.anomalies.analyst_worker:look"
IMPORT_EVENTS: Final = frozenset({ExecutionsImported, WorkflowRunsImported})
RUN_END_EVENTS: Final = frozenset({ExecutionEnded, FiresSkipped, *IMPORT_EVENTS})
REWRITING_EVENTS: Final = frozenset({ImportDeleted, PersonErased, TimeSetBack})
"""These change stored runs, so the subprocess is restarted to drop the copies that it caches."""
FIRST_AFTER_S: Final = 5.0
UNCOUNTED_ROUNDS: Final = 3
"""After a history was too short for any detector, this many rounds do not count its runs again."""
ROUND_S_MAX: Final = 600.0
ROUND_ITEM: Final = ("round", "anomaly detection")
"""The item under which a failed round counts against the node's health."""
IMPORT_PAUSE_S: Final = 2.0
"""The time between two rounds while imported runs are waiting to be examined."""
PAST_FINDINGS_MAX: Final = FINDINGS_MAX // 2
"""Resolved anomalies of imported runs are only recorded while the cluster stores fewer."""
IDLE_US: Final = 900_000_000
"""With many jobs, the subprocess (about 250 MiB) is stopped if no run finishes for this long."""
EXPORT_WAIT_S: Final = 5.0
DELETION_WAITS_MAX: Final = 24
FEW_JOBS_MAX: Final = 250
"""With more jobs, reading all their runs again would cost more than keeping the subprocess."""
WATCH_US: Final = 300_000_000
"""With few jobs and no open anomaly, the subprocess is stopped after this shorter time."""

log = structlog.get_logger(__name__)


class AnomalyMonitor:
    """Periodically runs anomaly detection, and writes new anomalies to the Raft log.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        export_dir: the directory of the history's exported segments.
        interval_us: the time between two rounds, in microseconds.
        wait_for_export: has a log entry exported, and returns False on timeout; called in a thread.
        wait_for_deletion: the same, for a log entry that deletes imported runs.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        export_dir: Path,
        interval_us: int,
        wait_for_export: Callable[[int, float], bool] = lambda _index, _timeout_s: True,
        wait_for_deletion: Callable[[int, float], bool] = lambda _index, _timeout_s: True,
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._export_dir = export_dir
        self._wait_for_export = wait_for_export
        self._wait_for_deletion = wait_for_deletion
        self._interval_s = interval_us / 1e6
        self._proposed: dict[str, Finding] = {}
        self._job_counts: Counter[str] = Counter()
        self._sent_job_changes: int | None = None
        self._is_cache_stale = False
        self._progress = AnalysisProgress()
        self._imported_index = self._deletion_index = self._last_run_index = 0
        self._counted_index = self._rounds_until_count = 0
        self._has_added_detectors = self._has_new_runs = True
        self._watch_until_us = self._job_changes = 0

    def on_committed(self, committed: Committed) -> None:
        """Record whether a committed log entry finished or changed any runs. Thread-safe."""
        if not RUN_END_EVENTS.isdisjoint(committed.event_types):
            self._last_run_index, self._has_new_runs = committed.index, True
        if not IMPORT_EVENTS.isdisjoint(committed.event_types):
            self._imported_index = committed.index
        if ImportDeleted in committed.event_types:
            self._deletion_index = committed.index
        if not REWRITING_EVENTS.isdisjoint(committed.event_types):
            self._is_cache_stale = True

    def progress_document(self) -> dict[str, Any]:
        """Return the `AnalysisProgress` as of the last round, as plain values."""
        index = self._progress.index
        is_behind = index is None or index < self._imported_index
        return msgspec.structs.asdict(self._progress) | {"is_behind": is_behind}

    async def run(self) -> None:
        """Detect anomalies until cancelled, retrying after errors in the next round."""
        self._progress, self._has_new_runs = AnalysisProgress(), True
        added_detectors = await asyncio.to_thread(extension_names, "chronos.detectors")
        self._has_added_detectors = bool(added_detectors)
        wait_s = min(FIRST_AFTER_S, self._interval_s)
        while True:
            await asyncio.sleep(wait_s)
            wait_s = self._interval_s
            if not self._is_watching():
                continue
            try:
                await self._await_deletion()
                await self._begin_round()
                index, _ = await asyncio.to_thread(export_progress, self._export_dir)
                if not await asyncio.to_thread(self._is_worth_a_round, index):
                    self._progress = AnalysisProgress(index)
                    continue
                async with WorkerProcess(
                    WORKER_FUNCTION, Finding, self._export_dir, background=True
                ) as worker:
                    self._proposed.clear()
                    self._sent_job_changes, self._is_cache_stale = None, False
                    await self._run_rounds(worker)
            except WorkerFailed as error:
                self._record_failure()
                report_item_failure(*ROUND_ITEM, error)
            except (ChronosError, OSError, ValueError, msgspec.MsgspecError, duckdb.Error) as error:
                self._record_failure()
                log.warning("anomaly detection round failed", error=describe_error(error))

    async def _await_deletion(self) -> None:
        """Wait for the deletion of an import, whose anomalies would otherwise be found again."""
        if not (index := self._deletion_index):
            return
        for _ in range(DELETION_WAITS_MAX):  # in parts, because a thread cannot be cancelled
            if await asyncio.to_thread(self._wait_for_deletion, index, EXPORT_WAIT_S):
                break
        else:
            log.warning("anomaly detection resumes before an import is deleted", index=index)
        if self._deletion_index == index:
            self._deletion_index = 0

    def _is_worth_a_round(self, index: int) -> bool:
        # An owner's bound applies from a job's first run.
        return self._has_enough_history(index) or bool(_goals(self._store.view.jobs()))

    def _has_enough_history(self, index: int) -> bool:
        has_new_import = self._imported_index > self._counted_index
        if self._rounds_until_count > 0 and not has_new_import:
            self._rounds_until_count -= 1
            return False
        is_enough = can_have_anomalies(self._export_dir)
        self._counted_index = index
        has_counted_runs = bool(paths_on_disk(self._export_dir, "executions"))
        self._rounds_until_count = 0 if is_enough or not has_counted_runs else UNCOUNTED_ROUNDS
        return is_enough

    def _record_failure(self) -> None:
        self._progress.has_failed = self._has_new_runs = True

    async def _begin_round(self) -> None:
        self._extend_watch()
        self._has_new_runs = False
        if not await asyncio.to_thread(self._wait_for_export, self._last_run_index, EXPORT_WAIT_S):
            self._has_new_runs = True  # the next round sees the rest

    async def _run_rounds(self, worker: WorkerProcess[Finding]) -> None:
        """Run one round, and further ones while there is a reason to keep the subprocess."""
        await self._timed_round(worker)
        stays = self._interval_s * 1e6 < self._stay_us()
        while (stays and self._is_watching()) or self._progress.examined != self._progress.jobs:
            await asyncio.sleep(self._pause_s())
            if self._is_cache_stale:
                self._has_new_runs = True
                return
            await self._begin_round()
            await self._timed_round(worker)

    async def _timed_round(self, worker: WorkerProcess[Finding]) -> None:
        try:
            async with asyncio.timeout(ROUND_S_MAX):
                await self._round(worker)
        except TimeoutError:
            raise WorkerFailed(
                f"a round of anomaly detection took more than {ROUND_S_MAX:g} s and starts again; "
                "it runs at low priority, so check that the leader has idle CPU time"
            ) from None
        self._progress = await asyncio.to_thread(AnalysisProgress.load, self._export_dir)
        report_item_success(*ROUND_ITEM)

    def _pause_s(self) -> float:
        if has_unexamined_imports(self._export_dir):
            return min(IMPORT_PAUSE_S, self._interval_s)
        return self._interval_s

    def _is_watching(self) -> bool:
        """Return whether something happened recently that calls for a round in every interval."""
        self._extend_watch()
        return self._clock.monotonic_us() < self._watch_until_us

    def _extend_watch(self) -> None:
        view = self._store.view
        is_edited, self._job_changes = view.job_changes != self._job_changes, view.job_changes
        if (
            self._has_new_runs
            or has_unexamined_imports(self._export_dir)
            or (is_edited and self._has_open_anomalies())  # deleting a job resolves its anomalies
        ):
            self._watch_until_us = self._clock.monotonic_us() + self._stay_us()

    def _stay_us(self) -> int:
        """Return how long rounds continue after the last run."""
        has_many_jobs = len(self._store.view.oldest_jobs(FEW_JOBS_MAX + 1)) > FEW_JOBS_MAX
        is_needed = has_many_jobs or self._has_added_detectors or self._has_open_anomalies()
        return IDLE_US if is_needed else WATCH_US

    def _has_open_anomalies(self) -> bool:
        findings = self._store.view.findings()
        return any(finding.state is not FindingState.RESOLVED for finding in findings)

    async def _round(self, worker: WorkerProcess[Finding]) -> None:
        from app.features.anomalies import reporting  # not needed at startup

        now_us = self._clock.now_us()
        jobs, job_changes = None, self._store.view.job_changes
        if job_changes != self._sent_job_changes:
            # In a thread: with many jobs, this would block the scheduler's loop and delay runs.
            jobs = await asyncio.to_thread(_job_directory, self._store.view.jobs)
            self._job_counts = Counter(jobs.namespaces.values())
            if ended := await asyncio.to_thread(reporting.resolve_orphaned, self._store.view):
                await self._store.propose(RecordFindings(findings=tuple(ended)), actor=self._node)
            self._sent_job_changes = job_changes
        async for detected in worker.request(AnomalyRequest(now_us, jobs)):
            findings = await asyncio.to_thread(
                reporting.select_reported, detected, self._store.view
            )
            # Propose only the anomalies that are new or have changed.
            if news := self._within_limit(
                [finding for finding in findings if self._proposed.get(finding.id) != finding]
            ):
                grouped = await asyncio.to_thread(
                    reporting.assign_groups, news, self._store.view, self._job_counts
                )
                await self._store.propose(RecordFindings(findings=tuple(grouped)), actor=self._node)
                self._proposed.update((finding.id, finding) for finding in news)
        view, before = self._store.view, now_us - 2 * ANOMALY_RETENTION_US
        self._proposed = {
            key: finding
            for key, finding in self._proposed.items()
            if finding.last_us >= before and (view.finding(key) or view.job(finding.job_id))
        }

    def _within_limit(self, findings: list[Finding]) -> list[Finding]:
        """Leave out the past anomalies that would take the room that live ones need."""
        past = [f for f in findings if f.recorded_us and f.state is FindingState.RESOLVED]
        if not past:
            return findings
        room = max(0, PAST_FINDINGS_MAX - len(self._store.view.findings()))
        left_out = {f.id for f in past[room:] if self._store.view.finding(f.id) is None}
        if left_out:
            log.warning(
                "anomalies in imported history were not recorded",
                count=len(left_out),
                reason=f"the cluster already stores {PAST_FINDINGS_MAX} anomalies",
            )
        return [finding for finding in findings if finding.id not in left_out]


def can_have_anomalies(export_dir: Path) -> bool:
    """Return whether the exported history has enough in it to be worth starting the subprocess."""
    if not paths_on_disk(export_dir, "executions"):
        return False
    # Recorded anomalies may need to be resolved, and third-party detectors may need fewer runs.
    if paths_on_disk(export_dir, "findings") or extension_names("chronos.detectors"):
        return True
    if paths_on_disk(export_dir, "run_files"):  # a table can change at its second run
        return True
    with RunReader(export_dir) as reader:
        return reader.has_enough_runs()


def _job_directory(jobs_of: Callable[[], Sequence[Job]]) -> JobDirectory:
    jobs = jobs_of()
    return JobDirectory(
        zones={job.id: job.spec.timezone for job in jobs if job.spec.timezone != "UTC"},
        names={job.id: job.name for job in jobs},
        namespaces={job.id: job.namespace for job in jobs},
        hosts={
            job.id: job_server_name(job.spec)
            for job in jobs
            if uses_shared_server(job.spec.protocol)
        },
        sensitivities={
            job.id: job.spec.anomaly_sensitivity
            for job in jobs
            if job.spec.anomaly_sensitivity is not Sensitivity.NORMAL
        },
        goals=_goals(jobs),
    )


def _goals(jobs: Sequence[Job]) -> dict[JobId, tuple[MetricGoal, ...]]:
    goals = {job.id: job.spec.goals for job in jobs if job.spec.goals}
    for job in jobs:
        steps = job.spec.steps.items()
        goals |= {step_job_id(job.id, name): step.goals for name, step in steps if step.goals}
    return goals
