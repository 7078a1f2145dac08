"""MQTT 5, whose packets paho writes and reads.

Its own client is not used: it takes a refused message of QoS 2 for a delivered one, and sends later
what was given up meanwhile.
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

from engine.dispatch.carrier import Carrier, first_of, spawn_connection_task
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.headers import with_content_type
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.tls import context_by_scheme
from engine.model.connection import Connection
from engine.model.targets.mqtt import Mqtt as Options
from engine.model.targets.server import hosts_of

VERSION: Final = 5
OLD: Final = 1
"""How servers before version 5 refuse it."""
KEEP_ALIVE_S: Final = 60
IDS: Final = range(1, 65_536)
PACKET_MAX: Final = 64 * 1024
"""So long packets may be that we are sent: answers are short."""
LOST: Final = "the connection was lost before"
REFUSED: Final = 0x80
"""Reason codes from here on mean no."""
LASTING: Final = frozenset({0x87, 0x90, 0x99})
"""Not authorized, topic name invalid, payload format invalid: another attempt meets the same."""


class Packet(NamedTuple):
    """What the server sent: its kind, the id of the message that it is about, and why."""

    kind: int
    about: int
    reason: int
    said: Properties | None


class MqttClient:
    """A session that publishes, and subscribes to nothing."""

    def __init__(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, allowed: Properties | None
    ):
        self._reader = reader
        self._writer = writer
        self._allowed = allowed
        """What the server has said of itself."""
        self._places = asyncio.Semaphore(getattr(allowed, "ReceiveMaximum", len(IDS)))
        self._ids = cycle(IDS)
        self._published: dict[int, asyncio.Future[Packet]] = {}
        """By id; one that was given up stays until the server has answered."""
        self._pings: deque[asyncio.Future[None]] = deque()
        self._unsent = bytearray()
        self._loop = asyncio.get_running_loop()
        self._tasks = [
            spawn_connection_task("broker-reader", self._read, self._fail, (ValueError,)),
            spawn_connection_task("broker-keepalive", self._stay, self._fail, (NotSent,)),
        ]

    @property
    def is_open(self) -> bool:
        """Whether it has its server."""
        return not self._writer.is_closing()

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish, and wait until the server has the message as surely as the job wants it."""
        content_type, others = with_content_type(headers)
        about = Properties(Kind.PUBLISH)
        about.PayloadFormatIndicator = 1
        about.ContentType = content_type
        about.UserProperty = list(others.items())
        if options.expiration_s is not None:
            about.MessageExpiryInterval = options.expiration_s
        rest = about.pack() + options.body.encode()
        topic = _text(options.topic)
        self._check(options, len(topic) + len(rest) + 7)
        first = Kind.PUBLISH << 4 | options.qos << 1 | options.retain
        if not options.qos:
            self._write(first, topic + rest)
            await self._ping()
            return Reply()
        await self._places.acquire()
        if not self.is_open:
            self._places.release()  # who waits next shall hear of it, too
            raise NotSent(LOST)
        number = next(number for number in self._ids if number not in self._published)
        answer = self._published[number] = self._loop.create_future()
        self._write(first, topic + number.to_bytes(2, "big") + rest)
        packet = await answer
        reason = _name(packet.kind, packet.reason)
        if packet.reason >= REFUSED:
            words = getattr(packet.said, "ReasonString", "")
            why = f"{reason}: {words}" if words else reason
            raise Refusal(f"the server refused it: {why}", is_final=packet.reason in LASTING)
        return Reply(detail={"reason": reason})

    def _check(self, options: Options, size: int) -> None:
        """Refuse what would make the server end the session, with all that is under way."""
        most = getattr(self._allowed, "MaximumQoS", 2)
        if options.qos > most:
            raise Refusal(f"the server takes QoS {most} at most", is_final=True)
        if options.retain and not getattr(self._allowed, "RetainAvailable", 1):
            raise Refusal("the server retains no messages", is_final=True)
        if size > getattr(self._allowed, "MaximumPacketSize", size):
            raise Refusal("the message is longer than the server takes", is_final=True)

    def _write(self, first: int, rest: bytes = b"") -> None:
        if not self.is_open:
            raise NotSent(LOST)
        if not self._unsent:
            self._loop.call_soon(self._flush)
        self._unsent += _packet(first, rest)

    def _flush(self) -> None:
        """Send what was written in this turn of the loop: each call of the system costs much."""
        if self._unsent and self.is_open:
            self._writer.write(bytes(self._unsent))
        self._unsent.clear()

    async def _ping(self) -> None:
        """Wait until the server has read what was written: it answers in order."""
        answer = self._loop.create_future()
        self._write(Kind.PINGREQ << 4)
        self._pings.append(answer)
        await answer

    async def _stay(self) -> None:
        """Show that we are there, and see that the server is."""
        every_s = getattr(self._allowed, "ServerKeepAlive", KEEP_ALIVE_S) / 2
        try:
            while every_s:
                await asyncio.sleep(every_s)
                async with asyncio.timeout(every_s):
                    await self._ping()
        except TimeoutError:
            self._end(ConnectionResetError("the server has fallen silent"))

    async def _read(self) -> None:
        while True:
            self._take(await _next(self._reader))

    async def _fail(self, error: Exception) -> None:
        is_lost = isinstance(error, asyncio.IncompleteReadError)
        self._end(ConnectionResetError("the connection was lost") if is_lost else error)

    def _take(self, packet: Packet) -> None:
        if packet.kind == Kind.PINGRESP:
            answer = self._pings.popleft()
            if not answer.done():
                answer.set_result(None)
        elif packet.kind == Kind.PUBREC and packet.reason < REFUSED:
            self._write(Kind.PUBREL << 4 | 2, packet.about.to_bytes(2, "big"))
        elif packet.kind in (Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP):
            if published := self._published.pop(packet.about, None):
                self._places.release()
                if not published.done():
                    published.set_result(packet)
        elif packet.kind == Kind.DISCONNECT:
            raise ConnectionResetError(
                f"the server ended the connection: {_name(packet.kind, packet.reason)}"
            )

    def _end(self, fault: Exception) -> None:
        self._flush()
        self._writer.close()
        waiting: list[asyncio.Future[Any]] = [*self._published.values(), *self._pings]
        for answer in waiting:
            if not answer.done():
                answer.set_exception(fault)
        for _ in self._published:
            self._places.release()
        self._published.clear()
        self._pings.clear()

    async def close(self) -> None:
        """Leave the server."""
        for task in self._tasks:
            task.cancel()
        if self.is_open:
            self._write(Kind.DISCONNECT << 4)
        self._end(ConnectionResetError("the connection was closed"))
        with suppress(OSError):
            await self._writer.wait_closed()


def _text(text: str) -> bytes:
    data = text.encode()
    return len(data).to_bytes(2, "big") + data


def _packet(first: int, rest: bytes) -> bytes:
    size: bytes = VariableByteIntegers.encode(len(rest))
    return bytes([first]) + size + rest


@lru_cache(maxsize=256)
def _name(kind: int, reason: int) -> str:
    """A reason in the words of the standard."""
    try:
        return ReasonCode(kind, identifier=reason).getName()
    except (KeyError, ValueError):
        return f"reason {reason}"


async def _next(reader: asyncio.StreamReader) -> Packet:
    """The next packet.

    Raises:
        Exception: the connection has ended, or what it sent is no packet.
    """
    kind = (await reader.readexactly(1))[0] >> 4
    size = b""
    while not size or size[-1] & 0x80:
        size += await reader.readexactly(1)
        if len(size) > 4:
            raise ValueError("the server does not speak MQTT")
    length, _ = VariableByteIntegers.decode(size)
    if length > PACKET_MAX:
        raise ValueError("the server sent a packet that is longer than it may be")
    return _read_packet(kind, await reader.readexactly(length))


def _read_packet(kind: int, rest: bytes) -> Packet:
    """A packet of its kind; what is left out at its end means that all is well."""
    about = 0
    if kind == Kind.CONNACK:
        rest = rest[1:]  # whether it knows the session, which is new
    elif kind in (Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP):
        about, rest = int.from_bytes(rest[:2], "big"), rest[2:]
    said = None
    if len(rest) > 1:
        said = Properties(kind)
        said.unpack(rest[1:])
    return Packet(kind, about, rest[0] if rest else 0, said)


async def _session(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, server: Connection
) -> MqttClient:
    """A client that is logged in."""
    about = Properties(Kind.CONNECT)
    about.MaximumPacketSize = PACKET_MAX
    flags, login = 0x02, b""  # a session of its own, which ends with the connection
    for bit, text in ((0x80, server.username), (0x40, server.password)):
        if text:
            flags |= bit
            login += _text(text)
    start = _text("MQTT") + bytes([VERSION, flags]) + KEEP_ALIVE_S.to_bytes(2, "big")
    name = _text(f"chronos{secrets.token_hex(8)}")  # as long as every server takes it
    writer.write(_packet(Kind.CONNECT << 4, start + about.pack() + name + login))
    answer = await _next(reader)
    if answer.kind != Kind.CONNACK or answer.reason:
        why = "it speaks no MQTT 5" if answer.reason == OLD else _name(answer.kind, answer.reason)
        raise ConnectionRefusedError(f"the server said no: {why}")
    return MqttClient(reader, writer, answer.said)


@dispatchers.register("mqtt")
class MqttDispatcher(Carrier[Options]):
    """See `Carrier`."""

    async def connect(self, server: Connection) -> MqttClient:
        """Log in by a password, by a certificate, or by nothing."""
        context = context_by_scheme(server, Options.SECURED, self.limits.ca_file)

        async def reach(host: str, port: int) -> MqttClient:
            reader, writer = await asyncio.open_connection(host, port, ssl=context)
            try:
                return await _session(reader, writer, server)
            except BaseException:
                writer.close()
                raise

        return await first_of(hosts_of(server), reach, self.limits.connect_us_max)
