"""Queries on the working folders of jobs."""

from __future__ import annotations

from collections.abc import Collection

from engine.core.ids import ExecutionId, JobId
from engine.model.runs.execution import Execution
from engine.model.runs.working_folder import Commits
from engine.model.workflows.workflow import graph_of, workflow_id
from engine.state.rules.working_folders import owner_of
from engine.state.view.position import BaseView
from engine.state.working_folders import DELETED_JOB_US


class WorkingFolderView(BaseView):
    @property
    def has_working_folders(self) -> bool:
        return bool(self._state.folders)

    def folder_commits(self, job_id: JobId) -> Commits:
        """Return the state of a job's working folder after its latest success."""
        folder = self._state.folders.get(job_id)
        return folder.commits if folder else ()

    def deleted_jobs_with_folders(self) -> dict[str, JobId]:
        """Return the restorable jobs that have a working folder, by `namespace/name`."""
        with self._lock:
            state = self._state
            return {
                f"{kept.spec.namespace}/{kept.spec.name}": job_id
                for job_id in state.folders
                if (kept := state.deleted_jobs.get(job_id)) and state.folders[job_id].commits
            }

    def commits_for(self, execution: Execution) -> Commits:
        """Return what the working folder of a running attempt starts with."""
        with self._lock:
            state, (run_id, step) = self._state, owner_of(execution)
            if (folder := state.folders.get(workflow_id(execution.job_id))) is None:
                return ()
            run, workflow_run = folder.open.get(run_id), state.executions.get(run_id)
            if run is None or workflow_run is None:
                return folder.commits
            if not step:
                return run.base
            graph = graph_of(state.dispatched_version(workflow_run))
            return run.commits_before(graph, step, execution.attempt_started_us)

    def failed_run_commits(
        self, job_id: JobId, run_id: ExecutionId, *, with_failures: bool
    ) -> Commits | None:
        """Return the changes of a failed run on top of its base, or None if they are not retained.

        The base is left out if another run has changed the folder since.
        """
        with self._lock:
            folder = self._state.folders.get(job_id)
            if folder is None or (run := folder.failed.get(run_id)) is None:
                return None
            commits = run.base if run.version == folder.version else ()
            commits += (tuple(layer.changes.layer for layer in run.successes()),)
            if with_failures:
                # Each is a commit of its own, so that one cannot contest the files of another.
                last = {layer.run: layer for layers in run.layers.values() for layer in layers}
                failures = (layer for layer in last.values() if not layer.is_success)
                commits += tuple((layer.changes.layer,) for layer in failures)
            return commits

    def steps_with_outdated_folder(
        self, job_id: JobId, run_id: ExecutionId, *, will_change: bool
    ) -> Collection[str]:
        """Return the steps of an ended run whose changes to the folder no longer apply."""
        with self._lock:
            if (folder := self._state.folders.get(job_id)) is None:
                return ()
            return [*folder.writers] if will_change else folder.outdated_steps(run_id)

    def builds_on_success(self, job_id: JobId, run_id: ExecutionId) -> bool:
        """Return whether a failed run has reused steps whose changes the folder already has."""
        with self._lock:
            folder = self._state.folders.get(job_id)
            return bool(folder and (run := folder.failed.get(run_id)) and run.builds_on_success)

    def steps_with_unkept_files(self, job_id: JobId, run_id: ExecutionId) -> list[str]:
        """Return the successful steps of a failed run whose changes only a resume would keep."""
        with self._lock:
            folder = self._state.folders.get(job_id)
            if folder is None or (run := folder.failed.get(run_id)) is None:
                return []
            return [
                step
                for step in run.layers
                if step and any(layer.changes.fingerprints for layer in run.successes([step]))
            ]

    def failed_runs_within(self, job_id: JobId, enclosing: ExecutionId) -> list[ExecutionId]:
        """Return a job's runs that failed as a part of a workflow run, and have left changes."""
        with self._lock:
            folder = self._state.folders.get(job_id)
            failed = folder.failed.items() if folder else ()
            return [run_id for run_id, run in failed if enclosing in run.enclosing]

    def retained_layers(self) -> dict[JobId, set[str]]:
        """Return the hashes of the layers that each job's working folder needs."""
        with self._lock:
            state = self._state
            before_us = state.expiry_cutoff(DELETED_JOB_US)
            return {
                job_id: folder.layers()
                for job_id, folder in state.folders.items()
                if job_id in state.jobs or folder.deleted_us >= before_us
            }
