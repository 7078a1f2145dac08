"""Reads any part of a log, by byte offset or by line number, in constant memory."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from io import BytesIO
from itertools import accumulate, islice
from typing import BinaryIO, Final, NamedTuple, Self

from engine.core.ids import Instant
from engine.logs.frames import (
    END,
    DamagedFrame,
    Frame,
    Mark,
    Stream,
    encode_text,
    find_frames,
    read_marks,
    read_text,
)

BLOCK_BYTES: Final = 1 << 20
"""A longer line is read in parts."""
_DAMAGED: Final = b"[this part of the log is damaged]"


class Line(NamedTuple):
    """A line without its newline. `number` counts from 1, and `offset` is that of its start."""

    number: int
    offset: int
    at_us: Instant
    stream: Stream
    text: bytes


class Block(NamedTuple):
    """Whole lines of a log, or one part of a very long line. Its marks have offsets in the log."""

    first_number: int
    offset: int
    text: bytes
    marks: list[Mark]

    def split(self) -> list[bytes]:
        """Return the block's lines without their newlines."""
        return self.text.removesuffix(b"\n").split(b"\n")

    def lines(self, indexes: Iterable[int] | None = None) -> Iterator[Line]:
        """Yield all lines, or those at some indexes of `split`."""
        texts, ends = self.split(), [mark.end for mark in self.marks]
        lengths_before = [0, *accumulate(map(len, texts))]
        for index in range(len(texts)) if indexes is None else indexes:
            offset = self.offset + lengths_before[index] + index
            _, at_us, stream = self.marks[min(bisect_right(ends, offset), len(ends) - 1)]
            yield Line(self.first_number + index, offset, at_us, stream, texts[index])


class LogReader:
    """A log as it was when it was opened. Closing the reader closes its file.

    Attributes:
        size: the bytes of text.
        file_size: the bytes of its file, or 0 if it has none.
        modified_us: when that file last changed.
        is_finished: whether its writer has closed it, and this copy has all of it.
    """

    def __init__(self, file: BinaryIO, file_size: int = 0, modified_us: Instant = 0):
        self._file = file
        self.file_size = file_size
        self.modified_us = modified_us
        self.frames = [*find_frames(file)]
        last = self.frames[-1] if self.frames else Frame(0, 0, 0, 0, 0, 0, 0)
        self.size = last.offset + last.size
        file.seek(last.end_position if self.frames else 0)
        self.is_finished = file.read(len(END)) == END

    @classmethod
    def of_text(cls, text: str, at_us: Instant) -> LogReader:
        """Return a finished log with a text, such as a stored response."""
        return cls(BytesIO(encode_text(text.encode(errors="replace"), at_us, Stream.STDOUT) + END))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()

    @property
    def started_us(self) -> Instant:
        """The time of the first output. It differs if the log was written anew. 0 if empty."""
        return self.marks(self.frames[0])[0].at_us if self.frames else 0

    @property
    def line_count(self) -> int:
        """The number of lines, including a last one without a newline."""
        if not self.frames:
            return 0
        last = self.frames[-1]
        return last.newlines_before + last.newlines + (not self.text(last).endswith(b"\n"))

    def text(self, frame: Frame) -> bytes:
        """Return a frame's text. A damaged one says so, and keeps its size and its lines."""
        try:
            return read_text(self._file, frame)
        except DamagedFrame:
            length = frame.size - frame.newlines
            return _DAMAGED.ljust(length)[:length] + b"\n" * frame.newlines

    def marks(self, frame: Frame) -> list[Mark]:
        """Return a frame's marks, with offsets in the frame."""
        try:
            return read_marks(self._file, frame)
        except DamagedFrame:
            return [Mark(frame.size, 0, Stream.NOTICE)]

    def read(self, offset: int, size_max: int) -> Iterator[bytes]:
        """Yield up to `size_max` bytes of text from an offset on."""
        end = offset + size_max
        first = bisect_right(self.frames, offset, key=lambda frame: frame.offset + frame.size)
        for frame in islice(self.frames, first, None):
            if frame.offset >= end:
                return
            yield self.text(frame)[max(0, offset - frame.offset) : end - frame.offset]

    def lines(self, start: int) -> Iterator[Line]:
        """Yield the lines from number `start` on. A very long one has only its first part."""
        for block in self.blocks(start, skips_long_lines=True):
            for line in block.lines():
                if line.number >= start:
                    start = line.number + 1
                    yield line

    def blocks(self, start: int = 1, *, skips_long_lines: bool = False) -> Iterator[Block]:
        """Yield the log in blocks, of which the first may begin before the line `start`."""
        first = bisect_left(
            self.frames, start - 1, key=lambda frame: frame.newlines_before + frame.newlines
        )
        return self.blocks_of(islice(self.frames, first, None), skips_long_lines=skips_long_lines)

    def blocks_of(
        self, frames: Iterable[Frame], *, skips_long_lines: bool = False
    ) -> Iterator[Block]:
        """Yield some of the log's frames in blocks. The frames must be in order."""
        number = offset = long_line = 0
        parts: list[bytes] = []
        marks: list[Mark] = []
        for frame in frames:
            is_in_long_line = long_line == frame.newlines_before + 1 and not frame.newlines
            if skips_long_lines and is_in_long_line:
                continue
            if parts and marks[-1].end != frame.offset:  # frames were left out
                yield Block(number, offset, b"".join(parts), marks)
                parts, marks = [], []
            if not parts:
                number, offset = frame.newlines_before + 1, frame.offset
            parts.append(self.text(frame))
            marks += (mark._replace(end=frame.offset + mark.end) for mark in self.marks(frame))
            if frame.offset + frame.size - offset < BLOCK_BYTES:
                continue
            text = b"".join(parts)
            length = text.rfind(b"\n") + 1
            if not length:
                length, long_line = len(text), number
            yield Block(number, offset, text[:length], marks)
            number, offset = frame.newlines_before + frame.newlines + 1, offset + length
            parts = [text[length:]] if length < len(text) else []
            marks = [mark for mark in marks if mark.end > offset]
        if parts:
            yield Block(number, offset, b"".join(parts), marks)
