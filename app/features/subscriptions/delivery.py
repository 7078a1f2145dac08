"""Delivers events to one subscription, in order per ordering key, and retries rejections.

Live and resent events come from separate ranges, and share the queues of their ordering keys.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from typing import Final

import orjson
import structlog

from app.features.subscriptions.ranges import EventRange
from app.node.event_sender import EventRequestBuilder, EventSender
from engine.core.clock import SECOND_US
from engine.core.containment import describe_error, report_item_failure
from engine.core.ids import event_mark, started_execution_id
from engine.core.waiting import wait_for_event
from engine.dispatch.guards.guard import target_error_of
from engine.history.queries.journal import JournalEvent
from engine.model.events.event import HOPS, Event, hops_of, identity_of, matches_event_type
from engine.model.expressions.errors import ExpressionError, MissingValue
from engine.model.expressions.expression import Work, as_text, evaluate
from engine.model.kinds.subscription import SubscriptionSpec
from engine.model.resource import Resource
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.subscriptions import Undelivered
from engine.state.subscriptions import ABANDONED, LIVE, REPLAY, MissingField
from engine.state.view import View

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 0.25
READ_AHEAD_MAX: Final = 1_000
"""Number of unfinished events at which a range is not read any further."""
IN_FLIGHT_MAX: Final = 64
WAIT_US: Final = SECOND_US
WAIT_US_MAX: Final = 60 * SECOND_US
"""Upper limit of the delay, which doubles each time, after a rejection or no response."""
LOST_BYTES: Final = 1 << 20
TRY_LATER_STATUSES: Final = (429, 503)
"""The statuses with which a subscriber requests a pause. They never count against an event."""
SUSPECT_RETRIES_MIN: Final = 2
"""Minimum number of retries for an event whose failures could also be short outages."""


@dataclass(slots=True, eq=False)
class PendingEvent:
    """An event that is being delivered.

    Attributes:
        refusals: the number of failures that counted against it.
        send_number: the number of its latest request among all of the subscription's requests.
        sends_at_failure: how many requests had been sent when it last failed, or 0.
        error: why it cannot be delivered, if its last attempt or an expression failed.
    """

    range: EventRange
    entry: JournalEvent
    identity: str
    key: str = ""
    attempt: int = 0
    refusals: int = 0
    send_number: int = 0
    sends_at_failure: int = 0
    status_code: int = 0
    error: str = ""

    @property
    def event(self) -> Event:
        """The event as the subscriber receives it."""
        return self.entry.event | {HOPS: hops_of(self.entry.event) + 1}


class Delivery:
    """The delivery loop of one version of an event subscription.

    Args:
        subscription: the subscription resource.
        turn: see `DeliveryPosition`.
        ranges: the events to deliver, by the name of their range.
        requests: builds the request for an event.
        sender: sends the requests.
        view: the cluster state, used to notice edits.
    """

    def __init__(
        self,
        subscription: Resource,
        turn: int,
        ranges: Mapping[str, EventRange],
        requests: EventRequestBuilder,
        sender: EventSender,
        view: View,
    ):
        self._subscription = subscription
        self._spec = SubscriptionSpec.model_construct(None, **subscription.body)
        self._turn = turn
        self.ranges = ranges
        self._requests = requests
        self._sender = sender
        self._view = view
        self._by_key: dict[str, deque[PendingEvent]] = {}
        self._ready: deque[PendingEvent] = deque()
        self._in_flight: dict[str, PendingEvent] = {}
        self._abandoned: deque[PendingEvent] = deque()
        self._wakeup = asyncio.Event()
        self._sends = 0
        self._last_accepted = 0
        """The highest `send_number` that the subscriber has accepted."""
        self._unanswered: set[str] = set()
        """The events that found the subscriber unavailable since it last handled one."""
        self._wait_us = 0
        self._waits_until_us = 0
        self.lost: list[Undelivered] = []
        """Abandoned events that must be recorded in the Raft log together with the cursors."""
        self.missing: MissingField | None = None
        """Set by the first event that lacks a field of the filter."""
        self.error = ""
        self.loop_error = ""
        """The unexpected error that ended `run`, until a restart completes a round."""
        self.unrecorded = 0
        """The number of finished events that the cursors in the Raft log do not cover yet."""
        self.is_draining = False
        """Whether it only waits for the requests in flight, because it is being replaced."""

    @property
    def waits_since_us(self) -> int:
        """The time of the oldest live event that is waiting for delivery, or 0 if there is none."""
        return next(iter(self.ranges[LIVE].waiting.values()), 0)

    @property
    def is_drained(self) -> bool:
        """Whether a successor can continue from the Raft log without repeating an event."""
        return self.is_draining and not (self._in_flight or self._abandoned or self.unrecorded)

    async def run(self) -> None:
        """Read and deliver the subscription's events, until cancelled."""
        try:
            while True:
                self._wakeup.clear()
                has_more = [await self._read_more(name) for name in self.ranges]
                self._send()
                self.loop_error = ""
                if not any(has_more):
                    await wait_for_event(self._wakeup, POLL_INTERVAL_S)
        except Exception as error:
            self.loop_error = describe_error(error)
            raise
        finally:
            self._sender.cancel(self._in_flight)
            # Their results will not arrive, so a restart sends them again under the same ids.
            self._ready.extendleft(reversed(self._in_flight.values()))
            self._in_flight.clear()

    async def _read_more(self, name: str) -> bool:
        """Queue the next events of a range, and return whether there may be more."""
        events = self.ranges[name]
        if self.is_draining or len(events.waiting) >= READ_AHEAD_MAX:
            return False
        replay = self.ranges.get(REPLAY)
        if name == LIVE and self._spec.key and replay and not replay.is_read:
            return False  # the older events of each key go first
        entries, end = await events.next_page()
        if end == events.read_upto or self._is_outdated():
            return False
        if name == REPLAY:  # live delivery will send the others, and in the right order
            entries = [entry for entry in entries if self.ranges[LIVE].is_finished(entry.position)]
        selected = (
            await asyncio.to_thread(lambda: [*self._select(name, entries)]) if entries else []
        )
        events.advance(end, (pending.entry for pending in selected))
        for pending in selected:
            if pending.error:
                self._abandoned.append(pending)
                continue
            queue = self._by_key.setdefault(pending.key, deque())
            queue.append(pending)
            if len(queue) == 1:
                self._ready.append(pending)
        return True

    def _is_outdated(self) -> bool:
        """Return whether an edit or a resend leaves the events after it to a successor."""
        own = self._subscription
        current, position = self._view.resource(own.key), self._view.delivery_position(own.key)
        if current is None or position is None:
            return True
        ends = {name: cursor.upto for name, cursor in position.ranges.items()}
        is_resent = ends != {name: events.upto for name, events in self.ranges.items()}
        return is_resent or (current.created_us, current.version) != (own.created_us, own.version)

    def _select(self, name: str, entries: Sequence[JournalEvent]) -> Iterator[PendingEvent]:
        """Yield the events that the subscription selects, or for which an expression fails."""
        spec, subscription = self._spec, self._subscription
        for entry in entries:
            event = entry.event
            if name == ABANDONED:  # its namespace was checked the first time, and is not stored
                is_wanted = matches_event_type(event["type"], spec.event_types)
            else:
                is_wanted = spec.accepts_event(
                    subscription.namespace, event["type"], entry.namespace
                )
            if not is_wanted and name != ABANDONED:
                continue
            mark = event_mark(subscription.key, subscription.created_us, *identity_of(event))
            identity = started_execution_id(f"{subscription.key} {self._turn}", mark)
            # JetStream would discard a resent event as a duplicate.
            is_jetstream_replay = name == REPLAY and self._requests.protocol == "nats"
            if is_jetstream_replay or self.ranges[name].has_new_keys:
                identity = started_execution_id(f"{identity} {self.ranges[name].upto}", mark)
            pending, field = PendingEvent(self.ranges[name], entry, identity), "filter"
            try:
                if is_wanted and self._passes_filter(event):
                    field = "key"
                    with Work(subscription.namespace):
                        key = evaluate(spec.key, {"event": event}) if spec.key else identity
                    pending.key = as_text(key)
                elif name == ABANDONED:  # it stays on the list until it is delivered
                    pending.error = "not resent, because event_types or filter excludes it"
                else:
                    continue
            except ExpressionError as error:
                pending.error = f"the {field} cannot be evaluated: {error}"
            except Exception as error:
                self._report(pending, f"the {field} cannot be evaluated", error)
            yield pending

    def _passes_filter(self, event: Event) -> bool:
        if not (expression := self._spec.filter):
            return True
        try:
            with Work(self._subscription.namespace):
                result = evaluate(expression, {"event": event})
        except MissingValue as error:  # an event of another shape, or a misspelled name
            self.missing = self.missing or MissingField(filter=expression, error=str(error))
            return False
        if not isinstance(result, bool):
            raise ExpressionError("its result is not a boolean")
        return result

    def _report(self, pending: PendingEvent, reason: str, error: Exception) -> None:
        report_item_failure("event", f"{self._subscription.key} {pending.entry.event['id']}", error)
        pending.error = f"{reason}: {describe_error(error)}"

    # ---- sending ----------------------------------------------------------------------------

    def _send(self) -> None:
        clock = self._sender.clock
        if self.is_draining or clock.monotonic_us() < self._waits_until_us:
            return
        is_probing, now = bool(self._wait_us), clock.now_us()
        while self._ready and len(self._in_flight) < (1 if is_probing else IN_FLIGHT_MAX):
            # The best probe is the event that is least likely to have caused the failures.
            pending = min(self._ready, key=attrgetter("attempt")) if is_probing else self._ready[0]
            self._ready.remove(pending)
            if pending.identity in self._in_flight:  # a sender reused an ID with another key
                self._retry_after(WAIT_US, pending)
                continue
            pending.attempt += 1
            key = pending.key if self._spec.key else ""
            try:
                request = self._requests.request(
                    pending.event, pending.identity, key, pending.attempt, now
                )
            except Exception as error:
                self._report(pending, "the request cannot be built", error)
                self._abandon(pending)
                continue
            self._sends = pending.send_number = self._sends + 1
            self._in_flight[pending.identity] = pending
            self._sender.send(request, partial(self._on_result, pending))

    def _on_result(self, pending: PendingEvent, result: AttemptResult) -> None:
        """Handle the result of a delivery attempt, and send the events that are now ready."""
        del self._in_flight[pending.identity]
        if result.outcome is AttemptOutcome.SUCCESS:
            self._last_accepted = max(self._last_accepted, pending.send_number)
            self._note_available()
            self._finish(pending)
            self._release_key(pending)
        else:
            self._on_failure(pending, result)
        self._send()
        self._wakeup.set()

    def _on_failure(self, pending: PendingEvent, result: AttemptResult) -> None:
        pending.status_code = result.status_code
        pending.error = result.error or f"HTTP {result.status_code}"
        # Only a request that followed the previous failure shows that it was not an outage.
        others_succeed = 0 < pending.sends_at_failure < self._last_accepted
        pending.sends_at_failure = self._sends
        wait_us, retries = result.retry_after_us, self._spec.retries
        if wait_us is not None and target_error_of(result):
            self._note_unavailable(pending, wait_us)
            if others_succeed and result.reached and result.status_code not in TRY_LATER_STATUSES:
                pending.refusals += 1
            retries = max(retries, SUSPECT_RETRIES_MIN)
        else:
            self._note_available()
            pending.refusals += 1
        if wait_us is None or pending.refusals > retries:
            self._note_available()
            self._abandon(pending)
        else:
            pause_us = min(WAIT_US << (pending.attempt - 1), WAIT_US_MAX)
            self._retry_after(max(pause_us, wait_us), pending)

    def _note_available(self) -> None:
        self.error, self._wait_us = "", 0
        self._unanswered.clear()

    def _note_unavailable(self, pending: PendingEvent, requested_us: int) -> None:
        """Pause all delivery if the subscriber requests it, or fails for more than one event."""
        self.error = pending.error
        now = self._sender.clock.monotonic_us()
        if now >= self._waits_until_us:  # otherwise it was sent before the current pause began
            if self._unanswered and pending.identity not in self._unanswered:
                self._wait_us = min(2 * self._wait_us or WAIT_US, WAIT_US_MAX)
            self._waits_until_us = now + max(self._wait_us, requested_us)
        self._unanswered.add(pending.identity)

    def _retry_after(self, wait_us: int, pending: PendingEvent) -> None:
        def retry() -> None:
            self._ready.append(pending)
            self._wakeup.set()

        asyncio.get_running_loop().call_later(wait_us / SECOND_US, retry)

    def _abandon(self, pending: PendingEvent) -> None:
        self._abandoned.append(pending)
        self._release_key(pending)

    def _release_key(self, pending: PendingEvent) -> None:
        """Let the next event with the same ordering key be sent."""
        queue = self._by_key[pending.key]
        queue.popleft()
        if queue:
            self._ready.append(queue[0])
        else:
            del self._by_key[pending.key]

    def _finish(self, pending: PendingEvent) -> None:
        pending.range.finish(pending.entry.position)
        self.unrecorded += 1

    def collect_abandoned(self) -> None:
        """Move as many abandoned events to `lost` as fit in a log entry, and finish them."""
        size = sum(len(undelivered.event) for undelivered in self.lost)
        while self._abandoned and size < LOST_BYTES:
            pending = self._abandoned.popleft()
            text = orjson.dumps(pending.event).decode()
            self.lost.append(
                Undelivered(
                    self._subscription.key,
                    text,
                    pending.attempt,
                    pending.status_code,
                    pending.error,
                )
            )
            size += len(text)
            self._finish(pending)
