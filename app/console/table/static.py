"""A table of a few given values, without links or actions."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any

from app.console.table.cells import Cell
from app.console.table.paging import Column
from app.console.table.view import table


def static_table(
    values: Mapping[str, Sequence[Cell]], *, key: str, noun: str, wrapped: Collection[str] = ()
) -> None:
    """Show columns of cells. Columns of whole numbers are aligned to the right.

    Args:
        values: the cells of each column, by its title.
        key: the Streamlit key of the table.
        noun: what a row is.
        wrapped: the titles of the columns whose text is shown in full, on several lines.
    """
    columns: list[Column[int]] = []
    for title, cells in values.items():
        types = {type(cell) for cell in cells if cell not in (None, "")}
        column: Column[int] = Column(
            title[:1].upper() + title[1:],
            cells.__getitem__,
            order=partial(_sort_key, cells) if types in ({int}, {str}) else None,
            style="wrapped" if title in wrapped else "number" if types == {int} else "",
        )
        columns.append(column)
    rows = range(max(map(len, values.values()), default=0))
    table(None, rows, columns, key=key, noun=noun, identify=lambda row: (str(row), str(row + 1)))


def value_table(values: Mapping[str, Cell], *, key: str, noun: str) -> None:
    """Show a value for each name, in full. `noun` is the title of the names' column."""
    columns = by_column([noun, "value"], [*values.items()])
    static_table(columns, key=key, noun=noun, wrapped=["value"])


def by_column(titles: Sequence[str], rows: Sequence[Sequence[Cell]]) -> dict[str, list[Cell]]:
    """Turn rows of cells into the columns that `static_table` takes.

    >>> by_column(["name", "runs"], [("a", 1), ("b", 2)])
    {'name': ['a', 'b'], 'runs': [1, 2]}
    """
    return {title: [row[index] for row in rows] for index, title in enumerate(titles)}


def _sort_key(cells: Sequence[Cell], row: int) -> Any:
    return None if cells[row] == "" else cells[row]
