"""The few calls of the Kubernetes API that a Job needs."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, TypeVar

import httpx
import msgspec

from engine.dispatch.egress import Route
from engine.dispatch.headers import USER_AGENT, auth_header
from engine.dispatch.http_client import http_client
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.through import auth_of
from engine.model.connection import Connection
from engine.model.targets.kubernetes import Json

CALL_S: Final = 10.0
CLOSE_S: Final = 1.8
WATCH_S: Final = 300
"""So long a watch lasts; then the object is looked at again, also where a connection died."""
SHOWN: Final = 1_000
LATER: Final = frozenset({408, 409, 410, 429})
"""What another call may not meet, as from 500 on: a conflict, a history that is over."""
FULL: Final = "exceeded quota"
"""Said of what is forbidden until others have ended."""

T = TypeVar("T")


class NotFound(Refusal):
    """There is no such object."""


class Exists(Refusal):
    """There is an object of that name."""


class Api:
    """Of one cluster; lives on one event loop.

    Each call raises `Refusal` with the API's own message, or `ConnectionError` where another one
    may do better.
    """

    def __init__(self, server: Connection, route: Route):
        self._client = http_client(
            route,
            server,
            base_url=server.url,
            headers={"User-Agent": USER_AGENT} | _login(server),
            limits=httpx.Limits(max_connections=None),  # a Job has two for as long as it runs
            timeout=CALL_S,
        )
        self._tasks: set[asyncio.Task[Any]] = set()
        """What goes on whoever is cancelled; the loop itself holds none."""

    async def get(self, path: str, **asked: str) -> Json:
        """An object, or a list of them."""
        return await self._call("GET", path, params=asked)

    async def create(self, path: str, thing: Json) -> Json:
        """Add to a collection; `Exists` where it has one of that name."""
        return await self._call("POST", path, json=thing)

    async def delete(self, path: str) -> None:
        """Delete an object, and then what belongs to it; it need not be there."""
        with suppress(NotFound):
            await self._call("DELETE", path, params={"propagationPolicy": "Background"})

    async def changed(
        self,
        path: str,
        since: Json,
        holds: Callable[[Json], bool],
        within_s: int = WATCH_S,
        **asked: str,
    ) -> Json | None:
        """An object of a collection, once this holds for it, or it is deleted.

        Args:
            path: of the collection.
            since: an object of it, or a list, whose later changes count.
            holds: see above.
            within_s: how long to wait.
            asked: which objects it is about.

        Returns:
            None where that takes longer: then it is to be looked at again.
        """
        version = since["metadata"]["resourceVersion"]
        how = {"watch": "true", "timeoutSeconds": str(within_s), "resourceVersion": version}
        patience = httpx.Timeout(CALL_S, read=within_s + CALL_S)
        async with self._asked("GET", path, params=asked | how, timeout=patience) as answer:
            async for line in lines_of(answer):
                event = msgspec.json.decode(line)
                found: Json = event["object"]
                if event["type"] == "ERROR":  # mostly its history does not reach back so far
                    raise ConnectionError(f"the watch ended: {found.get('message')}")
                if event["type"] == "DELETED" or holds(found):
                    return found
        return None

    async def text(self, path: str, **asked: str) -> AsyncIterator[bytes]:
        """A text as it comes, such as a log, which may go on for hours."""
        patience = httpx.Timeout(CALL_S, read=None)
        async with self._asked("GET", path, params=asked, timeout=patience) as answer:
            async for part in answer.aiter_bytes():
                yield part

    async def close(self) -> None:
        """Give its connections back."""
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=CLOSE_S)
        await self._client.aclose()

    async def _call(self, method: str, path: str, **how: Any) -> Json:
        async with self._asked(method, path, **how) as answer:
            try:
                return msgspec.json.decode(await answer.aread(), type=Json)
            except msgspec.DecodeError:
                raise ConnectionError("it does not answer as a Kubernetes API server") from None

    @asynccontextmanager
    async def _asked(self, method: str, path: str, **how: Any) -> AsyncIterator[httpx.Response]:
        try:
            answer = await self._sent(self._client.build_request(method, path, **how))
            try:
                if not answer.is_success:
                    await answer.aread()
                    raise _fault_of(answer)
                yield answer
            finally:
                await answer.aclose()
        except httpx.HTTPError as error:
            raise ConnectionError(str(error) or type(error).__name__) from None

    async def _sent(self, request: httpx.Request) -> httpx.Response:
        """Send it; who is cancelled while the client connects would leave a socket open."""
        sending = self._begun(self._client.send(request, stream=True))
        try:
            return await asyncio.shield(sending)
        except asyncio.CancelledError:
            sending.add_done_callback(self._drop)
            raise

    def _drop(self, sending: asyncio.Task[httpx.Response]) -> None:
        """Close an answer that nobody waits for."""
        if not sending.cancelled() and sending.exception() is None:
            self._begun(sending.result().aclose())

    def _begun(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


async def lines_of(answer: httpx.Response) -> AsyncIterator[bytes]:
    """What stands between line feeds alone: JSON may hold other ends of lines."""
    rest = b""
    async for part in answer.aiter_bytes():
        *whole, rest = (rest + part).split(b"\n")
        for line in whole:
            yield line


def _login(server: Connection) -> dict[str, str]:
    """The header that logs in; a password without a user is a token."""
    if server.auth == "password" and not server.username:
        server = server._replace(auth="bearer")
    if server.auth not in ("password", "bearer", "header"):
        how = "auth bearer with the token of a service account, or a certificate"
        raise ConnectionError(f"auth {server.auth} is not for Kubernetes; write {how}")
    auth = auth_of(server) if server.password else None
    return dict([auth_header(auth).split(": ", 1)]) if auth else {}


def _fault_of(answer: httpx.Response) -> Exception:
    """What an answer means that is no success."""
    try:
        said: Any = msgspec.json.decode(answer.content)
    except msgspec.DecodeError:
        said = None
    said = said if isinstance(said, dict) else {}
    status, reason = answer.status_code, str(said.get("message") or answer.reason_phrase)[:SHOWN]
    if said.get("reason") == "AlreadyExists":
        return Exists(reason)
    if status in LATER or status >= 500:
        return ConnectionError(f"the API server answered {status}: {reason}")
    kind = NotFound if status == 404 else Refusal
    return kind(reason, Reply(status_code=status), is_final=FULL not in reason)
