"""Delivers events to one subscription, in order per ordering key, and retries rejections.

It reads ahead, but its recorded position stays before the first unfinished event. A new leader
continues from there, and so delivers some events again under the same IDs.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

import orjson
import structlog

from app.node.event_sender import EventRequestBuilder, EventSender
from engine.core.clock import SECOND_US
from engine.core.containment import describe_error, report_item_failure
from engine.core.ids import event_mark, started_execution_id
from engine.dispatch.guards.guard import target_error_of
from engine.history.queries.journal import JournalEvent, LogPosition, with_job
from engine.model.events.event import HOPS, hops_of, identity_of
from engine.model.expressions.expression import ExpressionError, as_text, evaluate
from engine.model.kinds.subscription import SubscriptionSpec
from engine.model.resource import Resource
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.subscriptions import Undelivered
from engine.state.view import View

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 0.25
READ_AHEAD_MAX: Final = 1_000
"""Maximum number of events read ahead of the first unfinished one."""
IN_FLIGHT_MAX: Final = 64
WAIT_US: Final = SECOND_US
WAIT_US_MAX: Final = 60 * SECOND_US
"""Upper limit of the delay, which doubles each time, after a rejection or no response."""
LOST_BYTES: Final = 1 << 20

ReadEvents = Callable[[LogPosition], Awaitable[tuple[list[JournalEvent], LogPosition]]]
"""Returns the next events after a position, and the position that was read up to."""


@dataclass(slots=True, eq=False)
class PendingEvent:
    """An event that is being delivered. `refusals` counts the responses that rejected it."""

    position: LogPosition
    at_us: int
    event: dict[str, object]
    identity: str
    key: str
    attempt: int = 0
    refusals: int = 0
    is_over: bool = False
    lost: Undelivered | None = None


class Delivery:
    """The delivery loop of one event subscription.

    Args:
        subscription: the subscription resource.
        turn: part of the delivery IDs, so that a requested redelivery does not look like a
            duplicate.
        start: the position after which delivery starts.
        read: returns the next events.
        letters: builds the request for an event.
        courier: sends the requests.
        view: the cluster state, used to look up the jobs of events.
    """

    def __init__(
        self,
        subscription: Resource,
        turn: str,
        start: LogPosition,
        read: ReadEvents,
        letters: EventRequestBuilder,
        courier: EventSender,
        view: View,
    ):
        self._subscription = subscription
        self._spec = SubscriptionSpec.model_construct(None, **subscription.body)
        self._turn = turn
        self._read_upto = self.done = start
        self._read = read
        self._requests = letters
        self._sender = courier
        self._view = view
        self._window: deque[PendingEvent] = deque()
        self._by_key: dict[str, deque[PendingEvent]] = {}
        self._ready: deque[PendingEvent] = deque()
        self._in_flight: dict[str, PendingEvent] = {}
        self._wakeup = asyncio.Event()
        self._wait_us = 0
        self._waits_until_us = 0
        self.lost: list[Undelivered] = []
        """Abandoned events that have not been recorded in the Raft log yet."""
        self.error = ""
        self.loop_error = ""
        """The unexpected error that ended `run`, until a restart completes a round."""
        self.over = 0
        """The number of events that have been delivered or abandoned."""

    @property
    def waits_since_us(self) -> int:
        """The time of the oldest event that is waiting for delivery, or 0 if there is none."""
        return self._window[0].at_us if self._window else 0

    async def run(self) -> None:
        """Read and deliver the subscription's events, until cancelled."""
        try:
            while True:
                self._wakeup.clear()
                is_behind = len(self._window) < READ_AHEAD_MAX and await self._read_more()
                self._send()
                self.loop_error = ""
                if not is_behind:
                    await self._wait()
        except Exception as error:
            self.loop_error = describe_error(error)
            raise
        finally:
            self._sender.cancel(self._in_flight)
            # Their results will not arrive, so a restart sends them again under the same ids.
            self._ready.extendleft(reversed(self._in_flight.values()))
            self._in_flight.clear()

    async def _wait(self) -> None:
        try:
            async with asyncio.timeout(POLL_INTERVAL_S):
                await self._wakeup.wait()
        except TimeoutError:
            return

    async def _read_more(self) -> bool:
        """Queue the next events from the history, and return whether there may be more."""
        entries, reached = await self._read(self._read_upto)
        if reached == self._read_upto:
            return False
        for parcel in (
            await asyncio.to_thread(lambda: [*self._select_events(entries)]) if entries else ()
        ):
            self._window.append(parcel)
            queue = self._by_key.setdefault(parcel.key, deque())
            queue.append(parcel)
            if len(queue) == 1:
                self._ready.append(parcel)
        self._read_upto = reached
        self.settle()
        return True

    def _select_events(self, entries: Sequence[JournalEvent]) -> Iterator[PendingEvent]:
        """Yield the events that the subscription selects, prepared for delivery."""
        for entry in entries:
            try:
                named = with_job(entry, self._view.job)
                if named is not None and (parcel := self._prepare(named)):
                    yield parcel
            except ExpressionError as error:
                log.warning(
                    "event skipped because of an expression error",
                    subscription=self._subscription.key,
                    error=str(error),
                )
            except Exception as error:
                self._report(entry.event, error)

    def _prepare(self, entry: JournalEvent) -> PendingEvent | None:
        """Prepare an event for delivery, or return None if the subscription does not select it."""
        spec, subscription, event = self._spec, self._subscription, entry.event
        if not spec.accepts_event(subscription.namespace, event["type"], entry.namespace):
            return None
        if spec.filter and evaluate(spec.filter, {"event": event}) is not True:
            return None
        mark = event_mark(subscription.key, subscription.created_us, *identity_of(event))
        identity = started_execution_id(f"{subscription.key} {self._turn}", mark)
        key = as_text(evaluate(spec.key, {"event": event})) if spec.key else identity
        return PendingEvent(
            entry.position, entry.at_us, event | {HOPS: hops_of(event) + 1}, identity, key
        )

    def _report(self, event: dict[str, object], error: Exception) -> None:
        report_item_failure("event", f"{self._subscription.key} {event.get('id')}", error)

    # ---- sending ----------------------------------------------------------------------------

    def _send(self) -> None:
        clock = self._sender.clock
        most = (
            1 if self.error else IN_FLIGHT_MAX
        )  # a single probe tests whether the target has recovered
        if clock.monotonic_us() < self._waits_until_us:
            return
        now = clock.now_us()
        while self._ready and len(self._in_flight) < most:
            parcel = self._ready.popleft()
            parcel.attempt += 1
            key = parcel.key if self._spec.key else ""
            try:
                request = self._requests.request(
                    parcel.event, parcel.identity, key, parcel.attempt, now
                )
            except Exception as error:
                self._report(parcel.event, error)
                self._give_up(parcel, 0, f"the request cannot be built: {describe_error(error)}")
                continue
            self._in_flight[parcel.identity] = parcel
            self._sender.send(request, partial(self._on_result, parcel))

    def _on_result(self, parcel: PendingEvent, result: AttemptResult) -> None:
        """Handle the result of a delivery attempt, and send the events that are now ready."""
        del self._in_flight[parcel.identity]
        self._apply_result(parcel, result)
        self._send()
        self._wakeup.set()

    def _apply_result(self, parcel: PendingEvent, result: AttemptResult) -> None:
        wait_us = result.retry_after_us
        if result.outcome is AttemptOutcome.SUCCESS:
            self.error, self._wait_us = "", 0
            self._finish(parcel)
        elif wait_us is not None and target_error_of(result):
            # The target is down. The event is not at fault, and all others would fail too.
            self.error = result.error or f"HTTP {result.status_code}"
            now = self._sender.clock.monotonic_us()
            # otherwise it was sent before the current backoff began
            if now >= self._waits_until_us:
                self._wait_us = min(2 * self._wait_us or WAIT_US, WAIT_US_MAX)
                self._waits_until_us = now + max(self._wait_us, wait_us)
            self._ready.appendleft(parcel)
        else:
            self.error, self._wait_us = "", 0
            parcel.refusals += 1
            if wait_us is None or parcel.refusals > self._spec.retries:
                reason = result.error or f"HTTP {result.status_code}"
                self._give_up(parcel, result.status_code, reason)
            else:
                pause_us = min(WAIT_US << (parcel.refusals - 1), WAIT_US_MAX)
                loop = asyncio.get_running_loop()
                loop.call_later(max(pause_us, wait_us) / SECOND_US, self._retry, parcel)

    def _retry(self, parcel: PendingEvent) -> None:
        self._ready.append(parcel)
        self._wakeup.set()

    def _give_up(self, parcel: PendingEvent, status_code: int, reason: str) -> None:
        parcel.lost = Undelivered(
            self._subscription.key,
            orjson.dumps(parcel.event).decode(),
            parcel.attempt,
            status_code,
            reason,
        )
        self._finish(parcel)

    def _finish(self, parcel: PendingEvent) -> None:
        """Mark an event as finished, so that the next event with its ordering key can be sent."""
        parcel.is_over = True
        queue = self._by_key[parcel.key]
        queue.popleft()
        if queue:
            self._ready.append(queue[0])
        else:
            del self._by_key[parcel.key]
        self.settle()

    def settle(self) -> None:
        """Advance a subscription's cursor past finished events, batching the undeliverable ones."""
        size = sum(len(undelivered.event) for undelivered in self.lost)
        while self._window and self._window[0].is_over and size < LOST_BYTES:
            parcel = self._window.popleft()
            self.done = parcel.position
            self.over += 1
            if parcel.lost is not None:
                self.lost.append(parcel.lost)
                size += len(parcel.lost.event)
        if not self._window:
            self.done = self._read_upto
