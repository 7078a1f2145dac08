"""Where messages come from that start jobs: a topic, a queue or a bucket, read by one consumer."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple, Protocol, TypeVar
from urllib.parse import unquote

import orjson

from engine.core.clock import Clock
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, new_request_id
from engine.core.registry import Registry
from engine.dispatch.dispatcher import WorkerLimits
from engine.model.cloudevent import BINDINGS, KAFKA, Binding
from engine.model.connection import Connection
from engine.model.event import EVENT_BYTES_MAX, OWN, STRUCTURED, Event, data_of, event_of

AT_ONCE: Final = 1_000
"""So many messages are read in one go, as many as an entry of the log takes."""
PUSHED: Final = 200
"""So many a server may send unasked; each may have a megabyte."""
BYTES_AT_ONCE: Final = 4 << 20
WAIT_S: Final = 1.0
"""So long a source waits for a message; so often others have a turn."""
BEHIND_S: Final = 0.02
BACK_US: Final = 7 * 86_400_000_000
"""A source that is read for the first time begins so long ago at most."""
TYPE: Final = f"{OWN}message.received"
"""The type of what is no CloudEvent."""
WEB: Final = ("http", "https")
T = TypeVar("T")
_NEEDED: Final = frozenset({"specversion", "id", "source", "type"})


class Came(NamedTuple):
    """A message as its server has it.

    `place` is where it stands there: by that it is known when it comes again. `kind` is its media
    type, if anybody said it.
    """

    place: str
    body: bytes
    headers: Mapping[str, str] = {}
    kind: str = ""
    time: str | None = None


def kept(body: bytes) -> bytes:
    """A body, or so much of it as shows that no event can have it: many wait in memory."""
    return body[: EVENT_BYTES_MAX + 1]


class Portion:
    """How many messages to ask for: so many that they should not have more than `BYTES_AT_ONCE`."""

    def __init__(self) -> None:
        self.count = 20

    def learn(self, sizes: Iterable[int]) -> None:
        """Go by the longest of those that came."""
        fitting = BYTES_AT_ONCE // max((1, *sizes))
        self.count = max(1, min(AT_ONCE, 2 * self.count, fitting))


async def arrived(queue: asyncio.Queue[T]) -> list[T]:
    """What a server has sent by itself: the first within `WAIT_S`, and what comes right behind."""
    try:
        async with asyncio.timeout(WAIT_S):
            found = [await queue.get()]
    except TimeoutError:
        return []
    await asyncio.sleep(BEHIND_S)
    while not queue.empty():
        found.append(queue.get_nowait())
    return found


class Wanted(NamedTuple):
    """What is read, and as whom.

    `reader` is the name under which the server keeps how far it was read; the first time, that
    begins with what came at `since_us`, where the server has kept it.
    """

    server: Connection
    topic: str
    reader: str
    since_us: Instant
    limits: WorkerLimits
    clock: Clock


class Source(Protocol):
    """A connected reader; any exception ends it, and another one goes on where it stopped."""

    async def read(self) -> Sequence[Came]:
        """What came next, none where nothing did within `WAIT_S`."""

    async def settle(self) -> None:
        """Tell the server that all is kept that `read` gave."""

    async def lag(self) -> int | None:
        """How many messages wait to be read; None where the server does not say it."""

    async def close(self) -> None:
        """Leave the server."""


Open = Callable[[Wanted], Awaitable[Source]]
"""Connects to a source.

Raises:
    Exception: any: it cannot be reached, or lets nobody in, or there is no such topic.
"""

sources: Final[Registry[Open]] = Registry(
    "source", package="engine.dispatch.sources", group="chronos.sources"
)


def event_in(came: Came, protocol: str, topic: str, now: str) -> Event:
    """The CloudEvent that a message is, or one whose data it is; always one that can be written.

    >>> event_in(Came("orders/0/7", b'{"n": 1}'), "kafka", "orders", "")["data"]
    {'n': 1}
    """
    place, source = came.place or new_request_id(), f"/{protocol}/{topic}"
    for read in (_written, _data, _text):
        with suppress(InvalidDocument, ValueError, TypeError, RecursionError):
            said = read(came, BINDINGS.get(protocol, KAFKA))
            return event_of(said, identity=place, now=came.time or now, source=source, type_=TYPE)
    raise AssertionError("a text is data in any case")


def _written(came: Came, binding: Binding) -> dict[str, Any]:
    """What a CloudEvent says in its headers, or as a whole.

    Raises:
        ValueError: it is none.
    """
    if came.kind.partition(";")[0].strip().lower() == STRUCTURED:
        said = orjson.loads(came.body)
    else:
        # AMQP has two signs behind the prefix.
        prefixes = tuple({binding.prefix, binding.prefix.replace("Events_", "Events:")})
        said = {
            name[len(binding.prefix) :]: unquote(value) if binding.is_encoded else value
            for name, value in came.headers.items()
            if name.startswith(prefixes)
        }
        if came.body:
            said |= ({"datacontenttype": came.kind} if came.kind else {}) | _data(came, binding)
    if not isinstance(said, dict) or not said.keys() >= _NEEDED:
        raise ValueError("it is no CloudEvent")
    return said


def _data(came: Came, _: Binding) -> dict[str, Any]:
    kind = came.kind.partition(";")[0].strip().lower()
    found = data_of(kind, came.body)
    # What is not said to be anything may be a text.
    return found if kind or "data" in found else _text(came, _)


def _text(came: Came, _: Binding) -> dict[str, Any]:
    """What calls itself JSON, or an event, and is none."""
    return data_of("text/plain", came.body)
