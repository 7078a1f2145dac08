"""Recognizes by their first bytes the files whose text is not in their bytes as they are."""

from __future__ import annotations

import re
from enum import Enum
from typing import Final

HEAD_BYTES: Final = 512
"""How much of a file `format_of` needs."""


class Unsearchable(Exception):
    """Some of a file's content cannot be read. The message gives the reason."""


class Format(Enum):
    """A format that hides text. The value is the pattern with which such a file begins."""

    GZIP = rb"\x1f\x8b\x08"
    ZLIB = rb"\x78[\x01\x9c\xda]"  # such as a Git object
    BZIP2 = rb"BZh[1-9]1AY&SY"
    XZ = rb"\xfd7zXZ\x00"
    ZSTD = rb"\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18"
    ZIP = rb"PK\x03\x04"  # also spreadsheets and other office documents
    TAR = rb".{257}ustar[\x00 ][0 ][0\x00]"
    GIT_PACK = rb"PACK\x00\x00\x00[\x02\x03]"
    PARQUET = rb"PAR1\x15"
    ARROW = rb"ARROW1\x00\x00"
    PDF = rb"%PDF-\d"
    DUCKDB = rb".{8}DUCK..\x00{6}"  # a checksum, the name and the version of the format
    UTF_32 = rb"\xff\xfe\x00\x00|\x00\x00\xfe\xff"
    UTF_16 = rb"\xff\xfe|\xfe\xff"
    UTF_16_LE = rb"(?:[\t\n\r -~]\x00){4}"
    UTF_16_BE = rb"(?:\x00[\t\n\r -~]){4}"
    UNSUPPORTED = (
        rb"7z\xbc\xaf\x27\x1c|Rar!\x1a\x07|\x04\x22\x4d\x18|\x1f\x9d|LZIP\x01|\x5d\x00\x00.\x00"
        rb"|\xff\x06\x00\x00sNaPpY|Obj\x01|ORC[\x00-\x1f]|PARE[\x00-\x1f]|PGDMP\x01"
        rb"|\x89HDF\r\n"
    )
    """7z, RAR, LZ4, compress, lzip, LZMA, Snappy, Avro, ORC, encrypted Parquet, a PostgreSQL dump
    and HDF5."""


_PATTERNS: Final = {format_: re.compile(format_.value, re.DOTALL) for format_ in Format}


def format_of(head: bytes) -> Format | None:
    r"""Return the format of a file that begins with some bytes, or None if it hides nothing.

    >>> format_of("id,name".encode("utf-16")).name, format_of(b"PAR1,PAR2\n")
    ('UTF_16', None)
    """
    return next((format_ for format_, pattern in _PATTERNS.items() if pattern.match(head)), None)
