"""Leader task that starts the runs requested by events, separately from the scheduler loop."""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Iterable
from heapq import heappop, heappush
from typing import Final

import structlog

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.waiting import wait_for_event
from engine.model.events.event_batch import EventBatch
from engine.model.jobs.job import Concurrency, Job
from engine.raft.batches import RejectedItem, propose_batch
from engine.raft.store import Store
from engine.state.messages import Committed
from engine.state.messages.events import EventsTaken, ReadyBatch, StartBatches
from engine.state.messages.executions import ExecutionEnded
from engine.state.messages.resources import ResourceDeleted
from engine.state.messages.time import TimeSetBack
from engine.state.view import View

log = structlog.get_logger(__name__)

BATCHES_PER_ENTRY_MAX: Final = 500
"""The most runs started in one entry, with jobs taking turns. `ENTRY_BYTES` also limits them."""
ENTRY_BYTES: Final = 2 << 20
RECHECK_INTERVAL_US: Final = SECOND_US
"""How often to check whether a disabled, paused or busy job can start another run."""


class DueBatches:
    """The waiting event batches, grouped by job and ordered by due time."""

    def __init__(self, view: View):
        self._view = view
        self._tracked_ids: set[ExecutionId] = set()
        self._by_job: dict[JobId, list[tuple[Instant, int, ExecutionId]]] = {}
        self._number = 0

    def rebuild(self) -> None:
        """Rebuild the queues of event batches from the state."""
        self._tracked_ids.clear()
        self._by_job.clear()
        for batch in self._view.event_batches():
            self.add(batch)

    def add(self, batch: EventBatch) -> None:
        """Queue a new or grown event batch. Its events are read only when it is due."""
        if batch.id not in self._tracked_ids:
            self._tracked_ids.add(batch.id)
            self._push(batch)

    def _push(self, batch: EventBatch) -> None:
        self._number += 1
        entry = batch.due_us, self._number, batch.id
        # The batches of a deleted trigger are only removed, so they do not wait for their job.
        job_id = batch.job_id if self._view.resource(batch.trigger) else ""
        heappush(self._by_job.setdefault(job_id, []), entry)

    def __bool__(self) -> bool:
        return bool(self._by_job)

    def has(self, job_id: JobId) -> bool:
        """Return whether a job has any waiting event batches."""
        return job_id in self._by_job

    def next_us(self, now: Instant) -> Instant | None:
        """Return when to check the event batches again; None if none is waiting."""
        heads = (line[0][0] for line in self._by_job.values())
        return min(
            (due_us if due_us > now else now + RECHECK_INTERVAL_US for due_us in heads),
            default=None,
        )

    def pop_startable(self, now: Instant) -> list[tuple[Job | None, EventBatch]]:
        """Remove and return the event batches that may start now, with jobs taking turns.

        The caller must `add` again any batch that it does not start.
        """
        selected: list[tuple[Job | None, EventBatch]] = []
        rooms = {
            key: self._capacity(key, now) for key, line in self._by_job.items() if line[0][0] <= now
        }
        size = 0
        counts: Counter[JobId] = Counter()
        while rooms and len(selected) < BATCHES_PER_ENTRY_MAX and size < ENTRY_BYTES:
            for key in tuple(rooms):
                batch = self._pop(key, now) if rooms[key] else None
                if batch is None:
                    del rooms[key]
                    continue
                rooms[key] -= 1
                size += batch.size
                job = self._view.job(key)
                selected.append((job and self._view.version_for_next_run(job, counts[key]), batch))
                counts[key] += 1
        return selected

    def _capacity(self, job_id: JobId, now: Instant) -> int:
        """Return how many runs of a job may start now."""
        job = self._view.job(job_id)
        if job is None:  # the batches of a deleted job are only removed
            return BATCHES_PER_ENTRY_MAX
        is_held = True
        with contained("job", job_id):
            is_held = self._view.holds_events(job) or self._view.held_at(job, now) is not None
        if is_held:
            return 0
        if job.spec.concurrency is Concurrency.ALLOW:
            return BATCHES_PER_ENTRY_MAX
        if job.spec.concurrency is Concurrency.QUEUE:
            return int(len(self._view.open_executions(job_id)) <= limits.QUEUED_RUNS.maximum)
        is_full = job.spec.concurrency is Concurrency.FORBID and self._view.is_busy(job_id)
        return 0 if is_full else 1

    def _pop(self, job_id: JobId, now: Instant) -> EventBatch | None:
        line = self._by_job.get(job_id)
        while line and line[0][0] <= now:
            _, _, identity = heappop(line)
            if not line:
                del self._by_job[job_id]
            batch = self._view.event_batch(identity)
            if batch is None:
                self._tracked_ids.discard(identity)
            elif batch.due_us > now:  # more events arrived and postponed it
                self._push(batch)
                line = self._by_job.get(job_id)
            else:
                self._tracked_ids.discard(identity)
                return batch
        return None


def prepare_batches(
    view: View, selected: Iterable[tuple[Job | None, EventBatch]]
) -> tuple[ReadyBatch, ...]:
    """Prepare event batches for starting, with an error for each whose run must fail."""
    batches = []
    for job, batch in selected:
        try:
            prepared = _prepare_batch(view, job, batch)
        except Exception as error:
            prepared = _failed(ReadyBatch(batch.id, len(batch.events)), error)
        batches.append(prepared._replace(version=job.version if job else 0))
    return tuple(batches)


def _failed(batch: ReadyBatch, error: Exception) -> ReadyBatch:
    """Mark a batch so that its run fails immediately because of an unexpected error."""
    report_item_failure("run", batch.id, error)
    reason = f"the run could not be started: {describe_error(error)}"
    return batch._replace(change=None, inputs=None, error=reason)


def _prepare_batch(view: View, job: Job | None, batch: EventBatch) -> ReadyBatch:
    count = len(batch.events)
    if reason := view.suspension(batch.trigger):
        return ReadyBatch(batch.id, count, error=f"the trigger is {reason}")
    if job is not None and job.spec.runs_elsewhere:
        return ReadyBatch(batch.id, count, error="the job runs elsewhere, and only reports here")
    return ReadyBatch(batch.id, count)


def _deletes_trigger(committed: Committed) -> bool:
    return ResourceDeleted in committed.event_types and any(
        type(event) is ResourceDeleted and event.resource.kind == "trigger"
        for event in committed.events
    )


class EventRuns:
    """Starts the runs of due event batches while this node leads.

    Args:
        node: this node's ID, used as the actor of its proposals.
        epoch: returns this node's leadership epoch.
    """

    def __init__(self, node: str, store: Store, epoch: Callable[[], int]):
        self._node = node
        self._store = store
        self._epoch = epoch
        self._due = DueBatches(store.view)
        self._arrived: deque[EventBatch] = deque()
        self._wake = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None

    def on_committed(self, committed: Committed) -> None:
        """Handle a committed log entry. Called in the tick thread, and never blocks."""
        if self._loop is None:
            return
        if TimeSetBack in committed.event_types or (self._due and _deletes_trigger(committed)):
            self._loop.call_soon_threadsafe(self._due.rebuild)
            self._loop.call_soon_threadsafe(self._wake.set)
        if EventsTaken not in committed.event_types and not self._due:
            return
        news = [event.batch for event in committed.events if type(event) is EventsTaken]
        self._arrived.extend(news)
        if news or any(
            type(event) is ExecutionEnded and self._due.has(event.job.id)
            for event in committed.events
        ):
            self._loop.call_soon_threadsafe(self._wake.set)

    async def run(self) -> None:
        """Start event batches as they come due, until cancelled."""
        self._loop = asyncio.get_running_loop()
        self._arrived.clear()
        self._due.rebuild()
        try:
            while True:
                self._wake.clear()
                while self._arrived:
                    self._due.add(self._arrived.popleft())
                if not await self._start_due_batches():
                    await self._wait_until_due()
        finally:
            self._loop = None

    async def _wait_until_due(self) -> None:
        now = self._store.now_us()
        next_us = self._due.next_us(now)
        await wait_for_event(self._wake, None if next_us is None else (next_us - now) / 1e6)

    async def _start_due_batches(self) -> bool:
        """Start the event batches that are due now, and return whether any started."""
        now = self._store.now_us()
        selected = self._due.pop_startable(now)
        if not selected:
            return False
        try:
            batches = await asyncio.to_thread(prepare_batches, self._store.view, selected)
            if rejected := await self._propose(batches):
                await self._propose(tuple(_failed(batch, cause) for batch, cause in rejected))
        except ChronosError as error:
            # A batch starts only once, so it is harmless to propose again what may be applied
            # already.
            log.warning("proposal of event runs got no response; planning again", error=str(error))
        remaining = [
            waiting_batch
            for _, batch in selected
            if (waiting_batch := self._store.view.event_batch(batch.id))
        ]
        for batch in remaining:
            self._due.add(batch)
        return len(remaining) < len(selected)

    async def _propose(self, batches: tuple[ReadyBatch, ...]) -> list[RejectedItem]:
        command = StartBatches(epoch=self._epoch(), batches=batches)
        _, rejected = await propose_batch(self._store, command, actor=self._node)
        return rejected
