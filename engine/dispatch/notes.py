"""What an answer's headers say beyond its framing: how to read it, where it points, when to retry.

Pure, and the same for both HTTP clients.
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
"""Codings by zlib's window bits; these take the formats of both gzip and zlib."""
_ARROW: Final = {"br": "brotli", "zstd": "zstd"}
"""Codings by what Arrow calls them, which the node has for its history."""
_PIECE: Final = 512
_ASCII: Final = "".join(map(chr, range(33, 127)))
_RAW_DEFLATE: Final = -15
_SECONDS: Final = re.compile(r"[0-9]{1,9}(?:\.[0-9]*)?")
"""Whole ones by the standard; some services tell parts of them, too."""
_UTF_16: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


class Notes(msgspec.Struct, frozen=True, gc=False):
    """Headers that matter; empty where the answer has none of them.

    Attributes:
        charset: by which its text is read; empty where it does not say.
        coding: how its body is compressed; it was asked not to be.
        location: where a redirect points.
        retry_after: seconds, or an HTTP date.
        date: when the target sent it, by its own clock; kept beside `retry_after` only.
        operation: the status URL of a long-running operation that the request has started.
    """

    charset: str = ""
    coding: str = ""
    location: str = ""
    retry_after: str = ""
    date: str = ""
    operation: str = ""


NOTHING_NOTED: Final = Notes()


def notes_of(headers: Mapping[str, str]) -> Notes:
    """What the headers of an answer say.

    >>> notes_of({"Content-Type": 'text/plain; charset="ISO-8859-1"', "Location": "/b"})
    Notes(charset='iso-8859-1', coding='', location='/b', retry_after='', date='', operation='')
    """
    found = {name.strip().lower(): value for name, value in headers.items()}
    retry_after = found.get("retry-after", "")
    operation = found.get("azure-asyncoperation") or found.get("operation-location", "")
    notes = Notes(
        charset=_charset(found.get("content-type", "")),
        coding=found.get("content-encoding", "").strip().lower().replace("identity", ""),
        # Some send it in UTF-8, though a header holds Latin-1.
        location=quote(found.get("location", "").encode("latin-1", "replace"), safe=_ASCII),
        retry_after=retry_after,
        date=found.get("date", "") if retry_after else "",
        operation=operation and quote(operation.encode("latin-1", "replace"), safe=_ASCII),
    )
    return NOTHING_NOTED if notes == NOTHING_NOTED else notes


def _charset(content_type: str) -> str:
    for parameter in content_type.split(";")[1:]:
        name, _, value = parameter.partition("=")
        if name.strip().lower() == "charset":
            return value.strip().strip("\"'").lower()
    return ""


def text_of(body: bytes, notes: Notes, most: int) -> str:
    """The answer as a person reads it, or the beginning of it where the body was cut.

    Args:
        body: the bytes that were kept.
        notes: of the answer.
        most: so many bytes of a compressed body are unpacked.
    """
    if notes.coding:
        plain = unpacked(body, notes.coding, most)
        if plain is None:
            coding = notes.coding[:40].replace("\x00", "\ufffd")
            return f"({len(body)} bytes, compressed as {coding})" if body else ""
        body = plain
    return decoded(body, notes.charset).replace("\x00", "\ufffd")


def decoded(body: bytes, charset: str) -> str:
    """A body as text, in its declared character set or in a guessed one."""
    charset = charset or _guessed(body)
    if charset != UTF_8:
        if charset in ("iso-8859-1", "latin1", "us-ascii"):
            charset = "cp1252"  # as browsers read it: many say the one and send the other
        try:
            text = body.decode(charset, "replace")
            return text.encode("utf-8", "replace").decode()  # no half of a surrogate pair
        except (LookupError, ValueError):  # nobody knows it, or it cannot go on after a fault
            pass
    return body.removeprefix(codecs.BOM_UTF8).decode(UTF_8, "replace")


def _guessed(body: bytes) -> str:
    """The encoding of a text that does not say its own."""
    if body.startswith(_UTF_16):
        return "utf-16"
    try:
        body.decode()
    except UnicodeDecodeError as fault:
        if fault.reason != "unexpected end of data":  # else it was cut
            return "cp1252"
    return UTF_8


def unpacked(body: bytes, coding: str, most: int) -> bytes | None:
    """The beginning of what was compressed; None where it cannot be read."""
    bits = _ZLIB.get(coding)
    if bits is None:
        return _by_arrow(body, _ARROW[coding], most) if coding in _ARROW else None
    for window in (bits, _RAW_DEFLATE):  # some send `deflate` without zlib's frame
        try:
            return zlib.decompressobj(window).decompress(body, most)
        except zlib.error:
            continue
    return None


def _by_arrow(body: bytes, codec: str, most: int) -> bytes | None:
    import pyarrow as pa

    plain = bytearray()
    with pa.CompressedInputStream(pa.BufferReader(body), codec) as stream:
        while len(plain) < most:
            try:
                piece = stream.read(min(_PIECE, most - len(plain)))
            except OSError:  # it was cut, or is none
                break
            if not piece:
                break
            plain += piece
    return bytes(plain) or None


def asked_wait_us(notes: Notes, now_us: Instant) -> int:
    """How long the target asks to be left alone, microseconds; 0 where it does not.

    A date is measured by the target's own clock where the answer tells its time.

    >>> asked_wait_us(Notes(retry_after="8"), 0)
    8000000
    >>> date = "Fri, 01 Jan 2027 00:00:00 GMT"
    >>> asked_wait_us(Notes(retry_after="Fri, 01 Jan 2027 00:02:00 GMT", date=date), 0)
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
    except (TypeError, ValueError, OverflowError):
        return None
    return from_datetime(moment if moment.tzinfo else moment.replace(tzinfo=UTC))
