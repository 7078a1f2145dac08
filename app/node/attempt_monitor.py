"""Keeps the attempts that run on this node consistent with the Raft log.

An attempt may run while this node leads the epoch that started it. After a change of leader it
continues as long as the node renews its lease in the log. A node that can do neither lets the lease
expire, which terminates a command before the cluster starts another attempt.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from typing import Final

import structlog
from msgspec import UNSET

from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.outbox import BATCH_MAX, Outbox
from engine.dispatch.result_buffer import AttemptKey
from engine.dispatch.worker import Worker
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Lease,
    Status,
)
from engine.raft.store import Store, accepted
from engine.state.messages import Committed
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.workers import AttemptLeased
from engine.state.node_leases import NODE_LEASE_US, TAKEOVER_US, is_command, is_on_node, takeover_us

log = structlog.get_logger(__name__)

POLL_S: Final = 0.2
RENEW_S: Final = 2.0
KILL_WAIT_S: Final = 2.0
"""How long a stopping node waits for a command after its grace period."""


def has_fresh_lease(store: Store, attempt: AttemptKey) -> bool:
    """Return whether the cluster has recently confirmed that a former leader has an attempt."""
    run = _running_execution(store, attempt)
    return bool(run and run.lease and store.now_us() - run.lease.heard_us < NODE_LEASE_US)


def _running_execution(store: Store, attempt: AttemptKey) -> Execution | None:
    run = store.view.execution(attempt[0])
    return run if run and run.status is Status.RUNNING and run.attempt == attempt[1] else None


class AttemptMonitor:
    """Renews the leases of this node's attempts, and stops the attempts that were cancelled.

    Args:
        node: this node's id.
        leading_epoch: returns the epoch that this node is certain to lead right now, or 0.
        stop_sessions: stops the SQL statements and SSH commands of these runs.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        leases: CommandLeases,
        worker: Worker,
        outbox: Outbox,
        *,
        leading_epoch: Callable[[], int],
        stop_sessions: Callable[[Sequence[Execution]], None],
    ):
        self._node = node
        self._store = store
        self._leases = leases
        self._worker = worker
        self._outbox = outbox
        self._leading_epoch = leading_epoch
        self._stop_sessions = stop_sessions
        self._leased: dict[AttemptKey, None] = {}
        """The attempts that the Raft log leases to this node, whether or not they still run."""
        self._missing: set[AttemptKey] = set()

    @property
    def commands(self) -> int:
        """The number of commands running on this node."""
        return len(self._leases.current())

    @property
    def is_awaited(self) -> bool:
        """Whether a command is running, or the cluster is waiting for a result of this node."""
        return bool(self.commands) or any(
            has_fresh_lease(self._store, attempt) for attempt in self._leased_runs()
        )

    def on_committed(self, committed: Committed) -> None:
        """Record the attempts that a log entry leases to this node. Runs in the tick thread."""
        if AttemptLeased not in committed.event_types:
            return
        for event in committed.events:
            if type(event) is AttemptLeased and event.execution.node == self._node:
                self._leased[event.execution.id, event.execution.attempt] = None

    def on_restore(self) -> None:
        """Record the attempts whose leases a snapshot may have skipped. Runs in the tick thread."""
        for run in self._store.view.open_executions():
            if run.node == self._node and self._worker.holds((run.id, run.attempt)):
                self._leased[run.id, run.attempt] = None

    async def run(self, *, runs_commands: bool) -> None:
        """Periodically compare this node's attempts with the Raft log, until cancelled."""
        while True:
            await wait_for_next_poll(POLL_S if runs_commands or self._leased else RENEW_S)
            now, epoch = time.monotonic(), self._leading_epoch()
            for attempt, lease in self._leases.current().items():
                run = _running_execution(self._store, attempt)
                if run is None or run.stop_reason:
                    lease.revoke("terminated because its attempt was stopped", is_cancelled=True)
                elif epoch and run.epoch == epoch:
                    lease.renew(now)
            if self._leased:
                self._check_leased()

    async def renew_in_log(self) -> None:
        """Renew the leases of attempts still running after a leader change, until cancelled."""
        while True:
            await asyncio.sleep(RENEW_S)
            now, epoch = time.monotonic(), self._leading_epoch()
            runs = self._leased_runs()
            for attempt in self._leases.current():  # a command cannot wait for the next leader
                if (run := _running_execution(self._store, attempt)) and run.epoch != epoch:
                    runs[attempt] = run
            # A command that is being terminated has a fixed deadline instead.
            due = [run for run in runs.values() if not (run.lease and run.lease.until_us)]
            for start in range(0, len(due), BATCH_MAX):
                await self._renew(due[start : start + BATCH_MAX], now)

    def report_aborted(self) -> None:
        """Report what the stopped dispatcher has aborted, so that no lease has to expire."""
        others = self._outbox.attempts() | self._leases.current().keys()
        self._outbox.put_lost(run for key, run in self._leased_runs().items() if key not in others)

    async def terminate_all(self) -> None:
        """Terminate all commands because the node is stopping, and wait for them to end."""
        leases = self._leases.current().values()
        for lease in leases:
            lease.revoke(f"terminated because the node {self._node} stopped")
        wait_s = max((lease.grace_s for lease in leases), default=0) + KILL_WAIT_S
        for _ in range(round(wait_s / POLL_S)):
            if not self.commands:
                return
            await asyncio.sleep(POLL_S)

    def _leased_runs(self) -> dict[AttemptKey, Execution]:
        """Return the attempts that are still leased to this node, and forget the others."""
        runs = {}
        for attempt in self._leased.copy():
            run = _running_execution(self._store, attempt)
            job = self._store.view.sent_by(run) if run else None
            if run and job and is_on_node(run, job):
                runs[attempt] = run
            elif run is None or run.epoch == EXTERNAL_EPOCH:  # otherwise it may yet be leased
                del self._leased[attempt]
        return runs

    def _takeover_us(self, execution: Execution) -> int:
        job = self._store.view.sent_by(execution)
        return takeover_us(job) if job else TAKEOVER_US

    async def _renew(self, due: list[Execution], now: float) -> None:
        renewals = tuple(
            AttemptResult(
                execution_id=execution.id,
                attempt=execution.attempt,
                outcome=AttemptOutcome.SUCCESS,
                started_us=execution.attempt_started_us,
                finished_us=execution.attempt_started_us,
                lease=Lease(
                    silence_us=self._takeover_us(execution),
                    on_node=execution.lease.on_node if execution.lease else UNSET,
                ),
            )
            for execution in due
        )
        try:
            response = await self._store.propose(
                RecordExecutions(results=renewals), actor=self._node
            )
        except ChronosError as error:
            log.warning("leases of attempts could not be renewed", error=str(error))
            return
        commands = self._leases.current() if accepted(response) else {}
        for attempt in commands.keys() & {(run.id, run.attempt) for run in due}:
            if _running_execution(self._store, attempt):
                commands[attempt].renew(now)

    def _check_leased(self) -> None:
        """Stop cancelled attempts, and report missing ones as lost before their leases expire.

        An attempt must be missing twice, as it is briefly in no queue while it is passed on.
        """
        commands, reported = self._leases.current(), self._outbox.attempts()
        suspects, self._missing = self._missing, set()
        for attempt, run in self._leased_runs().items():
            if attempt in commands or attempt in reported:
                continue
            if not self._worker.holds(attempt):
                self._missing.add(attempt)
                if attempt in suspects:
                    self._outbox.put_lost([run])
            elif run.stop_reason and (job := self._store.view.sent_by(run)):
                if job.spec.has_session_work:
                    self._stop_sessions([run])
                elif is_command(job):  # it is still queued
                    self._worker.cancel(run.id)
