"""A NATS server with JetStream."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import nats
from nats.aio.client import Client

from tests.kit.cluster import free_ports
from tests.kit.loop import Loop, each
from tests.kit.programs import require_program
from tests.kit.servers import BODY, Headers, Server

BATCH = 1_000


def nats_server(folder: Path, *flags: str) -> Server:
    """Return a NATS server that is not started yet. `flags` are passed to the program."""
    (port,) = free_ports(1)
    program = require_program("nats-server")
    options = ["-a", "127.0.0.1", "-p", str(port), "-js", "-sd", str(folder / "data")]
    return Server([program, *options, *flags], port, folder)


async def stored(client: Client, stream: str = "JOBS") -> list[str]:
    """Return the execution id of each message in a stream."""
    streams = client.jetstream()
    info = await streams.stream_info(stream)
    reading = await streams.pull_subscribe("", stream=stream)
    ids: list[str] = []
    while len(ids) < info.state.messages:
        messages = await reading.fetch(BATCH, timeout=30)
        ids += [(message.headers or {})["Idempotency-Key"] for message in messages]
        await asyncio.gather(*(message.ack() for message in messages))
    return ids


class NatsBroker:
    """A `Broker` backed by one JetStream stream."""

    protocol = "nats"

    def __init__(self, folder: Path):
        self._server = nats_server(folder)
        self._loop = Loop()

    def start(self) -> None:
        self._server.start()
        self._client = self._loop.run(self._connected())

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        self._server.stop(how)

    def close(self) -> None:
        self._loop.run(self._client.close())
        self._loop.close()
        self.stop()

    def options(self) -> dict[str, Any]:
        return {"url": f"nats://127.0.0.1:{self._server.port}", "subject": "jobs.a"}

    def count(self) -> int:
        async def asked() -> int:
            return (await self._client.jetstream().stream_info("JOBS")).state.messages

        return self._loop.run(asked())

    def kept(self) -> list[str]:
        return self._loop.run(stored(self._client))

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        self._loop.run(self._publish(messages, at_once))

    async def _connected(self) -> Client:
        async def silent(_: Exception) -> None:
            """Ignore connection errors, because tests kill the server on purpose."""

        url = f"nats://127.0.0.1:{self._server.port}"
        client = await nats.connect(url, allow_reconnect=False, error_cb=silent)
        await client.jetstream().add_stream(name="JOBS", subjects=["jobs.*"])
        return client

    async def _publish(self, messages: Sequence[Headers], at_once: int) -> None:
        streams, body = self._client.jetstream(), BODY.encode()

        async def put(headers: Headers) -> None:
            once = {"Nats-Msg-Id": headers["Idempotency-Key"]}
            await streams.publish("jobs.a", body, headers=headers | once)

        await each(messages, put, at_once)


def broker(folder: Path) -> NatsBroker:
    """Return a NATS `Broker` that is not started yet."""
    return NatsBroker(folder)
