"""Runs the SQL of the product in one in-memory DuckDB that all seeds share."""

from __future__ import annotations

import re
from functools import cache
from typing import Any

import duckdb

from engine.history.storage.columns import arrow_table
from engine.history.storage.inserter import BatchInserter
from engine.history.storage.schema import STORED
from engine.history.storage.sqlfiles import migrations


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
            name = table.name  # deleted rows would stay in memory and slow down later seeds
            self.connection.execute(f"CREATE OR REPLACE TABLE {name} AS FROM {name} LIMIT 0")
            loaded.clear()
        if added := rows[len(loaded) :]:
            self._inserter.insert(table.name, arrow_table(table, added, marks_json=True))
            loaded += added


_database = cache(_Database)


def run_query(rows: dict[str, list[Any]], query: str, parameters: Any) -> Any:
    """Run a query on a history that has these rows, by table."""
    database, names = _database(), re.findall(r"(?:FROM|JOIN) (\w+)", query)
    for table in STORED:
        if table.name in names:
            database.load(table, rows[table.name])
    return database.connection.execute(query, parameters)
