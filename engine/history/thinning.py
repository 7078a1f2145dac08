"""Takes what has outlived its time out of a depot's days, by the rules of `retention.py`."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import duckdb
from msgspec import structs

from engine.core.clock import from_datetime
from engine.core.ids import Instant
from engine.history.elsewhere import Day, Piece
from engine.history.expiry import condition, expired_rows
from engine.history.moving import TABLES, write_rows
from engine.history.retention import DAY_US, Held, Retention, set_apart
from engine.history.schema import ATTEMPTS, Table

if TYPE_CHECKING:
    from engine.history.store import History

FOREVER_US: Final = 1 << 60


def judged(retention: Retention, held: Held, now_us: Instant, day: Day) -> str:
    """A digest of the holds, and of the rules under which a day has expired; empty if none.

    While it stays the same, nothing more of that day can be deleted.
    """
    _, values = retention.outlived(now_us)
    end = from_datetime(datetime.fromisoformat(day.day).replace(tzinfo=UTC)) + DAY_US
    rules = [
        values.get(f"of{name.removeprefix('bound')}")
        for name, bound in values.items()
        if name.startswith("bound") and bound is not None and end <= bound
    ]
    return sha256(repr((rules, sorted(held.entries))).encode()).hexdigest()[:16] if rules else ""


def thin(history: History, day: Day, held: Held, now_us: Instant, folder: Path) -> Day:
    """Write what stays of a day into a folder; what goes is in the archive first, if there is one.

    Raises:
        OSError: the archive cannot be written.
        NotReady: the depot cannot be read.
    """
    is_old, all_values = history.retention.outlived(now_us)
    # A day is not looked at again when a run ends, so only held open runs keep rows here.
    all_values |= replace(held, open_runs=frozenset()).values
    conditions = expired_rows(is_old, held.condition)
    pieces: list[Piece] = []
    for table in TABLES:
        gone, values = condition(f"({conditions[table]})", all_values)
        at_hand = history.elsewhere.at_hand([day], 0, FOREVER_US, table, patience_s=None)
        with at_hand as paths, history.cursor() as db:
            if paths:
                pieces += _thin(db, table, paths, day, gone, values, folder, history.retention)
    return structs.replace(
        day,
        pieces=tuple(pieces),
        edition=day.edition + 1,
        judged=judged(history.retention, held, now_us, day),
    )


def _thin(
    db: duckdb.DuckDBPyConnection,
    table: Table,
    paths: list[Path],
    day: Day,
    gone: str,
    values: dict[str, Any],
    folder: Path,
    retention: Retention,
) -> list[Piece]:
    db.execute(
        "CREATE OR REPLACE TEMP TABLE whole AS FROM read_parquet($paths)",
        {"paths": [str(path) for path in paths]},
    )
    if retention.archive is not None and table is ATTEMPTS:  # runs went there from the tables
        set_apart(db, folder, table, day.day, gone, values, retention.archive, "temp.whole")
    (count,) = db.execute(f"DELETE FROM temp.whole WHERE {gone}", values).fetchall()[0]  # noqa: S608  # our own text
    if not count:
        return day.of(table.name)
    return write_rows(db, folder, table, day.day, "temp.whole")
