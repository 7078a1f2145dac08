"""Moves the attempts of whole days from this node's tables to files in cold storage.

One node writes the files. Each node deletes its own rows once cold storage has all of them, in the
same transaction that marks the day as moved. A crash before the commit leaves the rows in place. A
crash after it leaves exported files, which are removed at the next start.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Final

import duckdb
from msgspec import structs

from engine.core.clock import FOREVER_US
from engine.core.files import sha256_of
from engine.core.ids import Instant
from engine.history.export.files import mark_for_rewrite
from engine.history.export.segments import segment_path
from engine.history.readable import Readable
from engine.history.retention.cold_cache import Day, Piece
from engine.history.retention.expiry import bind_condition, held_runs
from engine.history.retention.policy import NOTHING_HELD, LegalHoldScope, archive_expired_rows
from engine.history.retention.window import LOCAL_SINCE_MARKER
from engine.history.storage.memory_limits import parquet_options, rows_that_fit
from engine.history.storage.run_rows import imported_by
from engine.history.storage.schema import ATTEMPTS, EXECUTIONS, Table
from engine.model.parameter import quote_literal

if TYPE_CHECKING:
    from engine.history.store import History

MOVED_DAY_PREFIX: Final = "moved "
"""Prefix of the marker in the `derived` table for a day whose attempts are in cold storage."""
ARCHIVED_DAY_PREFIX: Final = "archived "
"""Prefix of the marker for a day whose attempts this node has written to its `archive`."""
TABLES: Final = (EXECUTIONS, ATTEMPTS)
"""The tables written to cold storage. Runs also stay on the nodes, unless a window is set."""
ROWS_MAX: Final = 200_000
"""Approximate maximum rows per cold storage file. Showing a run reads one whole file."""
OF_DAY: Final = "recorded_at >= $day::TIMESTAMP AND recorded_at < $day::TIMESTAMP + INTERVAL 1 DAY"
_DAY_SUMMARY: Final = f"""
SELECT count(*), coalesce(bit_xor(hash(raft_index, raft_pos, execution_id)), 0)::VARCHAR,
    coalesce(max(raft_index), 0)
FROM attempts WHERE {OF_DAY}
"""  # noqa: S608  # trusted SQL
_DUE: Final = f"""
SELECT DISTINCT recorded_at::DATE::VARCHAR AS day
FROM (SELECT recorded_at FROM attempts UNION ALL SELECT recorded_at FROM executions)
WHERE recorded_at < make_timestamp($until) \
AND '{MOVED_DAY_PREFIX}' || day NOT IN (SELECT name FROM derived)
ORDER BY day
"""  # noqa: S608  # trusted SQL


def days_to_archive(db: duckdb.DuckDBPyConnection, until: Instant) -> list[str]:
    """Return the days before `until` whose attempts are still on this node, oldest first."""
    return [day for (day,) in db.execute(_DUE, {"until": until}).fetchall()]


def marked_days(db: duckdb.DuckDBPyConnection, prefix: str = MOVED_DAY_PREFIX) -> set[str]:
    """Return the days that have a marker; by default, those whose attempts have moved."""
    rows = db.execute("SELECT name FROM derived WHERE starts_with(name, ?)", [prefix]).fetchall()
    return {name.removeprefix(prefix) for (name,) in rows}


def write_day(db: duckdb.DuckDBPyConnection, folder: Path, day: str, depot: str) -> Day:
    """Write a day's runs and attempts to a folder in the cold storage layout."""
    count, digest, upto = _day_summary(db, day)
    per_table = (write_rows(db, folder, table, day, table.name) for table in TABLES)
    pieces = tuple(chain.from_iterable(per_table))
    return Day(day=day, depot=depot, attempts=count, digest=digest, upto=upto, pieces=pieces)


def delete_archived_day(history: History, day: Day) -> bool:
    """Delete a day's local attempts. Return False instead if cold storage lacks some.

    Raises:
        NotReady: the local rows differ from the manifest, and the cold storage cannot be read.
    """
    with history.cursor() as db:
        count, digest, _ = _day_summary(db, day.day)
    if (
        count
        and (count, digest) != (day.attempts, day.digest)
        and _has_unarchived_attempts(history, day)
    ):
        return False
    archive = history.retention.archive if count else None
    if archive:  # the leader may delete them from cold storage at any time after this
        with history.cursor() as db:
            archive_expired_rows(db, history.export_dir, ATTEMPTS, day.day, "true", {}, archive)
    with history.exclusive_transaction() as db:
        if archive:
            db.execute("INSERT INTO derived VALUES (?, 0)", [ARCHIVED_DAY_PREFIX + day.day])
        # trusted SQL
        db.execute(f"DELETE FROM attempts WHERE {OF_DAY}", {"day": day.day})  # noqa: S608
        db.execute("INSERT INTO derived VALUES (?, ?)", [MOVED_DAY_PREFIX + day.day, day.upto])
        mark_for_rewrite(db, ATTEMPTS.name, day.day)
    return True


def archive_moved_day(history: History, day: Day, archive: Path) -> None:
    """Write the rows of a day to the archive that left this node before it had an archive."""
    for table, has_left in (
        (EXECUTIONS, "id NOT IN (SELECT id FROM executions)"),
        (ATTEMPTS, "true"),
    ):
        at_hand = history.cold_storage.local_copies([day], 0, FOREVER_US, table, patience_s=None)
        with at_hand as paths, history.cursor() as db:
            if paths:
                load_cold_rows(db, table, paths)
                archive_expired_rows(
                    db, history.export_dir, table, day.day, has_left, {}, archive, "temp.cold"
                )
    with history.cursor() as db:
        db.execute("INSERT INTO derived VALUES (?, 0)", [ARCHIVED_DAY_PREFIX + day.day])


def rewrite_day(
    history: Readable,
    day: Day,
    folder: Path,
    change: Callable[[duckdb.DuckDBPyConnection, Table], bool],
) -> Day:
    """Write the next edition of a day in cold storage to `folder`, and return its manifest.

    `change` edits a table's rows in `temp.cold`, and returns whether it changed any. If not, the
    table keeps its files.
    """
    pieces: list[Piece] = []
    for table in TABLES:
        copies = history.cold_storage.local_copies([day], 0, FOREVER_US, table, patience_s=None)
        with copies as paths, history.cursor() as db:
            if not paths:
                continue
            load_cold_rows(db, table, paths)
            if change(db, table):
                pieces += write_rows(db, folder, table, day.day, "temp.cold")
            else:
                pieces += day.pieces_for(table.name)
    return structs.replace(day, pieces=tuple(pieces), edition=day.edition + 1)


def load_cold_rows(db: duckdb.DuckDBPyConnection, table: Table, paths: Iterable[Path]) -> None:
    """Read files from cold storage into `temp.cold`. Older files may lack some of its columns."""
    db.execute(f"CREATE TEMP TABLE cold AS FROM {table.name} LIMIT 0")
    db.execute(
        "INSERT INTO cold BY NAME FROM read_parquet(?, hive_partitioning = false)",
        [[*map(str, paths)]],
    )


def delete_local_runs(history: History, day: Day, results: LegalHoldScope = NOTHING_HELD) -> None:
    """Delete this node's runs of a day that are verified to be in cold storage.

    Runs on legal hold stay, and the current `results`. So do workflow runs, through which a hold
    finds their steps, and imported runs, which are the only record of their jobs' names.

    Raises:
        NotReady: the cold storage cannot be read, or legal holds cannot be evaluated.
    """
    held = history.held() | results
    may_go = f"""
        {OF_DAY} AND id NOT IN (SELECT run_id FROM workflow_steps)
        AND id NOT IN ({held_runs(held.condition)})
        AND NOT starts_with(node_id, '{imported_by("")}')
    """  # noqa: S608  # trusted SQL
    any_run = f"SELECT 1 FROM executions WHERE {may_go} LIMIT 1"  # noqa: S608  # trusted SQL
    in_files = "(raft_index, id) IN (SELECT (raft_index, id) FROM read_parquet($paths))"
    values = held.values | {"day": day.day}
    with history.cursor() as db:
        has_any = db.execute(*bind_condition(any_run, values)).fetchone()
    if not has_any:
        _advance_window(history, day)
        return
    with history.cold_storage.local_copies(
        [day], 0, FOREVER_US, EXECUTIONS, patience_s=None
    ) as paths:
        condition = bind_condition(
            f"{may_go} AND {in_files}", values | {"paths": [*map(str, paths)]}
        )
        if archive := history.retention.archive:
            with history.cursor() as db:
                archive_expired_rows(
                    db, history.export_dir, EXECUTIONS, day.day, *condition, archive
                )
        statement = f"DELETE FROM executions WHERE {condition.sql}"  # noqa: S608  # trusted SQL
        _advance_window(history, day)
        history.remove([(statement, condition.values)], [(EXECUTIONS.name, day.day)])


def _advance_window(history: History, day: Day) -> None:
    """Record that this node may lack runs up to the end of a day."""
    if day.end_us > history.cold_storage.local_since_us:
        with history.cursor() as db:
            db.execute("INSERT INTO derived VALUES (?, ?)", [LOCAL_SINCE_MARKER, day.end_us])
        history.cold_storage.local_since_us = day.end_us


def _day_summary(db: duckdb.DuckDBPyConnection, day: str) -> tuple[int, str, int]:
    """Return the count, digest and last log entry of a day's attempts on this node."""
    count, digest, upto = db.execute(_DAY_SUMMARY, {"day": day}).fetchall()[0]
    return count, digest, upto


def _has_unarchived_attempts(history: History, day: Day) -> bool:
    """Return whether this node, after being away, has attempts that cold storage lacks."""
    at_hand = history.cold_storage.local_copies([day], 0, FOREVER_US, patience_s=None)
    with at_hand as paths, history.cursor() as db:
        missing = db.execute(
            # trusted SQL
            f"SELECT 1 FROM (FROM attempts WHERE {OF_DAY}) ANTI JOIN read_parquet($paths) "  # noqa: S608
            "USING (raft_index, raft_pos, execution_id) LIMIT 1",
            {"day": day.day, "paths": [str(path) for path in paths]},
        ).fetchone()
    return missing is not None


def write_rows(
    db: duckdb.DuckDBPyConnection, folder: Path, table: Table, day: str, source: str
) -> list[Piece]:
    """Write a table's rows of one day to Parquet files, in log order.

    No log entry is split between files. The rows come from `source`, which has the table's columns.
    A file's name includes a hash of its content, so different rows of the same entries get a
    different file.
    """
    ends = db.execute(
        # trusted table names
        f"SELECT max(raft_index) FROM (SELECT raft_index, row_number() OVER "  # noqa: S608
        f"(ORDER BY raft_index, raft_pos) // {rows_that_fit(ROWS_MAX)} AS part "
        f"FROM {source} WHERE {OF_DAY}) GROUP BY part ORDER BY part",
        {"day": day},
    ).fetchall()
    # Table formats such as Iceberg reject Parquet's JSON type.
    columns = ", ".join(
        f"{c.name}::VARCHAR AS {c.name}" if c.type == "JSON" else c.name for c in table.columns
    )
    pieces, after = [], -1
    for (upto,) in dict.fromkeys(ends):
        rows = (
            f"FROM {source} WHERE {OF_DAY.replace('$day', repr(day))} "
            f"AND raft_index > {after} AND raft_index <= {upto}"
        )
        summary = db.execute(
            "SELECT count(*), min(raft_index), epoch_us(min(recorded_at)), "  # trusted SQL
            f"epoch_us(max(recorded_at)) {rows}"
        ).fetchall()[0]
        path = segment_path(folder, table.name, day, summary[1], upto)
        path.parent.mkdir(parents=True, exist_ok=True)
        target = quote_literal(str(path))
        db.execute(
            f"COPY (SELECT {columns} {rows} ORDER BY raft_index, raft_pos) "
            f"TO {target} ({parquet_options()})"
        )
        sha256 = sha256_of(path)
        path = path.rename(path.with_stem(f"{path.stem}-{sha256[:8]}"))
        pieces.append(
            Piece(
                name=str(path.relative_to(folder)),
                table=table.name,
                rows=summary[0],
                size=path.stat().st_size,
                sha256=sha256,
                first_us=summary[2],
                last_us=summary[3],
            )
        )
        after = upto
    return pieces
