"""Reads a Git pack: a header, and then objects, each with a short header and a zlib stream.

A delta is not applied to its base, so a text that is partly copied and partly inserted is not seen.
`man gitformat-pack` describes the format.
"""

from __future__ import annotations

import io
import os
import struct
import zlib
from collections.abc import Buffer, Iterator
from typing import IO, Final, NamedTuple

from engine.files.unpacking.signatures import Unsearchable

_HEADER: Final = struct.Struct(">8xI")
"""The signature and the version, and then the number of objects."""
_OFFSET_DELTA: Final = 6
_HASH_DELTA: Final = 7
"""The types of the deltas that name their base by its position, and by its hash."""
_SHA1_BYTES: Final = 20
_SHA256_BYTES: Final = 32
_CONTINUES: Final = 0x80
"""In a byte of a number, the flag that another byte follows."""
_COPIES: Final = 0x80
"""In a delta's instruction, the flag for a copy. Each other bit announces one byte of arguments."""
_READ_BYTES: Final = 4096
"""Most objects are small, and what is read beyond one has to be read again for the next."""


class PackedObject(NamedTuple):
    """An object of a pack. Its content must be read to the end before the next object."""

    content: IO[bytes]
    is_delta: bool


def packed_objects(pack: IO[bytes]) -> Iterator[PackedObject]:
    """Yield the objects of a seekable pack, including one that is cut off."""
    (count,) = _HEADER.unpack(pack.read(_HEADER.size))
    for _ in range(count):
        type_ = _read_object_header(pack)
        stream = _ZlibStream(pack)
        yield PackedObject(io.BufferedReader(stream), type_ in (_OFFSET_DELTA, _HASH_DELTA))
        if not stream.is_complete:
            raise Unsearchable("it is damaged")


def inserted_texts(delta: IO[bytes]) -> Iterator[bytes]:
    """Yield what a delta inserts, with a line break in place of what it copies."""
    _skip_number(delta)  # the size of the base
    _skip_number(delta)  # the size of the result
    yield b"\n"
    while byte := delta.read(1):
        instruction = byte[0]
        if instruction & _COPIES:
            delta.read((instruction & ~_COPIES).bit_count())
            yield b"\n"
        else:  # a long text takes several instructions, so nothing may come between them
            yield delta.read(instruction)


def _read_object_header(pack: IO[bytes]) -> int:
    """Move to the start of an object's zlib stream, and return the object's type."""
    (first_byte,) = pack.read(1)
    type_ = (first_byte >> 4) & 0b111
    if first_byte & _CONTINUES:
        _skip_number(pack)  # the rest of the size
    if type_ == _OFFSET_DELTA:
        _skip_number(pack)
    elif type_ == _HASH_DELTA:
        _skip_hash(pack)
    return type_


def _skip_number(file: IO[bytes]) -> None:
    while (byte := file.read(1)) and byte[0] & _CONTINUES:
        pass


def _skip_hash(pack: IO[bytes]) -> None:
    """Skip the hash of a delta's base. A pack does not record which algorithm it uses."""
    start = pack.tell()
    pack.seek(start + _SHA1_BYTES)
    is_sha1 = _begins_zlib_stream(pack.read(_READ_BYTES))
    pack.seek(start + (_SHA1_BYTES if is_sha1 else _SHA256_BYTES))


def _begins_zlib_stream(data: bytes) -> bool:
    try:
        zlib.decompressobj().decompress(data, _READ_BYTES)
    except zlib.error:
        return False
    return True


class _ZlibStream(io.RawIOBase):
    """Decompresses the stream at a file's position, and leaves the file just after its end."""

    def __init__(self, file: IO[bytes]):
        self._file = file
        self._decompressor = zlib.decompressobj()

    @property
    def is_complete(self) -> bool:
        return self._decompressor.eof

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Buffer) -> int:
        target, decompressor = memoryview(buffer), self._decompressor
        while not decompressor.eof:
            compressed = decompressor.unconsumed_tail or self._file.read(_READ_BYTES)
            content = decompressor.decompress(compressed, len(target))
            if decompressor.unused_data:
                self._file.seek(-len(decompressor.unused_data), os.SEEK_CUR)
            if content or not compressed:
                target[: len(content)] = content
                return len(content)
        return 0
