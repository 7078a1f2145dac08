"""The column names of a query's result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence


def distinct_names(names: Sequence[str]) -> list[str]:
    """Number the repeated column names of a result, as DuckDB does in a subquery.

    >>> distinct_names(["id", "id", "id_1", "id"])
    ['id', 'id_2', 'id_1', 'id_3']
    """
    reserved, counts, distinct = set(names), Counter[str](), []
    for name in names:
        while counts[name] and f"{name}_{counts[name]}" in reserved:
            counts[name] += 1
        distinct.append(f"{name}_{counts[name]}" if counts[name] else name)
        counts[name] += 1
    return distinct


def distinct_columns(columns: Sequence[dict[str, str]]) -> list[dict[str, str]]:
    """Return a result's columns with `distinct_names`."""
    names = distinct_names([column["name"] for column in columns])
    return [column | {"name": name} for column, name in zip(columns, names, strict=True)]
