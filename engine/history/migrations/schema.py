"""Brings a history file to the current schema."""

from __future__ import annotations

from importlib.resources import files
from typing import Final

import duckdb

from engine.core.errors import Incompatible
from engine.history.migrations.passwords import hide_stored_passwords

CAUSES_MIGRATION: Final = 12
PASSWORDS_MIGRATION: Final = 14


def migrations() -> list[tuple[int, str]]:
    """Return the history's schema migrations as (number, SQL), in ascending order."""
    folder = files("engine.history.migrations")
    entries = [entry for entry in folder.iterdir() if entry.name.endswith(".sql")]
    return sorted((int(entry.name.split("_")[0]), entry.read_text("utf-8")) for entry in entries)


def migrate(connection: duckdb.DuckDBPyConnection) -> None:
    """Apply the missing migrations, or raise `Incompatible` if the schema is newer."""
    connection.execute("CREATE TABLE IF NOT EXISTS migrations (number INTEGER)")
    row = connection.execute("SELECT coalesce(max(number), 0) FROM migrations").fetchone()
    done = int(row[0]) if row else 0
    available = migrations()
    if done > available[-1][0]:
        raise Incompatible(
            f"the history has schema version {done}, but this build supports only "
            f"{available[-1][0]}"
        )
    for number, text in available:
        if number > done:
            connection.execute("BEGIN")
            connection.execute(text)
            if number == CAUSES_MIGRATION and done:
                from engine.history.migrations.causes import add_causes  # needed only once

                add_causes(connection)
            if number == PASSWORDS_MIGRATION and done:
                hide_stored_passwords(connection)
            connection.execute("INSERT INTO migrations VALUES (?)", [number])
            connection.execute("COMMIT")
