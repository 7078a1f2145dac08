"""The protocol between a node and its SQL workers; the node need not import the worker."""

from __future__ import annotations

from typing import BinaryIO, Final

ASK_LESS: Final = (
    "ask for less: a shorter range of the day d, fewer columns or rows; explain shows what it reads"
)


def read_frame(source: BinaryIO) -> bytes | None:
    """The next length-prefixed frame, or None at the end."""
    head = source.read(8)
    if len(head) < 8:  # the length of a length
        return None
    size = int.from_bytes(head, "big")
    body = source.read(size)
    return body if len(body) == size else None


def write_frame(sink: BinaryIO, body: bytes) -> None:
    """Write one length-prefixed frame."""
    sink.write(len(body).to_bytes(8, "big"))
    sink.write(body)
