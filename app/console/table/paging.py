"""Columns, and the pages of rows that a table requests."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal, NamedTuple

from app.console.table.cells import Cell


@dataclass(frozen=True)
class Column[R]:
    """A column of a table.

    Attributes:
        sort: the API's name for the order by this column, if the node sorts the rows.
        order: a row's sort key, if the table is given all rows. None sorts last.
        style: `number` aligns to the right, `prose` takes the spare width, and `wrapped` also
            continues on further lines where other columns cut their text short.
        is_minor: whether the column is left out on a narrow screen.
    """

    title: str
    cell: Callable[[R], Cell]
    _: KW_ONLY
    sort: str = ""
    order: Callable[[R], Any] | None = None
    style: Literal["", "number", "prose", "wrapped"] = ""
    is_minor: bool = False

    @property
    def sort_name(self) -> str:
        """The name of the order by this column, or "" if it cannot be sorted."""
        return self.sort or (self.title.lower() if self.order else "")


class PageRequest(NamedTuple):
    """A request for rows. A minus sign in `sort` means descending.

    `is_shown` is false if the rows are only needed for a selection, and so need no details.
    """

    sort: str
    cursor: str | None
    limit: int
    is_shown: bool = True

    @property
    def query(self) -> dict[str, Any]:
        """The parameters of a list in the API."""
        return {"cursor": self.cursor, "limit": self.limit} | (
            {"sort": self.sort} if self.sort else {}
        )


@dataclass(frozen=True)
class Rows[R]:
    """One page of rows, and the number of rows on all pages."""

    rows: Sequence[R]
    total: int
    next_cursor: str | None


def page_of_list[R](rows: Sequence[R], columns: Sequence[Column[R]], page: PageRequest) -> Rows[R]:
    """Sort a complete list by the values behind its cells, and return one page of it."""
    sort = page.sort
    orders = {column.sort_name: column.order for column in columns}
    if order := orders.get(sort.removeprefix("-")):
        known = [row for row in rows if order(row) is not None]
        known.sort(key=order, reverse=sort.startswith("-"))
        rows = known + [row for row in rows if order(row) is None]
    start = int(page.cursor or 0)
    end = start + page.limit
    return Rows(rows[start:end], len(rows), str(end) if end < len(rows) else None)
