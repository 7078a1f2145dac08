"""Dispatcher that sends messages to Redis, pipelining commands over one connection.

The library's connection pool is not used: it would open a connection for each command in flight,
and resend commands that may already have arrived.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections import deque
from contextlib import suppress
from itertools import chain
from typing import Any, Final

import redis  # noqa: F401  # threads that begin with different submodules can deadlock
from redis.asyncio import Connection as Plain
from redis.asyncio import SSLConnection
from redis.exceptions import NoPermissionError, RedisError, ResponseError

from engine.dispatch.carrier import Carrier, connect_to_first_host, spawn_connection_task
from engine.dispatch.credentials.tls import context_by_scheme
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.pooling import KEEPALIVE_OPTIONS
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.targets.redis import Redis as Options
from engine.model.targets.redis import database_of
from engine.model.targets.server import hosts_of

CONNECTION_LOST: Final = "the connection was lost before sending"


class RedisTlsConnection(SSLConnection):
    """Redis TLS connection that uses an SSL context supplied by Chronos."""

    def __init__(self, context: ssl.SSLContext, **how: Any):
        super().__init__(**how)
        self.ssl_context.context = context


class RedisClient:
    """Authenticated Redis connection that pipelines commands."""

    def __init__(self, connection: Plain):
        self._connection = connection
        self._loop = asyncio.get_running_loop()
        self._waiting: list[tuple[asyncio.Future[Any], list[bytes]]] = []
        """Commands that have not been written to the socket yet."""
        self._writer_wakeup = asyncio.Event()
        self._awaiting_response: deque[asyncio.Future[Any]] = deque()
        """Futures of the commands that are waiting for a response, in the order sent."""
        self._is_open = True
        self._tasks = [
            spawn_connection_task("broker-reader", self._read, self._end, (RedisError,)),
            spawn_connection_task("broker-writer", self._write, self._end, (RedisError,)),
        ]

    @property
    def is_open(self) -> bool:
        """Whether the client is connected to its Redis server."""
        return self._is_open

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Send a message to a Redis stream, list or channel, and wait for the response."""
        response = await self.execute_command(*_command(options, headers))
        if isinstance(response, ResponseError):
            is_final = (
                isinstance(response, NoPermissionError) or response.status_code == "WRONGTYPE"
            )
            raise Refusal(f"the server refused the message: {response}", is_final=is_final)
        if isinstance(response, Exception):
            raise response
        if options.delivery == "stream":
            return Reply(detail={"entry": response.decode()})
        detail_key = "length" if options.delivery == "list" else "listeners"
        return Reply(detail={detail_key: response})

    async def execute_command(self, *command: str | int) -> Any:
        """Send a Redis command and return its response. Errors are returned, not raised."""
        if not self.is_open:
            raise NotSent(CONNECTION_LOST)
        response = self._loop.create_future()
        self._waiting.append((response, self._connection.pack_command(*command)))
        self._writer_wakeup.set()
        return await response

    async def _write(self) -> None:
        """Write queued commands in batches, so that a timeout never truncates a command."""
        while True:
            await self._writer_wakeup.wait()
            if not self._is_open:  # otherwise the library would reconnect
                return
            self._writer_wakeup.clear()
            waiting = [entry for entry in self._waiting if not entry[0].done()]
            self._waiting.clear()
            self._awaiting_response.extend(future for future, _ in waiting)
            pieces = chain.from_iterable(command for _, command in waiting)
            await self._connection.send_packed_command(pieces, check_health=False)

    async def _read(self) -> None:
        while self._is_open:
            response: Any
            try:
                response = await self._connection.read_response()
            except ResponseError as no:
                response = no
            _resolve_future(self._awaiting_response.popleft(), response)

    async def _end(self, error: Exception) -> None:
        self._fail_commands(error)
        await self._connection.disconnect(nowait=True)

    def _fail_commands(self, error: Exception) -> None:
        self._is_open = False
        self._writer_wakeup.set()
        for future in self._awaiting_response:
            _resolve_future(future, error)
        for future, _ in self._waiting:
            _resolve_future(future, NotSent(CONNECTION_LOST))

    async def close(self) -> None:
        """Close the connection to the Redis server."""
        for task in self._tasks:
            task.cancel()
        self._fail_commands(ConnectionResetError("the connection was lost"))
        await self._connection.disconnect()


def _resolve_future(future: asyncio.Future[Any], response: Any) -> None:
    if not future.done():  # otherwise its attempt has already ended
        future.set_result(response)


def _command(options: Options, headers: dict[str, str]) -> tuple[str | int, ...]:
    if options.delivery == "list":
        return "RPUSH", options.key, options.body
    if options.delivery == "channel":
        return "PUBLISH", options.key, options.body
    bound = ("MAXLEN", "~", options.max_length) if options.max_length else ()
    fields = headers | {"body": options.body}
    return "XADD", options.key, *bound, "*", *chain.from_iterable(fields.items())


async def client_of(server: Connection, limits: WorkerLimits) -> RedisClient:
    """Connect to Redis, log in and select the database.

    Raises:
        Exception: any error if the server is unreachable or rejects the login.
    """
    context = context_by_scheme(server, Options.SECURED, limits.ca_file)
    arguments: dict[str, Any] = {
        "db": database_of(server),
        "username": server.username or None,
        "password": server.password or None,
        "protocol": 2,  # supported by all servers and proxies
        "socket_keepalive": True,
        "socket_keepalive_options": {
            option: value
            for level, option, value in KEEPALIVE_OPTIONS
            if level == socket.IPPROTO_TCP
        },
        "socket_timeout": None,  # the job's timeout applies instead
        "socket_connect_timeout": limits.connect_us_max / 1e6,
    }

    async def reach(host: str, port: int) -> RedisClient:
        address: dict[str, Any] = {"host": host, "port": port}
        connection = (
            RedisTlsConnection(context, **address, **arguments)
            if context
            else Plain(**address, **arguments)
        )
        await connection.connect()
        # This also reveals a missing password. A restricted user may not set the name.
        await connection.send_command("CLIENT", "SETNAME", "chronos")
        try:
            with suppress(NoPermissionError):
                await connection.read_response()
        except ResponseError:
            await connection.disconnect()
            raise
        return RedisClient(connection)

    return await connect_to_first_host(hosts_of(server), reach, limits.connect_us_max)


@dispatchers.register("redis")
class RedisDispatcher(Carrier[Options]):
    """Dispatcher for jobs that send a message to Redis."""

    async def connect(self, server: Connection) -> RedisClient:
        """Open an authenticated connection to the Redis server."""
        return await client_of(server, self.limits)
