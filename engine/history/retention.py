"""How long runs are kept.

What has outlived that leaves the tables, what is derived of them, and the exported files; where an
archive is named, it lies there as Parquet afterwards. Whole days go, by the day on which a row was
written down. `expiry.py` says which rows of each table go.

Nothing goes by a time that is new: a clock that leapt ahead for an hour must not empty the history.

Each step may be repeated: a crash leaves rows in the tables whose files are gone, and the next
round begins with them again.
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final

import duckdb
import orjson

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.history.expiry import (
    JOB_REFERENCES,
    OWNER_ID,
    condition,
    expired_incidents,
    expired_rows,
)
from engine.history.schema import Table
from engine.history.segments import read_day, segment_path

if TYPE_CHECKING:
    from engine.history.store import History

DAY_US: Final = 86_400 * SECOND_US
GRACE_US: Final = DAY_US
LOOK_US_MAX: Final = 2 * DAY_US
"""Looks that lie further apart say that the node was away, or the time leapt."""
CATCH_UP_S: Final = 60.0
_NAMED: Final = """
SELECT
    count(*),
    format('seg-{:012d}-{:012d}-{:016x}',
           coalesce(min(raft_index), 0), coalesce(max(raft_index), 0),
           coalesce(bit_xor(hash(raft_index, raft_pos)), 0)::UBIGINT)
FROM temp.pruned
"""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """The runs of a namespace, or of a job by its id or namespace/name, are kept so many days.

    `days` is None for ever.
    """

    days: int | None
    namespace: str = ""
    job: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Retention:
    """The first rule that fits a run counts; `days` is for all others, None for ever.

    `incident_days` counts from the last change of a resolved incident or anomaly.
    """

    days: int | None = None
    incident_days: int | None = None
    rules: tuple[Rule, ...] = ()
    archive: Path | None = None

    @property
    def is_on(self) -> bool:
        """Whether anything is ever removed."""
        limits = (self.days, self.incident_days, *(rule.days for rule in self.rules))
        return any(days is not None for days in limits)

    def outlived(self, now_us: Instant) -> tuple[str, dict[str, Any]]:
        """The SQL condition of the rows that have outlived their time, and its values."""
        today = now_us - now_us % DAY_US

        def bound(days: int | None) -> Instant | None:
            return None if days is None else max(0, today - days * DAY_US)

        values: dict[str, Any] = {"bound": bound(self.days)}
        cases = []
        for number, rule in enumerate(self.rules):
            values[f"bound{number}"] = bound(rule.days)
            values[f"of{number}"] = rule.job or rule.namespace
            fits = (
                f"list_contains({JOB_REFERENCES}, $of{number})"
                if rule.job
                else f"namespace = $of{number}"
            )
            cases.append(f"WHEN {fits} THEN make_timestamp($bound{number})")
        end = "make_timestamp($bound::BIGINT)"
        kept_from = f"CASE {' '.join(cases)} ELSE {end} END" if cases else end
        bounds = [value for name, value in values.items() if name.startswith("bound") and value]
        values["newest"] = max(bounds, default=0)
        # The first part lets DuckDB pass over what is younger than any bound.
        return (
            f"recorded_at < make_timestamp($newest) AND coalesce(recorded_at < {kept_from}, false)",
            values,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Held:
    """What legal holds keep: runs of namespaces, of jobs, and of jobs that somebody touched.

    Jobs stand there by id or namespace/name; a workflow includes its steps. `open_runs` are the
    workflow runs in progress, which keep their steps too. They are left out of the `repr`, by which
    cold storage notices that the holds have changed.
    """

    namespaces: tuple[str, ...] = ()
    jobs: tuple[str, ...] = ()
    people: tuple[str, ...] = ()
    open_runs: tuple[str, ...] = field(default=(), repr=False)

    @property
    def condition(self) -> str:
        """The SQL condition of the rows that are kept, of tables of runs."""
        if not (self.namespaces or self.jobs or self.people):
            return "false"
        return (
            "coalesce(list_contains($held_namespaces, namespace) "  # noqa: S608  # our own text
            f"OR list_has_any($held_jobs::VARCHAR[], {JOB_REFERENCES}) OR {OWNER_ID} IN "
            "(SELECT target FROM audit WHERE list_contains($held_people, actor) AND target <> '' "
            "UNION ALL "
            "SELECT job_id FROM job_versions WHERE list_contains($held_people, changed_by)), false)"
        )

    @property
    def values(self) -> dict[str, Any]:
        """The values of the condition."""
        return {
            "held_namespaces": [*self.namespaces],
            "held_jobs": [*self.jobs],
            "held_people": [*self.people],
            "open_runs": [*self.open_runs],
        }


NOTHING_HELD: Final = Held()


class Settled:
    """Whether the time has gone its way for a day, as far as looks at it tell.

    Args:
        path: remembers the looks beyond a restart.
    """

    def __init__(self, path: Path):
        self._path = path

    def look(self, now_us: Instant) -> bool:
        """Note the time; False for a day after the first look, a leap, or a long absence."""
        since, last = now_us, now_us
        with contextlib.suppress(OSError, ValueError, TypeError, KeyError):
            noted = orjson.loads(self._path.read_bytes())
            since, last = int(noted["since_us"]), int(noted["last_us"])
        if not 0 <= now_us - last <= LOOK_US_MAX:
            since = now_us
        spare = self._path.with_suffix(".tmp")
        spare.write_bytes(orjson.dumps({"since_us": since, "last_us": now_us}))
        spare.replace(self._path)
        return now_us - since >= GRACE_US


def prune(
    history: History,
    retention: Retention,
    upto: int,
    now_us: Instant,
    beyond: Mapping[str, Instant] = MappingProxyType({}),
) -> int:
    """Remove the rows up to an entry that have outlived their time; return how many.

    Called by the thread that exports, so that nobody else writes the files. `beyond` has namespaces
    that have too much text, and from which day on theirs is kept.

    Raises:
        OSError: the archive cannot be written; nothing is removed.
    """
    held = history.held()
    # A workflow run that has just ended must be in the tables, or its steps look like orphans.
    if held is None or not history.wait_for(history.watermark + history.lag, CATCH_UP_S):
        return 0
    of_runs, values = retention.outlived(now_us)
    for number, (namespace, from_us) in enumerate(beyond.items()):
        if from_us:
            values |= {f"full{number}": namespace, f"from{number}": from_us}
            is_beyond = f"recorded_at < make_timestamp($from{number}::BIGINT)"
            of_runs = f"{of_runs} OR (namespace = $full{number} AND {is_beyond})"
    is_exported = f"raft_index <= {int(upto)}"
    conditions = expired_rows(f"{is_exported} AND ({of_runs})", held.condition)
    if retention.incident_days is not None:
        values["incidents_from"] = max(0, (now_us // DAY_US - retention.incident_days) * DAY_US)
        is_old = f"{is_exported} AND recorded_at < make_timestamp($incidents_from::BIGINT)"
        conditions |= expired_incidents(is_old, held.condition)
    statements = []
    with history.cursor() as db:
        for table, sql in conditions.items():
            gone, used = condition(f"({sql})", values | held.values)
            days = _days(db, table, gone, used)
            for day in days:
                _move_out(db, history.export_dir, table, day, gone, used, retention.archive)
            if days:
                statements.append((f"DELETE FROM {table.name} WHERE {gone}", used))  # noqa: S608  # our own text
    removed = history.remove(statements)
    if removed:
        _log.info("%d rows have outlived their time and left the history", removed)
    return removed


def _days(
    db: duckdb.DuckDBPyConnection, table: Table, gone: str, values: dict[str, Any]
) -> list[str]:
    found = db.execute(
        f"SELECT DISTINCT recorded_at::DATE::VARCHAR FROM {table.name} WHERE {gone}",  # noqa: S608  # our own text
        values,
    ).fetchall()
    return sorted(day for (day,) in found)


def _move_out(
    db: duckdb.DuckDBPyConnection,
    export_dir: Path,
    table: Table,
    day: str,
    gone: str,
    values: dict[str, Any],
    archive: Path | None,
) -> None:
    """Have the files of a day show what stays of it, and the archive what goes."""
    live, _ = read_day(export_dir / table.name / f"d={day}")
    first = live[0].first if live else 0
    last = live[-1].last if live else 0
    of_day = f"recorded_at::DATE = DATE '{day}'"
    if archive is not None:
        set_apart(db, export_dir, table, day, gone, values, archive, table.name)
    if not live:
        return
    exported = f"{of_day} AND raft_index BETWEEN {first} AND {last}"
    with _written(db, export_dir, table, f"{exported} AND NOT ({gone})", values) as (file, rows, _):
        if rows:
            kept = segment_path(export_dir, table.name, day, first, last)
            file.replace(kept)
            live = [segment for segment in live if segment.path != kept]
    for segment in live:
        segment.path.unlink(missing_ok=True)
    with contextlib.suppress(OSError):  # it holds files
        (export_dir / table.name / f"d={day}").rmdir()


def set_apart(
    db: duckdb.DuckDBPyConnection,
    spare: Path,
    table: Table,
    day: str,
    gone: str,
    values: dict[str, Any],
    archive: Path,
    source: str,
) -> None:
    """Have the archive hold the rows that go of a table's day, which are in `source`."""
    condition = f"recorded_at::DATE = DATE '{day}' AND {gone}"
    with _written(db, spare, table, condition, values, source) as (file, rows, name):
        if rows:
            _move(file, archive / table.name / f"d={day}" / f"{name}.parquet")


@contextlib.contextmanager
def _written(
    db: duckdb.DuckDBPyConnection,
    export_dir: Path,
    table: Table,
    condition: str,
    values: dict[str, Any],
    source: str = "",
) -> Iterator[tuple[Path, int, str]]:
    """A file with the rows of a condition, where DuckDB may write; their number, and a name.

    Equal rows have an equal name and others another, whatever else of a day went before.
    """
    path = export_dir / "pruned.tmp"
    chosen = (
        f"SELECT {', '.join(table.names)} FROM {source or table.name} WHERE {condition} "  # noqa: S608  # our own text
        "ORDER BY raft_index, raft_pos"
    )
    db.execute(f"CREATE OR REPLACE TEMP TABLE pruned AS {chosen}", values)
    try:
        name = str(path).replace("'", "''")
        db.execute(f"COPY temp.pruned TO '{name}' (FORMAT parquet, COMPRESSION zstd)")
        row = db.execute(_NAMED).fetchone()
        _flush(path)
        assert row is not None
        yield path, row[0], row[1]
    finally:
        db.execute("DROP TABLE temp.pruned")
        path.unlink(missing_ok=True)


def _move(file: Path, to: Path) -> None:
    """Put a file on another disk, where it appears whole."""
    to.parent.mkdir(parents=True, exist_ok=True)
    spare = to.with_suffix(".tmp")
    shutil.copyfile(file, spare)
    _flush(spare)
    spare.replace(to)


def _flush(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def in_words(retention: Retention) -> Sequence[str]:
    """What is kept for how long, a rule each.

    >>> in_words(Retention(days=90, rules=(Rule(days=None, namespace="audit"),)))
    ['namespace audit for ever', 'all others for 90 days']
    """
    words = [
        f"{f'job {rule.job}' if rule.job else f'namespace {rule.namespace}'} {_span(rule.days)}"
        for rule in retention.rules
    ]
    return [*words, f"{'all others' if words else 'all runs'} {_span(retention.days)}"]


def _span(days: int | None) -> str:
    return "for ever" if days is None else f"for {days} day{'s' * (days != 1)}"
