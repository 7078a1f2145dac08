"""A minimal Kubernetes API client with the calls needed to run a Job."""

from __future__ import annotations

import asyncio
import os
from base64 import b64encode
from collections.abc import AsyncGenerator, AsyncIterator, Coroutine
from contextlib import asynccontextmanager, nullcontext, suppress
from typing import Any, Final

import httpx
import msgspec

from engine.dispatch.credentials.grants import json_object
from engine.dispatch.egress import Route
from engine.dispatch.http.headers import USER_AGENT
from engine.dispatch.http.http_client import http_client
from engine.dispatch.pooling import KEEPALIVE_OPTIONS
from engine.dispatch.protocols.kubernetes.login import ClusterLogin
from engine.dispatch.remote.log import SILENCE_S
from engine.dispatch.remote.work import Throttled, connection_error
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.redactor import redact
from engine.model.connection import Connection
from engine.model.targets.kubernetes import Json

CALL_S: Final = 10.0
CLOSE_S: Final = 1.8
CALLS_MAX: Final = 8
"""Concurrent reads and deletions, however many Jobs are running."""
WATCH_S: Final = 10
"""Duration of a watch. It is short, so that a dead connection is soon noticed."""
ERROR_CHARS_MAX: Final = 1_000
QUOTA_EXCEEDED: Final = "exceeded quota"
"""Text of a Forbidden error that is temporary, because other Jobs will free the quota."""


class NotFound(Refusal):
    """The requested Kubernetes object does not exist."""


class AlreadyExists(Refusal):
    """A Kubernetes object with that name already exists."""


class Expired(ConnectionError):
    """A resource version is too old to continue from."""


class Api:
    """Client for one Kubernetes cluster. Use it on a single event loop.

    Each call raises `Refusal` with the API's own message, or `ConnectionError` if a retry may
    succeed.
    """

    def __init__(self, server: Connection, route: Route):
        self._login = ClusterLogin(server)
        # Streams have their own pool, because httpx scans a pool's connections for each request.
        self._client, self._streams = (
            http_client(
                route,
                server,
                base_url=server.url,
                headers={"User-Agent": USER_AGENT},
                limits=httpx.Limits(max_connections=None),
                socket_options=KEEPALIVE_OPTIONS,
                timeout=CALL_S,
            )
            for _ in range(2)
        )
        self._calls = asyncio.Semaphore(CALLS_MAX)
        self._log_reads = asyncio.Semaphore(CALLS_MAX)
        self._tasks: set[asyncio.Task[Any]] = set()
        """Strong references to background tasks that outlive a cancelled caller."""

    async def get(self, path: str, **query: str) -> Json:
        """Return a Kubernetes object, or a list of objects."""
        async with self._calls:
            return await self._call("GET", path, params=query)

    async def create(self, path: str, resource: Json) -> Json:
        """Create an object in a collection, or raise `AlreadyExists` if its name is taken."""
        return await self._call("POST", path, json=resource)

    async def delete(self, path: str) -> None:
        """Begin to delete an object, which stays until its dependents are gone."""
        with suppress(NotFound):
            async with self._calls:
                await self._call("DELETE", path, params={"propagationPolicy": "Foreground"})

    async def watch(
        self, path: str, version: str, selector: str
    ) -> AsyncGenerator[tuple[str, Json]]:
        """Yield the type and object of a collection's changes after a version, for a while."""
        query = {
            "watch": "true",
            "allowWatchBookmarks": "true",
            "labelSelector": selector,
            "resourceVersion": version,
            "timeoutSeconds": str(WATCH_S),
        }
        timeout = httpx.Timeout(CALL_S, read=1.5 * WATCH_S)
        async with self._request(self._streams, "GET", path, params=query, timeout=timeout) as body:
            async for line in lines_of(body):
                event = _decode(line)
                if event["type"] == "ERROR":
                    raise Expired(event["object"].get("message"))
                yield event["type"], event["object"]

    async def log(
        self, path: str, query: dict[str, str], *, follows: bool
    ) -> AsyncGenerator[bytes]:
        """Stream a log. With `follows`, that continues while its container writes."""
        query = query | {"follow": str(follows).lower()}
        timeout = httpx.Timeout(CALL_S, read=SILENCE_S if follows else CALL_S)
        client = self._streams if follows else self._client
        async with (
            nullcontext() if follows else self._log_reads,
            self._request(client, "GET", path, params=query, timeout=timeout) as response,
        ):
            async for part in response.aiter_bytes():
                yield part

    @asynccontextmanager
    async def websocket(
        self, path: str, query: dict[str, Any], subprotocol: str
    ) -> AsyncIterator[Any]:
        """Provide the network stream of a WebSocket, whose handshake is complete."""
        upgrade = {
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": b64encode(os.urandom(16)).decode(),
            "Sec-WebSocket-Protocol": subprotocol,
        }
        async with self._request(self._streams, "GET", path, upgrade, params=query) as response:
            if response.status_code != httpx.codes.SWITCHING_PROTOCOLS:
                raise Refusal("a proxy in front of the API server does not pass WebSockets on")
            yield response.extensions["network_stream"]

    async def close(self) -> None:
        """Wait briefly for background tasks, then close the client's connections."""
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=CLOSE_S)
        await self._client.aclose()
        await self._streams.aclose()

    async def _call(self, method: str, path: str, **options: Any) -> Json:
        async with self._request(self._client, method, path, **options) as response:
            return _decode(await response.aread())

    @asynccontextmanager
    async def _request(
        self,
        client: httpx.AsyncClient,
        method: str,
        path: str,
        upgrade: dict[str, str] | None = None,
        **options: Any,
    ) -> AsyncIterator[httpx.Response]:
        headers = await self._login.headers()
        try:
            request = client.build_request(
                method, path, headers=headers | (upgrade or {}), **options
            )
            response = await self._send_shielded(client, request)
            try:
                if not (response.is_success or response.is_informational):
                    await response.aread()
                    raise _error_for_response(response, headers)
                yield response
            finally:
                await response.aclose()
        except httpx.HTTPError as error:
            raise connection_error(error) from None

    async def _send_shielded(
        self, client: httpx.AsyncClient, request: httpx.Request
    ) -> httpx.Response:
        """Send a request, shielded because cancelling during connect would leak a socket."""
        sending = self._start_task(client.send(request, stream=True))
        try:
            return await asyncio.shield(sending)
        except asyncio.CancelledError:
            sending.add_done_callback(self._drop)
            raise

    def _drop(self, sending: asyncio.Task[httpx.Response]) -> None:
        """Close the response to a request whose caller was cancelled."""
        if not sending.cancelled() and sending.exception() is None:
            self._start_task(sending.result().aclose())

    def _start_task[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


def _decode(data: bytes) -> Json:
    try:
        return msgspec.json.decode(data, type=Json)
    except msgspec.DecodeError:
        raise ConnectionError("the server's response is not from a Kubernetes API server") from None


async def lines_of(response: httpx.Response) -> AsyncIterator[bytes]:
    """Yield a response's lines, split only at line feeds, as JSON may hold other breaks."""
    partial_line = b""
    async for part in response.aiter_bytes():
        *lines, partial_line = (partial_line + part).split(b"\n")
        for line in lines:
            yield line


def _error_for_response(response: httpx.Response, login: dict[str, str]) -> Exception:
    """Return the exception for an unsuccessful Kubernetes API response."""
    body = json_object(response.content)
    tokens = [value.removeprefix("Bearer ") for value in login.values()]
    message = redact(str(body.get("message") or response.reason_phrase), tokens)
    status, reason = response.status_code, message[:ERROR_CHARS_MAX]
    if body.get("reason") == "AlreadyExists":
        return AlreadyExists(reason)
    description = f"the API server returned {status}: {reason}"
    # A full quota has the same status as a missing permission, but it passes when other Jobs end.
    is_over_quota = status == 403 and QUOTA_EXCEEDED in reason
    if status in (409, 429) or is_over_quota:
        wait = response.headers.get("retry-after", "")
        return Throttled(description, int(wait) if wait.isdecimal() else 0)
    if status in (408, 410) or status >= 500:
        return (Expired if status == 410 else ConnectionError)(description)
    kind = NotFound if status == 404 else Refusal
    return kind(reason, Reply(status_code=status), is_final=True)
