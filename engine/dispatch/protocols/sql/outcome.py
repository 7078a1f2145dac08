"""Formats a database's response for users: the first rows, or an error and SQLSTATE."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from engine.core.english import counted
from engine.dispatch.protocols.sql.rows import count_output
from engine.dispatch.replies import Refusal, Reply

WIDTH_MAX: Final = 40
"""Maximum width to which a column of a result table is padded, in characters."""

PERMANENT_SQLSTATE_CLASSES: Final = ("0A", "21", "22", "23", "3F", "42")
"""SQLSTATE classes for which a retry would fail again.

The statement is invalid, is not permitted, or conflicts with existing data.
"""
CONNECTION_LOST_SQLSTATES: Final = ("08", "57P")
"""SQLSTATE prefixes for a lost server, where the statement may or may not have taken effect."""


def sql_refusal(state: str | None, message: str) -> Refusal:
    """Convert a database error to a `Refusal`. No SQLSTATE means a broken connection."""
    if not state:
        return Refusal(message, is_doubtful=True)
    return Refusal(
        f"{state}: {message}",
        Reply(detail={"sqlstate": state}),
        is_final=state.startswith(PERMANENT_SQLSTATE_CLASSES),
        is_doubtful=state.startswith(CONNECTION_LOST_SQLSTATES),
    )


class ResultTable:
    """Counts the rows of a SQL result and keeps the first ones, up to a character limit."""

    def __init__(self, kept_max: int):
        self._remaining_chars = kept_max
        self._columns: Sequence[str] = ()
        self._rows: list[list[str]] = []
        self._count = 0

    def name(self, columns: Sequence[str]) -> None:
        """Set the column names of the result table."""
        self._columns = columns

    @property
    def has_capacity(self) -> bool:
        """Whether another row would still be included in the result table."""
        return self._remaining_chars > 0

    def add(self, row: Sequence[str | None]) -> None:
        """Count a result row, and keep it if the character limit has not been reached."""
        self._count += 1
        if self.has_capacity:
            cells = ["NULL" if cell is None else cell[: self._remaining_chars] for cell in row]
            self._remaining_chars -= sum(map(len, cells)) + 1
            self._rows.append(cells)

    def pass_over(self) -> None:
        """Count a result row without keeping it."""
        self._count += 1

    def reply(self) -> Reply:
        """Format the row count and rows as a table."""
        lines = [list(self._columns), *self._rows]
        widths = [min(WIDTH_MAX, max(map(len, column))) for column in zip(*lines, strict=True)]
        rule = "-+-".join("-" * width for width in widths)
        first, *row_lines = (
            " | ".join(
                cell.ljust(width) for cell, width in zip(cells, widths, strict=True)
            ).rstrip()
            for cells in lines
        )
        text = "\n".join([format_row_count(self._count), first, rule, *row_lines])
        return Reply(text, detail={"rows": self._count}, rows=self._count)


class Notices:
    """Collects a server's notices and warnings. The last ones can fill half of a response."""

    def __init__(self, response_max: int):
        self._response_max = response_max
        self._text = ""

    def add(self, severity: str, message: str) -> None:
        """Add a notice, and drop the oldest text if there is too much."""
        self._text += f"\n{severity.upper()}: {message}"
        if (excess := len(self._text) - self._response_max // 2) > 0:
            self._text = "\n..." + self._text[excess:]

    def append_to(self, reply: Reply) -> Reply:
        """Return a reply with the notices after its text, which is shortened to make them fit."""
        text = str(reply.text)[: self._response_max - len(self._text)]
        return reply._replace(text=(text + self._text).removeprefix("\n"))


def format_row_count(count: int) -> str:
    """Format a row count, such as "1 row" or "1,200 rows"."""
    return counted(count, "row")


def row_count_reply(count: int) -> Reply:
    """Return the reply for a statement that changed `count` rows and returned none."""
    text = format_row_count(count)
    return Reply(text, detail={"rows": count}, output=count_output(count), rows=count)
