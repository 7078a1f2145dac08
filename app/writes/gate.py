"""The write service: the one path by which a request becomes a command in the Raft log.

Documents are parsed, policies are evaluated and fire times are computed here, and a rejection by
the state machine is raised as `Refused`. The proposer checks permissions.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import Any

from app.node.keyring import Keyring
from app.writes.executions import Executions, FindContexts, FindExecution, FindWork
from app.writes.fire_times import FireTimes
from app.writes.jobs import CheckJobs, FillTemplate, Jobs, StoreCode, refuse_code, refuse_template
from app.writes.namesakes import FindHistory, FindVersion
from app.writes.policies import Policies
from app.writes.proposer import OnForbidden, Proposer
from app.writes.resources import CheckHolds, Confirm, ConfirmDeletion, Resources, confirm_nothing
from app.writes.versions import Versions
from engine.core.clock import Clock
from engine.core.ids import ExecutionId, Instant
from engine.history.queries.resource_versions import ResourceHistory
from engine.model.jobs.defaults import Defaults
from engine.raft.store import Store

FindTaken = Callable[[Collection[int]], dict[int, ExecutionId]]
FindImported = Callable[[str, Sequence[str], int, float], tuple[int, dict[str, Instant]]]


class Gate:
    """Writes jobs, runs and resources, and holds the writers of other features.

    Args:
        store: the Raft log.
        clock: the cluster's time.
        find_version: finds an earlier version of a job in the history.
        find_execution: finds a finished run in the history.
        find_imported: finds the runs that have been imported already.
        keyring: encrypts secrets.
        defaults: the values for fields that a job's document leaves out.
        found_upto: waits for the history, and returns the last log index that it covers; 0 if that
            is unknown.
        find_contexts: finds the contexts of finished runs.
        find_work: finds the outcome of a job's work.
        find_taken: finds the events that triggers have accepted already.
        is_held: returns whether the node is on standby, where nothing may run.
        on_forbidden: called when a caller lacks a permission.
        check_jobs: validates jobs with plugins, which may be slow.
        confirm: checks documents that need more than the log, such as a plugin's module.
        confirm_deletion: refuses to delete a resource that has the only copy of some data.
        check_holds: finds the legal holds that match nothing.
        find_history: returns the earlier versions of a resource.
    """

    def __init__(
        self,
        store: Store,
        clock: Clock,
        *,
        find_version: FindVersion,
        find_execution: FindExecution,
        find_imported: FindImported,
        keyring: Keyring,
        defaults: Defaults | None = None,
        found_upto: Callable[[int], int] = lambda _: 0,
        find_contexts: FindContexts = lambda _: {},
        find_work: FindWork = lambda *_: None,
        find_taken: FindTaken = lambda _: {},
        is_held: Callable[[], bool] = lambda: False,
        on_forbidden: OnForbidden = lambda *_: None,
        check_jobs: CheckJobs = lambda _: None,
        fill_template: FillTemplate = refuse_template,
        store_code: StoreCode = refuse_code,
        confirm: Confirm = confirm_nothing,
        confirm_deletion: ConfirmDeletion = confirm_nothing,
        check_holds: CheckHolds = lambda *_: {},
        find_history: FindHistory = lambda _: ResourceHistory([], None),
    ):
        self.store = store
        self.clock = clock
        self.find_imported = find_imported
        self.find_taken = find_taken
        self.found_upto = found_upto
        self.view = view = store.view
        self.fires = FireTimes(store)
        self.proposer = proposer = Proposer(store, is_held, on_forbidden, keyring.ready)
        self.policies = policies = Policies(view, clock)
        self.jobs = Jobs(
            proposer,
            view,
            self.fires,
            policies,
            clock,
            defaults or Defaults(),
            check_jobs,
            fill_template,
            store_code,
        )
        self.versions = Versions(self.jobs, view, find_version, find_history)
        self.executions = Executions(
            proposer,
            view,
            find_execution,
            find_contexts,
            find_work,
            found_upto,
            policies,
            store.now_us,
        )
        self.resources = Resources(
            proposer,
            view,
            keyring,
            policies,
            confirm,
            confirm_deletion,
            check_holds,
            find_history,
            find_version,
        )
        self._writers: dict[Callable[[Gate], Any], Any] = {}

    def writer[W](self, kind: Callable[[Gate], W]) -> W:
        """Return the one instance of a feature's writer class, which is created on first use."""
        writer: W = self._writers.get(kind) or self._writers.setdefault(kind, kind(self))
        return writer
