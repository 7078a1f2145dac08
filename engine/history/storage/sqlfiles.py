"""Loads this package's SQL queries by name, and quotes strings for use in SQL.

Each query has its own file, so it can be tested.
"""

from __future__ import annotations

from functools import cache
from importlib.resources import files

from engine.model.runs.outcome import OUTCOME_SQL, REASON_SQL


@cache
def sql(name: str) -> str:
    """Return the text of the query in `sql/<name>.sql`.

    A query can use `{outcome}` for the outcome of a run, `{reason}` for the `Reason` why it was
    skipped, and `{work}` to include `work.sql`.

    Raises:
        FileNotFoundError: there is no such query, which is a bug in Chronos.
    """
    text = files("engine.history").joinpath("sql", f"{name}.sql").read_text("utf-8")
    if "{work}" in text:
        text = text.replace("{work}", sql("work"))
    return text.replace("{outcome}", OUTCOME_SQL).replace("{reason}", REASON_SQL)


def migrations() -> list[tuple[int, str]]:
    """Return the history's schema migrations as (number, SQL), in ascending order."""
    folder = files("engine.history").joinpath("sql", "migrations")
    entries = [entry for entry in folder.iterdir() if entry.name.endswith(".sql")]
    return sorted((int(entry.name.split("_")[0]), entry.read_text("utf-8")) for entry in entries)


def quote_literal(text: str) -> str:
    """Return text as a SQL string literal."""
    return "'" + text.replace("'", "''") + "'"
