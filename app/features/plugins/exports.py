"""Reads a WebAssembly module's exports from its bytes, without compiling it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

_HEADER_BYTES: Final = 8
_EXPORT_SECTION: Final = 7
_CONTINUATION_BIT: Final = 0x80
_SHIFT_MAX: Final = 28


def exports_of(data: bytes) -> tuple[str, ...]:
    r"""Return the names that a WebAssembly module exports, or () if it is malformed.

    >>> exports_of(b"\0asm\1\0\0\0" + bytes([7, 5, 1, 1, 97, 0, 0]))
    ('a',)
    """
    try:
        return tuple(_exports(data))
    except IndexError, UnicodeDecodeError:
        return ()


def _exports(data: bytes) -> Iterator[str]:
    offset = _HEADER_BYTES
    while offset < len(data):
        section = data[offset]
        size, offset = _read_leb128(data, offset + 1)
        if section == _EXPORT_SECTION:
            count, offset = _read_leb128(data, offset)
            for _ in range(count):
                length, offset = _read_leb128(data, offset)
                yield data[offset : offset + length].decode()
                _, offset = _read_leb128(
                    data, offset + length + 1
                )  # skip the kind byte and the index
            return
        offset += size


def _read_leb128(data: bytes, offset: int) -> tuple[int, int]:
    """Decode an unsigned LEB128 number, and return it with the offset after it."""
    value = shift = 0
    while True:
        if shift > _SHIFT_MAX:
            raise IndexError("the WebAssembly module contains a LEB128 integer that is too long")
        byte = data[offset]
        value |= (byte & (_CONTINUATION_BIT - 1)) << shift
        shift, offset = shift + 7, offset + 1
        if byte < _CONTINUATION_BIT:
            return value, offset
