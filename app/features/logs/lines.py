"""Selects the lines of a log, by position or by a pattern."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from typing import Any, Final, cast

from app.api.problems import invalid
from app.features.logs.schemas import LogLine
from engine.core.clock import rfc3339
from engine.logs.reader import Block, Line, LogReader

LINE_BYTES_MAX: Final = 10_000
PAGE_BYTES_MAX: Final = 2 << 20
_ANSI: Final = re.compile(rb"\x1b\[[0-?]*[ -/]*[@-~]")


class Pattern:
    """A user's regular expression. It runs in RE2, so its time is linear in the text.

    Raises:
        InvalidDocument: it is not a valid expression.
    """

    def __init__(self, expression: str):
        import pyarrow as pa  # large, and needed only for a search

        self.expression = expression
        try:
            self._indexes_in([b""])
        except pa.ArrowInvalid as error:
            hint = "write a regular expression for RE2, with \\ before a literal ( [ * or ?"
            raise invalid("pattern", str(error).removeprefix("Invalid "), hint) from None

    def matches(self, block: Block) -> list[int]:
        """Return the indexes of a block's lines that match, ignoring their colours."""
        return self._indexes_in(block._replace(text=_ANSI.sub(b"", block.text)).split())

    def _indexes_in(self, lines: list[bytes]) -> list[int]:
        import pyarrow as pa
        import pyarrow.compute as pc

        from engine.history.storage.columns import arrow_array

        texts = b"\n".join(lines).decode(errors="replace").replace("\r\n", "\n").split("\n")
        array = arrow_array(texts, "VARCHAR", pa.string())
        found: Any = pc.indices_nonzero(pc.match_substring_regex(array, self.expression))
        return cast("list[int]", found.to_pylist())


def select_lines(
    log: LogReader, start: int, limit: int, pattern: Pattern | None, seconds: float
) -> tuple[list[LogLine], int | None]:
    """Return up to `limit` lines from line `start` on, and where to continue, unless at the end.

    A search pauses after `seconds`, even if it has found nothing.
    """
    lines: list[LogLine] = []
    size, until = 0, time.monotonic() + seconds
    for line in _matching(log, start, pattern) if pattern else log.lines(start):
        if isinstance(line, int):
            if time.monotonic() > until and line > start:
                return lines, line
        elif len(lines) >= limit or size >= PAGE_BYTES_MAX:
            return lines, line.number
        else:
            lines.append(line_document(line))
            size += len(lines[-1]["text"])
    return lines, None


def _matching(log: LogReader, start: int, pattern: Pattern) -> Iterator[Line | int]:
    """Yield the lines that match, and before each block the number of the next unsearched line."""
    for block in log.blocks(start):
        yield max(start, block.first_number)
        indexes = pattern.matches(block)
        for line in block.lines(indexes) if indexes else ():
            if line.number >= start:
                start = line.number + 1  # the parts of a long line have one number
                yield line


def line_document(line: Line) -> LogLine:
    """Return a line for display. Of a progress bar, that is the text after the last return."""
    text = line.text.rstrip(b"\r").rpartition(b"\r")[2]
    return {
        "number": line.number,
        "offset": line.offset,
        "at": rfc3339(line.at_us),
        "stream": cast("Any", line.stream.name.lower()),
        "text": text[:LINE_BYTES_MAX].decode(errors="replace"),
        "is_truncated": len(text) > LINE_BYTES_MAX,
    }
