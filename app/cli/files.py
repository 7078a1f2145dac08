"""Reads the input files of `chronosctl`, where `-` means standard input."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from pathlib import Path
from shutil import copyfileobj
from tempfile import TemporaryFile
from typing import Annotated, Any, BinaryIO, Final

import typer

from app.formats.text import (
    BYTES_MAX,
    STDIN,
    declared_charset,
    decode,
    file_display_name,
    known_encoding,
    read_bytes,
)
from engine.core.errors import InvalidDocument, Problem

Encoding = Annotated[
    str,
    typer.Option(
        "--encoding",
        help="Encoding of input files that are not Unicode, such as cp1252. It is never guessed.",
    ),
]
_ENCODING: Final = ContextVar("encoding", default="")


def remember_encoding(named: str) -> None:
    """Store the --encoding option for the command that is about to run."""
    _ENCODING.set(named)


def encoding() -> str:
    """Return the encoding given with --encoding, or "" if there is none.

    Raises:
        InvalidDocument: the encoding is unknown.
    """
    return known_encoding(_ENCODING.get()) if _ENCODING.get() else ""


@contextmanager
def opened(file: Path) -> Iterator[BinaryIO]:
    """Open a file as a seekable stream, buffering piped input in a temporary file."""
    with ExitStack() as stack:
        try:
            stream = sys.stdin.buffer if file == STDIN else stack.enter_context(file.open("rb"))
            if not stream.seekable():
                spool = stack.enter_context(TemporaryFile())
                copyfileobj(stream, spool)
                stream = spool
        except OSError as error:
            reason = f"cannot be read: {error.strerror}"
            raise InvalidDocument(
                [
                    Problem(
                        file_display_name(file), reason, "give a file path, or - for standard input"
                    )
                ]
            ) from None
        yield stream


def read_text(path: Path, *, bytes_max: int = BYTES_MAX) -> str:
    """Read and decode a text file.

    Args:
        path: the file, or `-` for standard input.
        bytes_max: the maximum size of the file.

    Raises:
        InvalidDocument: the file cannot be read, is too large, or has an unknown encoding.
    """
    data = read_bytes(path, bytes_max)
    return decode(data, file_display_name(path), encoding())


def prompt_secret(label: str) -> str:
    """Prompt twice for a secret without echo, or read it from piped standard input.

    Raises:
        InvalidDocument: standard input is not text.
    """
    if sys.stdin.isatty():
        return str(typer.prompt(label, hide_input=True, confirmation_prompt=True))
    return read_text(STDIN).rstrip("\r\n")


def text_or_file(argument: str) -> str:
    """Return an argument unchanged, or the content of the file if it is `@FILE`.

    Raises:
        InvalidDocument: the file cannot be read.
    """
    return read_text(Path(argument[1:])) if argument.startswith("@") else argument


def read_objects(path: Path, example: str, field: str = "") -> list[dict[str, Any]]:
    """Read the documents in a YAML or JSON file, each of which must be an object.

    `field` names the field that the objects are values of, if they are not whole documents.

    Raises:
        InvalidDocument: the file cannot be read, or contains something other than objects.
    """
    from app.formats.document import parse  # slow to import

    documents = parse(read_text(path), file_display_name(path), field=field)
    for document in documents:
        if not isinstance(document, dict):
            raise InvalidDocument([Problem(file_display_name(path), "is not an object", example)])
    return documents


def read_events(path: Path) -> str:
    """Read an iCalendar file, using the encoding that it declares if none was given.

    Raises:
        InvalidDocument: the file cannot be read, has no events, or has an unknown encoding.
    """
    data = read_bytes(path)
    text = decode(data, file_display_name(path), encoding() or declared_charset(data))
    if not text.strip():
        hint = "download the file again: an empty file would close no days"
        raise InvalidDocument([Problem(file_display_name(path), "is empty", hint)])
    upper = text.upper()
    if "BEGIN:VCALENDAR" in upper and "BEGIN:VEVENT" not in upper:
        hint = "export the calendar with its events: this file would close no days"
        raise InvalidDocument(
            [Problem(file_display_name(path), "has no events (VEVENT entries)", hint)]
        )
    return text
