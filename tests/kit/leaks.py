"""Searches files and responses for secrets, even if compressed or base64-encoded."""

from __future__ import annotations

import io
import zipfile
import zlib
from base64 import b64encode
from collections.abc import Iterable, Iterator
from pathlib import Path

import duckdb
import pyarrow.parquet as pq
from pypdf import PdfReader

GZIP = b"\x1f\x8b\x08"
DATABASE = b"DUCK"
"""Magic bytes at offset 8 of a DuckDB file."""


class Secrets:
    """Strings that must not appear anywhere."""

    def __init__(self, *texts: str):
        self._spellings = [spelling for text in texts for spelling in _spellings(text.encode())]

    def within(self, content: bytes) -> list[str]:
        """Return the text around up to three secrets found in the raw or unpacked bytes."""
        around = [
            data[max(0, start - 100) : start + len(spelling) + 60].decode(errors="replace")
            for data in _unpacked(content)
            for spelling in self._spellings
            if (start := data.find(spelling)) >= 0
        ]
        return around[:3]

    def below(self, folder: Path, without: Iterable[str] = ()) -> dict[str, list[str]]:
        """Return the leaks in a folder by file name. Databases are also searched as tables."""
        leaks = {}
        for path in folder.rglob("*"):
            if path.is_file() and path.name not in without:
                data = path.read_bytes()
                tables = _tables(path) if data[8:12] == DATABASE else b""
                if around := self.within(data) + self.within(tables):
                    leaks[str(path.relative_to(folder))] = around
        return leaks


def _spellings(secret: bytes) -> Iterator[bytes]:
    """Yield a secret as it is, and in base64 at each of the three possible alignments."""
    yield secret
    for before in range(3):
        encoded = b64encode(bytes(before) + secret)
        # The first and last characters contain bits of the neighbouring bytes.
        yield encoded[-(-before * 4 // 3) : (before + len(secret)) * 4 // 3]


def _unpacked(data: bytes) -> Iterator[bytes]:
    """Yield the bytes and, recursively, any content that is packed in them."""
    yield data
    if data.startswith(b"PAR1"):
        yield str(pq.read_table(io.BytesIO(data)).to_pylist()).encode()
    elif data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            for name in archive.namelist():
                yield from _unpacked(archive.read(name))
    elif data.startswith(b"%PDF"):
        yield "\n".join(page.extract_text() for page in PdfReader(io.BytesIO(data)).pages).encode()
    elif data.startswith(GZIP):
        yield from _unpacked(zlib.decompressobj(31).decompress(data))


def _tables(path: Path) -> bytes:
    """Return all rows of a database that is not open elsewhere."""
    with duckdb.connect(path, read_only=True) as database:
        names = [
            row[0] for row in database.sql("SELECT table_name FROM duckdb_tables()").fetchall()
        ]
        rows = [database.sql(f'SELECT * FROM "{name}"').fetchall() for name in names]
    return str(rows).encode()
