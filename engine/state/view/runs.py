"""Queries on open runs, workflow runs, and the repeats of earlier work."""

from __future__ import annotations

from dataclasses import replace

from msgspec import structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.model.circuit import Circuit
from engine.model.jobs.health import LastRun, Loss
from engine.model.jobs.job import Job
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.outcome import Outcome
from engine.model.runs.redrive import Redrive
from engine.model.runs.repair import Repair
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of
from engine.state.deadlocks import Deadlock, find_deadlock
from engine.state.dependencies import runs_to_recheck, upstream_outputs, work_at
from engine.state.flow_progress import Progress, progress_of
from engine.state.health import loss_of
from engine.state.long_waits import long_waits
from engine.state.repair_progress import check_item, next_items
from engine.state.repeats import is_occupied, outcome_for_backfill, recent_outcome, repair_position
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

    def repairs(self) -> list[Repair]:
        """Return copies of all stored repairs, oldest first."""
        return [*filter(None, map(self.repair, [*self._state.work.repairs]))]

    def repair(self, identity: str) -> Repair | None:
        """Return a copy of a repair, in which the next item of each job says what it waits for."""
        state = self._state
        with self._lock:
            if (repair := state.work.repairs.get(identity)) is None:
                return None
            items = dict(repair.items)
            for item in (items[keys[0]] for keys in repair.queues.values()):
                run = state.executions.get(item.run)
                waits = run and run.waits_for and f"waits for {run.waits_for}"
                reason = waits if run else check_item(state, repair, item, state.now).reason
                items[item.work] = structs.replace(item, reason=reason)
            return replace(repair, items=items, queues={})

    def running_repairs(self) -> list[str]:
        """Return the IDs of the repairs that have not ended."""
        if not (repairs := self._state.work.repairs):
            return []
        with self._lock:
            return [key for key, repair in repairs.items() if repair.queues]

    def can_advance(self, repair_id: str, at: Instant) -> bool:
        """Return whether a repair has an item to start or end."""
        with self._lock:
            repair = self._state.work.repairs.get(repair_id)
            return repair is not None and any(next_items(self._state, repair, at))

    def loss(self, job_id: JobId) -> Loss | None:
        """Return a summary of a job's failed and missed work since it last succeeded."""
        if self._state.records_work and job_id not in self._state.work.losses:
            return None
        with self._lock:
            return loss_of(self._state, job_id)

    def streak(self, job_id: JobId) -> int:
        """Return a job's consecutive failures or, if there are none, its missed fire times."""
        last, loss = self.last_run(job_id), self.loss(job_id)
        return (last.failures if last else 0) or (loss.count if loss else 0)

    def upstream_outputs(self, job: Job) -> dict[str, dict[str, str]]:
        """Return the outputs of a job's dependencies that a run would read if it started now."""
        with self._lock:
            return upstream_outputs(self._state, job, self._state.now)

    def is_occupied(self, job: Job) -> bool:
        """Return whether a backfill or redrive must wait for other runs of a job."""
        with self._lock:
            return is_occupied(self._state, job)

    def last_run(self, job_id: JobId) -> LastRun | None:
        """Return the outcome of a job's latest fire time that ran or was skipped."""
        return self._state.last_runs.get(job_id)

    def dependency_outcome(self, job_id: JobId, fire_us: Instant) -> WorkRecord | None:
        """Return a fire time's outcome as the job's dependents see it, or None if undecided."""
        with self._lock:
            return work_at(self._state, job_id, fire_us)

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
        """Return whether dependents, a repair or a workflow's next step wait for this run to end.

        This is called for every run that ends.
        """
        waiting = self._state.awaited.waiting
        run = None
        if waiting or self._state.flows or self._state.work.repairs:
            run = self._state.executions.get(execution_id)
        is_step = run is not None and run.part is not None and run.part.item < 0
        return is_step or (run is not None and (run.job_id in waiting or bool(run.repair)))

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
