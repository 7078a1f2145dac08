"""A Redis server, without persistence by default."""

from __future__ import annotations

import signal
from collections.abc import Sequence
from pathlib import Path
from typing import Any, cast

import redis

from tests.kit.cluster import free_ports
from tests.kit.loop import Loop, each
from tests.kit.programs import require_program
from tests.kit.servers import BODY, Headers, Server

STREAM = "jobs"


def redis_server(folder: Path, *flags: str) -> Server:
    """Return a Redis server that is not started yet. `flags` are passed to the program."""
    (port,) = free_ports(1)
    program = require_program("redis-server")
    options = ["--bind", "127.0.0.1", "--port", str(port), "--save", "", "--appendonly", "no"]
    return Server([program, *options, *flags], port, folder)


class RedisBroker:
    """A `Broker` backed by one Redis stream."""

    protocol = "redis"

    def __init__(self, folder: Path):
        self._server = redis_server(folder, "--appendonly", "yes")
        self._client = redis.Redis(port=self._server.port)
        self._loop = Loop()
        self._bare = redis.asyncio.Redis(port=self._server.port, max_connections=1_000)

    def start(self) -> None:
        self._server.start()
        self._client.ping()  # waits until the persisted data is loaded

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        self._server.stop(how)

    def close(self) -> None:
        self._client.close()
        self._loop.run(self._bare.aclose())
        self._loop.close()
        self.stop()

    def options(self) -> dict[str, Any]:
        return {"url": f"redis://127.0.0.1:{self._server.port}", "key": STREAM}

    def count(self) -> int:
        return int(self._client.xlen(STREAM))

    def kept(self) -> list[str]:
        entries = cast(list[tuple[bytes, dict[bytes, bytes]]], self._client.xrange(STREAM))
        return [fields[b"Idempotency-Key"].decode() for _, fields in entries]

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        async def put(headers: Headers) -> None:
            fields: dict[Any, Any] = {**headers, "body": BODY}
            await self._bare.xadd(STREAM, fields)

        self._loop.run(each(messages, put, at_once))


def broker(folder: Path) -> RedisBroker:
    """Return a Redis `Broker` that is not started yet."""
    return RedisBroker(folder)
