"""Finds running attempts that no component on the leader tracks, and marks them as lost.

An attempt is leased to the dispatcher of the leader that started it. When leadership moves, the
epoch ends the lease; the watchdog ends it on a node that stays leader. It catches attempts dropped
by a bug in Chronos or in a protocol, so that no run stays "running" and blocks a job whose
concurrency policy is `forbid`.
"""

from __future__ import annotations

import structlog

from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId
from engine.core.waiting import wait_for_next_poll
from engine.dispatch.outbox import Outbox
from engine.dispatch.result_buffer import AttemptKey
from engine.dispatch.worker import Worker
from engine.model.runs.execution import Status
from engine.raft.batches import propose_batch
from engine.raft.store import Store, accepted
from engine.state.messages.executions import LoseAttempts, LostAttempt

log = structlog.get_logger(__name__)

CHECK_INTERVAL_S = 5.0
"""Seconds between checks for orphaned attempts. A handover between components takes less."""

BATCH_MAX = 1000
RUNS_PER_CHECK = 10_000
"""The most open runs that one check examines. A larger backlog is spread over several checks."""


class Watchdog:
    """Leader task that periodically checks for orphaned attempts.

    Args:
        node: this node's id, which is the actor of its proposals.
    """

    def __init__(self, node: str, store: Store, worker: Worker, outbox: Outbox):
        self._node = node
        self._store = store
        self._worker = worker
        self._outbox = outbox
        self._suspects: set[AttemptKey] = set()
        self._unchecked: list[ExecutionId] = []
        """The runs that the current pass over all open runs has yet to examine."""
        self._last_iterations = 0

    async def run(self, epoch: int) -> None:
        """Check for orphaned attempts periodically as the leader of `epoch`, until cancelled."""
        self._suspects.clear()
        self._unchecked.clear()
        while True:
            await wait_for_next_poll(CHECK_INTERVAL_S)
            await self.check_attempts(epoch)

    async def check_attempts(self, epoch: int) -> None:
        """Mark attempts as lost if they were orphaned at both the previous check and this one.

        The check is skipped if the dispatch thread has made no progress, because it may hold any
        attempt. If it never makes progress again, this node exits.
        """
        turns, self._last_iterations = self._last_iterations, self._worker.iterations
        if turns == self._last_iterations:
            return
        unheld = self._orphaned_attempts(epoch)
        lost = sorted(unheld & self._suspects)
        self._suspects = unheld
        if not lost:
            return
        command = LoseAttempts(
            epoch=epoch, attempts=tuple(LostAttempt(*attempt) for attempt in lost[:BATCH_MAX])
        )
        log.error("marking orphaned attempts as lost", count=len(lost), first=lost[0])
        try:
            response, rejected = await propose_batch(self._store, command, actor=self._node)
        except ChronosError as error:
            log.warning("no response when marking attempts as lost; will retry", error=str(error))
        else:
            for attempt, cause in rejected:
                report_item_failure("run", attempt.execution_id, cause)
            if not accepted(response):
                log.warning("marking attempts as lost was refused", answer=response)

    def _orphaned_attempts(self, epoch: int) -> set[AttemptKey]:
        """Return the orphaned attempts among the suspects and the next open runs."""
        view = self._store.view
        if not self._unchecked:
            self._unchecked = [run.id for run in view.open_executions()]
        run_ids = self._unchecked[-RUNS_PER_CHECK:] + [run_id for run_id, _ in self._suspects]
        del self._unchecked[-RUNS_PER_CHECK:]
        running = {
            (run.id, run.attempt)
            for run in map(view.execution, run_ids)
            if run is not None and run.status is Status.RUNNING and run.epoch == epoch
        }
        unheld = {attempt for attempt in running if not self._worker.holds(attempt)}
        return unheld - self._outbox.attempts() if unheld else unheld
