"""Tests of Docker Engine API responses that the other tests cannot get from Podman on demand."""

from __future__ import annotations

import tarfile

import pytest

from engine.dispatch.protocols.container.engine import Engine, Refused
from engine.model.connection import Connection
from tests.kit.scripted_api import ApiResponse, scripted_api


async def test_a_pull_fails_on_an_error_without_the_deprecated_field() -> None:
    events = b'{"status": "Pulling"}\r\n{"errorDetail": {"message": "no space left"}}\r\n'
    with scripted_api(lambda _: ApiResponse(body=events)) as api:
        engine = Engine(Connection(api.url.replace("http", "docker+tcp")), None)
        with pytest.raises(Refused, match="no space left"):
            _ = [progress async for progress in engine.pull("etl", "", "")]
        await engine.close()


async def test_a_file_is_read_again_after_an_empty_archive() -> None:
    member = tarfile.TarInfo("output")
    member.size = 6
    bodies = [b"", member.tobuf() + b"rows=3".ljust(tarfile.RECORDSIZE, b"\0")]
    with scripted_api(lambda _: ApiResponse(body=bodies.pop(0))) as api:
        engine = Engine(Connection(api.url.replace("http", "docker+tcp")), None)
        assert await engine.read_file("etl", "/output", 1000) == b"rows=3"
        await engine.close()
