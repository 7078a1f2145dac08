"""Reads files, and decodes them to text.

UTF-8, UTF-16 and UTF-32 are recognized. Any other encoding is used only if the user or the file's
format names it. It is never guessed, because a code page accepts any bytes.
"""

from __future__ import annotations

import codecs
import io
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, Final

from engine.core.errors import InvalidDocument, Problem

BYTES_MAX: Final = 64 << 20
STDIN: Final = Path("-")
ENCODING_OPTION: Final = " with --encoding, such as cp1252"
"""The end of the hint, which the console leaves out because it has a selector instead."""
ENCODING_HINT: Final = f"save it as UTF-8, or specify its encoding{ENCODING_OPTION}"
_LINE_END: Final = re.compile(r"\r\n|\r|\n")


class NotUnicode(InvalidDocument):
    """Raised when a text's encoding cannot be detected, so that the user must specify it."""


def encoding_of(head: bytes, named: str | None = None) -> str:
    r"""Return the encoding that a text's first bytes identify, or else `named`, or else UTF-8.

    >>> encoding_of(b"\xff\xfea\x00", "cp1252"), encoding_of(b"ab", "cp1252"), encoding_of(b"ab")
    ('utf-16', 'cp1252', 'utf-8')

    Raises:
        InvalidDocument: no text encoding has this name.
    """
    detected = json.detect_encoding(head)
    return known_encoding(named) if named and detected == "utf-8" else detected


def known_encoding(name: str) -> str:
    """Return Python's canonical name for an encoding that the user specified.

    Raises:
        InvalidDocument: no text encoding has this name.
    """
    try:
        info = codecs.lookup(name)
        "".encode(info.name)
    except LookupError, ValueError, UnicodeError:
        hint = "use an encoding such as cp1252, latin-1, cp850 or shift_jis"
        raise InvalidDocument(
            [Problem("encoding", f"{name[:60]!r} is not known as a text encoding", hint)]
        ) from None
    return info.name


def decode(data: bytes, name: str, encoding: str | None = None) -> str:
    """Decode a file to text, removing its byte-order mark and keeping its line endings.

    An error never quotes the content, which may be a secret.

    Args:
        data: the file's entire content.
        name: the file name to use in error messages.
        encoding: the value of `--encoding`, which may be "", or None where there is no such option.

    Raises:
        InvalidDocument: the file is not text.
        NotUnicode: the file is in another encoding.
    """
    chosen = encoding_of(data, encoding)
    try:
        text = data.decode(chosen)
    except UnicodeDecodeError as error:
        hint = "save it as UTF-8" if encoding is None else ENCODING_HINT
        raise _undecodable(error, name, chosen, hint) from None
    if "\x00" in text:
        raise _not_text(name)
    return text


def stream_lines(file: BinaryIO, encoding: str, length_max: int) -> Iterator[str]:
    """Yield a large file's lines with their endings. `encoding` is from `encoding_of`.

    Raises:
        InvalidDocument: the file is not text, or a line is longer than `length_max` characters.
        NotUnicode: the file is in another encoding.
    """
    file.seek(0)
    # newline="" splits lines at CR, LF and CRLF, and keeps the line endings.
    wrapper = io.TextIOWrapper(file, encoding, newline="")
    number = 1
    try:
        while line := wrapper.readline(length_max + 1):
            if len(line) > length_max:
                reason = f"is longer than {length_max} characters"
                hint = "end each row with a line break"
                raise InvalidDocument([Problem(f"file:{number}", reason, hint)])
            yield line
            number += 1
    except UnicodeDecodeError as error:
        raise _undecodable(error, "file", encoding, ENCODING_HINT, number) from None
    finally:
        if not wrapper.closed:
            wrapper.detach()  # otherwise the wrapper would close the file


def _undecodable(
    error: UnicodeDecodeError, name: str, encoding: str, hint: str, first_line: int = 1
) -> InvalidDocument:
    if "\x00" in error.object.decode(encoding, "replace"):
        return _not_text(name)
    before = error.object[: error.start].decode(encoding, "replace")
    line = first_line + len(_LINE_END.findall(before))
    reason = f"is not {encoding.removesuffix('-sig').upper()} text"
    return NotUnicode([Problem(f"{name}:{line}", reason, hint)])


def _not_text(name: str) -> InvalidDocument:
    hint = "unpack an archive first, or save a spreadsheet as CSV"
    return InvalidDocument([Problem(name, "is not a text file: it has a zero byte", hint)])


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


def declared_charset(ics: bytes) -> str:
    r"""Return the encoding that a vCalendar 1.0 file declares in CHARSET, or "" if none.

    >>> declared_charset(b"SUMMARY;CHARSET=ISO-8859-1:Caf\xe9")
    'ISO-8859-1'
    """
    match = re.search(rb"^[A-Z-]+(?:;[^:\r\n]*)?;CHARSET=\"?([A-Za-z0-9_-]+)", ics, re.I | re.M)
    return match[1].decode() if match else ""
