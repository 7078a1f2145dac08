"""Parsing of packets from an MQTT server."""

from __future__ import annotations

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st
from paho.mqtt.packettypes import PacketTypes as Kind
from paho.mqtt.properties import Properties

from engine.dispatch.protocols import mqtt

ACKNOWLEDGEMENTS = st.tuples(
    st.sampled_from([Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP]),
    st.integers(1, 65_535),
    st.sampled_from([None, 0, 16, 0x87, 0x97]),
    st.text(st.characters(min_codepoint=32, max_codepoint=0xD7FF), max_size=200),
)


def encode_packet(kind: int, about: int, reason: int | None, reason_text: str) -> bytes:
    """Encode a packet as a server may, omitting the reason code if it is None."""
    payload = about.to_bytes(2, "big")
    if reason is not None:
        properties = Properties(kind)
        if reason_text:
            properties.ReasonString = reason_text
        payload += bytes([reason]) + (bytes(properties.pack()) if reason_text else b"")
    return mqtt._packet(kind << 4, payload)


async def read(data: bytes, piece: int, count: int) -> list[mqtt.Packet]:
    reader = asyncio.StreamReader()

    async def feed() -> None:
        for offset in range(0, len(data), piece):
            reader.feed_data(data[offset : offset + piece])
            await asyncio.sleep(0)
        reader.feed_eof()

    feeding = asyncio.create_task(feed())
    try:
        return [await mqtt._receive_packet(reader) for _ in range(count)]
    finally:
        await feeding


@given(st.lists(ACKNOWLEDGEMENTS, min_size=1, max_size=5), st.integers(1, 50))
def test_acknowledgements_are_parsed_however_they_are_split(
    answers: list[tuple[int, int, int | None, str]], piece: int
) -> None:
    data = b"".join(encode_packet(*fields) for fields in answers)
    packets = asyncio.run(read(data, piece, len(answers)))
    assert [(parsed.kind, parsed.packet_id, parsed.reason) for parsed in packets] == [
        (kind, about, reason or 0) for kind, about, reason, _ in answers
    ]
    for packet, (_, _, reason, reason_text) in zip(packets, answers, strict=True):
        assert getattr(packet.properties, "ReasonString", "") == (
            reason_text if reason is not None else ""
        )


@given(st.binary(max_size=60))
def test_invalid_data_raises_instead_of_hanging(data: bytes) -> None:
    with pytest.raises(Exception) as ended:  # noqa: PT011  # any error closes the client
        asyncio.run(read(data, 60, len(data) + 1))
    assert not isinstance(ended.value, TimeoutError)


def test_an_oversized_packet_is_rejected_at_once() -> None:
    with pytest.raises(ValueError, match="exceeds the size limit"):
        asyncio.run(read(b"\x40\xff\xff\x7f", 60, 1))
