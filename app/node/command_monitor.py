"""Keeps the commands that run on this node consistent with the Raft log.

A command may run while this node leads the epoch that started it. After a change of leader it
continues as long as the node renews its lease in the log. A node that can do neither lets the lease
expire, which terminates the command before the cluster starts another attempt.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Final

import structlog

from engine.core.errors import ChronosError
from engine.dispatch.commands.leases import CommandLease, CommandLeases
from engine.dispatch.outbox import BATCH_MAX, Outbox
from engine.dispatch.result_buffer import AttemptKey
from engine.dispatch.worker import Worker
from engine.model.runs.attempt_trace import interrupted_trace_json
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Lease, Status
from engine.raft.store import Store, accepted
from engine.state.command_leases import TAKEOVER_US, is_node_command, takeover_us
from engine.state.messages import Committed
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.workers import AttemptLeased

log = structlog.get_logger(__name__)

POLL_S: Final = 0.2
RENEW_S: Final = 2.0
KILL_WAIT_S: Final = 2.0
"""How long a stopping node waits for a command after its grace period."""


class CommandMonitor:
    """Renews and revokes the leases of this node's commands, and drains them before it stops.

    Args:
        node: this node's id.
        leading_epoch: returns the epoch that this node is certain to lead right now, or 0.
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
    ):
        self._node = node
        self._store = store
        self._leases = leases
        self._worker = worker
        self._outbox = outbox
        self._leading_epoch = leading_epoch
        self._leased: dict[AttemptKey, None] = {}
        """The attempts that the Raft log leases to this node, whether or not their commands run."""
        self._missing: set[AttemptKey] = set()

    @property
    def running(self) -> int:
        """The number of commands running on this node."""
        return len(self._leases.current())

    def on_committed(self, committed: Committed) -> None:
        """Record the attempts that a log entry leases to this node. Runs in the tick thread."""
        if AttemptLeased not in committed.event_types:
            return
        for event in committed.events:
            if type(event) is AttemptLeased and event.execution.node == self._node:
                self._leased[event.execution.id, event.execution.attempt] = None

    async def run(self) -> None:
        """Periodically renew or revoke the leases of this node's commands, until cancelled."""
        while True:
            await asyncio.sleep(POLL_S)
            now, epoch = time.monotonic(), self._leading_epoch()
            for lease, execution in self._active_commands():
                if epoch and execution.epoch == epoch:
                    lease.renew(now)
            if self._leased:
                self._report_missing()

    async def renew_in_log(self) -> None:
        """Renew the leases of commands still running after a leader change, until cancelled."""
        while True:
            await asyncio.sleep(RENEW_S)
            now, epoch = time.monotonic(), self._leading_epoch()
            due = [(lease, run) for lease, run in self._active_commands() if run.epoch != epoch]
            for start in range(0, len(due), BATCH_MAX):
                await self._renew(due[start : start + BATCH_MAX], now)

    async def terminate_all(self) -> None:
        """Terminate all commands because the node is stopping, and wait for them to end."""
        leases = self._leases.current().values()
        for lease in leases:
            lease.revoke(f"terminated because the node {self._node} stopped")
        wait_s = max((lease.grace_s for lease in leases), default=0) + KILL_WAIT_S
        for _ in range(round(wait_s / POLL_S)):
            if not self.running:
                return
            await asyncio.sleep(POLL_S)

    def _active_commands(self) -> list[tuple[CommandLease, Execution]]:
        """Return the commands whose attempts are still running, and terminate the others."""
        active = []
        for attempt, lease in self._leases.current().items():
            execution = self._running_execution(attempt)
            if execution is None or execution.stop_reason:
                lease.revoke("terminated because its attempt was stopped")
            else:
                active.append((lease, execution))
        return active

    def _running_execution(self, attempt: AttemptKey) -> Execution | None:
        execution = self._store.view.execution(attempt[0])
        is_running = execution is not None and execution.status is Status.RUNNING
        return execution if execution and is_running and execution.attempt == attempt[1] else None

    def _takeover_us(self, execution: Execution) -> int:
        job = self._store.view.sent_by(execution)
        return takeover_us(job) if job else TAKEOVER_US

    async def _renew(self, due: list[tuple[CommandLease, Execution]], now: float) -> None:
        renewals = tuple(
            AttemptResult(
                execution_id=execution.id,
                attempt=execution.attempt,
                outcome=AttemptOutcome.SUCCESS,
                started_us=execution.attempt_started_us,
                finished_us=execution.attempt_started_us,
                lease=Lease(silence_us=self._takeover_us(execution)),
            )
            for _, execution in due
        )
        try:
            response = await self._store.propose(
                RecordExecutions(results=renewals), actor=self._node
            )
        except ChronosError as error:
            log.warning("leases of commands could not be renewed", error=str(error))
            return
        if accepted(response):
            for lease, execution in due:
                if self._running_execution((execution.id, execution.attempt)) is not None:
                    lease.renew(now)

    def _report_missing(self) -> None:
        """Report leased attempts with no command here as lost, before their leases expire.

        An attempt must be missing twice, as it is briefly in no queue while it is passed on.
        """
        commands, reported = self._leases.current(), self._outbox.attempts()
        suspects, self._missing = self._missing, set()
        for attempt in self._leased.copy():
            execution = self._running_execution(attempt)
            job = self._store.view.sent_by(execution) if execution else None
            if execution is None or job is None or not is_node_command(execution, job):
                del self._leased[attempt]
            elif attempt in commands or attempt in reported:
                continue
            elif self._worker.holds(attempt):
                if execution.stop_reason:  # it is still queued
                    self._worker.cancel(execution.id)
            elif attempt in suspects:
                self._outbox.put([self._lost(execution)])
            else:
                self._missing.add(attempt)

    def _lost(self, execution: Execution) -> AttemptResult:
        finished_us = max(self._store.now_us(), execution.attempt_started_us)
        error = f"the dispatcher on {self._node} was lost"
        return AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=AttemptOutcome.LOST,
            started_us=execution.attempt_started_us,
            finished_us=finished_us,
            error=error,
            trace=interrupted_trace_json(execution, finished_us, error),
        )
