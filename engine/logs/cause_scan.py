"""Searches a failed attempt's log for the line that explains the failure."""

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
    find_error_line,
    signature,
)
from engine.model.runs.log_text import plain_line

SCANNED_BYTES_MAX: Final = 64 << 20
"""Of a longer log, this much of the end is searched, and as much again that has standard error."""
LAST_LINES: Final = 500
"""The lines at the end that are examined even without a keyword."""
DISTINCT_LINES_MAX: Final = 10_000
_KEYWORDS: Final = [keyword.encode() for keyword in KEYWORDS]
_DIGITS: Final = b"123456789"  # not 0, so that "0 errors" differs from "3 errors"


def find_cause_line(log: LogReader) -> CandidateLine | None:
    """Return the line that explains a failure, or None if no line can."""
    return find_error_line(_candidates(log))


def find_new_cause_line(
    log: LogReader, successes: Iterable[LogReader], found: CandidateLine
) -> CandidateLine | None:
    """Look for another line if all of the job's recent successes had the one that was found."""
    usual: set[tuple[str, int]] | None = None
    for success in successes:
        signatures = {*map(signature, _candidates(success))}
        usual = signatures if usual is None else usual & signatures
        if signature(found) not in usual:
            return found
    if usual is None:
        return found
    return find_error_line([line for line in _candidates(log) if signature(line) not in usual])


def _candidates(log: LogReader) -> list[CandidateLine]:
    """Return the distinct lines that have a keyword, and the last lines."""
    distinct: dict[bytes, Line] = {}
    for block in _scanned_blocks(log):
        texts = block.split()
        latest = {
            texts[index][:EXAMINED_CHARS_MAX].translate(None, _DIGITS): index
            for index in _indexes_with_keywords(block.text)
        }
        for key, line in zip(latest, block.lines(latest.values()), strict=True):
            distinct[key] = _visible(line)
        for key in [*islice(distinct, max(0, len(distinct) - DISTINCT_LINES_MAX))]:
            del distinct[key]
    last_lines = map(_visible, log.lines(max(1, log.line_count - LAST_LINES)))
    lines = {line.number: line for line in (*distinct.values(), *last_lines)}
    return [
        CandidateLine(
            number, plain_line(line.text.decode(errors="replace")), line.stream is Stream.STDERR
        )
        for number, line in sorted(lines.items())
        if line.stream is not Stream.NOTICE
    ]


def _visible(line: Line) -> Line:
    text = line.text.rstrip(b"\r").rpartition(b"\r")[2]
    return line._replace(text=text[: 2 * EXAMINED_CHARS_MAX])


def _scanned_blocks(log: LogReader) -> Iterator[Block]:
    frames: list[Frame] = []
    size = 0
    for frame in reversed(log.frames):
        if size >= 2 * SCANNED_BYTES_MAX:
            break
        if size < SCANNED_BYTES_MAX or any(m.stream is Stream.STDERR for m in log.marks(frame)):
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
