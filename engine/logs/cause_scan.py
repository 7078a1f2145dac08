"""Scans a failed attempt's log for the lines that may explain the failure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from engine.logs.frames import Frame, Stream
from engine.logs.reader import Block, Line, LogReader
from engine.model.runs.error_lines import (
    EXAMINED_CHARS_MAX,
    KEYWORDS,
    CandidateLine,
)
from engine.model.runs.log_text import plain_line

SCANNED_BYTES_MAX: Final = 64 << 20
"""Of a longer log, this much of the end is searched, and as much again that has standard error."""
LAST_LINES: Final = 500
"""The lines at the end that are examined even without a keyword."""
LAST_STDERR_LINES: Final = 20
DISTINCT_LINES_MAX: Final = 10_000
_KEYWORDS: Final = [keyword.encode() for keyword in KEYWORDS]
_DIGITS: Final = b"123456789"  # not 0, so that "0 errors" differs from "3 errors"


def candidate_lines(log: LogReader) -> list[CandidateLine]:
    """Return the distinct lines that have a keyword, and the last lines."""
    distinct: dict[bytes, Line] = {}
    for block in _scanned_blocks(log):
        texts = block.split()
        latest = {
            texts[index][:EXAMINED_CHARS_MAX].translate(None, _DIGITS): index
            for index in _indexes_with_keywords(block.text)
        }
        for key, line in zip(latest, block.lines(latest.values()), strict=True):
            distinct[key] = visible(line)
        for key in [*islice(distinct, max(0, len(distinct) - DISTINCT_LINES_MAX))]:
            del distinct[key]
    last_lines = map(
        visible, (*_last_stderr_lines(log), *log.lines(max(1, log.line_count - LAST_LINES)))
    )
    lines = {line.number: line for line in (*distinct.values(), *last_lines)}
    return as_candidates(line for _, line in sorted(lines.items()))


def as_candidates(lines: Iterable[Line]) -> list[CandidateLine]:
    return [
        CandidateLine(
            line.number,
            plain_line(line.text.decode(errors="replace")),
            line.stream is Stream.STDERR,
        )
        for line in lines
        if line.stream is not Stream.NOTICE
    ]


def _last_stderr_lines(log: LogReader) -> list[Line]:
    """Return the end of standard error, which much later standard output may follow."""
    frames = (frame for frame in reversed(log.frames) if _has_stderr(log, frame))
    blocks = log.blocks_of([*islice(frames, 1)])
    lines = (line for block in blocks for line in block.lines(range(len(block.split()))))
    return [line for line in lines if line.stream is Stream.STDERR][-LAST_STDERR_LINES:]


def _has_stderr(log: LogReader, frame: Frame) -> bool:
    return any(mark.stream is Stream.STDERR for mark in log.marks(frame))


def visible(line: Line) -> Line:
    """Return the start of what a terminal would show of a line."""
    text = line.text.rstrip(b"\r").rpartition(b"\r")[2]
    return line._replace(text=text[: 2 * EXAMINED_CHARS_MAX])


def _scanned_blocks(log: LogReader) -> Iterator[Block]:
    frames: list[Frame] = []
    size = 0
    for frame in reversed(log.frames):
        if size >= 2 * SCANNED_BYTES_MAX:
            break
        if size < SCANNED_BYTES_MAX or _has_stderr(log, frame):
            frames.append(frame)
            size += frame.size
    return log.blocks_of(reversed(frames))


def _indexes_with_keywords(text: bytes) -> list[int]:
    """Return the indexes of the lines that contain a keyword, in order."""
    lowered = text.lower()
    line_ends: set[int] = set()
    for keyword in _KEYWORDS:
        position = lowered.find(keyword)
        while position >= 0:
            end = lowered.find(b"\n", position)
            line_ends.add(end if end >= 0 else len(lowered))
            position = lowered.find(keyword, end) if end >= 0 else -1
    indexes, index, counted = [], 0, 0
    for end in sorted(line_ends):
        index += lowered.count(b"\n", counted, end)
        counted = end
        indexes.append(index)
    return indexes
