"""The format of a log file, which `zstd -dc` can read.

Each frame is a header in a skippable zstd frame, followed by a zstd frame with up to
`FRAME_BYTES_MAX` of text. The header has the sizes and the number of lines, so that a reader finds
any line without decompressing the rest. It also has the time and the stream of each part of the
text. A finished log ends with `END`.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Sequence
from compression import zstd
from enum import IntEnum
from typing import BinaryIO, Final, NamedTuple

from engine.core.ids import Instant

FRAME_BYTES_MAX: Final = 4 << 20
END: Final = struct.pack("<II8s", 0x184D2A51, 8, b"finished")
_MAGIC: Final = 0x184D2A50
_HEADER: Final = struct.Struct("<5I")
"""The magic number, the size of the header's rest, the text's size, newlines and packed size."""
_COUNTS_BYTES: Final = 12
_MARK: Final = struct.Struct("<IqB")
_OPTIONS: Final[dict[int, int]] = {
    zstd.CompressionParameter.compression_level: 1,
    zstd.CompressionParameter.checksum_flag: 1,
}


class Stream(IntEnum):
    """The source of a part of a log. A notice is from Chronos."""

    STDOUT = 1
    STDERR = 2
    NOTICE = 3


class Mark(NamedTuple):
    """The time and the stream of the text up to the offset `end`."""

    end: int
    at_us: Instant
    stream: Stream


class Frame(NamedTuple):
    """The location of a frame. `position` refers to the file, and `offset` to the log's text."""

    position: int
    marks_bytes: int
    packed_bytes: int
    offset: int
    size: int
    newlines_before: int
    newlines: int

    @property
    def end_position(self) -> int:
        return self.position + _HEADER.size + self.marks_bytes + self.packed_bytes


class DamagedFrame(Exception):
    """A frame does not match its checksum or its header."""


def encode_frame(text: bytes, marks: Sequence[Mark]) -> bytes:
    """Compress text. The last of its marks must be at its end."""
    packed = zstd.compress(text, options=_OPTIONS)
    rest = _COUNTS_BYTES + len(marks) * _MARK.size
    header = _HEADER.pack(_MAGIC, rest, len(text), text.count(b"\n"), len(packed))
    return b"".join((header, *(_MARK.pack(*mark) for mark in marks), packed))


def encode_text(text: bytes, at_us: Instant, stream: Stream) -> bytes:
    """Compress text of any length that was written at one time."""
    parts = (
        text[start : start + FRAME_BYTES_MAX] for start in range(0, len(text), FRAME_BYTES_MAX)
    )
    return b"".join(encode_frame(part, [Mark(len(part), at_us, stream)]) for part in parts)


def find_frames(file: BinaryIO) -> Iterator[Frame]:
    """Yield a file's frames, up to the first one that is cut short or is not a frame."""
    file_size = file.seek(0, 2)
    position = offset = newlines_before = 0
    while position + _HEADER.size <= file_size:
        file.seek(position)
        magic, rest, size, newlines, packed_bytes = _HEADER.unpack(file.read(_HEADER.size))
        marks_bytes = rest - _COUNTS_BYTES
        frame = Frame(position, marks_bytes, packed_bytes, offset, size, newlines_before, newlines)
        is_valid = (
            magic == _MAGIC
            and newlines <= size <= FRAME_BYTES_MAX
            and packed_bytes <= 2 * FRAME_BYTES_MAX
            and 0 < marks_bytes <= size * _MARK.size
        )
        if not is_valid or frame.end_position > file_size:
            return
        yield frame
        position, offset = frame.end_position, offset + size
        newlines_before += newlines


def read_marks(file: BinaryIO, frame: Frame) -> list[Mark]:
    """Return the marks of a frame, or raise `DamagedFrame`."""
    file.seek(frame.position + _HEADER.size)
    try:
        fields = _MARK.iter_unpack(file.read(frame.marks_bytes))
        marks = [Mark(end, at_us, Stream(stream)) for end, at_us, stream in fields]
    except (struct.error, ValueError) as error:
        raise DamagedFrame from error
    if marks[-1].end != frame.size or not all(0 <= mark.at_us < 1 << 57 for mark in marks):
        raise DamagedFrame
    return marks


def read_text(file: BinaryIO, frame: Frame) -> bytes:
    """Return the text of a frame, or raise `DamagedFrame`."""
    file.seek(frame.end_position - frame.packed_bytes)
    decompressor = zstd.ZstdDecompressor()
    try:
        text = decompressor.decompress(file.read(frame.packed_bytes), frame.size + 1)
    except zstd.ZstdError as error:
        raise DamagedFrame from error
    if len(text) != frame.size or not decompressor.eof:
        raise DamagedFrame
    return text
