"""Tests of the permissions that Chronos needs on a real Redis server."""

from __future__ import annotations

from pathlib import Path

import pytest
from redis.exceptions import AuthenticationError

from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.protocols.redis import client_of
from engine.model.connection import Connection
from tests.kit.servers.redis import redis_server

pytestmark = pytest.mark.external


async def test_read_and_write_permissions_are_enough(tmp_path: Path) -> None:
    user = ("--user", "jobs", "on", ">secret", "~*", "+@read", "+@write")
    server = redis_server(tmp_path, "--requirepass", "admin", *user).start()
    url = f"redis://127.0.0.1:{server.port}"
    try:
        client = await client_of(Connection(url, "jobs", "secret"), WorkerLimits())
        assert await client.execute_command("RPUSH", "queue", "message") == 1
        await client.close()
        with pytest.raises(AuthenticationError):
            await client_of(Connection(url), WorkerLimits())
    finally:
        server.stop()
