"""Queries on workers, and the runs that wait for one."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import Instant
from engine.core.version import LEVEL
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.model.adoption import Adoption
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.state.broadcast import pinned_worker
from engine.state.levels import rules_at
from engine.state.machines import adoption_of, runs_after_outage
from engine.state.view.position import BaseView
from engine.state.worker_registry import Worker
from engine.state.workers import (
    UnservedRuns,
    fair_share,
    matching_queues,
    next_run_for_worker,
    silent_workers_to_handle,
    unserved_runs,
)


class WorkerView(BaseView):
    def workers(self) -> list[Worker]:
        """Return all workers, sorted by name."""
        with self._lock:
            workers = self._state.workers.known
            return [workers[name] for name in sorted(workers)]

    def stopped_workers(self) -> list[Worker]:
        """Return the workers that stopped cleanly, and whose names have not been released."""
        with self._lock:
            return list(self._state.workers.stopped.values())

    @property
    def has_workers(self) -> bool:
        """Whether any worker is registered. This is fast, as it is read for every log entry."""
        return bool(self._state.workers.known)

    def worker(self, name: str) -> Worker | None:
        """Return the worker with this name, or None."""
        return self._state.workers.known.get(name)

    def adoptions(self) -> list[Adoption]:
        """Return the machines whose crontabs are watched."""
        with self._lock:
            return list(self._state.adoptions.values())

    def adoption(self, host: str) -> Adoption | None:
        """Return the adopted machine with this label `host`, or None."""
        return self._state.adoptions.get(host)

    def released_adoption(self, host: str) -> Adoption | None:
        """Return a machine as it was when it was given back to cron, or None."""
        return self._state.released_adoptions.get(host)

    def runs_after_outage(self, job: Job) -> bool:
        """Return whether a job is a followed line, which is missed only if its machine was down."""
        return runs_after_outage(self._state, job)

    def adoption_of(self, job: Job) -> Adoption | None:
        """Return the adopted machine whose crontabs have a job's line, or None."""
        return adoption_of(self._state, job)

    def can_take_over(self, worker: Worker, job: Job) -> bool:
        """Return whether a worker is a reason to take a job's run from an unresponsive one."""
        return worker.can_take_over(job.spec, rules_at(LEVEL))

    def is_bound_to_worker(self, execution: Execution) -> bool:
        """Return whether a run is pinned to one worker, and holds no semaphore to pass on."""
        with self._lock:
            state = self._state
            if execution.part is None or not pinned_worker(state, execution):
                return False
            runs = execution, state.executions[execution.part.run]
            return not any(state.job_of(run).spec.semaphores for run in runs)

    def silent_workers(self, at: Instant, leased: Iterable[Execution]) -> list[str]:
        """Return the unresponsive workers that must now be marked lost, lose runs or be removed.

        `leased` has all runs with a lease, so that the other open runs need not be scanned.
        """
        if not self._state.workers.known:
            return []
        with self._lock:
            return silent_workers_to_handle(self._state, at, leased)

    def has_work(self, worker: Worker, namespaces: NamespaceSet, *, is_full: bool = False) -> bool:
        """Return whether a run in these namespaces is waiting that this worker could run."""
        if not self._state.workers.waiting:
            return False
        with self._lock:
            lines = matching_queues(self._state, worker.all_labels)
            run = next_run_for_worker(self._state, worker, lines, namespaces, is_full=is_full)
            return run is not None

    def fair_share(self, worker: Worker, at: Instant) -> int | None:
        """Return how many waiting runs a worker should take, or None if it need not leave any."""
        with self._lock:
            return fair_share(self._state, worker, at)

    def missed_workers(
        self, at: Instant, namespaces: NamespaceSet = EVERYWHERE
    ) -> list[UnservedRuns]:
        """Return the groups of runs in these namespaces that no available worker can run."""
        if not self._state.workers.waiting:
            return []
        with self._lock:
            return list(unserved_runs(self._state, at, namespaces))
