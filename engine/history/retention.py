"""How long runs are kept.

What has outlived that leaves the tables, what is derived of them, and the exported files; where an
archive is named, it lies there as Parquet afterwards. Whole days go, by the day on which a row was
written down. `expiry.py` says which rows of each table go.

Nothing goes by a time that is new: a clock that leapt ahead for an hour must not empty the history.

Each step may be repeated. Rows are archived first, then deleted, and their exported files are
rewritten last, so the files never lack a row that the tables still have.
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, fields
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
    OWNER_NAME,
    Condition,
    condition,
    expired_incidents,
    expired_rows,
    held_runs,
)
from engine.history.schema import Table

if TYPE_CHECKING:
    from engine.history.store import History

DAY_US: Final = 86_400 * SECOND_US
GRACE_US: Final = DAY_US
LOOK_US_MAX: Final = 2 * DAY_US
"""Looks that lie further apart say that the node was away, or the time leapt."""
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
    """What must not be deleted, whatever its age. `app/audit/holds.py` works it out.

    Attributes:
        entries: the (field, entry) pairs of the holds. While they stay the same, whatever was held
            stays held.
        namespaces: those whose rows are held.
        jobs: those whose rows are held, by id or namespace/name. A workflow includes its steps.
        runs: the held workflow runs and steps that are in progress, and so in no table yet.
        open_runs: all workflow runs and steps in progress. They keep their rows until they end.
    """

    entries: frozenset[tuple[str, str]] = frozenset()
    namespaces: frozenset[str] = frozenset()
    jobs: frozenset[str] = frozenset()
    runs: frozenset[str] = frozenset()
    open_runs: frozenset[str] = frozenset()

    def __or__(self, other: Held) -> Held:
        """What either of them keeps."""
        names = (field.name for field in fields(self))
        return Held(**{name: getattr(self, name) | getattr(other, name) for name in names})

    @property
    def condition(self) -> str:
        """The SQL condition of the held rows, in a table with a namespace and a job."""
        if not (self.namespaces or self.jobs):
            return "false"
        namespaces = "namespace IN (SELECT unnest($held_namespaces::VARCHAR[]))"
        jobs = (
            f"{reference} IN (SELECT unnest($held_jobs::VARCHAR[]))"
            for reference in ("job_id", OWNER_ID, "namespace || '/' || job_name", OWNER_NAME)
        )
        return f"coalesce({' OR '.join((namespaces, *jobs))}, false)"

    @property
    def values(self) -> dict[str, Any]:
        """The values of the parameters in `condition` and in `expiry.py`."""
        return {
            "held_namespaces": [*self.namespaces],
            "held_jobs": [*self.jobs],
            "open_runs": [*self.runs | self.open_runs],
        }

    def count_runs(self, db: duckdb.DuckDBPyConnection) -> int:
        """How many finished runs are kept."""
        query = f"SELECT count(*) FROM ({held_runs(self.condition)})"  # noqa: S608  # our own text
        return int(db.execute(*condition(query, self.values)).fetchall()[0][0])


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
    """Delete the expired rows up to a log entry that nothing holds, and return how many.

    Their exported files are marked to be rewritten. `beyond` has the namespaces that exceed their
    quota, each with the first day that it keeps.

    Raises:
        NotReady: what is held cannot be worked out; nothing is deleted.
        OSError: the archive cannot be written; nothing is deleted.
    """
    of_runs, values = retention.outlived(now_us)
    for number, (namespace, from_us) in enumerate(beyond.items()):
        if from_us:
            values |= {f"full{number}": namespace, f"from{number}": from_us}
            is_beyond = f"recorded_at < make_timestamp($from{number}::BIGINT)"
            of_runs = f"{of_runs} OR (namespace = $full{number} AND {is_beyond})"
    is_exported = f"raft_index <= {int(upto)}"
    if retention.incident_days is not None:
        values["incidents_from"] = max(0, (now_us // DAY_US - retention.incident_days) * DAY_US)

    def expired(held: Held) -> dict[Table, Condition]:
        found = expired_rows(f"{is_exported} AND ({of_runs})", held.condition)
        if retention.incident_days is not None:
            is_old = f"{is_exported} AND recorded_at < make_timestamp($incidents_from::BIGINT)"
            found |= expired_incidents(is_old, held.condition)
        return {table: condition(f"({sql})", values | held.values) for table, sql in found.items()}

    held = history.held()
    days: dict[Table, list[str]] = {}
    with history.cursor() as db:
        for table, gone in expired(held).items():
            days[table] = _days(db, table, *gone)
            if (archive := retention.archive) is not None:
                for day in days[table]:
                    set_apart(db, history.export_dir, table, day, *gone, archive, table.name)
    if not any(days.values()):
        return 0
    held |= history.held()  # archiving can take long, and a hold may have been set meanwhile
    statements = [
        (f"DELETE FROM {table.name} WHERE {gone.sql}", gone.values)  # noqa: S608  # our own text
        for table, gone in expired(held).items()
        if days[table]
    ]
    removed = history.remove(
        statements, [(table.name, day) for table in days for day in days[table]]
    )
    if removed:
        _log.info("retention deleted %d rows from the history", removed)
    return removed


def _days(
    db: duckdb.DuckDBPyConnection, table: Table, gone: str, values: dict[str, Any]
) -> list[str]:
    found = db.execute(
        f"SELECT DISTINCT recorded_at::DATE::VARCHAR FROM {table.name} WHERE {gone}",  # noqa: S608  # our own text
        values,
    ).fetchall()
    return sorted(day for (day,) in found)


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
    source: str,
) -> Iterator[tuple[Path, int, str]]:
    """A file with the rows of a condition, where DuckDB may write; their number, and a name.

    Equal rows have an equal name and others another, whatever else of a day went before.
    """
    path = export_dir / "pruned.tmp"
    chosen = (
        f"SELECT {', '.join(table.names)} FROM {source} WHERE {condition} "  # noqa: S608  # our own text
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
