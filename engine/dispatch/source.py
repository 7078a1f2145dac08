"""Interface for message sources that trigger jobs: topics, queues and buckets.

Each source is read by a single consumer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple, Protocol

from engine.core.clock import Clock
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, new_request_id
from engine.core.limits import EVENT_SIZE
from engine.core.registry import Registry
from engine.dispatch.dispatcher import WorkerLimits
from engine.model.connection import Connection
from engine.model.events.event import CLUSTER_EVENT_PREFIX, TOO_LARGE_INTEGER, Event, event_of
from engine.model.events.incoming import cloud_events, data_of, only_event
from engine.model.jobs.cloudevent import BINDINGS, KAFKA

READ_BATCH_MAX: Final = 1_000
"""Maximum number of messages read from a source at once, which is what one log entry holds."""
PREFETCH_MAX: Final = 200
"""Maximum number of messages that a server may push in advance. Each can be a megabyte."""
READ_BATCH_BYTES_MAX: Final = 4 << 20
WAIT_S: Final = 1.0
"""Seconds that a source waits for a message before it lets other work run."""
BATCH_LINGER_S: Final = 0.02
LOOKBACK_MAX_US: Final = 7 * 86_400_000_000
"""How far back in time a source starts, at most, when it is read for the first time."""
TYPE: Final = f"{CLUSTER_EVENT_PREFIX}message.received"
"""Event type given to a message that is not a CloudEvent."""


class SourceMessage(NamedTuple):
    """A message as received from a source's server.

    `place` is its position on the server, which identifies it if it is redelivered. `kind` is its
    media type, if one was given.
    """

    place: str
    body: bytes
    headers: Mapping[str, str] = {}
    kind: str = ""
    time: str | None = None


def truncate_body(body: bytes) -> bytes:
    """Truncate a message body to one byte more than an event may have.

    That is enough to show that it is too large, and saves memory while many messages are queued.
    """
    return body[: EVENT_SIZE.maximum + 1]


class BatchSizer:
    """Chooses how many messages to fetch so that a batch stays within `READ_BATCH_BYTES_MAX`."""

    def __init__(self) -> None:
        self.count = 20

    def learn(self, sizes: Iterable[int]) -> None:
        """Adjust the batch size based on the largest of the messages just received."""
        fitting = READ_BATCH_BYTES_MAX // max((1, *sizes))
        self.count = max(1, min(READ_BATCH_MAX, 2 * self.count, fitting))


async def receive_batch[T](queue: asyncio.Queue[T]) -> list[T]:
    """Wait up to `WAIT_S` for a pushed message, and return it with any that closely follow."""
    try:
        async with asyncio.timeout(WAIT_S):
            messages = [await queue.get()]
    except TimeoutError:
        return []
    await asyncio.sleep(BATCH_LINGER_S)
    while not queue.empty():
        messages.append(queue.get_nowait())
    return messages


class SourceConfig(NamedTuple):
    """The server and topic that a message source reads, and the consumer name that it uses.

    `reader` is the name under which the server stores the read position. The first read starts at
    `since_us`, if the server still has the messages from then. A source that cannot identify a
    repeated message starts no earlier than `last_event_us`, when the trigger last received one.
    """

    server: Connection
    topic: str
    reader: str
    since_us: Instant
    limits: WorkerLimits
    clock: Clock
    last_event_us: Instant = 0


class Source(Protocol):
    """Connected reader of messages from a topic, queue or bucket.

    Any exception ends the reader, and a new one continues from where it stopped.
    """

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next messages, or an empty sequence if none arrives within `WAIT_S`."""

    async def settle(self) -> None:
        """Acknowledge to the server that all messages returned by `read` have been stored."""

    async def lag(self) -> int | None:
        """Return the number of unread messages, or None if the server does not report it."""

    async def close(self) -> None:
        """Close the connection to the source's server."""


SourceOpener = Callable[[SourceConfig], Awaitable[Source]]
"""Function that connects to a message source.

Raises:
    Exception: any error if the server is unreachable, rejects the login or has no such topic.
"""

sources: Final[Registry[SourceOpener]] = Registry(
    "source", package="engine.dispatch.sources", group="chronos.sources"
)


def event_from_message(message: SourceMessage, protocol: str, topic: str, now: str) -> Event:
    """Convert a message to a CloudEvent that can be stored.

    A message that is not itself a CloudEvent becomes the data of a new event.

    >>> event_from_message(SourceMessage("orders/0/7", b'{"n": 1}'), "kafka", "orders", "")["data"]
    {'n': 1}

    Raises:
        InvalidDocument: the message is a CloudEvent with a number that would lose digits.
    """
    binding = BINDINGS.get(protocol, KAFKA)
    complete = partial(
        event_of,
        identity=message.place or new_request_id(),
        now=message.time or now,
        source=f"/{protocol}/{topic}",
        type_=TYPE,
    )
    try:
        events = cloud_events(message.headers, message.kind, message.body, binding)
        if event := only_event(events, message.kind):
            return complete(event)
    except InvalidDocument as error:
        if TOO_LARGE_INTEGER in error.problems:
            raise
    with suppress(InvalidDocument):
        return complete(data_of(message.kind, message.body, binding))
    return complete(data_of("text/plain", message.body, binding))  # it wrongly claims to be JSON
