"""Reads messages from one event source, and passes them to its trigger.

A message is acknowledged only after its event is in the Raft log. The next leader therefore
continues after the last acknowledged message, and a duplicate starts nothing twice.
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

from app.features.triggers.metrics import SourceStates
from app.features.triggers.writes import EventWrites
from engine.core.clock import Clock, rfc3339
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError, InvalidDocument
from engine.core.limits import EVENT_SIZE
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.egress import Egress
from engine.dispatch.replies import describe_error as reason_of
from engine.dispatch.secrets.redactor import credentials_of, redact
from engine.dispatch.source import (
    LOOKBACK_MAX_US,
    Source,
    SourceConfig,
    SourceMessage,
    event_from_message,
    sources,
)
from engine.history.queries.events import latest_events
from engine.history.readable import Readable
from engine.model.connection import Connection
from engine.model.events.event import Event
from engine.model.kinds.trigger import TriggerSpec
from engine.model.resource import Resource
from engine.model.targets.server import WEB, protocol_of
from engine.state.view import View

log = structlog.get_logger(__name__)

RETRY_S: Final = 5.0
READ_TIMEOUT_S: Final = 120.0
"""Seconds that a source's server may take to respond. Listing a large bucket is slow."""
CLOSE_S: Final = 5.0
TOO_LARGE_REASON: Final = f"left out: it has more than {EVENT_SIZE.maximum:,} bytes"
PLACEHOLDER_FIELDS: Final = ("specversion", "id", "source", "type", "time")
"""The CloudEvents attributes that are kept for an event that is too large."""


class EventStorageError(Exception):
    """Messages could not be stored as events, for a reason that is not the broker's."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceContext:
    """The dependencies shared by all source readers.

    Attributes:
        view: the cluster state, with the triggers.
        events: passes events to triggers.
        clock: the cluster clock.
        egress: opens the connections that triggers name.
        limits: the connection timeout and the trusted certificates.
        states: records the health of each source.
    """

    view: View
    events: EventWrites
    clock: Clock
    egress: Egress
    limits: WorkerLimits
    states: SourceStates


class SourceReader:
    """Consumes one trigger's source, such as a queue, topic or bucket."""

    def __init__(self, trigger: Resource, reading: SourceContext, history: Readable):
        self._trigger = trigger
        self._history = history
        self._reading = reading
        self._spec = TriggerSpec.model_construct(None, **trigger.body)
        self._name = f"{trigger.namespace}/{trigger.name}"
        self._secrets: tuple[str, ...] = ()
        self._protocol = ""

    async def run(self) -> None:
        """Read the source until cancelled, reconnecting after errors."""
        while True:
            try:
                await self._read()
            except EventStorageError:  # for the supervisor, which logs it and raises an alarm
                raise
            except TimeoutError:
                self._fail(ConnectionError("its server does not respond"))
            except Exception as error:  # any library error counts as a failure of the source
                self._fail(error)
            await asyncio.sleep(RETRY_S)

    async def _read(self) -> None:
        reading, namespace = self._reading, self._trigger.namespace
        name = self._spec.connection_in(namespace)
        server, _ = await reading.egress.open(name, namespace)
        self._secrets = credentials_of(server)
        source, states = await self._connect(server), reading.states
        try:
            while True:
                # The rules or the server's addresses may have changed.
                await reading.egress.route(namespace, name).check_server(server)
                async with asyncio.timeout(READ_TIMEOUT_S):
                    messages = await source.read()
                if messages:
                    try:
                        await self._store_events(messages)
                    except Exception as error:
                        raise EventStorageError from error
                async with asyncio.timeout(READ_TIMEOUT_S):
                    if messages:
                        await source.settle()
                    states.note(self._name, await source.lag())
        finally:
            with contextlib.suppress(Exception):  # the connection may already be closed
                async with asyncio.timeout(CLOSE_S):
                    await source.close()

    async def _connect(self, server: Connection) -> Source:
        reading = self._reading
        self._protocol = "s3" if server.scheme in WEB else protocol_of(server.scheme)
        since_us = max(self._trigger.updated_us, reading.clock.now_us() - LOOKBACK_MAX_US)
        latest = await asyncio.to_thread(
            latest_events, self._history, self._trigger.namespace, self._trigger.name, 1
        )
        subscription = SourceConfig(
            server,
            self._spec.topic,
            self._consumer_name,
            since_us,
            reading.limits,
            reading.clock,
            last_event_us=latest[0].at_us if latest else 0,
        )
        # In a thread, because the first call imports the protocol's library.
        connect = await asyncio.to_thread(sources.get, self._protocol or server.scheme)
        async with asyncio.timeout(2 * reading.limits.connect_us_max / 1e6):
            return await connect(subscription)

    @property
    def _consumer_name(self) -> str:
        """The consumer name at the broker, which changes with a new source or recreated trigger."""
        identity = f"{self._trigger.created_us} {self._spec.connection} {self._spec.topic}"
        mark = sha256(identity.encode()).hexdigest()[:8]
        # NATS does not allow slashes or dots in names.
        return f"chronos-{self._name}-{mark}".replace("/", "-").replace(".", "-")

    async def _store_events(self, messages: Sequence[SourceMessage]) -> None:
        """Write the messages' events to the Raft log, retrying for as long as it takes."""
        events, skipped = await asyncio.to_thread(self._events_of, messages)
        while True:
            try:
                await self._reading.events.take(events, actor="", only=self._trigger.key)
                for event, reason in skipped:
                    await self._reading.events.reject_events(self._trigger, [event], reason)
            except ChronosError as error:  # no leader, or too many events wait
                self._fail(error)
                await asyncio.sleep(RETRY_S)
            else:
                return

    def _events_of(
        self, messages: Sequence[SourceMessage]
    ) -> tuple[list[Event], list[tuple[Event, str]]]:
        """Convert messages to events, with a placeholder and a reason for each skipped one.

        A message that the log cannot store is skipped, or it would block all later messages.
        """
        now = str(rfc3339(self._reading.clock.now_us()))
        events: list[Event] = []
        skipped: list[tuple[Event, str]] = []
        for message in messages:
            try:
                event = event_from_message(message, self._protocol, self._spec.topic, now)
            except Exception as error:
                if isinstance(error, InvalidDocument):
                    log.warning("message skipped: invalid", trigger=self._name, id=message.place)
                else:
                    report_item_failure("message", f"{self._name} {message.place}", error)
                placeholder = event_from_message(SourceMessage("", b""), self._protocol, "", now)
                skipped.append((placeholder, f"left out: {describe_error(error)}"))
                continue
            if len(orjson.dumps(event)) <= EVENT_SIZE.maximum:
                events.append(event)
            else:
                skipped.append(
                    ({name: event[name] for name in PLACEHOLDER_FIELDS}, TOO_LARGE_REASON)
                )
                log.error("message skipped: too large", trigger=self._name, id=event["id"])
        return events, skipped

    def _fail(self, error: Exception) -> None:
        text = redact(reason_of(error), self._secrets)
        log.warning("source read failed; retrying", trigger=self._name, error=text)
        self._reading.states.fail(self._name, text)
