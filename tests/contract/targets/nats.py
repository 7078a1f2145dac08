"""Test target for NATS, with one stream and one service."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import nats
from nats.aio.client import Client
from nats.aio.msg import Msg

from tests.contract.targets import LARGE, SECRET
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.loop import Loop
from tests.kit.servers.nats import nats_server, stored


class NatsTarget:
    def __init__(self, folder: Path):
        self.seen: list[str] = []
        certificate, key = Authority(folder / "tls").issue("nobody")
        self._server = nats_server(folder / "plain", "--user", "ann", "--pass", SECRET)
        tls = ["--tls", "--tlscert", str(certificate), "--tlskey", str(key)]
        self._secured = nats_server(folder / "secured", *tls).start()
        self._loop = Loop()
        self.revive()

    def revive(self) -> None:
        self._server.start()
        self._listener = self._loop.run(self._listen())

    async def _listen(self) -> Client:
        url = f"nats://127.0.0.1:{self._server.port}"
        client = await nats.connect(url, user="ann", password=SECRET, allow_reconnect=False)
        await client.jetstream().add_stream(name="JOBS", subjects=["jobs.*"])

        async def take(message: Msg) -> None:
            self.seen.append((message.headers or {})["Idempotency-Key"])
            if message.subject == "service.large":
                await message.respond(b"x" * LARGE)

        await client.subscribe("jobs.*", cb=take)
        await client.subscribe("service.*", cb=take)
        return client

    def kept(self) -> list[str]:
        return self._loop.run(stored(self._listener))

    def kill(self) -> None:
        self._server.stop()

    def close(self) -> None:
        self._loop.run(self._listener.close())
        self._loop.close()
        self._server.stop()
        self._secured.stop()

    def good(self) -> dict[str, Any]:
        return self._job("jobs.good")

    def refusing(self) -> dict[str, Any]:
        return self._job("nobody.stores.this")

    def silent(self) -> dict[str, Any]:
        return self._job("service.silent", delivery="request")

    def talkative(self) -> dict[str, Any]:
        return self._job("service.large", delivery="request")

    def absent(self) -> dict[str, Any]:
        return self._job("jobs.good", free_ports(1)[0])

    def untrusted(self) -> dict[str, Any]:
        options = {"url": f"tls://127.0.0.1:{self._secured.port}", "subject": "jobs.good"}
        return {"webhook": None, "dispatch": {"type": "nats", "nats": options}}

    def secretive(self) -> dict[str, Any]:
        return self._job(
            "jobs.good", body='{"token": "${secret:a}"}', headers={"Key": "${secret:a}"}
        )

    def _job(self, subject: str, port: int = 0, **more: Any) -> dict[str, Any]:
        url = f"nats://ann:${{secret:nats}}@127.0.0.1:{port or self._server.port}"
        options = {"url": url, "subject": subject, **more}
        return {"webhook": None, "dispatch": {"type": "nats", "nats": options}}


@contextmanager
def target(folder: Path) -> Iterator[NatsTarget]:
    instance = NatsTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
