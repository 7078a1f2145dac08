"""Reads one source, and gives what comes to its trigger.

A message is acknowledged once the log has its event. So the next leader goes on behind what the
server knows as read, and what comes twice starts nothing twice.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Final

import orjson
import structlog

from app.gate.events import Events
from app.observe.sources import SourceStates
from engine.core.clock import Clock, rfc3339
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.egress import Egress
from engine.dispatch.redactor import credentials_of, redact
from engine.dispatch.replies import reason_of
from engine.dispatch.source import BACK_US, Came, Source, Wanted, event_in, sources
from engine.model.connection import Connection
from engine.model.event import EVENT_BYTES_MAX, Event
from engine.model.kinds.trigger import TriggerSpec
from engine.model.resource import Resource
from engine.model.targets.server import WEB, protocol_of
from engine.state.view import View

log = structlog.get_logger(__name__)

RETRY_S: Final = 5.0
ANSWER_S: Final = 120.0
"""So long a server may take; a large bucket is a long list."""
CLOSE_S: Final = 5.0
LONG: Final = f"left out: it has more than {EVENT_BYTES_MAX:,} bytes"
NAMES: Final = ("specversion", "id", "source", "type", "time")
"""What is kept of an event that is left out."""


class EventStorageError(Exception):
    """Messages could not be stored as events, for a reason that is not the broker's."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Reading:
    """What all sources are read with.

    Attributes:
        view: has the triggers.
        events: give them to triggers.
        clock: the cluster's time.
        egress: opens the connections that triggers name.
        limits: how long connecting may take, and whom to trust.
        states: told how each source does.
    """

    view: View
    events: Events
    clock: Clock
    egress: Egress
    limits: WorkerLimits
    states: SourceStates


class SourceReader:
    """See the module."""

    def __init__(self, trigger: Resource, reading: Reading):
        self._trigger = trigger
        self._reading = reading
        self._spec = TriggerSpec.model_construct(None, **trigger.body)
        self._name = f"{trigger.namespace}/{trigger.name}"
        self._secrets: tuple[str, ...] = ()
        self._protocol = ""

    async def run(self) -> None:
        """Read until cancelled, and connect again where that ends."""
        while True:
            try:
                await self._read()
            except EventStorageError:  # for the supervisor, which logs it and raises an alarm
                raise
            except TimeoutError:
                self._fail(ConnectionError("its server does not answer"))
            except Exception as fault:  # whatever a library raises, the source is at fault
                self._fail(fault)
            await asyncio.sleep(RETRY_S)

    async def _read(self) -> None:
        reading, namespace = self._reading, self._trigger.namespace
        name = self._spec.connection_in(namespace)
        server, _ = await reading.egress.open(name, namespace)
        self._secrets = credentials_of(server)
        source, states = await self._opened(server), reading.states
        try:
            while True:
                # The rules or the server's addresses may have changed.
                await reading.egress.route(namespace, name).check_server(server)
                async with asyncio.timeout(ANSWER_S):
                    came = await source.read()
                if came:
                    try:
                        await self._take(came)
                    except Exception as error:
                        raise EventStorageError from error
                async with asyncio.timeout(ANSWER_S):
                    if came:
                        await source.settle()
                    states.note(self._name, await source.lag())
        finally:
            with contextlib.suppress(Exception):  # it may be gone
                async with asyncio.timeout(CLOSE_S):
                    await source.close()

    async def _opened(self, server: Connection) -> Source:
        reading = self._reading
        self._protocol = "s3" if server.scheme in WEB else protocol_of(server.scheme)
        since_us = max(self._trigger.updated_us, reading.clock.now_us() - BACK_US)
        wanted = Wanted(
            server, self._spec.topic, self._reader, since_us, reading.limits, reading.clock
        )
        # Its library is imported the first time.
        connect = await asyncio.to_thread(sources.get, self._protocol or server.scheme)
        async with asyncio.timeout(2 * reading.limits.connect_us_max / 1e6):
            return await connect(wanted)

    @property
    def _reader(self) -> str:
        """As whom it reads: another one once the trigger is made anew, or reads something else."""
        of = f"{self._trigger.created_us} {self._spec.connection} {self._spec.topic}"
        mark = sha256(of.encode()).hexdigest()[:8]
        # Names of NATS have neither.
        return f"chronos-{self._name}-{mark}".replace("/", "-").replace(".", "-")

    async def _take(self, came: Sequence[Came]) -> None:
        """Have the log take the events, however long it lets them wait."""
        events, skipped = await asyncio.to_thread(self._events_of, came)
        while True:
            try:
                await self._reading.events.take(events, actor="", only=self._trigger.key)
                for event, reason in skipped:
                    await self._reading.events.leave(self._trigger, [event], reason)
            except ChronosError as fault:  # no leader, or too many events wait
                self._fail(fault)
                await asyncio.sleep(RETRY_S)
            else:
                return

    def _events_of(self, came: Sequence[Came]) -> tuple[list[Event], list[tuple[Event, str]]]:
        """The events of the messages, and a placeholder and a reason for each one that is skipped.

        A message that the log cannot store is skipped, or it would block all later messages.
        """
        now = str(rfc3339(self._reading.clock.now_us()))
        events: list[Event] = []
        skipped: list[tuple[Event, str]] = []
        for message in came:
            try:
                event = event_in(message, self._protocol, self._spec.topic, now)
            except Exception as error:
                report_item_failure("message", f"{self._name} {message.place}", error)
                placeholder = event_in(Came("", b""), self._protocol, "", now)
                skipped.append((placeholder, f"left out: {describe_error(error)}"))
                continue
            if len(orjson.dumps(event)) <= EVENT_BYTES_MAX:
                events.append(event)
            else:
                skipped.append(({name: event[name] for name in NAMES}, LONG))
                log.error("message left out: too long", trigger=self._name, id=event["id"])
        return events, skipped

    def _fail(self, fault: Exception) -> None:
        text = redact(reason_of(fault), self._secrets)
        log.warning("source not read, tried again", trigger=self._name, error=text)
        self._reading.states.fail(self._name, text)
