"""Test target for Kafka, with SASL and TLS listeners and a proxy that drops responses."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

from tests.contract.targets import SECRET
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.loop import Loop
from tests.kit.servers.kafka import PASSWORD, TOPIC, KafkaServer, messages, run_of
from tests.kit.servers.mute import MuteProxy

SCRAM = "?sasl_mechanism=SCRAM-SHA-512"


class KafkaTarget:
    publishes = True

    def __init__(self, folder: Path):
        assert PASSWORD == SECRET
        self.seen: list[str] = []
        self._loop = Loop()
        self._mute = MuteProxy(self._loop)
        certificate = Authority(folder / "tls").issue("nobody")
        self._server = KafkaServer(folder / "server", certificate, self._mute.port)
        self._mute.to = self._server.ports["mute"]
        self._server.start()
        self._over = threading.Event()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        reading = Consumer(
            {
                "bootstrap.servers": f"127.0.0.1:{self._server.port}",
                "group.id": "seen",
                "reconnect.backoff.max.ms": 100,
                "log_level": 0,
            }
        )
        reading.assign([TopicPartition(TOPIC, 0, OFFSET_BEGINNING)])
        while not self._over.is_set():
            message = reading.poll(0.1)
            if message is not None and message.error() is None:
                self.seen.append(run_of(message))
        reading.close()

    def kept(self) -> list[str]:
        return [run_of(message) for message in messages(self._server.port)]

    def kill(self) -> None:
        self._server.stop()

    def revive(self) -> None:
        self._server.start()

    def close(self) -> None:
        self._over.set()
        self._reader.join()
        self._mute.close()
        self._loop.close()
        self._server.stop()

    def good(self) -> dict[str, Any]:
        return self._job(self._login(SCRAM))

    def refusing(self) -> dict[str, Any]:
        return self._job(self._login(), body="x" * 60_000, headers={"A": "x" * 20_000})

    def silent(self) -> dict[str, Any]:
        return self._job(f"kafka://127.0.0.1:{self._mute.port}")

    def relayed(self) -> tuple[dict[str, Any], int]:
        ports = self._server.ports
        return self._job(f"kafka://127.0.0.1:{ports['relayed']}"), ports["relay"]

    def absent(self) -> dict[str, Any]:
        return self._job(f"kafka://127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self) -> dict[str, Any]:
        return self._job(f"kafka+ssl://127.0.0.1:{self._server.ports['secured']}")

    def secretive(self) -> dict[str, Any]:
        named = "${secret:a}"
        return self._job(
            self._login(), key=named, body=f'{{"token": "{named}"}}', headers={"Key": named}
        )

    def _login(self, query: str = "") -> str:
        return f"kafka://ann:${{secret:kafka}}@127.0.0.1:{self._server.ports['login']}{query}"

    def _job(self, url: str, **more: Any) -> dict[str, Any]:
        options = {"url": url, "topic": TOPIC, **more}
        return {"webhook": None, "dispatch": {"type": "kafka", "kafka": options}}


@contextmanager
def target(folder: Path) -> Iterator[KafkaTarget]:
    instance = KafkaTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
