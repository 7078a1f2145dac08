"""Test target for Redis, with a stream and a reader."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import redis.asyncio as redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from engine.model.connection import Connection
from tests.contract.targets import SECRET
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.redis import redis_server


class RedisTarget:
    def __init__(self, folder: Path):
        self.seen: list[str] = []
        self._authority = Authority(folder)
        files = dict(zip(("cert", "key"), self._authority.issue("server"), strict=True))
        (self._tls_port,) = free_ports(1)
        flags = ["--requirepass", SECRET, "--tls-port", str(self._tls_port)]
        flags += ["--tls-auth-clients", "no", "--tls-ca-cert-file", str(self._authority.file)]
        for name, path in files.items():
            flags += [f"--tls-{name}-file", str(path)]
        self._server = redis_server(folder / "redis", *flags)
        self._loop = Loop()
        self.revive()
        self._mute = Relay(self._loop, self._server.port, mute=True)

    def revive(self) -> None:
        self._server.start()
        self._loop.start(self._listen(self._loop.run(self._connected())))

    async def _connected(self) -> redis.Redis:
        address = {"host": "127.0.0.1", "port": self._server.port, "db": 3}
        once = Retry(NoBackoff(), 0)
        client = redis.Redis(**address, password=SECRET, socket_timeout=None, retry=once)
        await client.set("text", "no stream")
        return client

    async def _listen(self, client: redis.Redis) -> None:
        last: str | bytes = "0"
        with suppress(redis.ConnectionError):
            async with client:
                while True:
                    reply = await client.xread({"jobs": last}, block=0)
                    streams = reply.items() if isinstance(reply, dict) else reply
                    for _, entries in streams:
                        last = entries[-1][0]
                        self.seen += [fields[b"Idempotency-Key"].decode() for _, fields in entries]

    def kill(self) -> None:
        self._server.stop()

    def close(self) -> None:
        self._mute.cut()
        self._loop.close()
        self._server.stop()

    def good(self) -> dict[str, Any]:
        return self._job("jobs")

    def refusing(self) -> dict[str, Any]:
        return self._job("text")

    def silent(self) -> dict[str, Any]:
        return self._job("jobs", self._mute.port)

    def absent(self) -> dict[str, Any]:
        return self._job("jobs", free_ports(1)[0])

    def untrusted(self) -> dict[str, Any]:
        return _document(url=f"rediss://127.0.0.1:{self._tls_port}", key="jobs")

    def connected(self) -> tuple[dict[str, Any], Connection]:
        url = f"rediss://127.0.0.1:{self._tls_port}/3"
        ca = self._authority.file.read_text()
        return _document(connection="it", key="jobs"), Connection(url, "default", SECRET, ca)

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        server = f"127.0.0.1:{self._server.port}"
        return [
            (self._job("jobs", max_length=10), ""),
            (self._job("list", delivery="list", body="one"), ""),
            (self._job("channel", delivery="channel", body="one"), ""),
            (self._job("jobs", delivery="list"), "WRONGTYPE"),
            (_document(url=f"redis://{server}", key="jobs"), "Authentication required"),
            (_document(url=f"redis://ann:${{secret:a}}@{server}", key="jobs"), "invalid username"),
            (_document(url=f"redis://:${{secret:a}}@{server}/99", key="jobs"), "out of range"),
        ]

    def secretive(self) -> dict[str, Any]:
        return self._job("jobs", body='{"token": "${secret:a}"}', headers={"Key": "${secret:a}"})

    def _job(self, key: str, port: int = 0, **more: Any) -> dict[str, Any]:
        url = f"redis://:${{secret:redis}}@127.0.0.1:{port or self._server.port}/3"
        return _document(url=url, key=key, **more)


def _document(**options: Any) -> dict[str, Any]:
    return {"webhook": None, "dispatch": {"type": "redis", "redis": options}}


@contextmanager
def target(folder: Path) -> Iterator[RedisTarget]:
    instance = RedisTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
