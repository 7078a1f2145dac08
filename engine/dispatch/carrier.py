"""Protocols whose client library lives on an event loop: one client a server.

A protocol says how a server is connected to, and how an attempt is sent by a client. Time-outs and
clients that are used again are here. One whose attempts end in another way is a `Keeper` itself.
"""

from __future__ import annotations

import asyncio
import contextlib
from abc import abstractmethod
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from typing import Any, ClassVar, Final, Generic, Protocol, TypeVar

import structlog
from msgspec import structs

from engine.core.clock import Clock
from engine.core.supervisor import Work, spawn
from engine.dispatch.cloudevents import message_event
from engine.dispatch.dispatcher import Answered, MaySend, Request, WorkerLimits
from engine.dispatch.egress import Route
from engine.dispatch.headers import named_identity
from engine.dispatch.looped import Looped
from engine.dispatch.outbound import HostRefused, HttpSettings
from engine.dispatch.reached import reached_by
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import NOTHING, NotSent, Progress, Refusal, Reply, reason_of
from engine.model.connection import Connection
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.reach import Reach
from engine.model.targets.server import HEADERS_BYTES_MAX, Server, bytes_of

log = structlog.get_logger(__name__)

CLOSE_S: Final = 2.0
"""So long clients have to say good-bye when the node stops."""
SWEEP_S: Final = 5.0

Wanted = TypeVar("Wanted", bound=Server, contravariant=True)
"""The options of a protocol."""
T = TypeVar("T")


class Kept(Protocol):
    """A client of one server, which carries many attempts at once."""

    @property
    def is_open(self) -> bool:
        """Whether it can carry another attempt; a client that lost its server is replaced."""

    async def close(self) -> None:
        """Give everything back."""


K = TypeVar("K", bound=Kept)


class Client(Kept, Protocol[Wanted]):
    """What a `Carrier` sends by."""

    async def send(self, options: Wanted, headers: dict[str, str], request: Request) -> Reply:
        """Carry an attempt; cancelled where its time is over.

        Args:
            options: of the target, with secrets in them.
            headers: by which a target knows the fire, and those of the options.
            request: the attempt.

        Raises:
            Refusal: the target said no.
            NotSent: nothing left.
            Exception: any other: nobody knows whether it had its effect.
        """


class _Used(Generic[K]):
    """A client, or the attempt to connect one, and since when nobody uses it."""

    __slots__ = ("idle_since_us", "making", "users")

    def __init__(self, making: asyncio.Task[K]):
        self.making = making
        self.users = 0
        self.idle_since_us = 0


class Keeper(Looped, Generic[K]):
    """A `Dispatcher` that has a client for each server; how it carries an attempt is left open."""

    SHARES: ClassVar[bool] = True
    """Whether attempts share a client; else each has one of its own, which is closed after it."""

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self.limits = limits
        self._clock = clock
        self._may_send = may_send
        self._clients: dict[tuple[Connection, str], _Used[K]] = {}
        self._replaced: list[_Used[K]] = []
        """Clients that lost their servers, and may have attempts that wait for an answer."""
        self._closing: set[asyncio.Task[None]] = set()
        super().__init__(reactor)

    @abstractmethod
    async def connect(self, server: Connection) -> K:
        """A client of a server.

        Raises:
            Exception: any: it cannot be reached, or refuses to be logged in to.
        """

    def check(self, server: Connection) -> str:
        """Connect to a server, log in and leave it; blocks, and is for any thread but the worker's.

        Returns:
            A warning if the login could not be checked, else an empty string.

        Raises:
            NotSent: why that cannot be.
        """
        return asyncio.run_coroutine_threadsafe(self._looked_at(server), self._loop).result()

    async def _looked_at(self, server: Connection) -> str:
        client = await self._connected(server)
        with contextlib.suppress(Exception):  # it was logged in to, and that is the question
            await client.close()
        return ""

    def target(self, request: Request) -> str:
        """The server."""
        return reached_by(request.job.spec)

    # ---- on the loop --------------------------------------------------------------------------

    async def leave(self) -> None:
        """Leave the servers."""
        for kept in (*self._clients.values(), *self._replaced):
            self._let_go(kept)
        self._clients.clear()
        if self._closing:
            await asyncio.wait(self._closing, timeout=CLOSE_S)

    @asynccontextmanager
    async def client(self, request: Request) -> AsyncIterator[K]:
        """The client for an attempt, connected, while leadership is certain.

        Raises:
            Refusal: its server may not be called.
            NotSent: it cannot be reached, or the next leader sends it.
        """
        server = request.server
        assert server is not None
        if request.reach is not None and request.reach.needs_addresses:
            await self._check_addresses(request.reach, server)
        key = server, "" if self.SHARES else f"{request.execution.id}/{request.execution.attempt}"
        kept = self._kept(key)
        kept.users += 1
        try:
            client = await asyncio.shield(kept.making)
            self.check_lease()
            yield client
        finally:
            kept.users -= 1
            kept.idle_since_us = self._clock.monotonic_us()
            if not self.SHARES and key in self._clients:
                self._let_go(self._clients.pop(key))

    def check_lease(self) -> None:
        """Let an attempt go on that is about to be sent.

        Raises:
            NotSent: the next leader sends it.
        """
        if not self._may_send():
            raise NotSent("leadership was in doubt once it was connected")

    def _kept(self, key: tuple[Connection, str]) -> _Used[K]:
        """The client of a server, which may not be connected yet."""
        kept = self._clients.get(key)
        if kept is not None:
            if not kept.making.done() or _is_open(kept.making):
                return kept
            if _is_made(kept.making):
                self._replaced.append(kept)
        kept = self._clients[key] = _Used(self._loop.create_task(self._connected(key[0])))
        return kept

    async def _check_addresses(self, reach: Reach, server: Connection) -> None:
        """Raise `Refusal` if any address of the server is not allowed."""
        try:
            await Route(self._proxy_settings(), reach).check_server(server)
        except HostRefused as refusal:
            raise Refusal(str(refusal), is_final=True) from None

    def _proxy_settings(self) -> HttpSettings:
        """Which hosts the clients call through a proxy; only the names of those are checked."""
        return HttpSettings(no_proxy="*")

    async def _connected(self, server: Connection) -> K:
        try:
            async with asyncio.timeout(self.limits.connect_us_max / 1e6):
                return await self.connect(server)
        except TimeoutError:
            waited_s = self.limits.connect_us_max / 1e6
            raise NotSent(f"no connection within {waited_s:.1f} s") from None
        except Exception as fault:
            raise NotSent(f"not connected: {reason_of(fault)}") from fault

    async def tend(self) -> None:
        """Leave servers that nobody needs any more."""
        self._loop.set_exception_handler(_note)
        while True:
            await asyncio.sleep(SWEEP_S)
            since_us = self._clock.monotonic_us() - self.limits.idle_connection_us_max
            for key, kept in tuple(self._clients.items()):
                if not kept.users and kept.idle_since_us < since_us:
                    del self._clients[key]
                    self._let_go(kept)
            for kept in [one for one in self._replaced if not one.users]:
                self._replaced.remove(kept)
                self._let_go(kept)

    def _let_go(self, kept: _Used[K]) -> None:
        """Close a client while others go on."""
        closing = self._loop.create_task(self._close(kept))
        self._closing.add(closing)
        closing.add_done_callback(self._closing.discard)

    async def _close(self, kept: _Used[K]) -> None:
        kept.making.cancel()
        await asyncio.wait((kept.making,))
        if _is_made(kept.making):
            try:
                await kept.making.result().close()
            except Exception as fault:
                log.debug("a client was not closed", error=str(fault))


class Carrier(Keeper[Client[Wanted]], Generic[Wanted]):
    """A `Keeper` whose attempts are sent, and answered; see the module."""

    async def carry(self, request: Request) -> AttemptResult:
        """Send an attempt, and report what came of it."""
        request = message_event(request)
        attempt = Progress(request, self._clock, self.limits.kept_of(request.execution))
        try:
            async with asyncio.timeout(request.job.spec.timeout_us / 1e6):
                result = attempt.ended(await self._sent(request, attempt))
        except TimeoutError:
            result = self.overdue(request, attempt)
        except Refusal as no:
            attempt.reached = no.is_doubtful
            result = attempt.ended(no.reply, str(no), is_final=no.is_final, wait_us=no.wait_us)
            if not no.is_doubtful:
                result = Answered(**structs.asdict(result))
        except NotSent as fault:
            attempt.reached = False
            result = attempt.ended(NOTHING, str(fault))
        except Exception as fault:  # whatever a library raises is an answer of the target's side
            result = attempt.ended(NOTHING, reason_of(fault))
        return result

    def overdue(self, request: Request, attempt: Progress) -> AttemptResult:
        """The report of an attempt whose time is over."""
        waited_s = request.job.spec.timeout_us / 1e6
        wanted = "answer" if attempt.reached else "connection"
        reason = f"no {wanted} within {waited_s:.1f} s"
        return attempt.ended(NOTHING, reason, AttemptOutcome.TIMEOUT)

    async def _sent(self, request: Request, attempt: Progress) -> Reply:
        options = request.options
        assert options is not None
        async with self.client(request) as client:
            attempt.is_connected()
            own: dict[str, str] = getattr(options, "headers", {})
            if bytes_of(own) > HEADERS_BYTES_MAX:
                raise NotSent(f"with their secrets, headers are over {HEADERS_BYTES_MAX} bytes")
            attempt.reached = True
            headers = own | named_identity(request)
            return await client.send(options, headers, request)  # type: ignore[arg-type]  # of its protocol


async def first_of(
    hosts: Sequence[tuple[str, int]], reach: Callable[[str, int], Awaitable[T]], within_us: int
) -> T:
    """What the first of these hosts gives that can be reached; each has its share of the time.

    Raises:
        Exception: that of the last one.
    """
    share_s = within_us / 1e6 / len(hosts)
    *others, last = hosts
    for host, port in others:
        with contextlib.suppress(Exception):
            async with asyncio.timeout(share_s):
                return await reach(host, port)
    return await reach(*last)


def spawn_connection_task(
    name: str,
    work: Work,
    end: Callable[[Exception], Awaitable[None]],
    expected: tuple[type[Exception], ...] = (),
) -> asyncio.Task[None]:
    """Start a supervised task that reads from or writes to one connection.

    A stream cannot be resumed after an error, so `work` is not repeated. `end` is called instead,
    to close the connection, which its user then replaces. Errors of the network and those in
    `expected` are the server's; the supervisor reports any other.
    """
    has_started = False

    async def run_once() -> None:
        nonlocal has_started
        if has_started:
            return
        has_started = True
        try:
            await work()
        except Exception as error:
            await end(error)
            if not isinstance(error, (OSError, EOFError, *expected)):
                raise

    return spawn(name, run_once, may_return=True)


def _note(_: asyncio.AbstractEventLoop, about: dict[str, Any]) -> None:
    """What a library's own task met; its attempts say so, and nobody needs a traceback."""
    fault = about.get("exception")
    log.debug("a client's task failed", error=reason_of(fault) if fault else about["message"])


def _is_made(making: asyncio.Task[Any]) -> bool:
    return not making.cancelled() and making.exception() is None


def _is_open(making: asyncio.Task[Any]) -> bool:
    return _is_made(making) and making.result().is_open
