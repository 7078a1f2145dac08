"""Interprets HTTP response headers: character set, compression, redirects and retries.

These functions do no I/O and are shared by both HTTP clients.
"""

from __future__ import annotations

import codecs
import re
import zlib
from collections.abc import Mapping
from datetime import UTC
from email.utils import parsedate_to_datetime
from typing import Final
from urllib.parse import quote

import msgspec

from engine.core.clock import SECOND_US, from_datetime
from engine.core.ids import Instant

UTF_8: Final = "utf-8"
_ZLIB: Final = {"gzip": 47, "x-gzip": 47, "deflate": 47}
"""zlib window bits for each content encoding. 47 accepts both gzip and zlib formats."""
_ARROW: Final = {"br": "brotli", "zstd": "zstd"}
"""Arrow's codec name for each content encoding. Nodes already have Arrow for history."""
_READ_CHUNK_BYTES: Final = 512
_ASCII: Final = "".join(map(chr, range(33, 127)))
_RAW_DEFLATE: Final = -15
_SECONDS: Final = re.compile(r"[0-9]{1,9}(?:\.[0-9]*)?")
"""`Retry-After` seconds. The standard requires integers, but some services send decimals."""
_UTF_16: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


class ResponseMetadata(msgspec.Struct, frozen=True, gc=False):
    """The response headers that Chronos acts on. A field is empty if its header is absent.

    Attributes:
        charset: the character set of the body, if the response declares one.
        coding: the body's compression, which a target may use although it was not requested.
        location: the destination of a redirect.
        retry_after: a number of seconds, or an HTTP date.
        date: when the response was sent, by the target's clock. Only stored with `retry_after`.
        operation: the status URL of a long-running operation that the request has started.
        headers: all headers, by lower-case name and not redacted.
    """

    charset: str = ""
    coding: str = ""
    location: str = ""
    retry_after: str = ""
    date: str = ""
    operation: str = ""
    headers: dict[str, str] = {}  # msgspec copies this default for each instance


NO_METADATA: Final = ResponseMetadata()


def parse_response_metadata(headers: Mapping[str, str]) -> ResponseMetadata:
    """Extract the headers that Chronos acts on from an HTTP response.

    >>> headers = {"Content-Type": 'text/plain; charset="ISO-8859-1"', "Location": "/b"}
    >>> metadata = parse_response_metadata(headers)
    >>> metadata.charset, metadata.location, metadata.retry_after
    ('iso-8859-1', '/b', '')
    """
    by_name = {name.strip().lower(): value for name, value in headers.items()}
    retry_after = by_name.get("retry-after", "")
    operation = by_name.get("azure-asyncoperation") or by_name.get("operation-location", "")
    return ResponseMetadata(
        charset=_charset(by_name.get("content-type", "")),
        coding=by_name.get("content-encoding", "").strip().lower().replace("identity", ""),
        # Some servers send this in UTF-8, although headers are Latin-1.
        location=quote(by_name.get("location", "").encode("latin-1", "replace"), safe=_ASCII),
        retry_after=retry_after,
        date=by_name.get("date", "") if retry_after else "",
        operation=operation and quote(operation.encode("latin-1", "replace"), safe=_ASCII),
        headers=by_name,
    )


def _charset(content_type: str) -> str:
    for parameter in content_type.split(";")[1:]:
        name, _, value = parameter.partition("=")
        if name.strip().lower() == "charset":
            return value.strip().strip("\"'").lower()
    return ""


def response_text(body: bytes, notes: ResponseMetadata, most: int) -> str:
    """Decompress and decode a response body, which may be truncated, for display.

    Args:
        body: the stored bytes of the body.
        notes: the response's parsed headers.
        most: the maximum number of bytes to decompress.
    """
    if notes.coding:
        plain = decompress_body(body, notes.coding, most)
        if plain is None:
            coding = notes.coding[:40].replace("\x00", "\ufffd")
            return f"({len(body)} bytes, compressed as {coding})" if body else ""
        body = plain
    return decode_body(body, notes.charset).replace("\x00", "\ufffd")


def decode_body(body: bytes, charset: str) -> str:
    """Decode a body with its declared character set, or with a guessed one."""
    charset = charset or _guess_charset(body)
    if charset != UTF_8:
        if charset in ("iso-8859-1", "latin1", "us-ascii"):
            charset = "cp1252"  # as browsers do, since many servers mislabel cp1252
        try:
            text = body.decode(charset, "replace")
            return text.encode("utf-8", "replace").decode()  # remove lone surrogates
        # an unknown codec, or one that cannot recover from errors
        except LookupError, ValueError:
            pass
    return body.removeprefix(codecs.BOM_UTF8).decode(UTF_8, "replace")


def _guess_charset(body: bytes) -> str:
    """Guess the character set of a body that does not declare one."""
    if body.startswith(_UTF_16):
        return "utf-16"
    try:
        body.decode()
    except UnicodeDecodeError as error:
        if error.reason != "unexpected end of data":  # otherwise it is just truncated UTF-8
            return "cp1252"
    return UTF_8


def decompress_body(body: bytes, coding: str, most: int) -> bytes | None:
    """Decompress up to `most` bytes of a body, or return None if that is not possible."""
    bits = _ZLIB.get(coding)
    if bits is None:
        return _decompress_with_arrow(body, _ARROW[coding], most) if coding in _ARROW else None
    for window in (bits, _RAW_DEFLATE):  # some servers send `deflate` without the zlib wrapper
        try:
            return zlib.decompressobj(window).decompress(body, most)
        except zlib.error:
            continue
    return None


def _decompress_with_arrow(body: bytes, codec: str, most: int) -> bytes | None:
    import pyarrow as pa

    plain = bytearray()
    with pa.CompressedInputStream(pa.BufferReader(body), codec) as stream:
        while len(plain) < most:
            try:
                piece = stream.read(min(_READ_CHUNK_BYTES, most - len(plain)))
            except OSError:  # truncated, or not in this format
                break
            if not piece:
                break
            plain += piece
    return bytes(plain) or None


def retry_after_wait_us(notes: ResponseMetadata, now_us: Instant) -> int:
    """Return the delay that a target requests with `Retry-After` in microseconds, or 0.

    A date is measured against the response's `Date` header, if it has one.

    >>> retry_after_wait_us(ResponseMetadata(retry_after="8"), 0)
    8000000
    >>> date = "Fri, 01 Jan 2027 00:00:00 GMT"
    >>> later = "Fri, 01 Jan 2027 00:02:00 GMT"
    >>> retry_after_wait_us(ResponseMetadata(retry_after=later, date=date), 0)
    120000000
    """
    text = notes.retry_after.strip()
    if not text:
        return 0
    if _SECONDS.fullmatch(text):
        return int(float(text) * SECOND_US)
    until_us = _instant(text)
    if until_us is None:
        return 0
    since_us = _instant(notes.date)
    return max(0, until_us - (now_us if since_us is None else since_us))


def _instant(text: str) -> Instant | None:
    try:
        moment = parsedate_to_datetime(text)
    except TypeError, ValueError, OverflowError:
        return None
    return from_datetime(moment if moment.tzinfo else moment.replace(tzinfo=UTC))
