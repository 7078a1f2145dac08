"""Length-prefixed MessagePack framing between a node and its plugin processes."""

from __future__ import annotations

from typing import IO, Final

_SIZE: Final = 4


def read_frame(source: IO[bytes]) -> bytes | None:
    """Read the next length-prefixed message, or return None at the end of the stream."""
    head = _read_exactly(source, _SIZE)
    return None if head is None else _read_exactly(source, int.from_bytes(head, "big"))


def write_frame(sink: IO[bytes], body: bytes) -> None:
    """Write one length-prefixed message and flush the stream."""
    remaining = memoryview(len(body).to_bytes(_SIZE, "big") + body)
    while remaining:
        remaining = remaining[sink.write(remaining) or 0 :]
    sink.flush()


def _read_exactly(source: IO[bytes], size: int) -> bytes | None:
    """Read exactly `size` bytes, even from a pipe, or return None if the stream ends."""
    data = source.read(size) if size else b""
    while data and len(data) < size:
        chunk = source.read(size - len(data))
        if not chunk:
            return None
        data += chunk
    return data if len(data) == size else None
