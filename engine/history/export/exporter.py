"""Exports durable history rows as Parquet segments every few seconds, and compacts them.

A segment is written to a temporary file and then renamed, so it appears atomically.
`progress.json` records the last exported log entry and the time of the export. After a
crash, segments beyond that entry are deleted and written again, so no row appears twice. External
readers rely on the layout, which is documented in the schema reference.
"""

from __future__ import annotations

import contextlib
import shutil
import threading
from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from typing import Final, Protocol

import duckdb
import orjson

from engine.core.clock import SECOND_US, Clock, to_datetime
from engine.core.containment import report_item_failure, report_item_success
from engine.core.errors import NotReady
from engine.core.files import atomic_path, write_atomically
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread
from engine.history.export.jobs import NO_JOBS, JobsFile, JobsSource
from engine.history.export.rewrite import DELETED_FOLDER_PREFIX, rewrite_marked_exports
from engine.history.export.segments import Segment, day_folders, read_day, segment_path
from engine.history.export.snapshots import SNAPSHOTS
from engine.history.retention.policy import ClockStability, Prunable, Retention, prune
from engine.history.storage.derived import DerivedTableUpdater
from engine.history.storage.memory_limits import parquet_options
from engine.history.storage.progress import WriteProgress
from engine.history.storage.rounds import pause_s
from engine.history.storage.schema import INJECTIONS, STORED, Table
from engine.history.storage.sizes import NamespaceSize, sizes_of
from engine.history.storage.sqlfiles import quote_literal

INTERVAL_S: Final = 2.0
JOBS_EVERY_US: Final = 30 * SECOND_US  # a job's last run changes without an edit
HEALTH_EVERY_US_PER_JOB: Final = 300  # a change of health is exported sooner if there are few jobs
JOBS_EARLY_US: Final = 60 * SECOND_US  # after a start the state is still being restored
JOBS_EARLY_EVERY_US: Final = 4 * SECOND_US
JOBS_PAUSE_FACTOR: Final = 9  # pause after a jobs export, as a multiple of its duration: 10% CPU
JOBS_PATIENCE_US_MAX: Final = 60 * SECOND_US  # the longest wait for a quiet round
PRUNE_EVERY_US: Final = 3600 * SECOND_US
PRUNE_RETRY_US: Final = 20 * SECOND_US
ALARM_FAILURES: Final = 3  # consecutive, so that a restart or an election raises no alarm
MERGE_AT: Final = 16  # number of small segments in a day that triggers a merge
SMALL_BYTES: Final = 16 * 1024 * 1024
# a finished day up to this size is merged into one file
CLOSED_BYTES_MAX: Final = 512 * 1024 * 1024
PARQUET_OPTIONS: Final = "COMPRESSION_LEVEL 1"
"""Level 1 is faster than the default, and its files of history rows are no larger."""
NEW_SEGMENT_OPTIONS: Final = f"{PARQUET_OPTIONS}, DICTIONARY_SIZE_LIMIT 0"
"""Dictionaries take time and save no space in a small segment. A merge adds them."""
PROGRESS: Final = "progress.json"
REEXPORT_MARKER: Final = "export again"
"""Marker in the `derived` table for the first log entry whose exported rows have changed."""


class Exportable(Prunable, Protocol):
    """The parts of `History` that the exporter uses."""

    data_dir: Path
    retention: Retention
    retention_error: str
    is_standby: Callable[[], bool]
    bytes_max: Callable[[], Mapping[str, int]]
    sizes: Mapping[str, int]
    derived_tables: DerivedTableUpdater
    jobs_source: JobsSource | None

    @property
    def progress(self) -> WriteProgress: ...

    @property
    def job_changes(self) -> int: ...

    @property
    def has_pending_events(self) -> bool: ...


class Exporter:
    """Background thread that exports a node's history to Parquet files.

    Args:
        history: the history, which must be started before this thread and stopped after it.
        clock: provides the time that is recorded with each export.
        interval_s: seconds between checks for new rows.
    """

    def __init__(
        self, history: Exportable, *, clock: Clock, interval_s: float = INTERVAL_S
    ) -> None:
        self._history = history
        self._clock = clock
        self._interval_s = interval_s
        self._stop = threading.Event()
        self._wake = threading.Event()
        self._exported = threading.Condition()
        self._thread: threading.Thread | None = None
        self._index = 0
        self._checked: tuple[int, str] | None = None
        self._jobs_file = JobsFile(history.export_dir)
        self._job_changes = -1
        self._jobs_seen = self._jobs_count = -1
        self._jobs_at = self._jobs_took_us = 0
        self._jobs_deferrals = 0
        self._health_key: object = None
        self._begun_at = clock.monotonic_us()
        self._prune_at = self._begun_at
        self._prune_failures = 0
        self._settled = ClockStability(history.data_dir / "retention.json")

    def start(self) -> None:
        """Clean up after any crash, then start exporting the history in the background."""
        self._index = self._recover()
        self._stop.clear()
        self._wake.clear()
        self._thread = supervised_thread("history-export", self._run, is_stopped=self._stop.is_set)
        self._thread.start()

    def stop(self) -> None:
        """Stop the export thread after one last export."""
        self._stop.set()
        self._wake.set()
        if self._thread is not None:
            self._thread.join()
            self._thread = None

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Export at once if the files lack a durable log entry. Return False on timeout."""

        def is_exported() -> bool:
            return export_progress(self._history.export_dir)[0] >= index

        with self._exported:
            if not is_exported():
                self._wake.set()
            return self._exported.wait_for(is_exported, timeout_s)

    def run_once(self) -> int:
        """Export new history rows, and return the last log index in the Parquet files.

        Normally, only the folders that receive a segment are compacted. All of them, and the marks
        of changed rows, are checked after a start, an error, midnight or a change to existing rows.
        """
        as_of = self._clock.now_us()
        progress = self._history.progress
        today = to_datetime(as_of).date().isoformat()
        checks_all = self._checked != (progress.revision, today)
        self._checked = None
        if checks_all:
            self._rewind_for_changed_rows()
            progress = progress._replace(day="")  # a correction may just have moved rows
        folders = self._export_new_rows(progress)
        self._save_progress(as_of)
        self._export_jobs(is_busy=bool(folders) or self._history.has_pending_events)
        if checks_all:
            root = self._history.export_dir
            with self._history.cursor() as cursor:
                rewrite_marked_exports(cursor, root, STORED, _write_parquet)
            folders = [(table, day) for table in STORED for day in day_folders(root, table.name)]
        for table, folder in folders:
            self._compact(table, folder, closed=folder.name[2:] < today)
        self._checked = (progress.revision, today)
        return self._index

    def prune(self) -> int:
        """Delete the history rows that are past their retention or quota, and return how many.

        Raises:
            NotReady: legal holds cannot be evaluated; nothing is deleted.
        """
        history = self._history
        beyond = {name: size.keeps_from_us for name, size in self._measure().items()}
        now = self._clock.now_us()
        removed = prune(history, history.retention, self._index, now, beyond)
        if removed:
            with history.cursor() as cursor:
                rewrite_marked_exports(cursor, history.export_dir, STORED, _write_parquet)
            self._history.derived_tables.run_once()
        return removed

    def _measure(self) -> dict[str, NamespaceSize]:
        """Measure the size of the stored text of each namespace that has a history quota."""
        with self._history.cursor() as cursor:
            sizes = sizes_of(cursor, self._history.bytes_max())
        self._history.sizes = {name: size.bytes for name, size in sizes.items()}
        return sizes

    def prune_if_due(self) -> None:
        """Prune the history hourly.

        If legal holds cannot be evaluated, retry and raise an alarm.
        """
        history, now = self._history, self._clock.monotonic_us()
        bounded = history.bytes_max()
        if now >= self._prune_at and not history.is_standby():
            self._prune_at = now + PRUNE_EVERY_US
            is_on = history.retention.is_on or bounded
            try:
                if is_on and self._settled.check_stable(self._clock.now_us()):
                    self.prune()
            except NotReady as error:
                self._prune_at = now + PRUNE_RETRY_US
                self._prune_failures += 1
                if self._prune_failures >= ALARM_FAILURES:
                    history.retention_error = str(error)
                    report_item_failure("retention", "legal holds", error)  # reaches the leader
            else:
                self._prune_failures, history.retention_error = 0, ""
                report_item_success("retention", "legal holds")
        if bounded.keys() != history.sizes.keys():  # a quota was added or removed
            self._measure()

    def _run(self) -> None:
        last = False
        while not last:
            if not self._stop.is_set():
                self._wake.wait(pause_s(self._clock.now_us(), self._interval_s))
            self._wake.clear()
            last = self._stop.is_set()
            self.run_once()
            if not last:
                self.prune_if_due()

    def _export_new_rows(self, progress: WriteProgress) -> list[tuple[Table, Path]]:
        """Export the rows after the last exported log entry; return the folders written to."""
        after, upto = self._index, progress.watermark
        if upto <= after:
            return []
        condition = f"raft_index > {int(after)} AND raft_index <= {int(upto)}"
        known_day = progress.day_of_rows_after(after)
        tables = [table for table in STORED if progress.last_indexes[table.name] > after]
        folders = []
        with self._history.cursor() as cursor:
            # Labels come first, so that no model reads an affected run without its label.
            for table in sorted(tables, key=lambda table: table is not INJECTIONS):
                for day in [known_day] if known_day else _days_of_rows(cursor, table, condition):
                    # Rows are stored in log order, and DuckDB preserves it without a sort.
                    source = (
                        # trusted table names
                        f"SELECT {', '.join(table.names)} FROM {table.name} "  # noqa: S608
                        f"WHERE {condition} AND recorded_at::DATE = DATE '{day}'"
                    )
                    path = segment_path(self._history.export_dir, table.name, day, after + 1, upto)
                    _write_parquet(cursor, source, path, NEW_SEGMENT_OPTIONS)
                    folders.append((table, path.parent))
        self._index = upto
        return folders

    def _rewind_for_changed_rows(self) -> None:
        """If exported rows have changed, rewind the export to the log entry before them."""
        with self._history.cursor() as cursor:
            row = cursor.execute(
                "SELECT min(idx) FROM derived WHERE name = ?", [REEXPORT_MARKER]
            ).fetchone()
            if row is None or row[0] is None:
                return
            root = self._history.export_dir
            segments = [
                segment
                for table in STORED
                for folder in day_folders(root, table.name)
                for group in read_day(folder)
                for segment in group
            ]
            index = min(self._index, row[0] - 1)
            while begun := [
                segment.first for segment in segments if segment.first <= index < segment.last
            ]:
                index = min(begun) - 1
            self._index = index
            self._save_progress(
                export_progress(root)[1]
            )  # segments beyond this index are now ignored
            for segment in segments:
                if segment.first > index:
                    segment.path.unlink(missing_ok=True)
            cursor.execute("DELETE FROM derived WHERE name = ?", [REEXPORT_MARKER])

    def _compact(self, table: Table, folder: Path, *, closed: bool) -> None:
        live, superseded = read_day(folder)
        for segment in superseded:
            segment.path.unlink(missing_ok=True)
        if len(live) < (2 if closed else MERGE_AT):
            return
        sizes = [segment.path.stat().st_size for segment in live]
        if closed and sum(sizes) <= CLOSED_BYTES_MAX:
            self._merge(table, folder, live)
        elif count := merge_count(sizes):
            self._merge(table, folder, live[-count:])

    def _merge(self, table: Table, folder: Path, chosen: list[Segment]) -> None:
        files = ", ".join(quote_literal(str(segment.path)) for segment in chosen)
        # The files are read in this order, which is that of the log. Trusted table names.
        source = f"SELECT {', '.join(table.names)} FROM read_parquet([{files}])"  # noqa: S608
        path = segment_path(
            self._history.export_dir, table.name, folder.name[2:], chosen[0].first, chosen[-1].last
        )
        with self._history.cursor() as cursor:
            _write_parquet(cursor, source, path)
        for segment in chosen:  # immediately, so external readers see no duplicates
            segment.path.unlink(missing_ok=True)

    def _export_jobs(self, *, is_busy: bool) -> None:
        """Export the jobs after a job changed, and periodically in case their runs changed them.

        While rows are being written, the export waits for a quiet round, because it competes with
        dispatch for the interpreter. The longer it takes, the longer it waits.
        """
        source = self._history.jobs_source
        if source is None:
            return
        health_key = source.health_key()
        if (source.changes, health_key) == (self._jobs_seen, self._health_key):
            return
        now = self._clock.monotonic_us()
        changes, source_changes = self._history.job_changes, source.changes
        early = now - self._begun_at < JOBS_EARLY_US and len(source) != self._jobs_count
        wait_us = JOBS_EARLY_EVERY_US if early else JOBS_EVERY_US
        if changes != self._job_changes:
            wait_us = 0
        elif health_key != self._health_key:
            wait_us = min(wait_us, HEALTH_EVERY_US_PER_JOB * self._jobs_count)
        if now - self._jobs_at < max(wait_us, JOBS_PAUSE_FACTOR * self._jobs_took_us):
            return
        patience_us = min(JOBS_PAUSE_FACTOR * self._jobs_took_us, JOBS_PATIENCE_US_MAX)
        deferrals_max = patience_us // (self._interval_s * SECOND_US)
        if changes == self._job_changes:  # only runs changed the jobs, which is less urgent
            deferrals_max += 1
        if is_busy and self._jobs_deferrals < deferrals_max:
            self._jobs_deferrals += 1
            return
        self._jobs_deferrals = 0
        count = len(source)
        if count:
            self._jobs_file.write(source)
        else:  # without pyarrow, which an empty node does not import
            with self._history.cursor() as cursor:
                _write_parquet(cursor, NO_JOBS, self._jobs_file.path)
        self._jobs_took_us = self._clock.monotonic_us() - now
        self._jobs_seen, self._jobs_at, self._job_changes = source_changes, now, changes
        self._jobs_count, self._health_key = count, health_key

    def _save_progress(self, as_of: Instant) -> None:
        progress = orjson.dumps({"index": self._index, "as_of_us": as_of})
        write_atomically(self._history.export_dir / PROGRESS, progress)
        with self._exported:
            self._exported.notify_all()

    def _recover(self) -> int:
        root = self._history.export_dir
        index = export_progress(root)[0]
        shutil.rmtree(root / SNAPSHOTS, ignore_errors=True)
        for leftover in root.glob("**/*.tmp"):
            leftover.unlink(missing_ok=True)
        for deleted in root.glob(f"*/{DELETED_FOLDER_PREFIX}*"):
            shutil.rmtree(deleted)
        for table in STORED:
            for folder in day_folders(root, table.name):
                live, superseded = read_day(folder)
                for segment in (*live, *superseded):
                    if segment.first > index or segment in superseded:
                        segment.path.unlink(missing_ok=True)
        with self._history.cursor() as cursor:  # before any query needs newly added columns
            rewrite_marked_exports(cursor, root, STORED, _write_parquet)
        return index


def merge_count(sizes: Sequence[int]) -> int:
    """Return how many of a day's latest segments to merge, given the sizes of all in bytes.

    The result of an earlier merge is only included once the later segments are as large together.
    Otherwise every merge would rewrite up to `SMALL_BYTES` to add a few seconds of rows.

    >>> merge_count([1] * 15), merge_count([1] * 16), merge_count([90, 14] + [1] * 14)
    (0, 16, 15)
    """
    small = list(takewhile(lambda size: size < SMALL_BYTES, reversed(sizes)))
    if len(small) < MERGE_AT:
        return 0
    count = MERGE_AT // 2
    while count < len(small) and small[count] <= sum(small[:count]):
        count += 1
    return count


def _days_of_rows(cursor: duckdb.DuckDBPyConnection, table: Table, condition: str) -> list[str]:
    # trusted table names
    query = f"SELECT DISTINCT recorded_at::DATE::VARCHAR FROM {table.name} WHERE {condition}"  # noqa: S608
    return sorted(day for (day,) in cursor.execute(query).fetchall())


def request_reexport(db: duckdb.DuckDBPyConnection, first: int) -> None:
    """Make the exporter write the rows of log entry `first` and all later ones again."""
    db.execute("INSERT INTO derived VALUES (?, ?)", [REEXPORT_MARKER, first])


def export_progress(export_dir: Path) -> tuple[int, Instant]:
    """Return the last exported log index and the time of that export, or zeros if none."""
    with contextlib.suppress(OSError, orjson.JSONDecodeError, KeyError):
        noted = orjson.loads((export_dir / PROGRESS).read_bytes())
        return int(noted["index"]), int(noted["as_of_us"])
    return 0, 0


def _write_parquet(
    cursor: duckdb.DuckDBPyConnection, source: str, path: Path, options: str = PARQUET_OPTIONS
) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_path(path, fsync=True) as temporary:
        target = quote_literal(str(temporary))
        cursor.execute(f"COPY ({source}) TO {target} ({parquet_options()}, {options})")
