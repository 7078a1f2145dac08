"""Reads a stored file as text for a search, including what its compression hides."""

from __future__ import annotations

import io
import zipfile
import zlib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO, Final

from engine.files.store import CHUNK_BYTES

BATCH_ROWS: Final = 1_000
_PARQUET: Final = b"PAR1"
_ZIP: Final = b"PK\x03\x04"  # also spreadsheets and other office documents
_COMPRESSIONS: Final = {b"\x1f\x8b": "gzip", b"BZh": "bz2", b"\x28\xb5\x2f\xfd": "zstd"}
_UNREADABLE: Final = (OSError, EOFError, RuntimeError, zipfile.BadZipFile, zlib.error)


def texts_of_file(path: Path) -> Iterator[str]:
    """Yield a file's own bytes as text, and then its decompressed content, in chunks."""
    import pyarrow as pa  # not needed at startup

    with path.open("rb") as file:
        start = file.read(len(_PARQUET))
        file.seek(0)
        yield from _chunks(file)
    # A file that is damaged, or that only begins like a format, has no further text.
    with suppress(pa.ArrowException, *_UNREADABLE):
        if start == _PARQUET:
            yield from _parquet_texts(path)
        elif start == _ZIP:
            yield from _archive_texts(path)
        for signature, compression in _COMPRESSIONS.items():
            if start.startswith(signature):
                yield from _chunks(pa.input_stream(path, compression=compression))


def _chunks(file: IO[bytes]) -> Iterator[str]:
    with io.TextIOWrapper(file, encoding="utf-8", errors="replace") as text:
        while chunk := text.read(CHUNK_BYTES):
            yield chunk


def _archive_texts(path: Path) -> Iterator[str]:
    with zipfile.ZipFile(path) as archive:
        for member in archive.infolist():
            with suppress(*_UNREADABLE):  # a damaged or encrypted member must not hide the others
                yield from _chunks(archive.open(member))


def _parquet_texts(path: Path) -> Iterator[str]:
    import pyarrow.parquet as pq

    with pq.ParquetFile(path, buffer_size=CHUNK_BYTES) as file:
        for batch in file.iter_batches(BATCH_ROWS, use_threads=False):
            for column in batch.columns:
                try:
                    yield "\n".join(map(str, column.to_pylist()))
                except (OverflowError, ValueError):
                    # Python cannot hold some values, such as an infinite date or invalid UTF-8.
                    # The texts beside them are in the column's decompressed buffers.
                    for buffer in filter(None, column.buffers()):
                        yield buffer.to_pybytes().decode(errors="replace")
