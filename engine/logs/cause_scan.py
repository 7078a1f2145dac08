"""Searches a failed attempt's log for the block that explains the failure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from typing import Final

from engine.logs.frames import Frame, Stream
from engine.logs.reader import Block, Line, LogReader
from engine.model.runs.cause_block import CONTEXT_LINES, CauseBlock, find_cause_block
from engine.model.runs.error_lines import EXAMINED_CHARS_MAX, KEYWORDS, CandidateLine, signature
from engine.model.runs.exception_cause import cause_of_stack
from engine.model.runs.log_text import plain_line
from engine.model.runs.stack import Stack

SCANNED_BYTES_MAX: Final = 64 << 20
"""Of a longer log, this much of the end is searched, and as much again that has standard error."""
LAST_LINES: Final = 500
"""The lines at the end that are examined even without a keyword."""
LAST_STDERR_LINES: Final = 20
DISTINCT_LINES_MAX: Final = 10_000
_KEYWORDS: Final = [keyword.encode() for keyword in KEYWORDS]
_DIGITS: Final = b"123456789"  # not 0, so that "0 errors" differs from "3 errors"


def find_cause(log: LogReader, stack: Stack | None = None) -> CauseBlock | None:
    """Return the block that explains a failure, if any. `stack` is its recorded exception."""
    lines = _candidates(log)
    return (stack and cause_of_stack(stack, lines)) or _whole_block(log, lines, ())


def find_new_cause(
    log: LogReader, successes: Iterable[LogReader], found: CauseBlock
) -> CauseBlock | None:
    """Look for another block if all of the job's recent successes had the one that was found.

    A line that has become twice as frequent counts as new, as when every retry has failed.
    """
    main_line = _as_candidates(map(_visible, islice(log.lines(found.number), 1)))
    usual = usual_lines(successes, [signature(line.text) for line in main_line])
    if not usual:
        return found
    lines = _candidates(log)
    keys = {line.number: signature(line.text) for line in lines}
    counts = Counter(keys.values())
    known = {number for number, key in keys.items() if counts[key] < 2 * usual.get(key, 0)}
    return _whole_block(log, lines, known) if found.number in known else found


def usual_lines(successes: Iterable[LogReader], wanted: Collection[str]) -> dict[str, int]:
    """Return the signatures of the lines that every log has, with the most that one has of each.

    The result is empty, and no more logs are read, once it would have none of the `wanted` ones.
    """
    usual: dict[str, int] | None = None
    for success in successes:
        counts = Counter(signature(line.text) for line in _candidates(success))
        known = counts if usual is None else usual
        usual = {key: max(counts[key], known[key]) for key in known.keys() & counts.keys()}
        if usual.keys().isdisjoint(wanted):
            return {}
    return usual or {}


def _whole_block(
    log: LogReader, lines: Sequence[CandidateLine], usual: Collection[int]
) -> CauseBlock | None:
    """Choose a block. Before the end of a log, the lines around it must be read first."""
    found = find_cause_block(lines, usual)
    if found is None or max(1, found.number - CONTEXT_LINES) >= log.line_count - LAST_LINES:
        return found
    around = islice(log.lines(max(1, found.number - CONTEXT_LINES)), 2 * CONTEXT_LINES + 1)
    context = {*_as_candidates(map(_visible, around))}.difference(lines)
    # These lines can complete the block, but were not compared with those of the successes.
    return find_cause_block(
        sorted((*lines, *context)), {*usual, *(line.number for line in context)}
    )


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
    last_lines = map(
        _visible, (*_last_stderr_lines(log), *log.lines(max(1, log.line_count - LAST_LINES)))
    )
    lines = {line.number: line for line in (*distinct.values(), *last_lines)}
    return _as_candidates(line for _, line in sorted(lines.items()))


def _as_candidates(lines: Iterable[Line]) -> list[CandidateLine]:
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


def _visible(line: Line) -> Line:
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
