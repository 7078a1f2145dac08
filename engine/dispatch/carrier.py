"""Base classes for protocols with an asyncio client library, with one client per server.

A protocol defines how to connect to a server and how to send an attempt. Timeouts and client reuse
are handled here. A protocol whose attempts do not end with a single reply subclasses
`PooledDispatcher` directly.
"""

from __future__ import annotations

import asyncio
import contextlib
from abc import abstractmethod
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any, ClassVar, Final, Protocol

import structlog
from msgspec import structs

from engine.core.clock import Clock
from engine.core.limits import MESSAGE_HEADERS_SIZE
from engine.core.supervisor import Work, spawn
from engine.dispatch import pooling
from engine.dispatch.dispatcher import MaySend, Request, TargetRejection, WorkerLimits
from engine.dispatch.egress import Route
from engine.dispatch.http.cloudevents import message_event
from engine.dispatch.http.headers import identity_headers
from engine.dispatch.http.outbound import HostRefused, HttpSettings
from engine.dispatch.looped import AsyncDispatcher
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import (
    EMPTY_REPLY,
    AttemptProgress,
    NotSent,
    Refusal,
    Reply,
    describe_error,
)
from engine.dispatch.target_names import job_target_name
from engine.dispatch.timeout_text import within_timeout
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.targets.server import Server, headers_size

log = structlog.get_logger(__name__)

CLOSE_TIMEOUT_S: Final = 2.0
"""How long clients have to close cleanly when the node stops."""
IDLE_SWEEP_INTERVAL_S: Final = 5.0

"""The type of a protocol's target options."""


class PooledClient(Protocol):
    """A client for one server, shared by concurrent attempts."""

    @property
    def is_open(self) -> bool:
        """Whether the client can send more attempts. A disconnected client is replaced."""

    async def close(self) -> None:
        """Close the client and release its resources."""


class Client[Wanted: Server](PooledClient, Protocol):
    """A client for one server, through which a pooling dispatcher (`Carrier`) sends attempts."""

    async def send(self, options: Wanted, headers: dict[str, str], request: Request) -> Reply:
        """Send one attempt and return the reply. The call is cancelled if it times out.

        Args:
            options: the target's options, with secrets resolved.
            headers: the headers that identify the run, plus those from the options.
            request: the attempt.

        Raises:
            Refusal: the target rejected the attempt.
            NotSent: nothing was sent.
            Exception: any other error means that the attempt may or may not have taken effect.
        """


class PoolEntry[K: PooledClient]:
    """A pooled client or its pending connection, with its user count and idle time."""

    __slots__ = ("connect_task", "created_us", "idle_since_us", "key", "users")

    def __init__(self, key: tuple[Connection, str], connect_task: asyncio.Task[K], now_us: int):
        self.key = key
        self.created_us = now_us
        self.connect_task = connect_task
        self.users = 0
        self.idle_since_us = 0


class PooledDispatcher[K: PooledClient](AsyncDispatcher):
    """A `Dispatcher` that pools one client per server. Subclasses define how to send."""

    SHARES: ClassVar[bool] = True
    """Whether attempts share a client. If not, each gets its own, which is closed afterwards."""
    EXPIRES: ClassVar[bool] = True
    """Whether a client is replaced when it is old or an attempt has timed out on it."""

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self.limits = limits
        self._clock = clock
        self._may_send = may_send
        self._clients: dict[tuple[Connection, str], PoolEntry[K]] = {}
        self._replaced: list[PoolEntry[K]] = []
        """Retired clients that still have attempts waiting for a reply."""
        self._closing: set[asyncio.Task[None]] = set()
        super().__init__(reactor)

    @abstractmethod
    async def connect(self, server: Connection) -> K:
        """Connect and log in to a server, and return the client.

        Raises:
            Exception: of any type, if the server is unreachable or rejects the login.
        """

    def client_variant(self, request: Request) -> str:
        """Return a key that is equal for those attempts to a server that can share a client."""
        return "" if self.SHARES else f"{request.execution.id}/{request.execution.attempt}"

    async def connect_variant(self, server: Connection, variant: str) -> K:
        """Connect for the attempts of one `client_variant`, if its client has its own settings."""
        return await self.connect(server)

    def check(self, server: Connection) -> str:
        """Test a connection by logging in to the server and disconnecting.

        This blocks, so do not call it in the dispatch thread.

        Returns:
            A warning if the login could not be checked, otherwise an empty string.

        Raises:
            NotSent: the connection or login failed.
        """
        return asyncio.run_coroutine_threadsafe(self._test_login(server), self._loop).result()

    async def _test_login(self, server: Connection) -> str:
        client = await self._connect_with_timeout(server)
        # the login succeeded, which is all that is being tested
        with contextlib.suppress(Exception):
            await client.close()
        return ""

    def target(self, request: Request) -> str:
        """Return the name of the server that an attempt is sent to."""
        return job_target_name(request.job.spec)

    # ---- on the event loop --------------------------------------------------------------------

    async def leave(self) -> None:
        """Close the clients of all servers."""
        for entry in (*self._clients.values(), *self._replaced):
            self._close_in_background(entry)
        self._clients.clear()
        self._replaced.clear()
        if self._closing:
            await asyncio.wait(self._closing, timeout=CLOSE_TIMEOUT_S)

    @asynccontextmanager
    async def client(self, request: Request) -> AsyncIterator[K]:
        """Provide a connected client for an attempt, after confirming leadership.

        Raises:
            Refusal: the job is not allowed to call this server.
            NotSent: the server is unreachable, or this node may no longer be the leader.
        """
        server = request.server
        assert server is not None
        if request.reach is not None and request.reach.needs_addresses(server.scheme):
            await self._check_addresses(request.reach, server)
        entry = self._pool_entry((server, self.client_variant(request)))
        entry.users += 1
        try:
            client = await asyncio.shield(entry.connect_task)
            self.check_lease()
            yield client
        except asyncio.CancelledError, TimeoutError:  # an enclosing timeout cancels the task
            if self.EXPIRES and entry.connect_task.done():
                self._retire(entry)
            raise
        finally:
            if not self.SHARES:
                self._retire(entry)
            self._release_entry(entry)

    def deadline(self, request: Request) -> AbstractAsyncContextManager[object]:
        """Return a context that raises `TimeoutError` when the attempt must end."""
        return asyncio.timeout(request.job.spec.timeout_us / 1e6)

    def check_lease(self) -> None:
        """Confirm that this node is still the leader, just before an attempt is sent.

        Raises:
            NotSent: leadership is uncertain, so the next leader will send the attempt.
        """
        if not self._may_send():
            raise NotSent(
                "the attempt was not sent: after connecting, this node was no longer sure "
                "that it is the leader"
            )

    def _pool_entry(self, key: tuple[Connection, str]) -> PoolEntry[K]:
        """Return the pool entry for a server, starting a new connection if necessary."""
        entry = self._clients.get(key)
        if entry is not None:
            if not entry.connect_task.done() or self._is_reusable(entry):
                return entry
            self._retire(entry)
        connecting = self._loop.create_task(self._connect_with_timeout(*key))
        entry = self._clients[key] = PoolEntry(key, connecting, self._clock.monotonic_us())
        return entry

    def _is_reusable(self, entry: PoolEntry[K]) -> bool:
        """Return whether a client that has finished connecting can take another attempt."""
        if self.EXPIRES and self._clock.monotonic_us() - entry.created_us >= pooling.AGE_US_MAX:
            return False
        return _has_connected(entry.connect_task) and entry.connect_task.result().is_open

    def _retire(self, entry: PoolEntry[K]) -> None:
        """Give a client no more attempts, and close it when its current ones have ended."""
        if self._clients.get(entry.key) is entry:
            del self._clients[entry.key]
            self._replaced.append(entry)
            self._close_if_retired(entry)

    def _release_entry(self, entry: PoolEntry[K]) -> None:
        entry.users -= 1
        entry.idle_since_us = self._clock.monotonic_us()
        self._close_if_retired(entry)

    def _close_if_retired(self, entry: PoolEntry[K]) -> None:
        if not entry.users and entry in self._replaced:
            self._replaced.remove(entry)
            self._close_in_background(entry)

    async def _check_addresses(self, reach: EgressPolicy, server: Connection) -> None:
        """Raise `Refusal` if any address of the server is not allowed."""
        try:
            await Route(self._proxy_settings(), reach).check_server(server)
        except HostRefused as refusal:
            raise Refusal(str(refusal), is_final=True) from None

    def _proxy_settings(self) -> HttpSettings:
        """Return the clients' proxy settings. Proxied hosts are checked by name only."""
        return HttpSettings(no_proxy="*")

    async def _connect_with_timeout(self, server: Connection, variant: str = "") -> K:
        try:
            async with asyncio.timeout(self.limits.connect_us_max / 1e6):
                return await self.connect_variant(server, variant)
        except TimeoutError:
            waited_s = self.limits.connect_us_max / 1e6
            raise NotSent(f"could not connect to the server within {waited_s:.1f} s") from None
        except Exception as error:
            raise NotSent(f"could not connect to the server: {describe_error(error)}") from error

    async def tend(self) -> None:
        """Periodically close idle clients."""
        self._loop.set_exception_handler(_log_task_error)
        while True:
            await asyncio.sleep(IDLE_SWEEP_INTERVAL_S)
            since_us = self._clock.monotonic_us() - self.limits.idle_connection_us_max
            for entry in tuple(self._clients.values()):
                if not entry.users and entry.idle_since_us < since_us:
                    self._retire(entry)

    def _close_in_background(self, entry: PoolEntry[K]) -> None:
        """Close a client in a background task."""
        closing = self._loop.create_task(self._close(entry))
        self._closing.add(closing)
        closing.add_done_callback(self._closing.discard)

    async def _close(self, entry: PoolEntry[K]) -> None:
        entry.connect_task.cancel()
        await asyncio.wait((entry.connect_task,))
        if _has_connected(entry.connect_task):
            try:
                await entry.connect_task.result().close()
            except Exception as error:
                log.debug("failed to close a client", error=str(error))


class Carrier[Wanted: Server](PooledDispatcher[Client[Wanted]]):
    """A pooled dispatcher for protocols in which each attempt is one request and reply."""

    async def carry(self, request: Request) -> AttemptResult:
        """Send an attempt and return its result."""
        request = message_event(request)
        attempt = AttemptProgress(
            request, self._clock, self.limits.response_limit(request.execution)
        )
        try:
            async with self.deadline(request):
                result = attempt.finish(await self._send_attempt(request, attempt))
        except TimeoutError:
            result = self.overdue(request, attempt)
        except Exception as error:
            result = failure_result(attempt, error)
        return result

    def overdue(self, request: Request, attempt: AttemptProgress) -> AttemptResult:
        """Return the result of an attempt that timed out."""
        awaited = "answer" if attempt.reached else "connection"
        reason = f"no {awaited} {within_timeout(request.job.spec.timeout_us)}"
        return attempt.finish(EMPTY_REPLY, reason, AttemptOutcome.TIMEOUT)

    async def _send_attempt(self, request: Request, attempt: AttemptProgress) -> Reply:
        options = request.options
        assert options is not None
        async with self.client(request) as client:
            headers = begin_sending(request, attempt)
            # the options match the protocol
            return await client.send(options, headers, request)  # type: ignore[arg-type]


def begin_sending(request: Request, attempt: AttemptProgress) -> dict[str, str]:
    """Record that an attempt has a client and is about to be sent, and return its headers.

    Raises:
        NotSent: the headers are too large.
    """
    attempt.mark_connected()
    headers = identity_headers(request)
    if option_headers := getattr(request.options, "headers", None):
        if headers_size(option_headers) > MESSAGE_HEADERS_SIZE.maximum:
            raise NotSent(
                f"the headers exceed {MESSAGE_HEADERS_SIZE.amount} once their secrets are filled in"
            )
        headers = option_headers | headers
    attempt.reached = True
    return headers


def failure_result(attempt: AttemptProgress, error: Exception) -> AttemptResult:
    """Return the result of a failed attempt. A library's exception is a failure of the target."""
    if isinstance(error, Refusal):
        attempt.reached = error.is_doubtful
        result = attempt.finish(
            error.reply, str(error), is_final=error.is_final, wait_us=error.wait_us
        )
        return result if error.is_doubtful else TargetRejection(**structs.asdict(result))
    if isinstance(error, NotSent):
        attempt.reached = False
        return attempt.finish(EMPTY_REPLY, str(error))
    return attempt.finish(EMPTY_REPLY, describe_error(error))


@asynccontextmanager
async def closing_on_error(close: Callable[[], Awaitable[object]]) -> AsyncIterator[None]:
    """Close a new connection if the block that sets it up fails or is cancelled."""
    try:
        yield
    except BaseException:
        await close()
        raise


async def connect_to_first_host[T](
    hosts: Sequence[tuple[str, int]], reach: Callable[[str, int], Awaitable[T]], within_us: int
) -> T:
    """Try the hosts in order and return the first successful result.

    The time limit is divided equally among the hosts.

    Raises:
        Exception: the last host's error, if all of them fail.
    """
    share_s = within_us / 1e6 / len(hosts)
    *earlier_hosts, last = hosts
    for host, port in earlier_hosts:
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


def _log_task_error(_: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Log an error from a library's own task without a traceback. Attempts report it too."""
    error = context.get("exception")
    log.debug(
        "background task of a client failed",
        error=describe_error(error) if error else context["message"],
    )


def _has_connected(making: asyncio.Task[Any]) -> bool:
    return not making.cancelled() and making.exception() is None
