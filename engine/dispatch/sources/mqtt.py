"""Message source that reads an MQTT 5 topic through a persistent session."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion, MQTTProtocolVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.reasoncodes import ReasonCode
from paho.mqtt.subscribeoptions import SubscribeOptions

from engine.dispatch.carrier import closing_on_error, connect_to_first_host
from engine.dispatch.credentials.tls import context_by_scheme
from engine.dispatch.source import (
    PREFETCH_MAX,
    SourceConfig,
    SourceMessage,
    receive_batch,
    sources,
    truncate_body,
)
from engine.model.targets.mqtt import Mqtt as Options
from engine.model.targets.server import hosts_of

SESSION_EXPIRY_S: Final = 30 * 86_400
"""Seconds for which the MQTT server keeps messages for a disconnected reader."""


class _Delivery(NamedTuple):
    """An MQTT message with the id and QoS level needed to acknowledge it."""

    mid: int
    qos: int
    message: SourceMessage


class MqttSource:
    """MQTT subscriber whose client library runs in its own thread.

    MQTT messages have no position that would identify a redelivery. Retained messages from before
    the subscription are skipped, because they describe state rather than events.
    """

    def __init__(self, config: SourceConfig, context: ssl.SSLContext | None):
        self._topic = config.topic
        self._loop = asyncio.get_running_loop()
        self._deliveries: asyncio.Queue[_Delivery] = asyncio.Queue()
        self._ready: asyncio.Future[None] = self._loop.create_future()
        self._error: Exception | None = None
        self._unacknowledged: list[_Delivery] = []
        self._client = client = Client(
            CallbackAPIVersion.VERSION2,
            config.reader,
            protocol=MQTTProtocolVersion.MQTTv5,
            reconnect_on_failure=False,
            manual_ack=True,
        )
        if config.server.username or config.server.password:
            client.username_pw_set(config.server.username, config.server.password or None)
        if context is not None:
            client.tls_set_context(context)
        client.on_connect = self._on_connect
        client.on_subscribe = self._on_subscribe
        client.on_disconnect = self._on_disconnect
        client.on_message = self._on_message

    async def connect(self, host: str, port: int) -> None:
        """Log in to the MQTT server and subscribe to the topic."""
        about = Properties(PacketTypes.CONNECT)
        about.SessionExpiryInterval = SESSION_EXPIRY_S
        about.ReceiveMaximum = PREFETCH_MAX
        await asyncio.to_thread(
            self._client.connect, host, port, clean_start=False, properties=about
        )
        self._client.loop_start()
        await self._ready

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of messages from the MQTT topic."""
        self._unacknowledged = await receive_batch(self._deliveries)
        if self._error is not None and not self._unacknowledged:
            raise self._error
        return [delivery.message for delivery in self._unacknowledged]

    async def settle(self) -> None:
        """Acknowledge the MQTT messages that have been read, in order."""
        for delivery in self._unacknowledged:
            self._client.ack(delivery.mid, delivery.qos)

    async def lag(self) -> None:
        """Return None, because MQTT servers do not report the number of unread messages."""

    async def close(self) -> None:
        """Disconnect from the MQTT server and stop the client's thread."""
        self._client.disconnect()
        await asyncio.to_thread(self._client.loop_stop)

    # ---- in the library's thread -----------------------------------------------------------------

    def _on_connect(
        self, client: Client, _data: Any, _flags: Any, reason: ReasonCode, _properties: Any
    ) -> None:
        if reason.is_failure:
            self._report_status(
                ConnectionRefusedError(f"the server refused the connection: {reason}")
            )
            return
        # retainHandling=2 skips retained messages.
        client.subscribe(self._topic, options=SubscribeOptions(qos=1, retainHandling=2))

    def _on_subscribe(
        self, _client: Client, _data: Any, _id: int, reasons: list[ReasonCode], _properties: Any
    ) -> None:
        refused = next((reason for reason in reasons if reason.is_failure), None)
        message = f"the server refused the subscription to {self._topic}: {refused}"
        self._report_status(ConnectionRefusedError(message) if refused else None)

    def _on_disconnect(
        self, _client: Client, _data: Any, _flags: Any, reason: ReasonCode, _properties: Any
    ) -> None:
        self._report_status(ConnectionResetError(f"the connection was lost: {reason}"))

    def _on_message(self, _client: Client, _data: Any, message: MQTTMessage) -> None:
        self._loop.call_soon_threadsafe(self._deliveries.put_nowait, _delivery_of(message))

    def _report_status(self, error: Exception | None) -> None:
        self._loop.call_soon_threadsafe(self._record_status, error)

    def _record_status(self, fault: Exception | None) -> None:
        self._error = self._error or fault
        if not self._ready.done():
            if fault is None:
                self._ready.set_result(None)
            else:
                self._ready.set_exception(fault)


def _delivery_of(message: MQTTMessage) -> _Delivery:
    about = message.properties
    headers = dict(getattr(about, "UserProperty", ()))
    received = SourceMessage(
        "", truncate_body(bytes(message.payload)), headers, getattr(about, "ContentType", "")
    )
    return _Delivery(message.mid, message.qos, received)


@sources.register("mqtt")
async def open_mqtt(wanted: SourceConfig) -> MqttSource:
    """Connect to the MQTT server and return a message source for the topic."""
    context = context_by_scheme(wanted.server, Options.SECURED, wanted.limits.ca_file)

    async def reach(host: str, port: int) -> MqttSource:
        source = MqttSource(wanted, context)
        async with closing_on_error(source.close):
            await source.connect(host, port)
        return source

    return await connect_to_first_host(hosts_of(wanted.server), reach, wanted.limits.connect_us_max)
