"""Runs the SQL of the product in one in-memory DuckDB that all seeds share."""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import count
from typing import Any

import duckdb

from engine.history.migrations.schema import migrations
from engine.history.storage.columns import arrow_table
from engine.history.storage.inserter import BatchInserter
from engine.history.storage.schema import STORED

QUERIES_MAX = 500
"""The database is replaced after this many queries, because deleted rows slow it down."""
_queries = count()


class _Database:
    """An in-memory database with the history's schema."""

    def __init__(self) -> None:
        self.connection = duckdb.connect(config={"threads": "1"})
        for _, migration in migrations():
            self.connection.execute(migration)
        self.connection.execute("PRAGMA disable_optimizer")  # it costs more than it saves here
        self._inserter = BatchInserter(self.connection)
        self._loaded: dict[str, list[Any]] = {table.name: [] for table in STORED}

    def load(self, table: Any, rows: list[Any]) -> None:
        """Make a table hold exactly these rows."""
        loaded = self._loaded[table.name]
        if rows[: len(loaded)] != loaded:
            self.connection.execute(f"TRUNCATE {table.name}")
            loaded.clear()
        if added := rows[len(loaded) :]:
            self._inserter.insert(table.name, arrow_table(table, added, marks_json=True))
            loaded += added


@lru_cache(maxsize=1)
def _database(_generation: int) -> _Database:
    return _Database()


def run_query(rows: dict[str, list[Any]], query: str, parameters: Any) -> Any:
    """Run a query on a history that has these rows, by table."""
    database = _database(next(_queries) // QUERIES_MAX)
    names = re.findall(r"(?:FROM|JOIN) (\w+)", query)
    for table in STORED:
        if table.name in names:
            database.load(table, rows[table.name])
    # A partly fetched result would block the connection.
    return database.connection.execute(query, parameters).fetchall()
