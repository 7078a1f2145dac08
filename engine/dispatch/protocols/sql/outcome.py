"""What a database answered, as people read it: the first rows, or an error and its SQLSTATE."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from engine.dispatch.protocols.sql.rows import count_output
from engine.dispatch.replies import Refusal, Reply

WIDTH_MAX: Final = 40
"""A column is made no wider for its longest values."""

FINAL: Final = ("0A", "21", "22", "23", "3F", "42")
"""Classes of SQLSTATE that say the same of the same statement: it is wrong, may not be run, or
meets what is there already."""
LOST: Final = ("08", "57P")
"""The server went, and nobody knows what it had done."""


def refusal(state: str | None, message: str) -> Refusal:
    """What an error of a server means; without a SQLSTATE the connection broke."""
    if not state:
        return Refusal(message, is_doubtful=True)
    return Refusal(
        f"{state}: {message}",
        Reply(detail={"sqlstate": state}),
        is_final=state.startswith(FINAL),
        is_doubtful=state.startswith(LOST),
    )


class Table:
    """Counts rows, and keeps the first of them within a bound of characters."""

    def __init__(self, kept_max: int):
        self._room = kept_max
        self._columns: Sequence[str] = ()
        self._rows: list[list[str]] = []
        self._count = 0

    def name(self, columns: Sequence[str]) -> None:
        """Say what its columns are called."""
        self._columns = columns

    @property
    def has_room(self) -> bool:
        """Whether another row would be seen."""
        return self._room > 0

    def add(self, row: Sequence[str | None]) -> None:
        """Take another row."""
        self._count += 1
        if self.has_room:
            cells = ["NULL" if cell is None else cell[: self._room] for cell in row]
            self._room -= sum(map(len, cells)) + 1
            self._rows.append(cells)

    def pass_over(self) -> None:
        """Count another row that nobody would see."""
        self._count += 1

    def reply(self, *, is_cut: bool = False) -> Reply:
        """The rows in columns, below their number; `is_cut` where there may be more."""
        lines = [list(self._columns), *self._rows]
        widths = [min(WIDTH_MAX, max(map(len, column))) for column in zip(*lines, strict=True)]
        rule = "-+-".join("-" * width for width in widths)
        first, *others = (
            " | ".join(
                cell.ljust(width) for cell, width in zip(cells, widths, strict=True)
            ).rstrip()
            for cells in lines
        )
        return Reply(
            "\n".join([("the first " if is_cut else "") + rows(self._count), first, rule, *others]),
            detail={"rows": self._count},
        )


def rows(count: int) -> str:
    """A number of rows in words."""
    return "1 row" if count == 1 else f"{count:,} rows"


def changed(count: int) -> Reply:
    """The answer to a statement that gives back no rows."""
    return Reply(rows(count), detail={"rows": count}, output=count_output(count))
