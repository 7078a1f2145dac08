"""Saved queries as releases up to 0.1.2 stored them, and the column names of results."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from engine.core.ids import Instant
from engine.model.parameter import Parameter

NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,79}")


@dataclass(frozen=True, slots=True, kw_only=True)
class Chart:
    """The chart for a query's result, with columns by name; an empty `kind` is unspecified."""

    kind: str = ""
    x: str = ""
    y: str = ""
    color: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedQuery:
    """A stored SQL query. `version` counts edits from 1, and is 0 for a built-in query."""

    name: str
    sql: str
    title: str = ""
    description: str = ""
    namespace: str = "default"
    parameters: tuple[Parameter, ...] = ()
    chart: Chart = Chart()
    owner: str = ""
    version: int = 0
    updated_at: Instant = 0
    updated_by: str = ""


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
