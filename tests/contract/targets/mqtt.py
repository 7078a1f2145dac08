"""Test target for MQTT: Mosquitto with a subscriber and a forbidden topic."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from paho.mqtt.client import Client, MQTTMessage, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion

from engine.model.connection import Connection
from tests.contract.targets import SECRET
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.mosquitto import mosquitto


class MqttTarget:
    def __init__(self, folder: Path):
        self.seen: list[str] = []
        self._authority = Authority(folder)
        certificate, key = self._authority.issue("server")
        (self._tls_port,) = free_ports(1)
        accounts, rights = folder / "accounts", folder / "rights"
        accounts.touch(0o600)
        subprocess.run(["mosquitto_passwd", "-b", accounts, "ann", SECRET], check=True)
        rights.write_text("user ann\ntopic readwrite jobs/#\n")
        rights.chmod(0o600)
        self._server = mosquitto(
            folder / "mosquitto",
            f"password_file {accounts}",
            f"acl_file {rights}",
            f"listener {self._tls_port} 127.0.0.1",
            f"certfile {certificate}",
            f"keyfile {key}",
        )
        self._loop = Loop()
        self.revive()
        self._mute = Relay(self._loop, self._server.port, mute=True)

    def revive(self) -> None:
        self._server.start()
        self._listener = client = Client(CallbackAPIVersion.VERSION2, protocol=MQTTv5)
        subscribed: list[int] = []
        client.username_pw_set("ann", SECRET)
        client.on_message = self._take
        client.on_subscribe = lambda *said: subscribed.append(said[2])
        client.connect("127.0.0.1", self._server.port)
        client.subscribe("jobs/#", qos=2)
        client.loop_start()
        wait_for(lambda: subscribed)

    def _take(self, _client: Client, _data: Any, message: MQTTMessage) -> None:
        self.seen.append(dict(message.properties.UserProperty)["Idempotency-Key"])

    def kill(self) -> None:
        self._listener.loop_stop()
        self._server.stop()

    def close(self) -> None:
        self._mute.cut()
        self._listener.disconnect()
        self._listener.loop_stop()
        self._loop.close()
        self._server.stop()

    def good(self) -> dict[str, Any]:
        return self._job("jobs/good")

    def refusing(self) -> dict[str, Any]:
        return self._job("forbidden", qos=2)

    def silent(self) -> dict[str, Any]:
        return self._job("jobs/silent", self._mute.port)

    def absent(self) -> dict[str, Any]:
        return self._job("jobs/good", free_ports(1)[0])

    def untrusted(self) -> dict[str, Any]:
        return _document(url=f"mqtts://127.0.0.1:{self._tls_port}", topic="jobs/good")

    def connected(self) -> tuple[dict[str, Any], Connection]:
        url, ca = f"mqtts://127.0.0.1:{self._tls_port}", self._authority.file.read_text()
        return _document(connection="it", topic="jobs/good"), Connection(url, "ann", SECRET, ca)

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        bob = f"mqtt://bob:${{secret:a}}@127.0.0.1:{self._server.port}"
        return [
            *((self._job("jobs/good", qos=qos), "") for qos in (0, 1, 2)),
            (self._job("jobs/kept", retain=True, expiration="90s", body="é"), ""),
            *((self._job("forbidden", qos=qos), "Not authorized") for qos in (1, 2)),
            (_document(url=bob, topic="jobs/good"), "Not authorized"),
        ]

    def secretive(self) -> dict[str, Any]:
        body, headers = '{"token": "${secret:a}"}', {"Key": "${secret:a}"}
        return self._job("jobs/good", body=body, headers=headers)

    def _job(self, topic: str, port: int = 0, **more: Any) -> dict[str, Any]:
        url = f"mqtt://ann:${{secret:mqtt}}@127.0.0.1:{port or self._server.port}"
        return _document(url=url, topic=topic, **more)


def _document(**options: Any) -> dict[str, Any]:
    return {"webhook": None, "dispatch": {"type": "mqtt", "mqtt": options}}


@contextmanager
def target(folder: Path) -> Iterator[MqttTarget]:
    instance = MqttTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
