"""Looks for secrets in what was kept or said, also where it is packed or they are encoded."""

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
"""At the ninth byte of a file of DuckDB's."""


class Secrets:
    """Texts that must stand nowhere."""

    def __init__(self, *texts: str):
        self._spellings = [spelling for text in texts for spelling in _spellings(text.encode())]

    def within(self, said: bytes) -> list[str]:
        """What surrounds each that stands there, as it is or packed; at most three."""
        around = [
            data[max(0, start - 100) : start + len(spelling) + 60].decode(errors="replace")
            for data in _unpacked(said)
            for spelling in self._spellings
            if (start := data.find(spelling)) >= 0
        ]
        return around[:3]

    def below(self, folder: Path, without: Iterable[str] = ()) -> dict[str, list[str]]:
        """By the file's name, what has some; databases are read as they are, and as tables."""
        found = {}
        for path in folder.rglob("*"):
            if path.is_file() and path.name not in without:
                data = path.read_bytes()
                tables = _tables(path) if data[8:12] == DATABASE else b""
                if around := self.within(data) + self.within(tables):
                    found[str(path.relative_to(folder))] = around
        return found


def _spellings(secret: bytes) -> Iterator[bytes]:
    """As it is, and in base64 of a longer text: by where it begins there."""
    yield secret
    for before in range(3):
        whole = b64encode(bytes(before) + secret)
        # The first and the last characters hold bits of what is beside it.
        yield whole[-(-before * 4 // 3) : (before + len(secret)) * 4 // 3]


def _unpacked(data: bytes) -> Iterator[bytes]:
    """The bytes, and those that are packed in them, however deep."""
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
    """All rows of a database that nobody has open."""
    with duckdb.connect(path, read_only=True) as database:
        names = [
            row[0] for row in database.sql("SELECT table_name FROM duckdb_tables()").fetchall()
        ]
        rows = [database.sql(f'SELECT * FROM "{name}"').fetchall() for name in names]
    return str(rows).encode()
