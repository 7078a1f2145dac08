"""Results on their way into the log: gathered, proposed together, repeated until answered."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterator
from itertools import chain

import structlog
from msgspec import UNSET

from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.raft.batches import RejectedItem, propose_batch
from engine.raft.store import Store
from engine.state.messages import Rejected
from engine.state.messages.executions import RecordExecutions

log = structlog.get_logger(__name__)

BATCH_MAX = 1_000
BATCH_BYTES_MAX = 4 << 20
"""Well below what one log entry may hold; more would be refused as a whole."""

GATHER_S = 0.02
"""Not where something waits for one of them."""
BUSY_GATHER_S = 0.4
"""While attempts wait to be sent, so long: sending comes first, and an entry of many results costs
every node less."""

RETRY_S = 0.2


class Batches:
    """Results in the order in which they came, divided into what one entry may hold."""

    def __init__(self) -> None:
        self._batches: deque[list[AttemptResult]] = deque()
        self._room = 0
        """Bytes that the last batch may take yet."""
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[AttemptResult]:
        return chain.from_iterable(self._batches)

    def add(self, results: list[AttemptResult], size: int) -> None:
        """Take results that come to `size` bytes at most."""
        if self._fits(len(results), size):
            self._append(results, size)
        else:
            for result in results:
                self._append([result], bytes_max(result))

    def pop(self) -> list[AttemptResult]:
        """The first results that one entry may hold: all of them, up to a bound."""
        batch = self._batches.popleft() if self._batches else []
        self._count -= len(batch)
        return batch

    def _fits(self, count: int, size: int) -> bool:
        return (
            bool(self._batches)
            and len(self._batches[-1]) + count <= BATCH_MAX
            and size <= self._room
        )

    def _append(self, results: list[AttemptResult], size: int) -> None:
        if not self._fits(len(results), size):
            self._batches.append([])
            self._room = BATCH_BYTES_MAX
        self._batches[-1].extend(results)
        self._room -= size
        self._count += len(results)


def bytes_max(result: AttemptResult) -> int:
    """So long is a result in an entry at most: JSON makes up to six bytes of a character."""
    texts = len(result.response) + len(result.trace) + len(result.error)
    return 6 * (texts if result.output is UNSET else texts + len(result.output)) + 256


class Outbox:
    """Turns attempt results into `RecordExecutions`.

    A result is kept until the machine has seen it, on a node that no longer leads too: it is a
    fact, and one for an attempt that was declared lost meanwhile is answered as too late.
    """

    def __init__(self, node: str, store: Store):
        self._node = node
        self._store = store
        self._arriving: deque[tuple[list[AttemptResult], int]] = deque()
        """What the worker's thread handed over, and how many bytes it may come to."""
        self._is_called = False
        self._batches = Batches()
        self._arrived = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._flushing: list[AttemptResult] = []
        self._is_awaited = False

    @property
    def size(self) -> int:
        """Results that are not in the log yet."""
        arriving = sum(len(results) for results, _ in tuple(self._arriving))
        return len(self._batches) + arriving + len(self._flushing)

    def attempts(self) -> set[tuple[ExecutionId, int]]:
        """The attempts whose results are not in the log yet."""
        self._take()
        held = (*self._batches, *self._flushing)
        return {(result.execution_id, result.attempt) for result in held}

    def put(self, results: list[AttemptResult]) -> None:
        """Take results from the worker's thread; never blocks."""
        if self._loop is not None:
            # Counted here, where they were made a moment ago and are at hand.
            self._arriving.append((results, sum(map(bytes_max, results))))
            if not self._is_called:  # else they are taken together with those before
                self._is_called = True
                self._loop.call_soon_threadsafe(self._call)

    def put_held(self, notice: AttemptResult) -> None:
        """Record that an experiment holds an attempt. Older nodes would take it for a result."""
        if self._store.view.level() >= 4:
            self.put([notice])

    def _call(self) -> None:
        self._idle.clear()
        self._arrived.set()

    def _take(self) -> None:
        self._is_called = False  # before the look: what comes after it calls again
        is_awaited = self._store.view.is_awaited
        while self._arriving:
            results, size = self._arriving.popleft()
            self._batches.add(results, size)
            self._is_awaited |= any(is_awaited(result.execution_id) for result in results)

    async def run(self, is_busy: Callable[[], bool]) -> None:
        """Propose what arrives, until cancelled.

        Args:
            is_busy: whether attempts wait to be sent, or are about to.
        """
        self._loop = asyncio.get_running_loop()
        if self._flushing:  # this task failed while it proposed them; the log ignores repeats
            self._arriving.appendleft((self._flushing, sum(map(bytes_max, self._flushing))))
            self._flushing = []
            self._call()
        while True:
            await self._arrived.wait()
            self._take()
            for _ in range(round(BUSY_GATHER_S / GATHER_S)):
                if self._is_awaited:
                    break
                await asyncio.sleep(GATHER_S)
                self._take()
                if not is_busy():
                    break
            self._is_awaited = False
            self._flushing = batch = self._batches.pop()
            if not self._batches and not self._arriving:
                self._arrived.clear()
            # The batch is empty if the results that woke this loop were taken earlier.
            if batch and (rejected := await self._propose(batch)):
                await self._propose([_failed(result, error) for result, error in rejected])
            self._flushing = []
            if not self.size:
                self._idle.set()

    async def drain(self, timeout_s: float) -> None:
        """Wait until everything taken so far is in the log, `timeout_s` seconds at most."""
        try:
            async with asyncio.timeout(timeout_s):
                await self._idle.wait()
        except TimeoutError:
            log.warning("results left behind; their attempts will be tried again", count=self.size)

    async def _propose(self, batch: list[AttemptResult]) -> list[RejectedItem]:
        command = RecordExecutions(results=tuple(batch))
        while True:
            try:
                answer, rejected = await propose_batch(self._store, command, actor=self._node)
            except ChronosError as error:
                log.warning("results not answered, proposed again", error=str(error))
                await asyncio.sleep(RETRY_S)
            else:
                if isinstance(answer, Rejected):
                    log.error("results refused", count=len(batch), reason=answer.message)
                return rejected


def _failed(result: AttemptResult, error: Exception) -> AttemptResult:
    """A failure to record instead of a result that the log rejected.

    The attempt is not retried, because its target may have done the work.
    """
    report_item_failure("run", result.execution_id, error)
    return AttemptResult(
        execution_id=result.execution_id,
        attempt=result.attempt,
        outcome=AttemptOutcome.FAILED,
        started_us=result.started_us,
        finished_us=result.finished_us,
        error=f"its result could not be recorded: {describe_error(error)}",
        retry_after_us=None,
    )
