"""What a server of MQTT sends, in whatever pieces it arrives."""

from __future__ import annotations

import asyncio

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from paho.mqtt.packettypes import PacketTypes as Kind
from paho.mqtt.properties import Properties

from engine.dispatch.protocols import mqtt

ANSWERS = st.tuples(
    st.sampled_from([Kind.PUBACK, Kind.PUBREC, Kind.PUBCOMP]),
    st.integers(1, 65_535),
    st.sampled_from([None, 0, 16, 0x87, 0x97]),
    st.text(st.characters(min_codepoint=32, max_codepoint=0xD7FF), max_size=200),
)


def written(kind: int, about: int, reason: int | None, words: str) -> bytes:
    """A packet as a server may write it: without its reason if all is well."""
    rest = about.to_bytes(2, "big")
    if reason is not None:
        said = Properties(kind)
        if words:
            said.ReasonString = words
        rest += bytes([reason]) + (bytes(said.pack()) if words else b"")
    return mqtt._packet(kind << 4, rest)


async def read(data: bytes, piece: int, count: int) -> list[mqtt.Packet]:
    reader = asyncio.StreamReader()

    async def feed() -> None:
        for at in range(0, len(data), piece):
            reader.feed_data(data[at : at + piece])
            await asyncio.sleep(0)
        reader.feed_eof()

    feeding = asyncio.create_task(feed())
    try:
        return [await mqtt._receive_packet(reader) for _ in range(count)]
    finally:
        await feeding


@settings(max_examples=100, derandomize=True, deadline=None)
@given(st.lists(ANSWERS, min_size=1, max_size=5), st.integers(1, 50))
def test_answers_are_read_in_any_pieces(
    answers: list[tuple[int, int, int | None, str]], piece: int
) -> None:
    data = b"".join(written(*answer) for answer in answers)
    found = asyncio.run(read(data, piece, len(answers)))
    assert [(one.kind, one.about, one.reason) for one in found] == [
        (kind, about, reason or 0) for kind, about, reason, _ in answers
    ]
    for packet, (_, _, reason, words) in zip(found, answers, strict=True):
        assert getattr(packet.said, "ReasonString", "") == (words if reason is not None else "")


@settings(max_examples=200, derandomize=True, deadline=None)
@given(st.binary(max_size=60))
def test_what_is_no_packet_ends_the_reading(data: bytes) -> None:
    with pytest.raises(Exception) as ended:  # noqa: PT011  # any will do: the client ends by it
        asyncio.run(read(data, 60, len(data) + 1))
    assert not isinstance(ended.value, TimeoutError)


def test_a_packet_longer_than_allowed_is_not_waited_for() -> None:
    with pytest.raises(ValueError, match="exceeds the size limit"):
        asyncio.run(read(b"\x40\xff\xff\x7f", 60, 1))
