"""Reads the cluster's server-sent event stream, and reconnects when it breaks."""

from __future__ import annotations

import json
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any, Final

import httpx

from .course import PASSING, UNPROCESSED_HEADER, Nodes, refused
from .errors import Unreachable

SILENCE_S: Final = 30.0
"""Seconds of silence after which a stream counts as broken. Nodes send keep-alives."""
RECONNECT_S: Final = 1.0
RECONNECTS: Final = 30


class EventReader:
    """Parses a stream of server-sent events line by line.

    >>> reader = EventReader()
    >>> lines = ["id: 7-0", 'data: {"kind": "ended"}', "", ": nothing new", "id: 9-0", ""]
    >>> [found for line in lines if (found := reader.take(line))]
    [('7-0', {'kind': 'ended'}), ('9-0', None)]
    """

    def __init__(self) -> None:
        self._name = self._place = self._data = ""

    def take(self, line: str) -> tuple[str, dict[str, Any] | None] | None:
        """Process a line, and return the event's ID and document if the line completes one.

        The document is None if the event has no data.
        """
        field, _, value = line.partition(":")
        value = value.removeprefix(" ")
        if field == "id":
            self._place = value
        elif field == "event":
            self._name = value
        elif field == "data":
            self._data += value
        elif not line and (self._place or self._data):
            name, event_id, data = self._name, self._place, self._data
            self._name = self._place = self._data = ""
            document = json.loads(data) if data else None
            return event_id, {"kind": name, **document} if document and name else document
        return None


class Place:
    """A reader's position in the event stream, and its failures since the last event."""

    def __init__(self, nodes: Nodes, params: Mapping[str, Any], after: str | None):
        self._nodes = nodes
        self._params = params
        self._after = after
        self._reader = EventReader()
        self._failures = 0

    def request(self, headers: Mapping[str, str]) -> dict[str, Any]:
        """Return the httpx arguments that resume the event stream from this position."""
        self._reader = EventReader()
        return {
            "method": "GET",
            "url": f"{self._nodes.current}/api/v1/events",
            "params": self._params,
            "headers": {**headers, **({"Last-Event-ID": self._after} if self._after else {})},
            "timeout": SILENCE_S,
        }

    def take(self, line: str) -> dict[str, Any] | None:
        """Process a line of the stream, and return the event that it completes, if any."""
        parsed = self._reader.take(line)
        if parsed is None:
            return None
        self._failures = 0
        self._after = parsed[0] or self._after
        return parsed[1]

    def reject(self, response: httpx.Response) -> None:
        """Raise the error of a response, as a broken connection if reconnecting may help."""
        can_recover = len(self._nodes.urls) > 1 or UNPROCESSED_HEADER in response.headers
        if can_recover and response.status_code in PASSING:
            raise httpx.HTTPError(str(refused(response)))
        raise refused(response)

    def broke(self, error: httpx.HTTPError) -> None:
        """Record that the stream's connection broke, and switch to the next node.

        Raises:
            Unreachable: the connection broke too many times in a row.
        """
        node = self._nodes.current
        self._nodes.leave(node)
        self._failures += 1
        if self._failures > RECONNECTS:
            raise Unreachable(node, str(error) or type(error).__name__) from error


def is_stream(answer: httpx.Response) -> bool:
    """Return whether a response is an event stream, rather than another server's 200."""
    return answer.is_success and "event-stream" in answer.headers.get("Content-Type", "")


def follow(
    http: httpx.Client, place: Place, headers: Mapping[str, str] | None = None
) -> Iterator[dict[str, Any]]:
    """Yield the cluster's events indefinitely, resuming after a broken connection."""
    while True:
        try:
            with http.stream(**place.request(headers or {})) as response:
                if not is_stream(response):
                    response.read()
                    place.reject(response)
                for line in response.iter_lines():
                    if event := place.take(line):
                        yield event
        except httpx.HTTPError as error:
            place.broke(error)
        time.sleep(RECONNECT_S)


async def follow_async(
    http: httpx.AsyncClient, place: Place, headers: Mapping[str, str]
) -> AsyncIterator[dict[str, Any]]:
    """Yield the cluster's events asynchronously, resuming after a broken connection."""
    import asyncio  # slow to import, and the synchronous client does not need it

    while True:
        try:
            async with http.stream(**place.request(headers)) as response:
                if not is_stream(response):
                    await response.aread()
                    place.reject(response)
                async for line in response.aiter_lines():
                    if event := place.take(line):
                        yield event
        except httpx.HTTPError as error:
            place.broke(error)
        await asyncio.sleep(RECONNECT_S)
