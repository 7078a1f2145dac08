"""Proposes the events that triggers accept, so that each resulting run starts exactly once."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cache
from itertools import chain, repeat, starmap
from typing import Final, NamedTuple

import orjson

from app.features.triggers.event_schemas import Schemas
from app.features.triggers.matching import (
    Listener,
    Listeners,
    MatchedEvent,
    Mismatch,
    listener_of,
    match_trigger,
)
from app.writes.gate import Gate
from app.writes.gathering import ENTRY_BYTES, ENTRY_EVENTS, RequestBatcher
from app.writes.proposer import DECIDE_TRIES
from app.writes.refused import Refused, refused
from engine.core import limits
from engine.core.clock import SECOND_US, from_datetime, rfc3339
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import InvalidDocument, NotReady
from engine.core.ids import (
    ExecutionId,
    Instant,
    new_request_id,
)
from engine.core.memory_budget import BUDGET
from engine.guard.caller import access_of
from engine.guard.namespace_set import NamespaceSet
from engine.model.events.event import Event, event_of
from engine.model.events.event_batch import Intake
from engine.model.expressions.errors import CelUnavailable
from engine.model.expressions.expression import Work
from engine.model.resource import Resource
from engine.state.event_batches import namespace_of
from engine.state.messages import Accepted
from engine.state.messages.events import EventProblem, LeftEvent, TakeEvents
from engine.state.rules.events import OWN_RUN_MARKER
from engine.state.rules.sequences import PARTIAL_MATCH_MARKER

OnInvalidEvent = Callable[[Event, Exception], None]
BURST_US: Final = 30_000_000
"""A namespace may send at once what `limits.EVENT_RATE` allows in this time."""
IN_FLIGHT_BYTES_MAX: Final = 8 << 20
"""Maximum size of a namespace's events in flight on a node. A single request may exceed it."""
IGNORED_RECORD_INTERVAL_US: Final = SECOND_US
"""Minimum interval between recording two events that the same trigger ignored."""
_TOO_FAST: Final = (
    "events are arriving faster than this node can process them; resend them after "
    "Retry-After, or send them to another node"
)
_PARTLY_ACCEPTED: Final = (
    "the triggers of other namespaces accepted the events, so resend them with the same IDs"
)
_PART: Final = "the event was accepted as part of the trigger's sequence"


class TriggerOutcome(NamedTuple):
    """The outcome of an event at one trigger: the run it started, or why it started none.

    `trigger` is `namespace/name`. `repeated` is true if the trigger had already accepted the event.
    `is_misdirected` is true if the event must be sent to another region instead.
    """

    trigger: str
    execution_id: ExecutionId = ""
    repeated: bool = False
    reason: str = ""
    is_misdirected: bool = False


_IgnoredEvent = tuple[Intake, str, Mismatch]
"""A trigger's settings, an event that it does not accept, and why."""
_Request = tuple[list[MatchedEvent], list[_IgnoredEvent]]
_Runs = list[tuple[ExecutionId, bool]]
"""For each matched event, its run and whether the event is a duplicate."""


class EventWrites:
    """Accepts events on any node, batching thousands of them into a few Raft log entries.

    Use it from a single event loop.
    """

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._clock = gate.clock
        self._find_taken = gate.find_taken
        self._found_upto = gate.found_upto
        # A log entry is refused as a whole, so namespaces do not share entries.
        self._batchers: defaultdict[str, RequestBatcher[_Request, _Runs]] = defaultdict(
            lambda: RequestBatcher(self._propose)
        )
        self._listeners = Listeners(gate.view, gate.view.resource_changes)
        self.schemas = Schemas(gate.view)
        self._in_flight_bytes = Counter[str]()
        self._paced_until_us: dict[str, int] = {}
        # One team's slow filters must not occupy all threads of the shared pool.
        self._matching = defaultdict[NamespaceSet, asyncio.Lock](asyncio.Lock)

    async def take(
        self,
        events: Sequence[Event],
        *,
        actor: str,
        namespace: str | None = None,
        only: str = "",
        dry_run: bool = False,
        can_redirect: bool = False,
        on_unfit: OnInvalidEvent | None = None,
        lookback_us: int | None = None,
    ) -> list[list[TriggerOutcome]]:
        """Deliver events to the triggers in the namespaces where the caller may send events.

        Args:
            events: the events, as `event_of` creates them.
            actor: the caller who sends them.
            namespace: limits delivery to the triggers in this namespace.
            only: limits delivery to the trigger with this key.
            lookback_us: if set, a trigger gets no event from longer than this before its creation.
            dry_run: report what would happen, without doing it.
            can_redirect: whether a sender gets the result, and so can be directed to the region in
                which a job may run. Otherwise the run fails here, which raises an alert.
            on_unfit: called, in a thread, for an event that is too large or cannot be encoded. The
                other events are accepted. Without it, such an event fails the whole call.

        Returns:
            For each event, its outcome at each trigger that listens to its type.

        Raises:
            Refused: an event is too large, too many events are waiting, or the events start
                only jobs that may not run in this region. If one namespace has no room, the
                others still accept the events.
            ChronosError: there is no leader. Resending is safe, because each event starts a run
                only once.
        """
        namespaces = access_of(actor).namespaces_with("event:create")
        if namespace is not None:
            namespaces = namespaces.within(NamespaceSet(frozenset((namespace,))))
        sender = str(actor)
        async with self._matching[_namespace_of_trigger(only) if only else namespaces]:
            fates, passed, ignored = await asyncio.to_thread(
                self._match, events, sender, namespaces, only, on_unfit, can_redirect, lookback_us
            )
        if not (passed or dry_run):
            for outcome in chain.from_iterable(fates):
                if outcome.is_misdirected:
                    raise Refused("CONFLICT", outcome.reason)
        if dry_run:
            return fates
        ignored = [*self._worth_recording(ignored)]
        if not (passed or ignored):
            return fates
        requests: defaultdict[str, _Request] = defaultdict(lambda: ([], []))
        for _, _, match in passed:
            requests[namespace_of(match.intake.trigger)][0].append(match)
        for entry in ignored:
            requests[namespace_of(entry[0].trigger)][1].append(entry)
        runs = await self._submit_all(requests)
        for number, index, match in passed:
            run, repeated = next(runs[namespace_of(match.intake.trigger)])
            name = fates[number][index].trigger
            is_part = run == PARTIAL_MATCH_MARKER
            fates[number][index] = TriggerOutcome(
                name, "" if is_part else run, repeated, _PART if is_part else ""
            )
        return fates

    async def reject_events(self, trigger: Resource, events: Sequence[Event], reason: str) -> None:
        """Record that a trigger cannot accept the given events, and why.

        Raises:
            ChronosError: there is no leader.
        """
        intake = self._intake(listener_of(trigger), self._clock.now_us())
        mismatch = Mismatch(reason, EventProblem.ERROR)
        ignored = [(intake, orjson.dumps(event).decode(), mismatch) for event in events]
        await self._submit(trigger.namespace, ([], ignored))

    # ---- matching events to triggers --------------------------------------------------------

    def selected_reading(self, trigger: Resource, readings: Sequence[Event]) -> Event:
        """Return the first reading of a request that a trigger accepts, or else the first."""
        now = rfc3339(self._clock.now_us())
        namespaces = NamespaceSet(frozenset((trigger.namespace,)))
        for reading in readings:
            with suppress(InvalidDocument, Refused):
                event = event_of(reading, identity="", now=now)
                _, passed, _ = self._match([event], "", namespaces, trigger.key, None, False)
                if passed:
                    return reading
        return readings[0]

    def _match(
        self,
        events: Sequence[Event],
        sender: str,
        namespaces: NamespaceSet,
        only: str,
        on_unfit: OnInvalidEvent | None,
        can_redirect: bool,
        lookback_us: int | None = None,
    ) -> tuple[
        list[list[TriggerOutcome]],
        list[tuple[int, int, MatchedEvent]],
        list[_IgnoredEvent],
    ]:
        """Match events to triggers; return the outcomes, indexed matches and ignored events."""
        fates: list[list[TriggerOutcome]] = []
        passed: list[tuple[int, int, MatchedEvent]] = []
        ignored = []
        listeners = self._listeners
        if (edition := self._view.resource_changes) != listeners.edition:
            listeners = self._listeners = Listeners(self._view, edition)
        now = self._clock.now_us()
        intakes: dict[str, Intake] = {}
        redirection = cache(self._redirection)
        for number, event in enumerate(events):
            fates.append([])
            try:
                text = _encode(event)
            except (Refused, orjson.JSONEncodeError) as error:
                if on_unfit is None:
                    raise
                on_unfit(event, error)
                continue
            for listener in listeners.for_type(event["type"]):
                is_asked = (
                    listener.resource.key == only if only else not listener.spec.has_own_source
                )
                if not is_asked or listener.resource.namespace not in namespaces:
                    continue
                if lookback_us and _time_of(event) < listener.resource.created_us - lookback_us:
                    continue
                try:
                    if (intake := intakes.get(listener.name)) is None:
                        intake = intakes[listener.name] = self._intake(listener, now)
                    refusal = self._view.suspension(
                        listener.resource.key
                    ) or self.schemas.validation_error(event, listener.resource.namespace)
                    outcome: MatchedEvent | Mismatch = Mismatch(refusal)
                    if not refusal:
                        with Work(listener.resource.namespace):
                            outcome = match_trigger(listener, intake, event, text, sender)
                except CelUnavailable as error:  # the sender must keep the event
                    raise NotReady(f"the trigger {listener.name} cannot run: {error}") from None
                except Exception as error:
                    report_item_failure("trigger", listener.name, error)
                    intake = listener.intake
                    outcome = Mismatch(
                        f"the trigger failed: {describe_error(error)}", EventProblem.ERROR
                    )
                if isinstance(outcome, MatchedEvent):
                    if can_redirect and (reason := redirection(intake.job_id)):
                        fate = TriggerOutcome(listener.name, reason=reason, is_misdirected=True)
                        fates[-1].append(fate)
                        continue
                    passed.append((number, len(fates[-1]), outcome))
                    fates[-1].append(TriggerOutcome(listener.name))
                    continue
                fates[-1].append(TriggerOutcome(listener.name, reason=outcome.reason))
                ignored.append((intake, text, outcome))
        return fates, passed, ignored

    def _worth_recording(self, ignored: Sequence[_IgnoredEvent]) -> Iterator[_IgnoredEvent]:
        """Yield at most one ignored event in each interval, for each trigger and problem."""
        noted, now = self._listeners.noted, self._clock.now_us()
        for intake, text, why in ignored:
            if now - noted.get((intake.trigger, why.problem), 0) >= IGNORED_RECORD_INTERVAL_US:
                noted[intake.trigger, why.problem] = now
                yield intake, text, why

    def _redirection(self, job_id: str) -> str:
        """Return where to send a job's events if its data residency forbids this region."""
        job = self._view.job(job_id)
        if job is None or not (reason := self._view.residency_violation(job)):
            return ""
        regions = self._view.residency_hint(job)
        return f"{job.name} cannot run here: {reason}; send the event to {regions}"

    def _intake(self, listener: Listener, now: Instant) -> Intake:
        job = self._view.job(listener.job)
        return listener.intake._replace(
            job_id=job.id if job else "", from_us=listener.spec.next_window_start(now)
        )

    # ---- writing to the Raft log ------------------------------------------------------------

    async def _submit_all(
        self, requests: Mapping[str, _Request]
    ) -> dict[str, Iterator[tuple[ExecutionId, bool]]]:
        """Write each namespace's events, and raise the first error once all have been tried."""
        results = await asyncio.gather(
            *starmap(self._submit, requests.items()), return_exceptions=True
        )
        is_any_accepted = any(isinstance(result, list) and result for result in results)
        runs = {}
        for namespace, result in zip(requests, results, strict=True):
            if isinstance(result, Refused) and is_any_accepted:
                raise Refused(result.code, f"{result.message}; {_PARTLY_ACCEPTED}", result.problems)
            if isinstance(result, BaseException):
                raise result
            runs[namespace] = iter(result)
        return runs

    async def _submit(self, namespace: str, request: _Request) -> _Runs:
        size, in_flight = sum(len(match.event.event) for match in request[0]), self._in_flight_bytes
        if size and in_flight[namespace] and in_flight[namespace] + size > IN_FLIGHT_BYTES_MAX:
            raise Refused("RATE_LIMITED", _TOO_FAST)
        if size and (reason := BUDGET.refusal(namespace, in_flight[namespace] + size)):
            raise Refused("RATE_LIMITED", reason)
        in_flight[namespace] += size
        try:
            await self._pace(namespace, size)
            return await self._batchers[namespace].take(request)
        finally:
            in_flight[namespace] -= size

    async def _pace(self, namespace: str, size: int) -> None:
        """Wait until a namespace may write so many more bytes of events."""
        now = self._clock.monotonic_us()
        earliest = now - BURST_US
        until = max(self._paced_until_us.get(namespace, earliest), earliest)
        until += size * 1_000_000 // limits.EVENT_RATE.maximum
        self._paced_until_us[namespace] = until
        if until > now:
            await asyncio.sleep((until - now) / 1e6)

    async def _propose(self, requests: list[_Request]) -> list[_Runs]:
        """Write several callers' events to the Raft log, and return each caller's results."""
        passed = [match for matches, _ in requests for match in matches]
        ignored = [entry for _, entries in requests for entry in entries]
        runs: _Runs = []
        while passed or ignored:
            count = _count_fitting_in_entry(passed)
            runs += await self._write(passed[:count], ignored)
            passed, ignored = passed[count:], []
        results = iter(runs)
        return [[next(results) for _ in matches] for matches, _ in requests]

    async def _write(
        self, passed: Sequence[MatchedEvent], ignored: Sequence[_IgnoredEvent]
    ) -> _Runs:
        for number in range(DECIDE_TRIES):
            await asyncio.sleep(0.02 * number)
            taken, upto = await asyncio.to_thread(
                self._find_earlier_runs, [match.event.mark for match in passed]
            )
            fresh = [match for match in passed if match.event.mark not in taken]
            command = _command(fresh, ignored, upto)
            if not (command.events or command.left):
                return [(taken[match.event.mark], True) for match in passed]
            result = await self._proposer.send(command, "", new_request_id())
            if isinstance(result, Accepted):
                results = chain.from_iterable(repeat(run, times) for run, times in result.value)
                runs = (
                    match.event.run if run == OWN_RUN_MARKER else run
                    for match, run in zip(fresh, results, strict=True)
                )
                return [
                    (taken[match.event.mark], True)
                    if match.event.mark in taken
                    else ((run := next(runs)), not run)
                    for match in passed
                ]
            if result.field != "moved":
                raise refused(result)
        raise Refused(
            "CONFLICT",
            "this node's history is too far behind to detect duplicates; send the events again",
        )

    def _find_earlier_runs(self, marks: Collection[int]) -> tuple[dict[int, ExecutionId], int]:
        """Return the runs of the events that triggers accepted earlier, to detect duplicates.

        Also return the log index up to which this is known.
        """
        view = self._view
        upto, forgotten = view.applied_index, view.evicted_events_index
        taken = dict.fromkeys(filter(view.is_event_accepted, marks), "")
        if forgotten and marks:
            # Runs must still start if the history cannot be written.
            upto = self._found_upto(forgotten)
            upto = upto if upto >= forgotten else 0
        if taken or forgotten:
            taken |= self._find_taken(marks if forgotten else taken)
        return taken, upto


def _namespace_of_trigger(key: str) -> NamespaceSet:
    return NamespaceSet(frozenset((namespace_of(key),)))


def _time_of(event: Event) -> Instant:
    return from_datetime(datetime.fromisoformat(event["time"]))


def _encode(event: Event) -> str:
    text = orjson.dumps(event).decode()
    if len(text) > limits.EVENT_SIZE.maximum:
        message = f"event {event['id'][:80]!r} is larger than {limits.EVENT_SIZE.maximum:,} bytes"
        raise Refused("TOO_LARGE", message)
    return text


def _count_fitting_in_entry(passed: Sequence[MatchedEvent]) -> int:
    """Return how many of the events fit in one Raft log entry."""
    size = 0
    for count, match in enumerate(passed[:ENTRY_EVENTS]):
        size += len(match.event.event)
        if size > ENTRY_BYTES:
            return count
    return min(len(passed), ENTRY_EVENTS)


def _command(
    passed: Sequence[MatchedEvent], ignored: Sequence[_IgnoredEvent], upto: int
) -> TakeEvents:
    """Build the Raft command for matched events, listing each trigger once for each sender."""
    intakes = dict.fromkeys(
        chain(
            ((match.intake, match.sender) for match in passed),
            ((entry[0], "") for entry in ignored),
        )
    )
    numbers = {intake: number for number, intake in enumerate(intakes)}
    senders = tuple(sender for _, sender in intakes)
    problems = tuple(why.problem for _, _, why in ignored)
    return TakeEvents(
        intakes=tuple(intake for intake, _ in intakes),
        senders=senders if any(senders) else (),
        events=tuple(
            match.event._replace(intake=numbers[match.intake, match.sender]) for match in passed
        ),
        left=tuple(
            LeftEvent(numbers[intake, ""], text, why.reason) for intake, text, why in ignored
        ),
        problems=problems if any(problems) else (),
        known_upto=upto,
    )
