"""A minimal Kubernetes API client with the calls needed to run a Job."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, TypeVar

import httpx
import msgspec

from engine.dispatch.egress import Route
from engine.dispatch.http.headers import USER_AGENT
from engine.dispatch.http.http_client import http_client
from engine.dispatch.protocols.kubernetes.login import ClusterLogin
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.redactor import redact
from engine.model.connection import Connection
from engine.model.targets.kubernetes import Json

CALL_S: Final = 10.0
CLOSE_S: Final = 1.8
WATCH_S: Final = 300
"""Maximum duration of a watch. The object is then re-read, in case the connection died."""
ERROR_CHARS_MAX: Final = 1_000
RETRYABLE_STATUSES: Final = frozenset({408, 409, 410, 429})
"""Statuses below 500 that may succeed on retry, such as a conflict or an expired watch."""
QUOTA_EXCEEDED: Final = "exceeded quota"
"""Text of a Forbidden error that is temporary, because other Jobs will free the quota."""

T = TypeVar("T")


class NotFound(Refusal):
    """The requested Kubernetes object does not exist."""


class AlreadyExists(Refusal):
    """A Kubernetes object with that name already exists."""


class Api:
    """Client for one Kubernetes cluster. Use it on a single event loop.

    Each call raises `Refusal` with the API's own message, or `ConnectionError` if a retry may
    succeed.
    """

    def __init__(self, server: Connection, route: Route):
        self._login = ClusterLogin(server)
        self._client = http_client(
            route,
            server,
            base_url=server.url,
            headers={"User-Agent": USER_AGENT},
            limits=httpx.Limits(max_connections=None),  # each running Job holds two
            timeout=CALL_S,
        )
        self._tasks: set[asyncio.Task[Any]] = set()
        """Strong references to background tasks that outlive a cancelled caller."""

    async def get(self, path: str, **asked: str) -> Json:
        """Return a Kubernetes object, or a list of objects."""
        return await self._call("GET", path, params=asked)

    async def create(self, path: str, thing: Json) -> Json:
        """Create an object in a collection, or raise `AlreadyExists` if its name is taken."""
        return await self._call("POST", path, json=thing)

    async def delete(self, path: str) -> None:
        """Delete an object and, in the background, its dependents. A missing one is ignored."""
        with suppress(NotFound):
            await self._call("DELETE", path, params={"propagationPolicy": "Background"})

    async def watch_until(
        self,
        path: str,
        since: Json,
        holds: Callable[[Json], bool],
        within_s: int = WATCH_S,
        **selectors: str,
    ) -> Json | None:
        """Watch a collection until an object satisfies a condition or is deleted.

        Args:
            path: the collection's path.
            since: an object or list. Only changes after its resource version count.
            holds: the condition to wait for.
            within_s: the maximum time to wait, in seconds.
            selectors: the field or label selectors for the objects to watch.

        Returns:
            The object, or None if the time ran out, in which case the caller should re-read it.
        """
        version = since["metadata"]["resourceVersion"]
        watch_params = {
            "watch": "true",
            "timeoutSeconds": str(within_s),
            "resourceVersion": version,
        }
        timeout = httpx.Timeout(CALL_S, read=within_s + CALL_S)
        async with self._request(
            "GET", path, params=selectors | watch_params, timeout=timeout
        ) as response:
            async for line in lines_of(response):
                event = msgspec.json.decode(line)
                resource: Json = event["object"]
                if event["type"] == "ERROR":  # usually the resource version is too old
                    raise ConnectionError(
                        f"the Kubernetes watch ended with an error: {resource.get('message')}"
                    )
                if event["type"] == "DELETED" or holds(resource):
                    return resource
        return None

    async def text(self, path: str, **asked: str) -> AsyncIterator[bytes]:
        """Stream a text response, such as a log, which may continue for hours."""
        timeout = httpx.Timeout(CALL_S, read=None)
        async with self._request("GET", path, params=asked, timeout=timeout) as response:
            async for part in response.aiter_bytes():
                yield part

    async def close(self) -> None:
        """Wait briefly for background tasks, then close the client's connections."""
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=CLOSE_S)
        await self._client.aclose()

    async def _call(self, method: str, path: str, **options: Any) -> Json:
        async with self._request(method, path, **options) as response:
            try:
                return msgspec.json.decode(await response.aread(), type=Json)
            except msgspec.DecodeError:
                raise ConnectionError(
                    "the server's response is not from a Kubernetes API server"
                ) from None

    @asynccontextmanager
    async def _request(self, method: str, path: str, **how: Any) -> AsyncIterator[httpx.Response]:
        headers = await self._login.headers()
        try:
            request = self._client.build_request(method, path, headers=headers, **how)
            response = await self._send_shielded(request)
            try:
                if not response.is_success:
                    await response.aread()
                    raise _error_for_response(response, headers)
                yield response
            finally:
                await response.aclose()
        except httpx.HTTPError as error:
            raise ConnectionError(str(error) or type(error).__name__) from None

    async def _send_shielded(self, request: httpx.Request) -> httpx.Response:
        """Send a request, shielded because cancelling during connect would leak a socket."""
        sending = self._start_task(self._client.send(request, stream=True))
        try:
            return await asyncio.shield(sending)
        except asyncio.CancelledError:
            sending.add_done_callback(self._drop)
            raise

    def _drop(self, sending: asyncio.Task[httpx.Response]) -> None:
        """Close the response to a request whose caller was cancelled."""
        if not sending.cancelled() and sending.exception() is None:
            self._start_task(sending.result().aclose())

    def _start_task(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


async def lines_of(response: httpx.Response) -> AsyncIterator[bytes]:
    """Yield a response's lines, split only at line feeds, as JSON may hold other breaks."""
    partial_line = b""
    async for part in response.aiter_bytes():
        *lines, partial_line = (partial_line + part).split(b"\n")
        for line in lines:
            yield line


def _error_for_response(response: httpx.Response, login: dict[str, str]) -> Exception:
    """Return the exception for an unsuccessful Kubernetes API response."""
    try:
        body: Any = msgspec.json.decode(response.content)
    except msgspec.DecodeError:
        body = None
    body = body if isinstance(body, dict) else {}
    tokens = [value.removeprefix("Bearer ") for value in login.values()]
    message = redact(str(body.get("message") or response.reason_phrase), tokens)
    status, reason = response.status_code, message[:ERROR_CHARS_MAX]
    if body.get("reason") == "AlreadyExists":
        return AlreadyExists(reason)
    if status in RETRYABLE_STATUSES or status >= 500:
        return ConnectionError(f"the API server returned {status}: {reason}")
    kind = NotFound if status == 404 else Refusal
    return kind(reason, Reply(status_code=status), is_final=QUOTA_EXCEEDED not in reason)
