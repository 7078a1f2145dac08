"""Read-only queries on the current state, which are safe to call from any thread.

The tick thread modifies the state under `lock`. Each query holds the lock only for its own
duration, and returns frozen values or copies. The queries are defined in one module per subject,
and `View` inherits them all.
"""

from __future__ import annotations

from contextlib import AbstractContextManager

from engine.federation.job_locator import JobLocator
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import RunPolicies
from engine.state.replicated import ReplicationView
from engine.state.state import State
from engine.state.view.events import EventView
from engine.state.view.health import HealthView
from engine.state.view.resources import ResourceView
from engine.state.view.run_values import RunValueView
from engine.state.view.security import SecurityView
from engine.state.view.workers import WorkerView
from engine.state.view.working_folders import WorkingFolderView


class View(
    HealthView, ResourceView, EventView, WorkerView, SecurityView, RunValueView, WorkingFolderView
):
    """A read-only view of this node's current state. It shares `lock` with the writer.

    Looking up one key, or copying a map's values, is atomic without the lock. Frequent queries rely
    on that, because a writer with a large backlog rarely releases the lock.
    """

    def __init__(self, state: State, lock: AbstractContextManager[object]):
        self._state = state
        self._lock = lock
        self._sorted = {}
        self._self_deleting_jobs = None
        self._job_changes = 0
        self._changes = 0
        self._resource_changes = 0
        self._closures = {}
        self._sensitive_paths = {}
        self._job_ciphertexts = -1, []
        self.cipher = None
        self._suspensions = -1, {}
        book = PolicyCache(self.resources, lambda: self.resource_changes)
        self._policies = RunPolicies(book, suspensions=self.suspensions, find_job=self.job)
        self.replicated = ReplicationView(lambda: self._state, lock, self.opened)
        self.locator = JobLocator(
            self.resources,
            lambda: self.resource_changes,
            lambda: self.register.value,
            self.replicated,
        )
        """Determines the regions in which each job runs."""

    def replace_state(self, state: State) -> None:
        """Switch to the state from a newly installed snapshot."""
        with self._lock:
            self._state = state
            self.record_change(jobs=True, resources=True)

    def record_change(self, *, jobs: bool, resources: bool) -> None:
        """Record that a log entry changed the state, and whether jobs or resources changed.

        Only the writer calls this.
        """
        self._changes += 1
        self._resource_changes += resources
        if jobs:
            self._sorted = {}
            self._self_deleting_jobs = None
            self._sensitive_paths = {}
            self._job_changes += 1
