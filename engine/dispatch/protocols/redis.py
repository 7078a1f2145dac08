"""Redis, by its own client, of which one connection carries many commands at once.

Its pool would open a connection for each that is under way, and send again what may have arrived.
"""

from __future__ import annotations

import asyncio
import ssl
from collections import deque
from itertools import chain
from typing import Any, Final

from redis.asyncio import Connection as Plain
from redis.asyncio import SSLConnection
from redis.exceptions import NoPermissionError, RedisError, ResponseError

from engine.dispatch.carrier import Carrier, first_of, spawn_connection_task
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.tls import context_by_scheme
from engine.model.connection import Connection
from engine.model.targets.redis import Redis as Options
from engine.model.targets.redis import database_of
from engine.model.targets.server import hosts_of

LOST: Final = "the connection was lost before"


class Secured(SSLConnection):
    """A connection by a context that is ours."""

    def __init__(self, context: ssl.SSLContext, **how: Any):
        super().__init__(**how)
        self.ssl_context.context = context


class RedisClient:
    """A connection that is logged in."""

    def __init__(self, connection: Plain):
        self._connection = connection
        self._loop = asyncio.get_running_loop()
        self._waiting: list[tuple[asyncio.Future[Any], list[bytes]]] = []
        """Commands that are not written yet."""
        self._wakes = asyncio.Event()
        self._asked: deque[asyncio.Future[Any]] = deque()
        """What waits for an answer, in the order of the commands."""
        self._is_open = True
        self._tasks = [
            spawn_connection_task("broker-reader", self._read, self._end, (RedisError,)),
            spawn_connection_task("broker-writer", self._write, self._end, (RedisError,)),
        ]

    @property
    def is_open(self) -> bool:
        """Whether it has its server."""
        return self._is_open

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Add or publish, and wait for the server's answer."""
        answer = await self.ask(*_command(options, headers))
        if isinstance(answer, ResponseError):
            is_final = isinstance(answer, NoPermissionError) or answer.status_code == "WRONGTYPE"
            raise Refusal(f"the server refused it: {answer}", is_final=is_final)
        if isinstance(answer, Exception):
            raise answer
        if options.delivery == "stream":
            return Reply(detail={"entry": answer.decode()})
        said = "length" if options.delivery == "list" else "listeners"
        return Reply(detail={said: answer})

    async def ask(self, *command: str | int) -> Any:
        """What the server says; an error is returned, too."""
        if not self.is_open:
            raise NotSent(LOST)
        answer = self._loop.create_future()
        self._waiting.append((answer, self._connection.pack_command(*command)))
        self._wakes.set()
        return await answer

    async def _write(self) -> None:
        """Write all that waits at once; no attempt whose time is over cuts off a command."""
        while True:
            await self._wakes.wait()
            if not self._is_open:  # the library would reconnect
                return
            self._wakes.clear()
            waiting = [one for one in self._waiting if not one[0].done()]
            self._waiting.clear()
            self._asked.extend(answer for answer, _ in waiting)
            pieces = chain.from_iterable(command for _, command in waiting)
            await self._connection.send_packed_command(pieces, check_health=False)

    async def _read(self) -> None:
        while self._is_open:
            said: Any
            try:
                said = await self._connection.read_response()
            except ResponseError as no:
                said = no
            _tell(self._asked.popleft(), said)

    async def _end(self, error: Exception) -> None:
        self._fail_commands(error)
        await self._connection.disconnect(nowait=True)

    def _fail_commands(self, error: Exception) -> None:
        self._is_open = False
        self._wakes.set()
        for answer in self._asked:
            _tell(answer, error)
        for answer, _ in self._waiting:
            _tell(answer, NotSent(LOST))

    async def close(self) -> None:
        """Leave the server."""
        for task in self._tasks:
            task.cancel()
        self._fail_commands(ConnectionResetError("the connection was lost"))
        await self._connection.disconnect()


def _tell(answer: asyncio.Future[Any], said: Any) -> None:
    if not answer.done():  # else its attempt is over
        answer.set_result(said)


def _command(options: Options, headers: dict[str, str]) -> tuple[str | int, ...]:
    if options.delivery == "list":
        return "RPUSH", options.key, options.body
    if options.delivery == "channel":
        return "PUBLISH", options.key, options.body
    bound = ("MAXLEN", "~", options.max_length) if options.max_length else ()
    fields = headers | {"body": options.body}
    return "XADD", options.key, *bound, "*", *chain.from_iterable(fields.items())


async def client_of(server: Connection, limits: WorkerLimits) -> RedisClient:
    """A client that is logged in, and has chosen the database.

    Raises:
        Exception: any: it cannot be reached, or lets nobody in.
    """
    context = context_by_scheme(server, Options.SECURED, limits.ca_file)
    how: dict[str, Any] = {
        "db": database_of(server),
        "username": server.username or None,
        "password": server.password or None,
        "client_name": "chronos",
        "protocol": 2,  # which all servers and proxies speak
        "socket_timeout": None,  # the job says how long
        "socket_connect_timeout": limits.connect_us_max / 1e6,
    }

    async def reach(host: str, port: int) -> RedisClient:
        place: dict[str, Any] = {"host": host, "port": port}
        connection = Secured(context, **place, **how) if context else Plain(**place, **how)
        await connection.connect()
        return RedisClient(connection)

    return await first_of(hosts_of(server), reach, limits.connect_us_max)


@dispatchers.register("redis")
class RedisDispatcher(Carrier[Options]):
    """See `Carrier`."""

    async def connect(self, server: Connection) -> RedisClient:
        """As `client_of` does."""
        return await client_of(server, self.limits)
