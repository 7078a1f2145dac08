"""Compares a log with those of successful runs, to find the lines that are new."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from app.features.logs.lines import line_document
from app.features.logs.schemas import NewLine
from engine.logs.frames import Stream
from engine.logs.reader import Line, LogReader
from engine.model.runs.log_text import mask, plain_line

COMPARED_BYTES_MAX: Final = 64 << 20
"""Of a longer log, half of this is compared at its start, and half at its end."""
DISTINCT_LINES_MAX: Final = 20_000
SHOWN_MAX: Final = 50
SMALL_LOG_BYTES: Final = 256 << 10
LINE_BYTES_MAX: Final = 500
_HEX_DIGITS: Final = b"0123456789abcdef"


class LogComparison:
    """The masked lines of successful logs, with which another log is compared. It blocks.

    Attributes:
        is_partial: whether a part of any log was left out.
    """

    def __init__(self) -> None:
        self._usual: set[str] = set()
        self._masked: dict[bytes, str] = {}
        self.is_partial = False

    def learn(self, log: LogReader) -> None:
        """Add the lines of a successful run."""
        self._usual.update(masked for masked, _, _ in self._masked_lines(log))

    def new_lines(self, log: LogReader) -> tuple[list[NewLine], int]:
        """Return the first and last of a log's distinct new lines, and how many there are."""
        first: dict[str, Line] = {}
        counts = Counter[str]()
        for masked, line, count in self._masked_lines(log):
            if masked and masked not in self._usual and line.stream is not Stream.NOTICE:
                first.setdefault(masked, line)
                counts[masked] += count
        shown = [*first]
        del shown[SHOWN_MAX // 2 : -SHOWN_MAX // 2]
        lines: list[NewLine] = [
            {**line_document(first[key]), "count": counts[key]} for key in shown
        ]
        return lines, len(first)

    def _masked_lines(self, log: LogReader) -> Iterator[tuple[str, Line, int]]:
        """Yield each group of similar lines of a block: its masked text, first line and size.

        Masking is slow, so in a large log, lines that differ only in digits are masked once.
        """
        half = COMPARED_BYTES_MAX // 2
        frames = [frame for frame in log.frames if not half <= frame.offset < log.size - half]
        self.is_partial |= len(frames) < len(log.frames)
        ignored = _HEX_DIGITS if log.size > SMALL_LOG_BYTES else b""
        budget = len(self._masked) + DISTINCT_LINES_MAX
        for block in log.blocks_of(frames):
            keys = block._replace(text=block.text.translate(None, ignored)).split()
            counts = Counter(keys)
            first = dict(zip(reversed(keys), reversed(range(len(keys))), strict=True))
            for line in block.lines(sorted(first.values())):
                key = keys[line.number - block.first_number]
                cached = key[:LINE_BYTES_MAX] + (b"\n" if ignored else b"")
                if cached not in self._masked:
                    if len(self._masked) >= budget:
                        self.is_partial = True
                        continue
                    text = plain_line(line.text.decode(errors="replace"))
                    self._masked[cached] = mask(text[:LINE_BYTES_MAX])
                yield self._masked[cached], line, counts[key]
