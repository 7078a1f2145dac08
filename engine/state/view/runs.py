"""Queries on open runs, workflow runs, backfills and redrives."""

from __future__ import annotations

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.model.circuit import Circuit
from engine.model.jobs.health import LastRun
from engine.model.jobs.job import Job
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.outcome import Outcome
from engine.model.runs.redrive import Redrive
from engine.model.workflows.workflow import graph_of
from engine.state.deadlocks import Deadlock, find_deadlock
from engine.state.dependencies import fire_outcome_at, runs_to_recheck
from engine.state.dependency_state import FireOutcome
from engine.state.flow_progress import Progress, progress_of
from engine.state.long_waits import long_waits
from engine.state.repairs import outcome_for_backfill, recent_outcome, repair_position
from engine.state.slots import (
    SemaphoreUsage,
    semaphore_usage,
    startable_queued_runs,
)
from engine.state.step_overlap import blockers
from engine.state.view.position import BaseView


class RunView(BaseView):
    def backfills(self) -> list[Backfill]:
        """Return all stored backfills, in the order in which they were requested."""
        if not self._state.backfills:
            return []
        with self._lock:
            return list(self._state.backfills.values())

    def redrives(self) -> list[Redrive]:
        """Return all stored redrives, in the order in which they were requested."""
        if not self._state.redrives:
            return []
        with self._lock:
            return list(self._state.redrives.values())

    def last_run(self, job_id: JobId) -> LastRun | None:
        """Return the outcome of a job's latest fire time that ran or was skipped."""
        return self._state.last_runs.get(job_id)

    def dependency_outcome(self, job_id: JobId, fire_us: Instant) -> FireOutcome | None:
        """Return a fire time's outcome as the job's dependents see it, or None if undecided."""
        with self._lock:
            return fire_outcome_at(self._state, job_id, fire_us)

    def execution(self, execution_id: ExecutionId) -> Execution | None:
        """Return the open run with this id, or None."""
        return self._state.executions.get(execution_id)

    def enclosing_runs(self, execution: Execution) -> list[tuple[Execution, Job]]:
        """Return the open workflow runs that contain a run, with their jobs, outermost first."""
        with self._lock:
            return [
                (run, self._state.dispatched_version(run))
                for run in self._state.lineage(execution)[:0:-1]
            ]

    def is_busy(self, job_id: JobId) -> bool:
        """Return whether a job has any open run."""
        return job_id in self._state.open_by_job

    def sent_by(self, execution: Execution) -> Job | None:
        """Return the job version that dispatched an open run's latest attempt, if it is known."""
        with self._lock:
            part = execution.part
            is_known = execution.job_id in self._state.jobs or (
                part is not None and part.run in self._state.executions
            )
            return self._state.dispatched_version(execution) if is_known else None

    def job_of(self, execution: Execution) -> Job | None:
        """Return the job version for a run's next attempt, or None if the run has ended."""
        with self._lock:
            return self._state.job_of(execution) if execution.id in self._state.executions else None

    def outcome_for_backfill(self, backfill: Backfill, fire_us: Instant) -> Outcome | None:
        """Return whether a backfill waits at a fire time or leaves it out; otherwise None."""
        with self._lock:
            return outcome_for_backfill(self._state, backfill, fire_us)

    def repair_position(self) -> tuple[Instant, int]:
        """Return a position in the log, from which a resume can recognize later repairs."""
        with self._lock:
            return repair_position(self._state, self._state.now)

    def recent_outcome(self, job_id: JobId, work: str, since_us: Instant = 0) -> Outcome | None:
        """Return whether some work is open, or was repaired since a time; otherwise None."""
        with self._lock:
            return recent_outcome(self._state, job_id, work, since_us)

    def pending_approvals(self, job: Job) -> list[tuple[ExecutionId, str, str]]:
        """Return the run, name and message of each workflow step that waits for approval."""
        runs = self.open_executions(job.id) if job.spec.is_workflow else ()
        return [
            (run.id, step, str(node.config.get("message", "")))
            for run in runs
            if (progress := self.flow(run.id))
            for step in progress.waits
            if (node := graph_of(progress.workflow).nodes[step]).type == "approval"
        ]

    def open_executions(self, job_id: JobId | None = None) -> list[Execution]:
        """Return the open runs of one job or of all jobs, oldest first."""
        state = self._state
        if job_id is None:
            return list(state.executions.values())
        with self._lock:
            return [state.executions[key] for key in state.open_by_job.get(job_id, ())]

    def next_in_line(self, most: int) -> list[Execution]:
        """Return up to `most` waiting runs that may now proceed, in the order they were queued.

        Runs whose dependencies changed take precedence over runs whose slots became free.
        """
        if not (self._state.shares.lines or self._state.awaited.ready):
            return []
        with self._lock:
            return runs_to_recheck(self._state, most) or startable_queued_runs(self._state, most)

    def is_awaited(self, execution_id: ExecutionId) -> bool:
        """Return whether dependent runs or a workflow's next step wait for this run to end.

        This is called for every run that ends.
        """
        waiting = self._state.awaited.waiting
        run = None
        if waiting or self._state.flows:
            run = self._state.executions.get(execution_id)
        is_step = run is not None and run.part is not None and run.part.item < 0
        return is_step or (run is not None and run.job_id in waiting)

    def use_of(self, semaphore: str, most: int) -> SemaphoreUsage:
        """Return a semaphore's usage by resource key, with up to `most` holders and waiters."""
        with self._lock:
            return semaphore_usage(self._state, semaphore, most)

    def flows(self) -> list[ExecutionId]:
        """Return the ids of the workflow runs in progress."""
        return list(self._state.flows)

    def flow(self, run: ExecutionId) -> Progress | None:
        """Return the progress of a workflow run, or None if no such run is open."""
        with self._lock:
            return progress_of(self._state, run)

    def is_step_blocked(self, job: Job, run: Execution) -> bool:
        """Return whether a step of a workflow run must wait for other open runs of its job."""
        with self._lock:
            return bool(blockers(self._state, job, run))

    def deadlock(self) -> Deadlock | None:
        """Return a deadlock between workflow runs that the state machine can resolve, if any."""
        if not self._state.flows or not self._state.rules.resolves_deadlocks:
            return None
        with self._lock:
            return find_deadlock(self._state)

    def long_waits(
        self, now: Instant, limit_us: int, namespaces: NamespaceSet = EVERYWHERE
    ) -> dict[str, int]:
        """Count the runs in these namespaces that have waited longer than `limit_us`, by cause."""
        with self._lock:
            return long_waits(self._state, now, limit_us, namespaces)

    @property
    def has_queued_runs(self) -> bool:
        """Whether any run waits for a semaphore or for a slot of its namespace."""
        return bool(self._state.shares.lines)

    def circuits(self) -> list[Circuit]:
        """Return the circuit breakers that are open or were set manually."""
        return list(self._state.circuits.values())

    def last_import(self, label: str) -> int:
        """Return the index of the latest log entry that may have imported runs under `label`."""
        return self._state.imports.get(label, self._state.imports_floor)

    def latest_import_index(self) -> int:
        """Return the index of the latest log entry that imported runs, or 0 if there is none."""
        return max(self._state.imports.copy().values(), default=self._state.imports_floor)
