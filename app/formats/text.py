"""Decodes files and uploads to text, using only the encoding that their bytes identify.

UTF-8, UTF-16 and UTF-32 can be identified reliably by their byte-order marks or zero bytes. Legacy
code pages cannot, because each of them accepts any bytes. A code page is therefore used only if the
file format or the user names it. Otherwise it is suggested, but never guessed.
"""

from __future__ import annotations

import codecs
import io
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, Final

from engine.core.errors import InvalidDocument, Problem

BYTES_MAX: Final = 64 << 20
STDIN: Final = Path("-")
_BYTE_ORDER_MARKS: Final = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_ZEROS: Final = (
    (b"\x00\x00\x00.", "utf-32-be"),
    (b".\x00\x00\x00", "utf-32-le"),
    (b"\x00.\x00.", "utf-16-be"),
    (b".\x00.\x00", "utf-16-le"),
)
"""Zero-byte patterns that identify UTF-16 and UTF-32 without a byte-order mark.

They assume that the first two characters are ASCII, as in everything that Chronos reads.
"""

_AS_TEXT: Final = "save it as text, or as CSV UTF-8 if it is a table"
_OFFICE: Final = re.compile(
    rb"PK\x03\x04.{26}(?:\[Content_Types\]\.xml|_rels/|docProps/|xl/|mimetype)", re.S
)
_BINARY: Final = (
    (b"\x1f\x8b", "is compressed with gzip", "unpack it first"),
    (b"BZh9", "is compressed with bzip2", "unpack it first"),
    (b"\xfd7zXZ", "is compressed with xz", "unpack it first"),
    (b"\x28\xb5\x2f\xfd", "is compressed with Zstandard", "unpack it first"),
    (b"7z\xbc\xaf", "is a 7z archive", "unpack it first"),
    (b"PK\x03\x04", "is a ZIP archive", "unpack it first"),
    (b"\xd0\xcf\x11\xe0", "is a legacy Excel or Word document", _AS_TEXT),
    (b"PAR1", "is a Parquet file", "Parquet is supported only for importing history"),
    (b"%PDF", "is a PDF", "save it as text"),
)
_EXCERPT_BYTES: Final = 40
_LINE_END: Final = re.compile(r"\r\n|\r|\n")


class NotUnicode(InvalidDocument):
    """Raised when a text's encoding cannot be detected, so that the user must specify it."""


def encoding_of(head: bytes) -> str:
    r"""Detect a text's encoding from its first bytes, defaulting to UTF-8.

    >>> encoding_of(b"\xff\xfea\x00"), encoding_of(b"a\x00b\x00"), encoding_of(b"ab")
    ('utf-16', 'utf-16-le', 'utf-8')
    """
    for mark, encoding in _BYTE_ORDER_MARKS:
        if head.startswith(mark):
            return encoding
    shape = bytes(0 if byte == 0 else 0x2E for byte in head[:4])
    return next((encoding for zeros, encoding in _ZEROS if shape == zeros), "utf-8")


def known_encoding(name: str) -> str:
    """Return Python's canonical name for an encoding that the user specified.

    Raises:
        InvalidDocument: no text encoding has this name.
    """
    try:
        info = codecs.lookup(name)
        "".encode(info.name)
    except (LookupError, ValueError, UnicodeError):
        hint = "use an encoding such as cp1252, latin-1, cp850 or shift_jis"
        raise InvalidDocument(
            [Problem("encoding", f"{name[:60]!r} is not known as a text encoding", hint)]
        ) from None
    return info.name


def decode(data: bytes, name: str, encoding: str = "", *, is_secret: bool = False) -> str:
    """Decode a file to text, removing its byte-order mark and keeping its line endings.

    Args:
        data: the file's entire content.
        name: the file name to use in error messages.
        encoding: the encoding that the format or the user specifies. It is used only if the bytes
            do not identify one.
        is_secret: whether error messages must not quote any of the content.

    Raises:
        InvalidDocument: the file is not text, or its encoding cannot be detected.
    """
    refuse_binary(data, name)
    detected = encoding_of(data)
    chosen = known_encoding(encoding) if detected == "utf-8" and encoding else detected
    try:
        text = data.decode(chosen)
    except UnicodeDecodeError as error:
        problem = _undecodable(data, name, chosen, error.start)
        if is_secret:
            problem = Problem(name, f"is not {chosen}", problem.hint)
        is_slip = chosen.startswith("utf-8") and not _is_legacy(data)
        raise (InvalidDocument if is_slip else NotUnicode)([problem]) from None
    if "\x00" in text:
        line = len(_LINE_END.findall(text, 0, text.index("\x00"))) + 1
        raise InvalidDocument(
            [Problem(f"{name}:{line}", "contains a zero byte", "provide a text file")]
        )
    return text


def refuse_binary(data: bytes, name: str) -> None:
    """Reject data that starts like a known binary format, naming the format in the error.

    Raises:
        InvalidDocument: the data is in a known binary format.
    """
    if _OFFICE.match(data):
        raise InvalidDocument(
            [Problem(name, "is a spreadsheet or another office document", _AS_TEXT)]
        )
    for magic, reason, hint in _BINARY:
        if data.startswith(magic):
            raise InvalidDocument([Problem(name, reason, hint)])


def _undecodable(data: bytes, name: str, encoding: str, offset: int) -> Problem:
    if encoding not in ("utf-8", "utf-8-sig"):
        hint = "save it as UTF-8, or name its encoding"
        return Problem(name, f"is not valid {encoding}, starting at byte {offset}", hint)
    line = len(re.findall(rb"\r\n|\r|\n", data[:offset])) + 1
    return Problem(f"{name}:{line}", *describe_invalid_utf8(data, offset))


def describe_invalid_utf8(data: bytes, offset: int) -> tuple[str, str]:
    r"""Return the reason and the hint for data that is invalid UTF-8 at a given offset.

    >>> describe_invalid_utf8(b"Umzug nach K\xf6ln", 12)[0]
    "is not UTF-8; in Windows-1252 it would read 'Umzug nach Köln'"
    """
    if not _is_legacy(data):
        reason = f"contains the byte 0x{data[offset]:02X}, which is invalid in UTF-8"
        return reason, "remove the byte, or retype the character"
    begin = (
        max(data.rfind(b"\n", 0, offset), data.rfind(b"\r", 0, offset), offset - _EXCERPT_BYTES) + 1
    )
    excerpt = (
        re.split(rb"[\r\n]", data[begin : offset + _EXCERPT_BYTES])[0]
        .decode("cp1252", "replace")
        .strip()
    )
    reason = f"is not UTF-8; in Windows-1252 it would read {excerpt!r}"
    return reason, "save it as UTF-8, or name its encoding"


def _is_legacy(data: bytes) -> bool:
    """Return whether invalid UTF-8 is in a legacy code page, rather than slightly corrupt.

    In a code page, few byte pairs are valid UTF-8 by chance.
    """
    text = data.decode("utf-8", "replace")
    beyond_ascii = len(text) - len(text.encode("ascii", "ignore"))
    return 2 * text.count("\ufffd") > beyond_ascii


def describe_undecodable_line(line: str) -> tuple[str, str]:
    """Return the reason and the hint for a line from `stream_lines` that fails `is_text`."""
    offset = next(index for index, sign in enumerate(line) if "\ud800" <= sign <= "\udfff")
    try:
        data = line.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        return (
            "contains an unpaired UTF-16 surrogate (half a character)",
            "remove it, or retype the character",
        )
    return describe_invalid_utf8(data, len(line[:offset].encode("utf-8", "surrogateescape")))


def read_bytes(path: Path, bytes_max: int = BYTES_MAX) -> bytes:
    """Read a file's bytes. The path `-` means standard input.

    Raises:
        InvalidDocument: the file cannot be read, or is larger than the limit.
    """
    name = file_display_name(path)
    try:
        if path == STDIN:
            data = sys.stdin.buffer.read(bytes_max + 1)
        else:
            with path.open("rb") as file:
                data = file.read(bytes_max + 1)
    except (OSError, ValueError) as error:
        reason = f"cannot be read: {getattr(error, 'strerror', None) or error}"
        hint = "specify a readable file, or - for standard input"
        raise InvalidDocument([Problem(name, reason, hint)]) from None
    if len(data) > bytes_max:
        raise InvalidDocument(
            [
                Problem(
                    name,
                    f"is longer than {format_size_limit(bytes_max)}",
                    "split it into smaller files",
                )
            ]
        )
    return data


def format_size_limit(count: int) -> str:
    """Format a size limit in bytes as kB or MB.

    >>> format_size_limit(64 << 20), format_size_limit(32 << 10)
    ('64 MB', '32 kB')
    """
    return f"{count >> 20} MB" if count >= 1 << 20 else f"{count >> 10} kB"


def file_display_name(path: Path) -> str:
    """Return the name by which error messages refer to a file."""
    return "standard input" if path == STDIN else str(path)


def lines(text: str) -> list[str]:
    r"""Split a text into lines at Unix, Windows and classic Mac line endings.

    >>> lines("a\rb\r\nc\n")
    ['a', 'b', 'c', '']
    """
    return _LINE_END.split(text)


def stream_lines(file: BinaryIO, encoding: str, length_max: int) -> Iterator[str]:
    """Yield a large file's lines with their endings, preserving undecodable bytes.

    Such bytes become lone surrogates (see `is_text`), so that one bad line does not affect the
    others.

    Raises:
        ValueError: a line is longer than `length_max` characters.
    """
    file.seek(0)
    errors = "surrogatepass" if encoding.startswith(("utf-16", "utf-32")) else "surrogateescape"
    # newline="" splits lines at CR, LF and CRLF, and keeps the line endings.
    wrapper = io.TextIOWrapper(file, encoding, errors, newline="")
    try:
        while line := wrapper.readline(length_max + 1):
            if len(line) > length_max:
                raise ValueError(f"is longer than {length_max} characters")
            yield line
    finally:
        if not wrapper.closed:
            wrapper.detach()  # otherwise the wrapper would close the file


def is_text(text: str) -> bool:
    """Return whether all bytes of a line from `stream_lines` were decoded successfully."""
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return True


def declared_charset(ics: bytes) -> str:
    r"""Return the encoding that a vCalendar 1.0 file declares in CHARSET, or "" if none.

    >>> declared_charset(b"SUMMARY;CHARSET=ISO-8859-1:Caf\xe9")
    'ISO-8859-1'
    """
    match = re.search(rb"^[A-Z-]+(?:;[^:\r\n]*)?;CHARSET=\"?([A-Za-z0-9_-]+)", ics, re.I | re.M)
    return match[1].decode() if match else ""
