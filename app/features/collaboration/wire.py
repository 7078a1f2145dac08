"""Encoding of the Yjs sync and awareness frames (y-protocols) that editors use."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from engine.core.errors import ChronosError

SYNC: Final = 0
AWARENESS: Final = 1
ASK_AWARENESS: Final = 3
STATE: Final = 0
"""Sync step that lists the edits a peer has. The reply contains the edits it lacks."""
MISSING: Final = 1
UPDATE: Final = 2
EMPTY_UPDATE: Final = b"\x00\x00"
"""A Yjs update that contains no edits."""


class InvalidFrame(ChronosError):
    """A frame is malformed or violates a limit of the collaboration protocol."""


class State(NamedTuple):
    """A client's presence state as JSON. The text is `null` once the client has left."""

    client: int
    clock: int
    text: str


class Reader:
    """Decoder for lib0's variable-length integers and byte strings."""

    def __init__(self, data: bytes):
        self._data = data
        self._at = 0

    def number(self) -> int:
        """Read a variable-length integer: seven bits per byte, least significant first.

        Raises:
            InvalidFrame: the frame ends before the integer does.
        """
        value = shift = 0
        while self._at < len(self._data) and shift < 64:
            byte = self._data[self._at]
            self._at += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value
        raise InvalidFrame("a frame ends in the middle of a number")

    def bytes(self) -> bytes:
        """Read a length-prefixed byte string, or raise `InvalidFrame` if it is truncated."""
        size = self.number()
        content = self._data[self._at : self._at + size]
        if len(content) < size:
            raise InvalidFrame("a frame is shorter than its declared length")
        self._at += size
        return content


def number(value: int) -> bytes:
    r"""Encode a variable-length integer in lib0 format.

    >>> number(300)
    b'\xac\x02'
    """
    written = bytearray()
    while value > 127:
        written.append(value & 127 | 128)
        value >>= 7
    written.append(value)
    return bytes(written)


def length_prefixed(data: bytes) -> bytes:
    """Encode a byte string with a lib0 length prefix."""
    return number(len(data)) + data


def sync(step: int, data: bytes) -> bytes:
    """Encode a Yjs sync frame for the given step."""
    return bytes((SYNC, step)) + length_prefixed(data)


def awareness(states: Iterable[State]) -> bytes:
    """Encode a Yjs awareness frame with the presence states of some clients."""
    encoded = [
        number(state.client) + number(state.clock) + length_prefixed(state.text.encode())
        for state in states
    ]
    return bytes((AWARENESS,)) + length_prefixed(number(len(encoded)) + b"".join(encoded))


def decode_awareness(data: bytes, most: int) -> list[State]:
    """Decode the presence states in a Yjs awareness frame.

    Raises:
        InvalidFrame: the frame is malformed or lists more than `most` clients.
    """
    reader = Reader(data)
    count = reader.number()
    if count > most:
        raise InvalidFrame(f"a presence frame lists {count} clients; the maximum is {most}")
    try:
        return [
            State(reader.number(), reader.number(), reader.bytes().decode()) for _ in range(count)
        ]
    except UnicodeDecodeError:
        raise InvalidFrame("a client's presence state is not valid UTF-8") from None
