"""A RabbitMQ server. It takes several seconds to start."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import aiormq
from aiormq.abc import AbstractChannel, DeliveredMessage

from tests.kit.cluster import free_ports
from tests.kit.loop import Loop, each
from tests.kit.programs import require_program
from tests.kit.servers import BODY, PASSWORD, SECRET, Headers, Server

PROGRAM = Path("/usr/lib/rabbitmq/bin/rabbitmq-server")
"""The wrapper in `/usr/sbin` is avoided because it changes the user and directory."""
QUEUE = "jobs"


class RabbitServer(Server):
    """RabbitMQ with a managed port mapper (epmd). One that it started itself would leak."""

    def __init__(self, folder: Path, *lines: str):
        require_program(str(PROGRAM), "rabbitmq-server")
        port, distribution, mapper = free_ports(3)
        folder.mkdir(parents=True, exist_ok=True)
        settings = folder / "rabbitmq.conf"
        config_lines = [
            f"listeners.tcp.1 = 127.0.0.1:{port}",
            "disk_free_limit.absolute = 1MB",
            *lines,
        ]
        settings.write_text("\n".join([*config_lines, ""]))
        (folder / "enabled_plugins").write_text("[].")
        mapped = {"ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(mapper)}
        self._mapper = Server(["epmd"], mapper, folder / "epmd", mapped)
        environment = {
            "HOME": str(folder),
            "RABBITMQ_NODENAME": f"chronos{port}@localhost",
            "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_MNESIA_BASE": str(folder / "data"),
            "RABBITMQ_LOG_BASE": str(folder / "log"),
            "RABBITMQ_CONFIG_FILE": str(settings),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "enabled_plugins"),
            "RABBITMQ_PID_FILE": str(folder / "pid"),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
        }
        super().__init__([str(PROGRAM)], port, folder, environment | mapped)

    def start(self) -> Server:
        self._mapper.start()
        return super().start()

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        super().stop(how)
        self._mapper.stop()


class RabbitBroker:
    """A `Broker` backed by one queue. Reading the stored messages empties the queue."""

    protocol = "rabbitmq"

    def __init__(self, folder: Path):
        self._server = RabbitServer(folder, f"default_pass = {PASSWORD}")
        self._loop = Loop()

    def start(self) -> None:
        self._server.start()
        self._channel = self._loop.run(self._opened())

    async def _opened(self) -> AbstractChannel:
        url = f"amqp://guest:{PASSWORD}@127.0.0.1:{self._server.port}"
        self._connection = await aiormq.connect(url)
        channel = await self._connection.channel()
        await channel.queue_declare(QUEUE, durable=True)
        return channel

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        self._server.stop(how)

    def close(self) -> None:
        self._loop.run(self._connection.close())
        self._loop.close()
        self.stop()

    def options(self) -> dict[str, Any]:
        url = f"amqp://guest:${{secret:{SECRET}}}@127.0.0.1:{self._server.port}"
        return {"url": url, "routing_key": QUEUE}

    def count(self) -> int:
        return self._loop.run(self._count())

    async def _count(self) -> int:
        return (await self._channel.queue_declare(QUEUE, durable=True)).message_count or 0

    def kept(self) -> list[str]:
        return self._loop.run(self._taken())

    async def _taken(self) -> list[str]:
        count = await self._count()
        received: asyncio.Queue[DeliveredMessage] = asyncio.Queue()
        reading = await self._channel.basic_consume(QUEUE, received.put, no_ack=True)
        messages = [await received.get() for _ in range(count)]
        await self._channel.basic_cancel(reading.consumer_tag or "")
        return [str(message.header.properties.message_id) for message in messages]

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        self._loop.run(each(messages, self._put, at_once))

    def declare_stream(self, name: str) -> None:
        arguments: dict[str, Any] = {"x-queue-type": "stream"}
        self._loop.run(self._channel.queue_declare(name, durable=True, arguments=arguments))

    def publish_to(self, queue: str, headers: Headers) -> None:
        self._loop.run(self._put(headers, queue))

    async def _put(self, headers: Headers, queue: str = QUEUE) -> None:
        properties = aiormq.spec.Basic.Properties(
            content_type="application/json",
            headers=dict(headers),
            message_id=headers["Idempotency-Key"],
            app_id="chronos",
            delivery_mode=2,
        )
        # `Channel` accepts `wait`, but `AbstractChannel` does not declare it.
        await self._channel.basic_publish(  # type: ignore[call-arg]
            BODY.encode(), routing_key=queue, properties=properties, mandatory=True, wait=False
        )


def broker(folder: Path) -> RabbitBroker:
    """Return a RabbitMQ `Broker` that is not started yet."""
    return RabbitBroker(folder)
