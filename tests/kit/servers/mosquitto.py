"""Mosquitto, an MQTT server."""

from __future__ import annotations

import signal
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from paho.mqtt.client import Client, MQTTMessage, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from tests.kit.cluster import PATIENCE_S, free_ports, wait_for
from tests.kit.programs import require_program
from tests.kit.servers import BODY, Headers, Server

TOPIC = "jobs/a"
DAY_S = 86_400


def mosquitto(folder: Path, *lines: str) -> Server:
    """Return an unstarted server. `lines` are appended to its config after the listener."""
    (port,) = free_ports(1)
    program = require_program("mosquitto")
    folder.mkdir(parents=True, exist_ok=True)
    settings = folder / "mosquitto.conf"
    config = ["user root", "persistence false", f"listener {port} 127.0.0.1", *lines]
    settings.write_text("\n".join([*config, ""]))
    return Server([program, "-c", str(settings)], port, folder)


class MqttBroker:
    """A `Broker` with one subscriber, whose received messages count as stored.

    The subscriber's session persists across restarts, so it also receives messages that are
    published before it reconnects.
    """

    protocol = "mqtt"

    def __init__(self, folder: Path):
        bounds = ["max_inflight_messages 0", "max_queued_messages 0"]  # 0 means unlimited
        persistence = ["persistence true", f"persistence_location {folder}/"]
        self._server = mosquitto(folder, "allow_anonymous true", *bounds, *persistence)
        self._taken: list[str] = []
        self._answered = threading.Event()
        self._reader = Client(CallbackAPIVersion.VERSION2, "reader", protocol=MQTTv5)
        self._reader.on_message = self._take
        self._reader.on_subscribe = self._reader.on_unsubscribe = self._note

    def _take(self, _client: Client, _data: Any, message: MQTTMessage) -> None:
        assert message.properties
        # Paho creates the attributes of `Properties` at run time, and does not declare them.
        pairs = message.properties.UserProperty  # type: ignore[attr-defined]
        self._taken.append(dict(pairs)["Idempotency-Key"])

    def _note(self, *_: Any) -> None:
        self._answered.set()

    def start(self) -> None:
        self._server.start()
        if not self._answered.is_set():
            self._subscribe()
            self._server.stop(signal.SIGTERM)  # a graceful stop saves the sessions
            self._server.start()
        wait_for(self._reader.is_connected, what="the subscriber is back")

    def _subscribe(self) -> None:
        lasting = Properties(PacketTypes.CONNECT)
        lasting.SessionExpiryInterval = DAY_S
        port = self._server.port
        self._reader.connect("127.0.0.1", port, clean_start=False, properties=lasting)
        self._reader.subscribe(TOPIC, qos=1)
        self._reader.loop_start()
        assert self._answered.wait(PATIENCE_S)

    def stop(self, signum: signal.Signals = signal.SIGKILL) -> None:
        self._server.stop(signum)

    def close(self) -> None:
        self._reader.disconnect()
        self._reader.loop_stop()
        self.stop()

    def options(self) -> dict[str, Any]:
        return {"url": f"mqtt://127.0.0.1:{self._server.port}", "topic": TOPIC}

    def count(self) -> int:
        return len(self._taken)

    def kept(self) -> list[str]:
        """Unsubscribe and return the received IDs. The ack follows the last message."""
        self._answered.clear()
        self._reader.unsubscribe(TOPIC)
        assert self._answered.wait(PATIENCE_S)
        return self._taken

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        slots = threading.Semaphore(at_once)
        client = Client(CallbackAPIVersion.VERSION2, protocol=MQTTv5)
        client.max_inflight_messages_set(at_once)
        client.on_publish = lambda *_: slots.release()
        client.connect("127.0.0.1", self._server.port)
        client.loop_start()
        for headers in messages:
            slots.acquire()
            about = Properties(PacketTypes.PUBLISH)
            about.PayloadFormatIndicator = 1
            about.ContentType = "application/json"
            about.UserProperty = list(headers.items())
            client.publish(TOPIC, BODY, qos=1, properties=about)
        for _ in range(at_once):
            slots.acquire()
        client.disconnect()
        client.loop_stop()


def broker(folder: Path) -> MqttBroker:
    """Create the MQTT `Broker`."""
    return MqttBroker(folder)
