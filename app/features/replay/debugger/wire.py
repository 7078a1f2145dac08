"""Framing of Debug Adapter Protocol messages: a Content-Length header followed by JSON."""

from __future__ import annotations

import json
from io import BufferedIOBase
from typing import Any, BinaryIO, Final

from engine.core.errors import ChronosError

Json = dict[str, Any]
Stream = BinaryIO | BufferedIOBase
CONTENT_MAX: Final = 16 << 20
LINE_MAX: Final = 1_024
HEAD_LINES_MAX: Final = 16
LENGTH: Final = b"content-length"


class MalformedMessage(ChronosError):
    """Raised when input is not a valid message, so the start of the next one is unknown."""


def read_message(stream: Stream) -> Json | None:
    """Read the next debugger message, or return None if the editor has disconnected.

    Raises:
        MalformedMessage: the input is not a valid message.
    """
    size = _size(stream)
    if size is None:
        return None
    content = stream.read(size)
    if len(content) < size:
        raise MalformedMessage(
            f"the editor's debugger message is truncated: received {len(content)} of {size} bytes"
        )
    try:
        message = json.loads(content)
    except (ValueError, RecursionError) as error:
        raise MalformedMessage(
            f"the editor's debugger message is not valid JSON: {error}"
        ) from None
    if not isinstance(message, dict):
        raise MalformedMessage("the editor's debugger message is not a JSON object")
    return message


def write_message(stream: Stream, message: Json) -> None:
    """Write a debugger message to a stream, with its Content-Length header."""
    content = json.dumps(message, ensure_ascii=False, separators=(",", ":"))
    body = content.encode("utf-8", "replace")  # a recording may contain unpaired surrogates
    stream.write(b"Content-Length: %d\r\n\r\n%b" % (len(body), body))
    stream.flush()


def _size(stream: Stream) -> int | None:
    """Read a message header and return its content length.

    Requests from browsers start differently, and are therefore refused.
    """
    size = None
    for number in range(HEAD_LINES_MAX):
        line = stream.readline(LINE_MAX)
        if not line and not number:
            return None
        if line == b"\r\n" and size is not None:
            return size
        name, colon, value = line.partition(b":")
        if not (colon and line.endswith(b"\r\n")):
            break
        if name.strip().lower() == LENGTH:
            text = value.strip()
            if not text.isdigit() or len(text) > 9 or int(text) > CONTENT_MAX:
                raise MalformedMessage(
                    f"the Content-Length of a debugger message must be a number up to "
                    f"{CONTENT_MAX}, not {text[:20]!r}"
                )
            size = int(text)
    raise MalformedMessage(
        "a debugger message must start with a Content-Length header and an empty line"
    )
