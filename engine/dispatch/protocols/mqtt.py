"""The `mqtt` protocol: an MQTT 5 client that uses paho only to encode packets.

Paho's own client is not used, because it treats a rejected QoS 2 message as delivered, and later
sends messages that have been abandoned.
"""

from __future__ import annotations

import asyncio
import secrets
from collections import deque
from contextlib import suppress
from functools import lru_cache
from itertools import cycle
from typing import Any, Final, NamedTuple

from paho.mqtt.packettypes import PacketTypes as Kind
from paho.mqtt.properties import Properties, VariableByteIntegers
from paho.mqtt.reasoncodes import ReasonCode

from engine.dispatch.carrier import Carrier, connect_to_first_host, spawn_connection_task
from engine.dispatch.credentials.tls import context_by_scheme
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.http.headers import with_content_type
from engine.dispatch.pooling import HEARTBEAT_TIMEOUT_S
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.targets.mqtt import Mqtt as Options
from engine.model.targets.server import hosts_of

VERSION: Final = 5
UNSUPPORTED_VERSION: Final = 1
"""The return code with which servers older than MQTT 5 reject the connection."""
IDS: Final = range(1, 65_536)
PACKET_MAX: Final = 64 * 1024
"""The maximum size of packets from the server, which only sends acknowledgements."""
LOST: Final = "the connection was lost before the message was sent"
FIRST_ERROR_CODE: Final = 0x80
"""Reason codes from this value up indicate failure."""
PERMANENT_ERRORS: Final = frozenset({0x87, 0x90, 0x99})
"""Reason codes that are not retried: not authorized, invalid topic, invalid payload."""


class Packet(NamedTuple):
    """A packet from an MQTT server: its type, message ID, reason code and properties."""

    kind: int
    packet_id: int
    reason: int
    properties: Properties | None


class MqttClient:
    """An MQTT session that only publishes."""

    def __init__(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        server_properties: Properties | None,
    ):
        self._reader = reader
        self._writer = writer
        self._server_properties = server_properties
        """The limits and capabilities that the server announced on connection."""
        self._in_flight_slots = asyncio.Semaphore(
            getattr(server_properties, "ReceiveMaximum", len(IDS))
        )
        self._ids = cycle(IDS)
        self._published: dict[int, asyncio.Future[Packet]] = {}
        """Unacknowledged messages by ID. An abandoned one stays until the server responds."""
        self._pings: deque[asyncio.Future[None]] = deque()
        self._unsent = bytearray()
        self._loop = asyncio.get_running_loop()
        self._tasks = [
            spawn_connection_task("broker-reader", self._read, self._fail, (ValueError,)),
            spawn_connection_task("broker-keepalive", self._keep_alive, self._fail, (NotSent,)),
        ]

    @property
    def is_open(self) -> bool:
        """Whether the client is still connected to its server."""
        return not self._writer.is_closing()

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish a message, and wait for the acknowledgement that its QoS level requires."""
        content_type, user_properties = with_content_type(headers)
        properties = Properties(Kind.PUBLISH)
        properties.PayloadFormatIndicator = 1
        properties.ContentType = content_type
        properties.UserProperty = list(user_properties.items())
        if options.expiration_s is not None:
            properties.MessageExpiryInterval = options.expiration_s
        payload = properties.pack() + options.body.encode()
        topic = _encode_string(options.topic)
        self._check(options, len(topic) + len(payload) + 7)
        first = Kind.PUBLISH << 4 | options.qos << 1 | options.retain
        if not options.qos:
            self._write(first, topic + payload)
            await self._ping()
            return Reply()
        await self._in_flight_slots.acquire()
        if not self.is_open:
            self._in_flight_slots.release()  # wake the next waiter, so that it fails too
            raise NotSent(LOST)
        number = next(number for number in self._ids if number not in self._published)
        acknowledgement = self._published[number] = self._loop.create_future()
        self._write(first, topic + number.to_bytes(2, "big") + payload)
        packet = await acknowledgement
        reason = _reason_name(packet.kind, packet.reason)
        if packet.reason >= FIRST_ERROR_CODE:
            reason_text = getattr(packet.properties, "ReasonString", "")
            detail = f"{reason}: {reason_text}" if reason_text else reason
            raise Refusal(
                f"the server refused the message: {detail}",
                is_final=packet.reason in PERMANENT_ERRORS,
            )
        return Reply(detail={"reason": reason})

    def _check(self, options: Options, size: int) -> None:
        """Reject a message that would make the server close the session and fail all others."""
        most = getattr(self._server_properties, "MaximumQoS", 2)
        if options.qos > most:
            raise Refusal(f"the server supports at most QoS {most}", is_final=True)
        if options.retain and not getattr(self._server_properties, "RetainAvailable", 1):
            raise Refusal("the server does not support retained messages", is_final=True)
        if size > getattr(self._server_properties, "MaximumPacketSize", size):
            raise Refusal("the message exceeds the server's maximum packet size", is_final=True)

    def _write(self, first: int, payload: bytes = b"") -> None:
        if not self.is_open:
            raise NotSent(LOST)
        if not self._unsent:
            self._loop.call_soon(self._flush)
        self._unsent += _packet(first, payload)

    def _flush(self) -> None:
        """Send the packets queued in this loop iteration together, to save system calls."""
        if self._unsent and self.is_open:
            self._writer.write(bytes(self._unsent))
        self._unsent.clear()

    async def _ping(self) -> None:
        """Ping the server, whose in-order reply proves that it has read all earlier packets."""
        pong = self._loop.create_future()
        self._write(Kind.PINGREQ << 4)
        self._pings.append(pong)
        await pong

    async def _keep_alive(self) -> None:
        """Send keep-alive pings, and close the connection if the server stops responding."""
        every_s = getattr(self._server_properties, "ServerKeepAlive", HEARTBEAT_TIMEOUT_S) / 2
        try:
            while every_s:
                await asyncio.sleep(every_s)
                async with asyncio.timeout(every_s):
                    await self._ping()
        except TimeoutError:
            self._end(ConnectionResetError("the server stopped responding"))

    async def _read(self) -> None:
        while True:
            self._handle_packet(await _receive_packet(self._reader))

    async def _fail(self, error: Exception) -> None:
        is_lost = isinstance(error, asyncio.IncompleteReadError)
        self._end(ConnectionResetError("the connection was lost") if is_lost else error)

    def _handle_packet(self, packet: Packet) -> None:
        if packet.kind == Kind.PINGRESP:
            pong = self._pings.popleft()
            if not pong.done():
                pong.set_result(None)
        elif packet.kind == Kind.PUBREC and packet.reason < FIRST_ERROR_CODE:
            self._write(Kind.PUBREL << 4 | 2, packet.packet_id.to_bytes(2, "big"))
        elif packet.kind in (Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP):
            if published := self._published.pop(packet.packet_id, None):
                self._in_flight_slots.release()
                if not published.done():
                    published.set_result(packet)
        elif packet.kind == Kind.DISCONNECT:
            raise ConnectionResetError(
                f"the server ended the connection: {_reason_name(packet.kind, packet.reason)}"
            )

    def _end(self, error: Exception) -> None:
        self._flush()
        self._writer.close()
        waiting: list[asyncio.Future[Any]] = [*self._published.values(), *self._pings]
        for future in waiting:
            if not future.done():
                future.set_exception(error)
        for _ in self._published:
            self._in_flight_slots.release()
        self._published.clear()
        self._pings.clear()

    async def close(self) -> None:
        """Disconnect from the server and fail any pending messages."""
        for task in self._tasks:
            task.cancel()
        if self.is_open:
            self._write(Kind.DISCONNECT << 4)
        self._end(ConnectionResetError("the connection was closed"))
        with suppress(OSError):
            await self._writer.wait_closed()


def _encode_string(text: str) -> bytes:
    data = text.encode()
    return len(data).to_bytes(2, "big") + data


def _packet(first: int, payload: bytes) -> bytes:
    size: bytes = VariableByteIntegers.encode(len(payload))
    return bytes([first]) + size + payload


@lru_cache(maxsize=256)
def _reason_name(kind: int, reason: int) -> str:
    """Return the standard name of an MQTT reason code."""
    try:
        return ReasonCode(kind, identifier=reason).getName()
    except KeyError, ValueError:
        return f"reason {reason}"


async def _receive_packet(reader: asyncio.StreamReader) -> Packet:
    """Read the next packet from an MQTT server.

    Raises:
        Exception: the connection has closed, or the data is not a valid packet.
    """
    kind = (await reader.readexactly(1))[0] >> 4
    size = b""
    while not size or size[-1] & 0x80:
        size += await reader.readexactly(1)
        if len(size) > 4:
            raise ValueError("the server's response is not an MQTT packet")
    length, _ = VariableByteIntegers.decode(size)
    if length > PACKET_MAX:
        raise ValueError("the server sent a packet that exceeds the size limit")
    return _read_packet(kind, await reader.readexactly(length))


def _read_packet(kind: int, data: bytes) -> Packet:
    """Parse a packet's body. An omitted reason code means success."""
    about = 0
    if kind == Kind.CONNACK:
        data = data[1:]  # skip the session-present flag, since the session is always new
    elif kind in (Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP):
        about, data = int.from_bytes(data[:2], "big"), data[2:]
    properties = None
    if len(data) > 1:
        properties = Properties(kind)
        properties.unpack(data[1:])
    return Packet(kind, about, data[0] if data else 0, properties)


async def _session(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, server: Connection
) -> MqttClient:
    """Perform the MQTT handshake and return the connected client."""
    properties = Properties(Kind.CONNECT)
    properties.MaximumPacketSize = PACKET_MAX
    flags, login = 0x02, b""  # a clean session, which ends with the connection
    for bit, text in ((0x80, server.username), (0x40, server.password)):
        if text:
            flags |= bit
            login += _encode_string(text)
    start = (
        _encode_string("MQTT") + bytes([VERSION, flags]) + HEARTBEAT_TIMEOUT_S.to_bytes(2, "big")
    )
    # within the length that every server must accept
    name = _encode_string(f"chronos{secrets.token_hex(8)}")
    writer.write(_packet(Kind.CONNECT << 4, start + properties.pack() + name + login))
    response = await _receive_packet(reader)
    if response.kind != Kind.CONNACK or response.reason:
        reason = (
            "it does not support MQTT 5"
            if response.reason == UNSUPPORTED_VERSION
            else _reason_name(response.kind, response.reason)
        )
        raise ConnectionRefusedError(f"the server rejected the connection: {reason}")
    return MqttClient(reader, writer, response.properties)


@dispatchers.register("mqtt")
class MqttDispatcher(Carrier[Options]):
    """Dispatcher that publishes messages to MQTT brokers."""

    async def connect(self, server: Connection) -> MqttClient:
        """Connect to a broker with a password, a client certificate or no credentials."""
        context = context_by_scheme(server, Options.SECURED, self.limits.ca_file)

        async def reach(host: str, port: int) -> MqttClient:
            reader, writer = await asyncio.open_connection(host, port, ssl=context)
            try:
                return await _session(reader, writer, server)
            except BaseException:
                writer.close()
                raise

        return await connect_to_first_host(hosts_of(server), reach, self.limits.connect_us_max)
