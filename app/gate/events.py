"""Events from outside: which triggers they pass, and the runs that these start, each once."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import chain, repeat
from typing import Any, Final, NamedTuple

import orjson

from app.gate.gathering import ENTRY_BYTES, ENTRY_EVENTS, Gathering
from app.gate.proposer import DECIDE_TRIES, Proposer
from app.gate.refused import Refused, refused
from app.gate.schemas import Schemas
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.ids import (
    ExecutionId,
    Instant,
    event_mark,
    new_request_id,
    started_execution_id,
)
from engine.guard.caller import access_of
from engine.guard.places import Places
from engine.model.event import EVENT_BYTES_MAX, OWN, Event
from engine.model.event_batch import Intake
from engine.model.expression import Faulty, as_text, evaluate
from engine.model.kinds.trigger import KEY_MAX, TriggerSpec
from engine.model.resource import Resource
from engine.state.messages import Accepted
from engine.state.messages.events import LeftEvent, TakeEvents, TakenEvent
from engine.state.rules.events import ITS_OWN
from engine.state.rules.sequences import PART
from engine.state.view import View

FindTaken = Callable[[Collection[int]], dict[int, ExecutionId]]
OnUnfit = Callable[[Event, Exception], None]
UNDER_WAY_BYTES: Final = 8 << 20
"""So large may be what a node has the log take, but for a single request."""
TYPES_KEPT: Final = 10_000
LEFT_US: Final = SECOND_US
"""Of what a trigger leaves, one so often is written down."""
_TOO_FAST: Final = (
    "events come faster than this node can take them; send them again after Retry-After, or to "
    "another node"
)
_PART: Final = "it is a part of the sequence"
_FILTERED: Final = "the filter is not true for it"


class Fate(NamedTuple):
    """What a trigger, as `namespace/name`, made of an event: a run, or why there is none.

    `repeated`: it had taken the event before.
    """

    trigger: str
    execution_id: ExecutionId = ""
    repeated: bool = False
    reason: str = ""


class _Listener(NamedTuple):
    """A trigger, and what is made of it once."""

    resource: Resource
    spec: TriggerSpec
    name: str
    job: str
    intake: Intake


class _Listeners:
    """The triggers that are on, as of one edition of all resources; may be asked in any thread."""

    def __init__(self, view: View, edition: int):
        self.edition = edition
        self.noted: dict[str, Instant] = {}
        """When something that a trigger left was written down last."""
        self._all = tuple(_listeners(view))
        self._by_type: dict[str, tuple[_Listener, ...]] = {}

    def of(self, type_: str) -> tuple[_Listener, ...]:
        """Those that listen to a type of events."""
        known = self._by_type.get(type_)
        if known is None:
            if len(self._by_type) >= TYPES_KEPT:
                self._by_type.clear()
            known = tuple(one for one in self._all if _listens(one.spec, type_))
            self._by_type[type_] = known
        return known


def _listeners(view: View) -> Iterator[_Listener]:
    for resource in view.resources("trigger"):
        with contained("trigger", f"{resource.namespace}/{resource.name}"):
            if (listener := _listener(resource)).spec.enabled:
                yield listener


def _listener(trigger: Resource) -> _Listener:
    # Its secret is sealed, and checked with the rest when it was written.
    spec = TriggerSpec.model_construct(None, **trigger.body)
    name = f"{trigger.namespace}/{trigger.name}"
    return _Listener(trigger, spec, name, spec.job_in(trigger.namespace), spec.intake(trigger.key))


class _Passed(NamedTuple):
    """An event at a trigger, as the log takes it; the number of its intake is none yet."""

    intake: Intake
    event: TakenEvent


class Events:
    """Takes events on any node; thousands at once are a few entries of the log. For one loop.

    Args:
        proposer: writes.
        view: where triggers, jobs and the latest events are known.
        clock: the cluster's time.
        find_taken: the runs of events that were taken before, from this node's history.
        found_upto: as in `Executions`.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        clock: Clock,
        find_taken: FindTaken,
        found_upto: Callable[[int], int],
    ):
        self._proposer = proposer
        self._view = view
        self._clock = clock
        self._find_taken = find_taken
        self._found_upto = found_upto
        self._gathering = Gathering(self._propose)
        self._listeners = _Listeners(view, view.resource_changes)
        self._schemas = Schemas(view)
        self._under_way = 0

    async def take(
        self,
        events: Sequence[Event],
        *,
        actor: str,
        namespace: str | None = None,
        only: str = "",
        dry_run: bool = False,
        on_unfit: OnUnfit | None = None,
    ) -> list[list[Fate]]:
        """Give events to the triggers of the namespaces where whoever acts may send them.

        Args:
            events: as `event_of` makes them.
            actor: who sends them.
            namespace: only the triggers there.
            only: the key of the only trigger that is asked.
            dry_run: say what would come of it, and do nothing.
            on_unfit: called, in a thread, for an event that is too large or cannot be encoded.
                The other events are taken. Without it, such an event fails the whole call.

        Returns:
            For each event what came of it at each trigger that listens to its type.

        Raises:
            Refused: an event is too large, or too many wait.
            ChronosError: there is no leader; sent again, each event still starts a thing once.
        """
        places = access_of(actor).where("event:create")
        if namespace is not None:
            places = places.within(Places(frozenset((namespace,))))
        fates, passed, left = await asyncio.to_thread(self._match, events, places, only, on_unfit)
        if dry_run or not (passed or left):
            return fates
        size = sum(len(one.event.event) for _, _, one in passed)
        if self._under_way and self._under_way + size > UNDER_WAY_BYTES:
            raise Refused("RATE_LIMITED", _TOO_FAST)
        self._under_way += size
        try:
            runs = await self._gathering.take(([one for _, _, one in passed], left))
        finally:
            self._under_way -= size
        for (number, place, _), (run, repeated) in zip(passed, runs, strict=True):
            name = fates[number][place].trigger
            is_part = run == PART
            fates[number][place] = Fate(
                name, "" if is_part else run, repeated, _PART if is_part else ""
            )
        return fates

    async def leave(self, trigger: Resource, events: Sequence[Event], reason: str) -> None:
        """Write down that a trigger cannot take these events, and why.

        Raises:
            ChronosError: there is no leader.
        """
        intake = self._intake(_listener(trigger), self._clock.now_us())
        left = [(intake, orjson.dumps(event).decode(), reason) for event in events]
        await self._gathering.take(([], left))

    # ---- which triggers they pass -----------------------------------------------------------

    def _match(
        self, events: Sequence[Event], places: Places, only: str, on_unfit: OnUnfit | None
    ) -> tuple[list[list[Fate]], list[tuple[int, int, _Passed]], list[tuple[Intake, str, str]]]:
        """What becomes of each event; of what passed, where that stands; and what is left."""
        fates: list[list[Fate]] = []
        passed: list[tuple[int, int, _Passed]] = []
        left = []
        listeners = self._listeners
        if (edition := self._view.resource_changes) != listeners.edition:
            listeners = self._listeners = _Listeners(self._view, edition)
        now = self._clock.now_us()
        intakes: dict[str, Intake] = {}
        for number, event in enumerate(events):
            fates.append([])
            try:
                text = _encode(event)
            except (Refused, orjson.JSONEncodeError) as error:
                if on_unfit is None:
                    raise
                on_unfit(event, error)
                continue
            for one in listeners.of(event["type"]):
                is_asked = one.resource.key == only if only else not one.spec.has_own_source
                if not is_asked or one.resource.namespace not in places:
                    continue
                try:
                    if (intake := intakes.get(one.name)) is None:
                        intake = intakes[one.name] = self._intake(one, now)
                    refusal = self._view.suspension(one.resource.key) or self._schemas.fault(event)
                    found = refusal or _ask(one, intake, event, text)
                except Exception as error:
                    report_item_failure("trigger", one.name, error)
                    intake, found = one.intake, f"the trigger failed: {describe_error(error)}"
                if isinstance(found, _Passed):
                    passed.append((number, len(fates[-1]), found))
                    fates[-1].append(Fate(one.name))
                    continue
                fates[-1].append(Fate(one.name, reason=found))
                if now - listeners.noted.get(one.name, 0) >= LEFT_US:
                    listeners.noted[one.name] = now
                    left.append((intake, text, found))
        return fates, passed, left

    def _intake(self, listener: _Listener, now: Instant) -> Intake:
        job = self._view.job(listener.job)
        return listener.intake._replace(
            job_id=job.id if job else "", from_us=listener.spec.opens(now)
        )

    # ---- what the log makes of them ---------------------------------------------------------

    async def _propose(
        self, asked: list[tuple[list[_Passed], list[tuple[Intake, str, str]]]]
    ) -> list[list[tuple[ExecutionId, bool]]]:
        """Have the log take what several callers sent; each hears of its own, in their order."""
        passed = [one for own, _ in asked for one in own]
        left = [one for _, own in asked for one in own]
        runs: list[tuple[ExecutionId, bool]] = []
        while passed or left:
            count = _fitting(passed)
            runs += await self._write(passed[:count], left)
            passed, left = passed[count:], []
        answers = iter(runs)
        return [[next(answers) for _ in own] for own, _ in asked]

    async def _write(
        self, passed: Sequence[_Passed], left: Sequence[tuple[Intake, str, str]]
    ) -> list[tuple[ExecutionId, bool]]:
        for number in range(DECIDE_TRIES):
            await asyncio.sleep(0.02 * number)
            known, upto = await asyncio.to_thread(self._known, [one.event.mark for one in passed])
            fresh = [one for one in passed if one.event.mark not in known]
            command = _command(fresh, left, upto)
            if not (command.events or command.left):
                return [(known[one.event.mark], True) for one in passed]
            result = await self._proposer.send(command, "", new_request_id())
            if isinstance(result, Accepted):
                answers = chain.from_iterable(repeat(run, times) for run, times in result.value)
                runs = (
                    one.event.run if run == ITS_OWN else run
                    for one, run in zip(fresh, answers, strict=True)
                )
                return [
                    (known[one.event.mark], True)
                    if one.event.mark in known
                    else ((run := next(runs)), not run)
                    for one in passed
                ]
            if result.field != "moved":
                raise refused(result)
        raise Refused("CONFLICT", "this node's history is too far behind; send them again")

    def _known(self, marks: Collection[int]) -> tuple[dict[int, ExecutionId], int]:
        """Which events were taken before, by which runs; and the entry up to which that is sure."""
        view = self._view
        upto, forgotten = view.applied_index, view.forgotten_events
        known = dict.fromkeys(filter(view.is_taken, marks), "")
        if forgotten and marks:
            # A history that cannot be written is no reason to start nothing.
            upto = self._found_upto(forgotten)
            upto = upto if upto >= forgotten else 0
        if known or forgotten:
            known |= self._find_taken(marks if forgotten else known)
        return known, upto


def _encode(event: Event) -> str:
    text = orjson.dumps(event).decode()
    if len(text) > EVENT_BYTES_MAX:
        message = f"event {event['id'][:80]!r} has more than {EVENT_BYTES_MAX:,} bytes"
        raise Refused("TOO_LARGE", message)
    return text


def _ask(listener: _Listener, intake: Intake, event: Event, text: str) -> _Passed | str:
    """The event as the trigger takes it, or why it does not."""
    spec, known = listener.spec, {"event": event}
    try:
        if spec.filter and evaluate(spec.filter, known) is not True:
            return _FILTERED
        key = as_text(evaluate(spec.key, known))[:KEY_MAX] if spec.key else ""
        fits = _fits(spec, known)
    except Faulty as error:
        return str(error)
    if spec.sequence and not fits:
        return "it is no step of the sequence"
    if not intake.job_id:
        return f"there is no job {listener.job}"
    resource = listener.resource
    mark = event_mark(resource.key, resource.created_us, event["source"], event["id"])
    run = started_execution_id(intake.job_id, mark)
    return _Passed(intake, TakenEvent(0, mark, run, key, text, fits))


def _fits(spec: TriggerSpec, known: Mapping[str, Any]) -> int:
    """Which steps of a sequence an event may be; as `TakenEvent.fits`."""
    if not spec.sequence:
        return 0
    bits = [evaluate(step, known) is True for step in (*spec.sequence, spec.without or "false")]
    return sum(1 << place for place, is_true in enumerate(bits) if is_true)


def _listens(spec: TriggerSpec, type_: str) -> bool:
    wanted = spec.event_types
    if type_.startswith(OWN) and not spec.has_own_source:
        # Or a trigger of all events would hear of the runs that it starts.
        wanted = tuple(one for one in wanted if one.startswith(OWN))
    elif not wanted:
        return True
    return any(fnmatchcase(type_, one) for one in wanted)


def _fitting(passed: Sequence[_Passed]) -> int:
    """How many of these events fit in an entry."""
    size = 0
    for count, one in enumerate(passed[:ENTRY_EVENTS]):
        size += len(one.event.event)
        if size > ENTRY_BYTES:
            return count
    return min(len(passed), ENTRY_EVENTS)


def _command(
    passed: Sequence[_Passed], left: Sequence[tuple[Intake, str, str]], upto: int
) -> TakeEvents:
    """What the log is told: each intake once, whose number its events have."""
    intakes = dict.fromkeys(chain((one.intake for one in passed), (one[0] for one in left)))
    numbers = {intake: number for number, intake in enumerate(intakes)}
    return TakeEvents(
        intakes=tuple(intakes),
        events=tuple(one.event._replace(intake=numbers[one.intake]) for one in passed),
        left=tuple(LeftEvent(numbers[intake], text, reason) for intake, text, reason in left),
        known_upto=upto,
    )
