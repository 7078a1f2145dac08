"""Reads compressed files and archives, and those inside them. Only the subprocess imports it."""

from __future__ import annotations

import bz2
import codecs
import errno
import gzip
import io
import lzma
import tarfile
import tempfile
import zipfile
import zlib
from collections.abc import Callable, Iterator
from compression import zstd
from contextlib import contextmanager
from typing import IO, Any, Final

from engine.files.unpacking.documents import pdf_attachments, pdf_texts, table_texts
from engine.files.unpacking.duckdb_tables import database_texts
from engine.files.unpacking.git_packs import inserted_texts, packed_objects
from engine.files.unpacking.signatures import HEAD_BYTES, Format, Unsearchable, format_of

DEPTH_MAX: Final = 8
CHUNK_BYTES: Final = 1 << 20
_ZIP_IS_ENCRYPTED: Final = 0x1
_MACHINE_ERRORS: Final = (errno.ENOSPC, errno.EDQUOT, errno.EIO, errno.EROFS, errno.ENFILE)
_DECOMPRESSORS: Final[dict[Format, Callable[[IO[bytes]], Any]]] = {
    Format.GZIP: gzip.open,
    Format.BZIP2: bz2.open,
    Format.XZ: lzma.open,
    Format.ZSTD: zstd.open,
}
_ENCODINGS: Final = {
    Format.UTF_32: "utf-32",
    Format.UTF_16: "utf-16",
    Format.UTF_16_LE: "utf-16-le",
    Format.UTF_16_BE: "utf-16-be",
}


class NestedReader:
    """Reads the content of one file.

    Attributes:
        problem: why the first part that could not be read was left out, or "".
    """

    def __init__(self, bytes_max: int):
        self._bytes_left = bytes_max
        self.problem = ""

    def read(self, file: IO[bytes]) -> Iterator[bytes]:
        """Yield the content that a seekable file hides, or raise this machine's `OSError`."""
        for content in self._hidden_content(file, depth=0):
            yield content
            self._bytes_left -= len(content)
            if self._bytes_left < 0:
                self.problem = "it is too large when it is unpacked"
                return

    def _hidden_content(self, file: IO[bytes], depth: int) -> Iterator[bytes]:
        format_ = format_of(file.read(HEAD_BYTES))
        file.seek(0)
        with self._noting_problem():
            if format_ is None:
                return
            if depth == DEPTH_MAX:
                raise Unsearchable("its archives are nested too deeply")
            if format_ in _DECOMPRESSORS:
                yield from self._part(_DECOMPRESSORS[format_](file), depth)
            elif format_ in _ENCODINGS:
                texts = codecs.iterdecode(_chunks(file), _ENCODINGS[format_], "replace")
                yield from (text.encode() for text in texts)
            elif format_ is Format.ZLIB:
                yield from _inflated(file)
            elif format_ is Format.ZIP:
                yield from self._zip_members(file, depth)
            elif format_ is Format.TAR:
                yield from self._tar_members(file, depth)
            elif format_ is Format.GIT_PACK:
                yield from _joined(self._git_objects(file, depth))
            elif format_ is Format.PDF:
                yield from pdf_texts(file)
                for attachment in pdf_attachments(file):
                    yield from self._part(io.BytesIO(attachment), depth)
            elif format_ in (Format.PARQUET, Format.ARROW):
                yield from table_texts(file, format_)
            elif format_ is Format.DUCKDB:
                yield from database_texts(file)
                # Deleted rows stay in the file's blocks, compressed.
                raise Unsearchable("only the current rows of a DuckDB database can be read")
            else:
                raise Unsearchable("Chronos cannot read its format")

    def _zip_members(self, file: IO[bytes], depth: int) -> Iterator[bytes]:
        with zipfile.ZipFile(file) as archive:
            for member in archive.infolist():
                with self._noting_problem():
                    if member.flag_bits & _ZIP_IS_ENCRYPTED:
                        raise Unsearchable("it is encrypted")
                    yield from self._part(archive.open(member), depth)

    def _tar_members(self, file: IO[bytes], depth: int) -> Iterator[bytes]:
        # Archives can be concatenated, so the end of the first is not that of the file.
        with tarfile.open(fileobj=file, mode="r:", ignore_zeros=True) as archive:
            for member in archive:
                if member.isreg() and (content := archive.extractfile(member)):
                    yield from self._part(content, depth)

    def _git_objects(self, file: IO[bytes], depth: int) -> Iterator[bytes]:
        with self._noting_problem():  # an error would discard what `_joined` has collected
            for content, is_delta in packed_objects(file):
                if is_delta:
                    self.problem = self.problem or "Git stores some of its versions as deltas"
                    yield from inserted_texts(content)
                else:
                    yield from self._part(content, depth)

    def _part(self, part: IO[bytes], depth: int) -> Iterator[bytes]:
        """Yield the bytes of an unpacked part, and then the content that they hide in turn."""
        with part:
            head = part.read(HEAD_BYTES)
            yield b"\n" + head
            if format_of(head) is None:
                yield from _chunks(part)
                return
            # Most formats need to seek, which is slow in a compressed stream.
            with tempfile.SpooledTemporaryFile(CHUNK_BYTES) as copy:
                copy.write(head)
                with self._noting_problem():  # what precedes the damage is still unpacked
                    for chunk in _chunks(part):
                        copy.write(chunk)
                        yield chunk
                copy.seek(0)
                yield from self._hidden_content(copy, depth + 1)

    @contextmanager
    def _noting_problem(self) -> Iterator[None]:
        """Note why a part cannot be read, and continue, so that it does not hide the others."""
        try:
            yield
        except Unsearchable as reason:
            self.problem = self.problem or str(reason)
        except MemoryError:
            self.problem = self.problem or "unpacking it takes too much memory"
        except ImportError:  # a broken installation, for which no file must be deleted
            raise
        except Exception as error:  # parsers raise all kinds of errors for bad input
            if isinstance(error, OSError) and error.errno in _MACHINE_ERRORS:
                raise
            self.problem = self.problem or "it is damaged"


def _chunks(file: IO[bytes]) -> Iterator[bytes]:
    # Unlike `read`, this returns what precedes the damage in a truncated stream.
    while chunk := file.read1(CHUNK_BYTES):  # type: ignore[attr-defined]  # all are buffered
        yield chunk


def _joined(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """Join small pieces, because each costs a message to the caller and a search."""
    chunk = bytearray()
    for piece in pieces:
        chunk += piece
        if len(chunk) >= CHUNK_BYTES:
            yield bytes(chunk)
            chunk.clear()
    yield bytes(chunk)


def _inflated(file: IO[bytes]) -> Iterator[bytes]:
    decompressor = zlib.decompressobj()
    while not decompressor.eof:
        compressed = decompressor.unconsumed_tail or file.read(CHUNK_BYTES)
        content = decompressor.decompress(compressed, CHUNK_BYTES)
        if not compressed and not content:
            raise Unsearchable("it is damaged")
        yield content
