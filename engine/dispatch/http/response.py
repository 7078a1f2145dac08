"""Incremental parser for HTTP/1.1 responses. It does no I/O.

It finds where a response ends, stores the start of its body, and determines whether the connection
can be reused.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum
from functools import lru_cache
from typing import Final

import msgspec

from engine.dispatch.http.prepared import trace_headers
from engine.dispatch.http.response_headers import ResponseMetadata, parse_response_metadata

READ_BYTES_MAX: Final = 1 << 20
"""How much is kept of a response that Chronos parses. The rest is read and discarded."""

HEAD_BYTES_MAX: Final = 256 << 10
LINE_BYTES_MAX: Final = 4096
"""Maximum length of a chunk-size line, including its extensions."""

SWITCHING_PROTOCOLS: Final = 101
BODILESS: Final = (SWITCHING_PROTOCOLS, 204, 304)

_HEAD_CACHED_MAX: Final = 2048
_IDLE_MARGIN_US: Final = 1_000_000
"""An idle connection is retired this long before the target would close it."""

_END: Final = re.compile(rb"\n\r?\n")
_STATUS: Final = re.compile(rb"HTTP/1\.([01]) +([1-9][0-9][0-9])(?: .*)?\r?")
_SIZE: Final = re.compile(rb"[0-9A-Fa-f]{1,15}(?=$|[; \t])")
_IDLE: Final = re.compile(r"(?:^|[ ,])timeout=(\d{1,6})")
_encode = msgspec.json.Encoder().encode


class MalformedResponse(Exception):
    """A target's response is not valid HTTP. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class ResponseHead:
    """The status line and headers of an HTTP response.

    Attributes:
        version: the HTTP version, such as 1.1.
        length: the body length in bytes, or None if the body is chunked or ends with the
            connection.
        keep_alive: whether the connection can be reused.
        idle_us: how long the connection may stay idle, if the target specified it. Otherwise 0.
        redacted_headers: the headers as a JSON object, with secrets redacted.
        notes: other information parsed from the headers.
    """

    version: str
    status: int
    length: int | None
    chunked: bool
    keep_alive: bool
    idle_us: int
    redacted_headers: str
    notes: ResponseMetadata


def read_head(data: bytes) -> ResponseHead:
    """Parse the status line and headers of an HTTP response.

    Raises:
        MalformedResponse: the bytes are not a valid response head.
    """
    return _cached(data) if len(data) <= _HEAD_CACHED_MAX else _parse_head_bytes(data)


def _parse_head_bytes(data: bytes) -> ResponseHead:
    lines = data.split(b"\n")
    status = _STATUS.fullmatch(lines[0])
    if status is None:
        raise MalformedResponse("the response is not HTTP/1")
    headers: dict[str, str] = {}
    lengths: set[str] = set()
    codings = connection = ""
    for line in lines[1:]:
        name, mark, value = line.decode("latin-1").partition(":")
        if not mark:
            continue
        headers[name] = value = value.strip()
        lowered = name.strip().lower()
        if lowered == "content-length":
            lengths.update(part.strip() for part in value.split(","))
        elif lowered == "transfer-encoding":
            codings = f"{codings},{value.lower()}" if codings else value.lower()
        elif lowered == "connection":
            connection += f",{value.lower()}"
    version, code = f"1.{status[1].decode()}", int(status[2])
    chunked = codings.split(",")[-1].strip() == "chunked"
    length = None if codings else _content_length(lengths)
    options = {option.strip() for option in connection.split(",")}
    keeps = "close" not in options and (version == "1.1" or "keep-alive" in options)
    idle = _IDLE.search(next((headers[n] for n in headers if n.lower() == "keep-alive"), ""))
    idle_us = max(1, int(idle[1]) * 1_000_000 - _IDLE_MARGIN_US) if idle else 0
    redacted = _encode(trace_headers(headers)).decode()
    return ResponseHead(
        version, code, length, chunked, keeps, idle_us, redacted, parse_response_metadata(headers)
    )


_cached = lru_cache(maxsize=1024)(_parse_head_bytes)


def _content_length(values: set[str]) -> int | None:
    if not values:
        return None
    text = values.pop()
    if values or not text.isascii() or not text.isdigit() or len(text) > 18:
        raise MalformedResponse("the response's Content-Length cannot be read")
    return int(text)


class _ChunkState(Enum):
    """The part of a chunked HTTP response that the parser expects next."""

    SIZE = 1
    DATA = 2
    END = 3
    TRAILER = 4


class ResponseParser:
    """Incremental HTTP response parser. Pass received bytes to `take` until it returns True.

    Args:
        output_max: the maximum number of body bytes to store.
        bodiless: whether the response has no body regardless of its headers, as for a HEAD request.

    Attributes:
        head: the status and headers, or None until they have arrived.
        body: the stored part of the body. `total` counts all body bytes so far.
        clean: whether the response ended where its headers said, with no trailing data.
    """

    __slots__ = (
        "_bodiless",
        "_buffer",
        "_chunk",
        "_output_max",
        "_remaining",
        "body",
        "clean",
        "head",
        "total",
    )

    def __init__(self, output_max: int, *, bodiless: bool) -> None:
        self._output_max = output_max
        self._bodiless = bodiless
        self._buffer = b""
        self._chunk: _ChunkState | None = None
        self._remaining: int | None = 0
        self.head: ResponseHead | None = None
        self.body = b""
        self.total = 0
        self.clean = False

    def take(self, data: bytes) -> bool:
        """Parse newly received bytes, and return whether the response is complete.

        Raises:
            MalformedResponse: the bytes are not a valid HTTP response.
        """
        if self.head is None:
            data = self._parse_head(self._buffer + data if self._buffer else data)
            if self.head is None:
                return False
        if self._chunk is not None:
            return self._parse_chunks(self._buffer + data)
        if self._remaining is None:
            self._append_body(data)
            return False
        self._append_body(data[: self._remaining])
        self._remaining -= len(data)
        self.clean = self._remaining == 0
        return self._remaining <= 0

    @property
    def cut(self) -> bool:
        """Whether part of the body was discarded."""
        return self.total > len(self.body)

    @property
    def ends_with_connection(self) -> bool:
        """Whether the response body ends only when the connection closes."""
        return self.head is not None and self._chunk is None and self._remaining is None

    def _parse_head(self, data: bytes) -> bytes:
        """Parse the final response's head if it is complete, and return the bytes after it."""
        while (end := _END.search(data)) is not None:
            head = read_head(data[: end.start()])
            data = data[end.end() :]
            if head.status // 100 == 1 and head.status != SWITCHING_PROTOCOLS:
                continue  # an interim response; the final one follows
            self._buffer = b""
            self.head = head
            if self._bodiless or head.status in BODILESS:
                self._remaining = 0
            else:
                self._remaining = head.length
                self._chunk = _ChunkState.SIZE if head.chunked else None
            return data
        if len(data) > HEAD_BYTES_MAX:
            raise MalformedResponse(f"the response headers are longer than {HEAD_BYTES_MAX} bytes")
        self._buffer = data
        return b""

    def _parse_chunks(self, data: bytes) -> bool:
        position = 0  # slicing off each small chunk would copy the rest of the data every time
        while position < len(data):
            if self._chunk is _ChunkState.DATA:
                assert self._remaining is not None
                part = data[position : position + self._remaining]
                self._append_body(part)
                self._remaining -= len(part)
                position += len(part)
                if not self._remaining:
                    self._chunk = _ChunkState.END
                continue
            end = data.find(b"\n", position, position + LINE_BYTES_MAX + 1)
            if end < 0:
                if len(data) - position > LINE_BYTES_MAX:
                    raise MalformedResponse("a chunk of the response cannot be read")
                break
            line, position = data[position:end].strip(), end + 1
            if self._chunk is _ChunkState.TRAILER and not line:
                self.clean = position == len(data)
                return True
            self._parse_chunk_line(line)
        self._buffer = data[position:]
        return False

    def _parse_chunk_line(self, line: bytes) -> None:
        """Parse a chunk-size line, or the line break that ends a chunk's data."""
        if self._chunk is _ChunkState.SIZE:
            size = _SIZE.match(line)
            if size is None:
                raise MalformedResponse("a chunk of the response cannot be read")
            self._remaining = int(size[0], 16)
            self._chunk = _ChunkState.DATA if self._remaining else _ChunkState.TRAILER
        elif self._chunk is _ChunkState.END:
            if line:
                raise MalformedResponse("a chunk of the response is longer than its declared size")
            self._chunk = _ChunkState.SIZE

    def _append_body(self, data: bytes) -> None:
        self.total += len(data)
        capacity = self._output_max - len(self.body)
        if capacity > 0 and data:
            self.body += data[:capacity]
