"""The wire protocol between a node and its SQL workers.

It is separate so that the node does not have to import the worker.
"""

from __future__ import annotations

from typing import BinaryIO, Final

REDUCE_QUERY_HINT: Final = (
    "narrow the query: fewer days (column d), columns or rows; explain shows what it reads"
)


def read_frame(source: BinaryIO) -> bytes | None:
    """Read the next length-prefixed frame, or return None at the end of the stream."""
    head = source.read(8)
    if len(head) < 8:  # size of the length prefix
        return None
    size = int.from_bytes(head, "big")
    body = source.read(size)
    return body if len(body) == size else None


def write_frame(sink: BinaryIO, body: bytes) -> None:
    """Write one length-prefixed frame."""
    sink.write(len(body).to_bytes(8, "big"))
    sink.write(body)
