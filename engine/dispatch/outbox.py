"""Batches attempt results and proposes them to the Raft log, retrying until committed."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from itertools import chain

import msgspec
import structlog
from msgspec import UNSET, structs

from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId
from engine.core.waiting import wait_for_event
from engine.model.runs.attempt_trace import interrupted_trace_json
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.raft.batches import RejectedItem, propose_batch
from engine.raft.store import Store
from engine.state.messages import Rejected
from engine.state.messages.executions import RecordExecutions

log = structlog.get_logger(__name__)

BATCH_MAX = 1_000
BATCH_BYTES_MAX = 4 << 20
"""Maximum batch size, well below the size at which a whole log entry is rejected."""

BATCH_DELAY_S = 0.02
"""How long results are collected into a batch, unless something is waiting for one."""
BUSY_BATCH_DELAY_S = 0.4
"""The longer batching delay that applies while attempts are waiting to be sent.

Sending takes priority, and one entry with many results is cheaper for every node.
"""

RETRY_S = 0.2


class Batches:
    """A queue of attempt results, split into batches that each fit in one log entry."""

    def __init__(self) -> None:
        self._batches: deque[list[AttemptResult]] = deque()
        self._bytes_left = 0
        """The number of bytes that can still be added to the last batch."""
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[AttemptResult]:
        return chain.from_iterable(self._batches)

    def add(self, results: list[AttemptResult], size: int) -> None:
        """Queue results whose total encoded size is at most `size` bytes."""
        if self._fits(len(results), size):
            self._append(results, size)
        else:
            for result in results:
                self._append([result], encoded_size_max(result))

    def pop(self) -> list[AttemptResult]:
        """Remove and return the oldest batch of results, or an empty list if there is none."""
        batch = self._batches.popleft() if self._batches else []
        self._count -= len(batch)
        return batch

    def _fits(self, count: int, size: int) -> bool:
        return (
            bool(self._batches)
            and len(self._batches[-1]) + count <= BATCH_MAX
            and size <= self._bytes_left
        )

    def _append(self, results: list[AttemptResult], size: int) -> None:
        if not self._fits(len(results), size):
            self._batches.append([])
            self._bytes_left = BATCH_BYTES_MAX
        self._batches[-1].extend(results)
        self._bytes_left -= size
        self._count += len(results)


def encoded_size_max(result: AttemptResult) -> int:
    """Return an upper bound on a result's encoded size. JSON uses up to 6 bytes a character."""
    texts = len(result.response) + len(result.trace) + len(result.error)
    if result.report is not UNSET:
        texts += len(msgspec.json.encode(result.report))
    if result.folder is not UNSET:
        texts += len(msgspec.json.encode(result.folder))
    return 6 * (texts if result.output is UNSET else texts + len(result.output)) + 256


class Outbox:
    """Records attempt results in the Raft log as `RecordExecutions` commands.

    A result is retained until the state machine has seen it, even if this node is no longer the
    leader, because it is a fact. A result for an attempt that was declared lost in the meantime is
    rejected as too late.
    """

    def __init__(self, node: str, store: Store):
        self._node = node
        self._store = store
        self._arrivals: deque[tuple[list[AttemptResult], int]] = deque()
        """Results handed over by the dispatch thread, with their maximum encoded size."""
        self._is_wakeup_pending = False
        self._batches = Batches()
        self._arrived = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._flushing: list[AttemptResult] = []
        self._is_awaited = False

    @property
    def size(self) -> int:
        """The number of results that are not yet in the Raft log."""
        arriving = sum(len(results) for results, _ in tuple(self._arrivals))
        return len(self._batches) + arriving + len(self._flushing)

    def attempts(self) -> set[tuple[ExecutionId, int]]:
        """Return the attempts whose results are not yet in the Raft log."""
        self._batch_arrivals()
        pending = (*self._batches, *self._flushing)
        return {(result.execution_id, result.attempt) for result in pending}

    def put(self, results: list[AttemptResult]) -> None:
        """Queue results from the dispatch thread without blocking."""
        if results and self._loop is not None:
            # Measure them here, while they are still in this CPU's cache.
            self._arrivals.append((results, sum(map(encoded_size_max, results))))
            if not self._is_wakeup_pending:  # otherwise a wakeup is already pending
                self._is_wakeup_pending = True
                self._loop.call_soon_threadsafe(self._wake)

    def put_held(self, notice: AttemptResult) -> None:
        """Record that a chaos experiment is delaying an attempt."""
        self.put([notice])

    def put_lost(self, runs: Iterable[Execution]) -> None:
        """Record that this node will never have results for these runs' attempts."""
        self.put([self._lost(run, f"the dispatcher on {self._node} was lost") for run in runs])

    def put_unsent(self, runs: Iterable[Execution]) -> None:
        """Return attempts that were never sent to the next leader."""
        error = f"not sent, because {self._node} was no longer the leader"
        # A request with a lease only polls, tracks or stops work that was sent before.
        lost = (self._lost(run, error) for run in runs if run.lease is None)
        self.put([structs.replace(result, reached=False, is_unsent=True) for result in lost])

    def _lost(self, run: Execution, error: str) -> AttemptResult:
        finished_us = max(self._store.now_us(), run.attempt_started_us)
        return AttemptResult(
            execution_id=run.id,
            attempt=run.attempt,
            outcome=AttemptOutcome.LOST,
            started_us=run.attempt_started_us,
            finished_us=finished_us,
            error=error,
            trace=interrupted_trace_json(run, finished_us, error),
        )

    def _wake(self) -> None:
        self._idle.clear()
        self._arrived.set()

    def _batch_arrivals(self) -> None:
        # reset first, so that results arriving from now on trigger a wakeup
        self._is_wakeup_pending = False
        is_awaited = self._store.view.is_awaited
        while self._arrivals:
            results, size = self._arrivals.popleft()
            self._batches.add(results, size)
            self._is_awaited |= any(is_awaited(result.execution_id) for result in results)

    async def run(
        self, is_busy: Callable[[], bool], is_sending: Callable[[], bool] = lambda: False
    ) -> None:
        """Propose results as they arrive, until cancelled.

        Args:
            is_busy: returns whether attempts are waiting to be sent, or are about to be.
            is_sending: returns whether they wait only for the CPU. Otherwise a full batch is not
                delayed, so that a queue at a slow target does not limit the rate of results.
        """
        self._loop = asyncio.get_running_loop()
        if self._flushing:  # this task failed while it proposed them; the log ignores repeats
            self._arrivals.appendleft((self._flushing, sum(map(encoded_size_max, self._flushing))))
            self._flushing = []
            self._wake()
        while True:
            await self._arrived.wait()
            self._batch_arrivals()
            for _ in range(round(BUSY_BATCH_DELAY_S / BATCH_DELAY_S)):
                if self._is_awaited:
                    break
                await asyncio.sleep(BATCH_DELAY_S)
                self._batch_arrivals()
                is_full = len(self._batches) >= BATCH_MAX
                if not (is_sending() if is_full else is_busy()):
                    break
            self._is_awaited = False
            self._flushing = batch = self._batches.pop()
            if not self._batches and not self._arrivals:
                self._arrived.clear()
            # The batch is empty if the results that woke this loop were taken earlier.
            if batch and (rejected := await self._propose(batch)):
                await self._propose([_as_failure(result, error) for result, error in rejected])
            self._flushing = []
            if not self.size:
                self._idle.set()

    async def drain(self, timeout_s: float) -> None:
        """Wait up to `timeout_s` seconds for all queued results to reach the Raft log."""
        await asyncio.sleep(0)  # a result that was just queued has yet to clear the event
        if not await wait_for_event(self._idle, timeout_s):
            log.warning(
                "results were not recorded in time; their attempts will be retried", count=self.size
            )

    async def _propose(self, batch: list[AttemptResult]) -> list[RejectedItem]:
        command = RecordExecutions(results=tuple(batch))
        while True:
            try:
                response, rejected = await propose_batch(self._store, command, actor=self._node)
            except ChronosError as error:
                log.warning("failed to record results, will retry", error=str(error))
                await asyncio.sleep(RETRY_S)
            else:
                if isinstance(response, Rejected):
                    log.error("results refused", count=len(batch), reason=response.message)
                return rejected


def _as_failure(result: AttemptResult, error: Exception) -> AttemptResult:
    """Return a failure to record in place of a result that the Raft log rejected.

    The attempt is not retried, because its target may have done the work.
    """
    report_item_failure("run", result.execution_id, error)
    return AttemptResult(
        execution_id=result.execution_id,
        attempt=result.attempt,
        outcome=AttemptOutcome.FAILED,
        started_us=result.started_us,
        finished_us=result.finished_us,
        error=f"the attempt's result could not be recorded: {describe_error(error)}",
        retry_after_us=None,
    )
