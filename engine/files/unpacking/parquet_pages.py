"""Decompresses the text columns of a Parquet file, on a worker that has no pyarrow.

A page holds its strings as they are, so a search does not need to decode the values. The footer
and the page headers are structs in Thrift's compact protocol, whose fields have numbers.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from typing import IO, Any, Final

import cramjam

from engine.files.unpacking.signatures import Unsearchable

# The numbers of fields in parquet.thrift.
_FILE_ROW_GROUPS, _GROUP_COLUMNS, _COLUMN_METADATA = 4, 1, 3
_TYPE, _CODEC, _COLUMN_BYTES, _DATA_OFFSET, _DICTIONARY_OFFSET = 1, 4, 7, 9, 11
_PAGE_UNPACKED_BYTES, _PAGE_BYTES, _PAGE_VERSION_2 = 2, 3, 8
_DEFINITION_BYTES, _REPETITION_BYTES, _IS_COMPRESSED = 5, 6, 7
_TEXT_TYPES: Final = (6, 7)
_CODECS: Final[dict[int, Callable[[bytes, int], Any]]] = {
    0: lambda page, _: page,
    1: lambda page, _: cramjam.snappy.decompress_raw(page),
    2: lambda page, _: cramjam.gzip.decompress(page),
    4: lambda page, _: cramjam.brotli.decompress(page),
    6: lambda page, _: cramjam.zstd.decompress(page),
    7: lambda page, size: cramjam.lz4.decompress_block(page, output_len=size),
}
# The types of Thrift's compact protocol.
_TRUE, _FALSE, _BYTE, _I16, _I32, _I64, _DOUBLE, _BINARY, _LIST, _SET, _MAP, _STRUCT = range(1, 13)
_LONG_LIST: Final = 15
_TRAILER_BYTES: Final = 8


def text_pages(file: IO[bytes]) -> Iterator[bytes]:
    """Yield each page of the columns with strings or bytes."""
    file.seek(-_TRAILER_BYTES, os.SEEK_END)
    footer_bytes = int.from_bytes(file.read(4), "little")
    file.seek(-_TRAILER_BYTES - footer_bytes, os.SEEK_END)
    for group in _struct(file)[_FILE_ROW_GROUPS]:
        for column in group[_GROUP_COLUMNS]:
            metadata = column[_COLUMN_METADATA]
            if metadata[_TYPE] in _TEXT_TYPES:
                yield from _pages(file, metadata)


def _pages(file: IO[bytes], column: dict[int, Any]) -> Iterator[bytes]:
    if (decompress := _CODECS.get(column[_CODEC])) is None:
        raise Unsearchable("reading its compression needs pyarrow")
    end = file.seek(column.get(_DICTIONARY_OFFSET) or column[_DATA_OFFSET]) + column[_COLUMN_BYTES]
    while file.tell() < end:
        header = _struct(file)
        # A page of version 2 begins with its levels, which are not compressed.
        version_2 = header.get(_PAGE_VERSION_2, {})
        levels = version_2.get(_DEFINITION_BYTES, 0) + version_2.get(_REPETITION_BYTES, 0)
        values = file.read(header[_PAGE_BYTES])[levels:]
        if values and version_2.get(_IS_COMPRESSED, True):
            values = bytes(decompress(values, header[_PAGE_UNPACKED_BYTES] - levels))
        yield b"\n" + values


def _struct(file: IO[bytes]) -> dict[int, Any]:
    fields: dict[int, Any] = {}
    number = 0
    while header := file.read(1)[0]:
        step, kind = divmod(header, 16)
        number = number + step if step else _integer(file)
        fields[number] = kind == _TRUE if kind in (_TRUE, _FALSE) else _value(file, kind)
    return fields


def _value(file: IO[bytes], kind: int) -> Any:
    if kind in (_I16, _I32, _I64):
        return _integer(file)
    if kind in (_TRUE, _FALSE, _BYTE, _DOUBLE):
        return file.read(8 if kind == _DOUBLE else 1)
    if kind == _BINARY:
        return file.read(_unsigned(file))
    if kind in (_LIST, _SET):
        length, item_kind = divmod(file.read(1)[0], 16)
        length = _unsigned(file) if length == _LONG_LIST else length
        return [_value(file, item_kind) for _ in range(length)]
    if kind == _STRUCT:
        return _struct(file)
    raise Unsearchable("it is damaged")


def _integer(file: IO[bytes]) -> int:
    magnitude, is_negative = divmod(_unsigned(file), 2)
    return ~magnitude if is_negative else magnitude


def _unsigned(file: IO[bytes]) -> int:
    number, shift, is_continued = 0, 0, 1
    while is_continued:
        is_continued, bits = divmod(file.read(1)[0], 128)
        number, shift = number | bits << shift, shift + 7
    return number
