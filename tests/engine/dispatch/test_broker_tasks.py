"""An error in a broker client's task is reported and leaves no attempt hanging."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from engine.core.supervisor import Supervisor
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.protocols import mqtt, nats, redis
from engine.model.connection import Connection
from tests.kit.features.triggers import until
from tests.kit.injection import InjectedError, fail_task


@asynccontextmanager
async def broker(greeting, respond):
    """A server on loopback. Yields its port, and the supervisor of the calling task."""
    supervisor = Supervisor()
    supervisor.activate()
    disconnected = asyncio.Event()

    async def serve(reader, writer):
        try:
            writer.write(greeting)
            while data := await reader.read(1 << 16):
                writer.write(respond(data))
        except ConnectionError:
            pass
        finally:
            writer.close()
            disconnected.set()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield server.sockets[0].getsockname()[1], supervisor
        await disconnected.wait()


def fail(*_, **__):
    raise InjectedError


@pytest.mark.parametrize(
    ("task", "method"),
    [("broker-reader", "read_response"), ("broker-writer", "send_packed_command")],
)
async def test_an_error_in_a_redis_task_ends_the_connection(monkeypatch, task, method):
    async with broker(b"", lambda data: b"+OK\r\n" * data.count(b"*")) as (port, supervisor):
        client = await redis.client_of(Connection(f"redis://127.0.0.1:{port}"), WorkerLimits())
        monkeypatch.setattr(client._connection, method, fail)
        assert isinstance(await client.execute_command("PING"), Exception)
        assert not client.is_open
        await until(lambda: supervisor.restarts().get(task))
        await until(lambda: not supervisor.statuses())
        assert sum(supervisor.restarts().values()) == 1
        await client.close()


@pytest.mark.parametrize(("error", "restarts"), [(InjectedError(), 1), (ConnectionError(), 0)])
async def test_only_an_unexpected_error_of_the_mqtt_reader_is_reported(error, restarts):
    def take(_packet):
        raise error

    async with broker(b"", lambda _: b"\xd0\x00") as (port, supervisor):
        client = mqtt.MqttClient(*await asyncio.open_connection("127.0.0.1", port), None)
        client._handle_packet = take
        with pytest.raises(type(error)):
            await client._ping()
        assert not client.is_open
        await until(lambda: "broker-reader" not in {task.name for task in supervisor.statuses()})
        assert supervisor.restarts()["broker-reader"] == restarts
        await client.close()


async def test_the_watcher_of_a_nats_connection_is_restarted():
    def respond(data):
        return b"PONG\r\n" * data.count(b"PING\r\n")

    async with broker(b'INFO {"max_payload": 1024}\r\n', respond) as (port, supervisor):
        client = await nats.client_of(Connection(f"nats://127.0.0.1:{port}"), WorkerLimits())
        await until(
            lambda: any(
                task.get_name() == "broker-watcher" and fail_task(task)
                for task in asyncio.all_tasks()
            )
        )
        await client._client.close()
        await until(client._lost.done)
        assert supervisor.restarts()["broker-watcher"] == 1
        await client.close()
