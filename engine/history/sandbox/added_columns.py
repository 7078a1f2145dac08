"""Keeps the columns that were later added to existing tables from changing a query's meaning.

SQL prefers a column to an alias of the same name, so a new column silently changes earlier queries.
Later releases therefore put new columns in new views, and this list never grows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any, Final

import duckdb

from engine.history.sandbox.validation import ValidatedQuery
from engine.history.storage.views import PUBLISHED

_OF_ALL_RUNS: Final = ("cause_line", "cpu_ms", "peak_memory_bytes", "warnings")
ADDED_COLUMNS: Final = {
    "executions": frozenset(_OF_ALL_RUNS)
    | {"failure_cause", "run_outcome", "reason_code", "work_key", "decides_work", "fire_times"},
    "runs": frozenset({"cause", *_OF_ALL_RUNS}),
    "step_runs": frozenset({"cause", *_OF_ALL_RUNS}),
    "findings": frozenset({"metric"}),
    "anomalies": frozenset({"metric", "harm"}),
}
NARROW_SCHEMA: Final = "narrow"
"""The schema of the views without some columns. It precedes the whole tables in the search path."""


def contested_names(query: ValidatedQuery) -> list[str]:
    """Return the added columns of a query's tables whose names it may use for something else."""
    added = {name for table in query.tables for name in ADDED_COLUMNS.get(table, ())}
    names = set(query.unqualified_names)
    if query.has_natural_join:
        counts = Counter(c.name for table in query.tables for c in PUBLISHED[table].columns)
        names |= {name for name, count in counts.items() if count > 1}
    return sorted(added & names)


def prefer_other_meanings(
    cursor: duckdb.DuckDBPyConnection,
    query: ValidatedQuery,
    names: Collection[str],
    values: Mapping[str, Any],
) -> None:
    """Hide those of some added columns without which a query is valid, given its parameters."""
    ((schema,),) = cursor.execute("SELECT current_schema()").fetchall()
    cursor.execute(f"CREATE SCHEMA {NARROW_SCHEMA}; SET search_path = '{NARROW_SCHEMA},{schema}'")

    def hide(hidden: Collection[str]) -> None:
        for table in query.tables & ADDED_COLUMNS.keys():
            excluded = ", ".join(ADDED_COLUMNS[table].intersection(hidden))
            columns = f"* EXCLUDE ({excluded})" if excluded else "*"
            rows = f"SELECT {columns} FROM {schema}.{table}"  # noqa: S608  # trusted SQL
            cursor.execute(f"CREATE OR REPLACE VIEW {NARROW_SCHEMA}.{table} AS {rows}")

    def is_valid_without(hidden: Collection[str]) -> bool:
        hide(hidden)
        try:
            cursor.execute(f"EXPLAIN\n{query.sql}" if query.has_plan else query.sql, values)
        except duckdb.Error:  # any other error is reported when the query runs
            return False
        return True

    if is_valid_without(names):
        return
    hidden: list[str] = []
    for name in names if len(names) > 1 else ():  # the query also reads an added column
        if is_valid_without([*hidden, name]):
            hidden.append(name)
    hide(hidden)
