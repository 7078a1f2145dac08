"""What a leader starts of the runs that events asked for; beside the scheduler, and in no hurry.

Values are computed here, since an expression may take long: neither the machine nor the loop of the
scheduler may wait for that.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Iterable
from heapq import heappop, heappush
from typing import Final

import orjson
import structlog

from engine.core.clock import SECOND_US
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.event_batch import EventBatch
from engine.model.expression import Faulty
from engine.model.inputs import takes_values
from engine.model.job import QUEUED_RUNS_MAX, Concurrency, Job
from engine.model.workflow import graph_of
from engine.raft.batches import RejectedItem, propose_batch
from engine.raft.store import Store
from engine.scheduler.inputs import allowed_change
from engine.state.messages import Committed
from engine.state.messages.events import EventsTaken, ReadyBatch, StartBatches
from engine.state.messages.executions import ExecutionEnded
from engine.state.view import View

log = structlog.get_logger(__name__)

AT_ONCE_MAX: Final = 500
"""So many runs start in one entry, those of each job in turn; or as many as are so large:"""
ENTRY_BYTES: Final = 2 << 20
LOOK_US: Final = SECOND_US
"""So often it is looked whether a job that was paused or busy has room."""


class DueBatches:
    """The batches that wait, by their jobs and when they are due."""

    def __init__(self, view: View):
        self._view = view
        self._known: set[ExecutionId] = set()
        self._by_job: dict[JobId, list[tuple[Instant, int, ExecutionId]]] = {}
        self._number = 0

    def rebuild(self) -> None:
        """Start over from the state."""
        self._known.clear()
        self._by_job.clear()
        for batch in self._view.event_batches():
            self.add(batch)

    def add(self, batch: EventBatch) -> None:
        """Note a batch that is new, or has more events: those are looked at when it is due."""
        if batch.id not in self._known:
            self._known.add(batch.id)
            self._push(batch)

    def _push(self, batch: EventBatch) -> None:
        self._number += 1
        entry = batch.due_us, self._number, batch.id
        heappush(self._by_job.setdefault(batch.job_id, []), entry)

    def has(self, job_id: JobId) -> bool:
        """Whether a job has any."""
        return job_id in self._by_job

    def next_us(self, now: Instant) -> Instant | None:
        """When to look again; None where nothing waits."""
        heads = (line[0][0] for line in self._by_job.values())
        return min((at if at > now else now + LOOK_US for at in heads), default=None)

    def take(self, now: Instant) -> list[tuple[Job | None, EventBatch]]:
        """Those that may start now, each job's first one before the second of any.

        What was taken and did not start after all is noted by `add` again.
        """
        found: list[tuple[Job | None, EventBatch]] = []
        rooms = {
            key: self._room(key, now) for key, line in self._by_job.items() if line[0][0] <= now
        }
        size = 0
        taken: Counter[JobId] = Counter()
        while rooms and len(found) < AT_ONCE_MAX and size < ENTRY_BYTES:
            for key in tuple(rooms):
                batch = self._pop(key, now) if rooms[key] else None
                if batch is None:
                    del rooms[key]
                    continue
                rooms[key] -= 1
                size += batch.size
                job = self._view.job(key)
                found.append((job and self._view.shared_out(job, taken[key]), batch))
                taken[key] += 1
        return found

    def _room(self, job_id: JobId, now: Instant) -> int:
        """How many runs of a job may start now."""
        job = self._view.job(job_id)
        if job is None:  # they only leave
            return AT_ONCE_MAX
        is_held = True
        with contained("job", job_id):
            is_held = self._view.held_at(job, now) is not None
        if is_held:
            return 0
        if job.spec.concurrency is Concurrency.ALLOW:
            return AT_ONCE_MAX
        if job.spec.concurrency is Concurrency.QUEUE:
            return int(len(self._view.open_executions(job_id)) <= QUEUED_RUNS_MAX)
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
                self._known.discard(identity)
            elif batch.due_us > now:  # more came, and it waits for longer
                self._push(batch)
                line = self._by_job[job_id]
            else:
                self._known.discard(identity)
                return batch
        return None


def ready(
    view: View, found: Iterable[tuple[Job | None, EventBatch]], now: Instant
) -> tuple[ReadyBatch, ...]:
    """The batches with what their runs send."""
    batches = []
    for job, batch in found:
        try:
            prepared = _ready(view, job, batch, now)
        except Exception as error:
            prepared = _failed(ReadyBatch(batch.id, len(batch.events)), error)
        batches.append(prepared._replace(version=job.version if job else 0))
    return tuple(batches)


def _failed(batch: ReadyBatch, error: Exception) -> ReadyBatch:
    """The batch with a run that fails immediately because of an unexpected error."""
    report_item_failure("run", batch.id, error)
    reason = f"the run could not be started: {describe_error(error)}"
    return batch._replace(change=None, inputs=None, error=reason)


def _ready(view: View, job: Job | None, batch: EventBatch, now: Instant) -> ReadyBatch:
    count = len(batch.events)
    if reason := view.suspension(batch.trigger):
        return ReadyBatch(batch.id, count, error=f"the trigger is {reason}")
    if job is not None and job.spec.runs_elsewhere:
        return ReadyBatch(batch.id, count, error="the job runs elsewhere, and only reports here")
    if job is None or not (job.spec.is_workflow or takes_values(job.spec)):
        return ReadyBatch(batch.id, count)
    events = [orjson.loads(text) for text in batch.events]
    if job.spec.is_workflow:
        known = {"event": events[-1], "events": events}
        taken = graph_of(job).workflow.inputs
        inputs = {name: value for name, value in known.items() if name in taken}
        return ReadyBatch(batch.id, count, inputs=inputs)
    try:
        change = allowed_change(view, job, {"event": events[-1], "events": events}, now)
    except Faulty as error:
        return ReadyBatch(batch.id, count, error=f"the event does not fit the job: {error}")
    return ReadyBatch(batch.id, count, change)


class EventRuns:
    """Starts them while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
        epoch: the leadership of this node.
    """

    def __init__(self, node: str, store: Store, epoch: Callable[[], int]):
        self._node = node
        self._store = store
        self._epoch = epoch
        self._due = DueBatches(store.view)
        self._arrived: deque[EventBatch] = deque()
        self._wake = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None

    def take(self, committed: Committed) -> None:
        """Hear of a committed entry; called in the tick thread, never blocks."""
        if self._loop is None:
            return
        news = [event.batch for event in committed.events if type(event) is EventsTaken]
        self._arrived.extend(news)
        if news or any(
            type(event) is ExecutionEnded and self._due.has(event.job.id)
            for event in committed.events
        ):
            self._loop.call_soon_threadsafe(self._wake.set)

    async def run(self) -> None:
        """Start what is due, until cancelled."""
        self._loop = asyncio.get_running_loop()
        self._arrived.clear()
        self._due.rebuild()
        try:
            while True:
                self._wake.clear()
                while self._arrived:
                    self._due.add(self._arrived.popleft())
                if not await self._start_some():
                    await self._rest()
        finally:
            self._loop = None

    async def _rest(self) -> None:
        now = self._store.now_us()
        at = self._due.next_us(now)
        try:
            async with asyncio.timeout(None if at is None else (at - now) / 1e6):
                await self._wake.wait()
        except TimeoutError:
            pass

    async def _start_some(self) -> bool:
        """Start what is due now; whether any did."""
        now = self._store.now_us()
        found = self._due.take(now)
        if not found:
            return False
        try:
            batches = await asyncio.to_thread(ready, self._store.view, found, now)
            if rejected := await self._propose(batches):
                await self._propose(tuple(_failed(batch, cause) for batch, cause in rejected))
        except ChronosError as error:
            # Each starts once: proposing again what may be applied already is harmless.
            log.warning("runs of events not answered, planned again", error=str(error))
        left = [one for _, batch in found if (one := self._store.view.event_batch(batch.id))]
        for batch in left:
            self._due.add(batch)
        return len(left) < len(found)

    async def _propose(self, batches: tuple[ReadyBatch, ...]) -> list[RejectedItem]:
        command = StartBatches(epoch=self._epoch(), batches=batches)
        _, rejected = await propose_batch(self._store, command, actor=self._node)
        return rejected
