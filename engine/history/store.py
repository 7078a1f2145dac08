"""A node's history: the Raft log, written to DuckDB exactly once by one writer thread.

`project` only queues entries. The writer converts a group of entries to Arrow batches, and commits
the rows and the watermark in one transaction. A crash at any moment therefore loses and duplicates
nothing: entries above the watermark are written again, from the snapshot's `pending` and from the
log. Reads go through `Queries`.

Writes and exports of a few rows are deferred (`write_queue.py`). Readers do not notice, because
`cursor` and `watermark` first have the deferred rows written.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import duckdb

from engine.core.clock import DAY_US, Clock, to_datetime
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread
from engine.history.export.exporter import INTERVAL_S, Exporter
from engine.history.export.files import mark_for_rewrite
from engine.history.export.jobs import JobsSource
from engine.history.queries.load import LOAD_HOURS, LOAD_QUARTERS
from engine.history.retention.cold_cache import ColdStorageCache
from engine.history.retention.policy import NOTHING_HELD, LegalHoldScope, Retention
from engine.history.retention.window import LOCAL_SINCE_MARKER
from engine.history.storage import rows as rowing
from engine.history.storage import transfer
from engine.history.storage.amend import amend_after_time_reset
from engine.history.storage.block_cache import BlockCache
from engine.history.storage.columns import arrow_table
from engine.history.storage.database import (
    is_corruption_error,
    is_fatal_error,
    mark_history_damaged,
    open_database,
)
from engine.history.storage.derived import DerivedTableUpdater, transaction
from engine.history.storage.event_filter import EventBloomFilter
from engine.history.storage.inserter import BatchInserter
from engine.history.storage.large_values import (
    EARLY_ROWS_MARKER,
    LARGE_ROW_BYTES,
    VALUE_TABLES,
    BoundedRows,
    configure_merges,
    discard_early_rows,
)
from engine.history.storage.profile import WEEK_PROFILES
from engine.history.storage.progress import WriteProgress
from engine.history.storage.row_values import Row
from engine.history.storage.run_index import RUN_POSITIONS
from engine.history.storage.schema import STORED, Table
from engine.history.write_queue import WriteQueue
from engine.proof.record import ERASURE
from engine.state.messages import Committed
from engine.state.messages.audit import PersonErased

if TYPE_CHECKING:
    import pyarrow as pa

ALARM_FAILURES: Final = 10
"""Number of consecutive failed history writes that raises an alarm."""
WRITE_WAIT_S: Final = 5.0
QUEUE_WARNING_LENGTH: Final = 100_000
KEEP_ALL: Final = Retention()
PRUNE_EVERY: Final = 10_000  # groups written before old progress rows are deleted
MERGES_FROM_GROUP: Final = 50  # a start does not wait for `configure_merges`
DERIVED: Final = (RUN_POSITIONS, WEEK_PROFILES, LOAD_QUARTERS, LOAD_HOURS)
_log = logging.getLogger(__name__)


class History:
    """A node's durable history database and the thread that writes to it.

    Attributes:
        derived_tables: updates the tables that are derived from the rows.
        quarantined_files: the new names of the files that were quarantined as damaged at startup.
        removed: the number of rows deleted since startup.
        cluster_retention: returns the cluster's retention policy, if it has one.
        held: returns what must not be deleted; raises `NotReady` if that cannot be determined.
        is_standby: returns whether the node is on standby, where nothing is archived or deleted.
        retention_error: why retention is not deleting anything; empty while it works.
        imports: the number of row ranges received from peers since startup.
        oldest_us: when the oldest stored run was recorded.
        over: why the history is unusable until the node restarts; empty while it works.
        on_over: called when the history becomes unusable, in the thread that noticed it.
        bytes_max: returns the history quota, in bytes, of each namespace that has one.
        sizes: the history size of those namespaces at the last measurement.
        marks: a Bloom filter of the events that triggers have accepted.
        cold_storage: the cache of the history that has moved to cold storage.
        before_write: called before each group is written. Its errors count as disk errors.

    Args:
        data_dir: holds `history.duckdb` and `export/`; created if missing.
        node: this node's id, used only in log messages. No row depends on it.
        clock: provides the watermark's timestamp and paces the groups.
        export_every_s: seconds between exports of new rows; 0 disables the export.
        is_single_node: whether the node has no peers from which rows could be restored.
        retention: this node's settings. The cluster's policy replaces them, except for `archive`.
    """

    def __init__(
        self,
        data_dir: Path,
        *,
        node: str,
        clock: Clock,
        export_every_s: float = INTERVAL_S,
        is_single_node: bool = False,
        retention: Retention = KEEP_ALL,
    ) -> None:
        self.data_dir = data_dir
        self.export_dir = data_dir / "export"
        self.cold_storage = ColdStorageCache(self.export_dir)
        self._node = node
        self._clock = clock
        self.is_single_node = is_single_node
        self.node_retention = retention
        self.cluster_retention: Callable[[], Retention | None] = lambda: None
        self.held: Callable[[], LegalHoldScope] = lambda: NOTHING_HELD
        self.is_standby: Callable[[], bool] = lambda: False
        self.retention_error = ""
        self.removed = 0
        self.imports = 0
        self.oldest_us: Instant | None = None
        self.quarantined_files: list[str] = []
        self.over = ""
        self.on_over: Callable[[], None] = lambda: None
        self.bytes_max: Callable[[], Mapping[str, int]] = dict
        self.sizes: Mapping[str, int] = {}
        self.marks = EventBloomFilter()
        self.before_write: Callable[[], None] = lambda: None
        self._connection: duckdb.DuckDBPyConnection | None = None
        self._inserter: BatchInserter | None = None
        self._thread: threading.Thread | None = None
        self._queue = WriteQueue(clock)
        self._block_cache = BlockCache(clock)
        self._writing = threading.Lock()
        self.progress = WriteProgress(watermark=0, rows=0, last_indexes={}, revision=0)
        """A consistent summary of the durable rows. It never waits for deferred ones."""
        self.job_changes = 0
        """Count of job changes written since startup. A new value triggers a jobs export."""
        self._in_doubt = False
        self._groups = 0
        self.write_error = ""
        """The error from the last history write, or an empty string if it succeeded."""
        self._failures = 0
        self._has_logged_backlog = False
        self._export_every_s = export_every_s
        self._exporter: Exporter | None = None
        self.derived_tables = DerivedTableUpdater(self, DERIVED, clock=clock)
        self.jobs_source: JobsSource | None = None

    # ---- lifecycle -------------------------------------------------------------------------------

    def start(self) -> None:
        """Open the history file and start the writer and exporter threads.

        Afterwards, `watermark` shows what is durable. An unreadable file is quarantined, and the
        history then starts at watermark 0.

        Raises:
            CorruptData: the file is damaged, and there are no peers.
            Incompatible: a newer build wrote the file.
            duckdb.Error: another process holds the file, or there is a disk error.
        """
        opened = open_database(self.data_dir, self._clock, alone=self.is_single_node)
        self._connection, self.quarantined_files = opened
        with self.cursor() as cursor:
            self._load_counters(cursor)
        with self.cursor() as cursor:
            self.marks.load(cursor)
            local_since = (
                f"SELECT coalesce(max(idx), 0) FROM derived WHERE name = '{LOCAL_SINCE_MARKER}'"  # noqa: S608  # a constant
            )
            self.cold_storage.local_since_us = _number(cursor, local_since)
        self._queue.open(self.progress.watermark)
        self._thread = supervised_thread(
            "history-writer", self._run, is_stopped=lambda: self._queue.is_stopping
        )
        self._thread.start()
        if self._export_every_s:
            interval_s = self._export_every_s
            self._exporter = Exporter(self, clock=self._clock, interval_s=interval_s)
            self._exporter.start()
        self.derived_tables.start()

    def stop(self) -> None:
        """Write and export the queued entries, then close the history file.

        This waits for at most one failing write.
        """
        self._queue.stop()
        if self._thread is not None:
            self._thread.join()
            self._thread = None
        self.derived_tables.stop()
        if self._exporter is not None:
            self._exporter.stop()
            self._exporter = None
        self._close_inserter()
        if self._connection is not None:
            with contextlib.suppress(
                duckdb.Error
            ):  # e.g. a full disk; missing rows are written after a restart
                self._connection.close()
            self._connection = None
        self._queue.close()

    # ---- writing ---------------------------------------------------------------------------------

    def project(self, committed: Committed) -> None:
        """Queue a log entry for writing, in log order. Entries up to the watermark are skipped."""
        self._queue.put(committed)
        if len(self._queue) > QUEUE_WARNING_LENGTH and not self._has_logged_backlog:
            self._has_logged_backlog = True
            _log.error("%s: the history is %d entries behind", self._node, len(self._queue))

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Wait until the rows of log entry `index` are readable. Return False on timeout."""
        return self._queue.wait_for(index, timeout_s)

    def catch_up(self) -> None:
        """Have the rows written whose write was deferred."""
        self._queue.catch_up()

    def refresh_export(self) -> None:
        """Have the rows exported whose export was deferred. Call this before reading the files."""
        if (exporter := self._exporter) is not None:
            exporter.catch_up()

    def wait_for_export(self, index: int, timeout_s: float) -> bool:
        """Wait until the Parquet files have the rows of log entry `index`. False on timeout.

        The timeout applies separately to writing the rows and to exporting them.
        """
        exporter = self._exporter
        if exporter is None or not self.wait_for(index, timeout_s):
            return False
        return exporter.wait_for(index, timeout_s)

    def wait_for_request(self, index: int, timeout_s: float) -> bool:
        """Wait until a log entry's request to delete or prune is carried out. False on timeout."""
        exporter = self._exporter
        if exporter is None or not self.wait_for(index, timeout_s):
            return False
        return exporter.wait_for(index, timeout_s, is_request=True)

    @property
    def retention(self) -> Retention:
        """How long runs are kept."""
        shared = self.cluster_retention()
        return (
            replace(shared, archive=self.node_retention.archive) if shared else self.node_retention
        )

    def confirmed_retention(self) -> Retention:
        """Return the retention to delete by, with the changes that this node may have missed.

        Raises:
            NotReady: the leader cannot confirm that this node is up to date.
        """
        self.held()  # it waits for the leader, and for the history to catch up
        retention = self.retention
        query = "SELECT epoch_us(max(recorded_at)) FROM resource_versions WHERE kind = 'retention'"
        with self.cursor() as db:
            return replace(retention, changed_us=db.execute(query).fetchall()[0][0] or 0)

    def written_upto(self, index: int) -> int:
        """Wait briefly for a log entry's rows to be durable, and return the last durable index.

        It does not wait while writes are failing.
        """
        if not self.write_error:
            self.wait_for(index, WRITE_WAIT_S)
        return self.progress.watermark

    @property
    def watermark(self) -> int:
        """Index of the last Raft log entry whose rows are durable in the history.

        Deferred rows are written first, which takes some milliseconds. The Raft thread and the
        scheduler's event loop must not wait for that, and use `progress`.
        """
        self.catch_up()
        return self.progress.watermark

    @property
    def rows(self) -> int:
        """Total number of durable rows in all history tables."""
        return self.progress.rows

    @property
    def size_bytes(self) -> int:
        """Disk space used by the history file and its write-ahead log, in bytes."""
        size = 0
        for path in self.data_dir.glob("history.duckdb*"):
            with contextlib.suppress(FileNotFoundError):  # a checkpoint just removed the WAL
                size += path.stat().st_size
        return size

    @property
    def lag(self) -> int:
        """Number of log entries that the history has accepted but not yet made durable."""
        return max(0, self._queue.last_index - self.watermark)

    @property
    def has_pending_events(self) -> bool:
        """Whether entries with events are about to be written, as during a burst of runs."""
        return self._queue.is_busy

    @property
    def keeps_failing(self) -> bool:
        """Whether so many consecutive history writes failed that the error is not transient."""
        return self._failures >= ALARM_FAILURES

    def _run(self) -> None:
        queue = self._queue
        while queue or not queue.is_stopping:
            group = queue.next_group()
            if group and not self._write_safely(group):
                if queue.is_stopping:
                    break
                queue.pause_after_failure(is_permanent=bool(self.over))

    def _write_safely(self, group: list[Committed]) -> bool:
        """Write a group of entries. Log a failure and return False so that it is retried."""
        try:
            self.before_write()
            self._write(group)
        except Exception as error:  # if the writer died, the lag would grow unnoticed
            self.write_error = str(error) or type(error).__name__
            self._failures += 1
            _log.exception(
                "%s: entries %d to %d are not in the history yet; trying again",
                self._node,
                group[0].index,
                group[-1].index,
            )
            return False
        self.write_error, self._failures = "", 0
        return True

    def _load_counters(self, cursor: duckdb.DuckDBPyConnection) -> None:
        """Read the history file's last written log index, row count and oldest run's time."""
        watermark = _number(cursor, "SELECT coalesce(max(idx), 0) FROM applied")
        discard_early_rows(cursor, watermark)
        rows = sum(
            # trusted table names
            _number(cursor, f"SELECT count(*) FROM {table.name}")  # noqa: S608
            for table in STORED
        )
        last_indexes = {table.name: watermark for table in STORED}
        self.progress = WriteProgress(watermark, rows, last_indexes, self.progress.revision + 1)
        self.oldest_us = _oldest_run_us(cursor)

    def _write(self, group: list[Committed]) -> None:
        with self._writing:
            self._resolve_uncertain_commit()
            fresh = [entry for entry in group if entry.index > self.progress.watermark]
            if fresh:
                rows = rowing.empty_rows() | {
                    table.name: BoundedRows(partial(self._commit_early, table))
                    for table in VALUE_TABLES
                }
                for entry in fresh:
                    rowing.project(entry, rows)
                batches = {
                    table.name: arrow_table(table, rows[table.name], marks_json=True)
                    for table in STORED
                    if rows[table.name]
                }
                self._commit(batches, fresh[-1].index, _erased_names(fresh), _common_day(fresh))
            self._queue.record_written(self.progress.watermark)
            with self._open_inserter() as inserter:
                self._block_cache.trim_if_due(inserter.cursor)
        if len(self._queue) < QUEUE_WARNING_LENGTH // 2:
            self._has_logged_backlog = False

    def _commit_early(self, table: Table, rows: list[Row]) -> None:
        """Commit large rows before the rest of their group, since one entry can end many runs."""
        self._in_doubt = True
        with self._open_inserter() as inserter:
            configure_merges(inserter.cursor)
            with transaction(inserter.cursor):
                marker = [EARLY_ROWS_MARKER, rows[-1][0]]
                inserter.cursor.execute("INSERT INTO derived VALUES (?, ?)", marker)
                inserter.insert(table.name, arrow_table(table, rows, marks_json=True))
        self.progress = self.progress._replace(rows=self.progress.rows + len(rows))

    def _resolve_uncertain_commit(self) -> None:
        """Reload the history's counters after a failed commit, which may have taken effect anyway.

        For example, only the checkpoint that follows it may have failed.
        """
        if self._in_doubt:
            with self._cursor() as cursor:
                self._load_counters(cursor)
            self.job_changes += 1  # the commit may have included job changes
            self._in_doubt = False

    def _commit(
        self,
        batches: dict[str, pa.Table],
        upto: int,
        erased: Mapping[str, str] | None = None,
        day: str = "",
    ) -> None:
        """Commit history rows with their last log index, so that they are not written again.

        `day` is the day on which all of the rows were recorded, if that is known.
        """
        self._groups += 1
        now, before = self._clock.now_us(), self.progress.watermark
        if (events := batches.get("events")) is not None:
            self.marks.add(events)
        with self._open_inserter() as inserter:
            cursor = inserter.cursor
            values = (batches[table.name] for table in VALUE_TABLES if table.name in batches)
            is_large = any(batch.nbytes > len(batch) * LARGE_ROW_BYTES for batch in values)
            if is_large or self._groups == MERGES_FROM_GROUP:
                configure_merges(cursor)
            cursor.execute("BEGIN")
            try:
                for name, batch in batches.items():
                    inserter.insert(name, batch)
                is_revised = amend_after_time_reset(cursor, batches)
                audit = batches.get("audit")
                if audit is not None and ERASURE in audit["action"].to_pylist():
                    _erase(cursor, erased or {}, before)
                    is_revised = True
                oldest_us = self.oldest_us
                if oldest_us is None and "executions" in batches:
                    oldest_us = _oldest_run_us(cursor)
                cursor.execute("INSERT INTO applied VALUES (?, make_timestamp(?))", [upto, now])
                if self._groups % PRUNE_EVERY == 0:
                    cursor.execute("DELETE FROM applied WHERE idx < ?", [before])
                self._in_doubt = True
                cursor.execute("COMMIT")
                self._in_doubt = False
            except BaseException:
                with contextlib.suppress(duckdb.Error):
                    cursor.execute("ROLLBACK")
                raise
        self.oldest_us = oldest_us
        if (changes := batches.get("job_versions")) is not None:
            self.job_changes += changes.num_rows
        self.job_changes += bool(erased)
        counts = {name: batch.num_rows for name, batch in batches.items()}
        self.progress = self.progress.after_commit(upto, counts, day, is_revised=is_revised)

    @contextlib.contextmanager
    def _open_inserter(self) -> Iterator[BatchInserter]:
        """Provide the inserter that commits share, and replace it after an error."""
        try:
            self._inserter = self._inserter or BatchInserter(self._new_cursor())
            yield self._inserter
        except BaseException as error:
            self._close_inserter()
            if isinstance(error, duckdb.Error):
                self._record_fatal_error(error)
            raise

    def _close_inserter(self) -> None:
        if self._inserter is not None:
            cursor, self._inserter = self._inserter.cursor, None
            cursor.close()

    @contextlib.contextmanager
    def exclusive_transaction(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """Provide a cursor for changing existing rows in one transaction, with writes paused."""
        with self.cursor() as cursor, self._writing:
            configure_merges(cursor)
            try:
                with transaction(cursor):
                    yield cursor
            finally:  # a commit that failed may have taken effect anyway
                self.progress = self.progress.after_revision()
            with contextlib.suppress(duckdb.Error):  # a checkpoint also happens automatically
                cursor.execute("CHECKPOINT h")  # makes the space of deleted rows reusable
            self._load_counters(cursor)

    def forget(self, people: Mapping[str, str]) -> None:
        """Erase people whose erasure records arrived as rows from a peer or a backup.

        `people` maps pseudonyms to names.
        """
        with self.exclusive_transaction() as cursor:
            _erase(cursor, people, 0)

    def remove(
        self, statements: Sequence[tuple[str, dict[str, Any]]], days: Sequence[tuple[str, str]]
    ) -> int:
        """Delete history rows in one transaction, and return how many.

        The derived tables, and the exported files of these (table, day) pairs, are rebuilt later.
        """
        with (
            self.derived_tables.pause_for_reset() as forget,
            self.exclusive_transaction() as cursor,
        ):
            counts = [cursor.execute(text, values).fetchone() for text, values in statements]
            count = sum(int(row[0]) for row in counts if row)
            if count:
                forget(cursor)
                for table, day in days:
                    mark_for_rewrite(cursor, table, day)
        self.removed += count
        return count

    # ---- reading ---------------------------------------------------------------------------------

    def cursor(self) -> contextlib.AbstractContextManager[duckdb.DuckDBPyConnection]:
        """Provide a new history cursor for one thread and one unit of work.

        Deferred rows are written first.

        Raises:
            duckdb.Error: the history is not started.
        """
        self.catch_up()
        return self._cursor()

    @contextlib.contextmanager
    def _cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        try:
            with self._block_cache.in_use(), contextlib.closing(self._new_cursor()) as cursor:
                yield cursor
        except duckdb.Error as error:
            self._record_fatal_error(error)
            raise

    def _new_cursor(self) -> duckdb.DuckDBPyConnection:
        if self._connection is None:
            raise duckdb.ConnectionException("the run history database is not open")
        return self._connection.cursor().execute("USE h")

    def _record_fatal_error(self, error: duckdb.Error) -> None:
        """Mark the history as unusable if an error shows that it is corrupt or invalidated."""
        if self.over or not (is_corruption_error(error) or is_fatal_error(error)):
            return
        if is_corruption_error(error) and not self.is_single_node:
            mark_history_damaged(self.data_dir, str(error))
        self.over = str(error)
        _log.critical("%s: the history is no longer usable: %s", self._node, error)
        self.on_over()

    # ---- current jobs ----------------------------------------------------------------------------

    def set_jobs_source(self, source: JobsSource) -> None:
        """Set the source of the current jobs' public documents, for the export."""
        self.jobs_source = source

    # ---- backfill --------------------------------------------------------------------------------

    def export_range(
        self,
        after: int,
        upto: int,
        rows_max: int = transfer.ROWS_MAX,
        schema: int = transfer.SCHEMA,
    ) -> bytes:
        """Return the packed rows of the log entries after `after`, to send to a peer.

        The range ends at `upto` or after about `rows_max` rows. `schema` is the peer's schema
        version.

        Raises:
            CorruptData: `upto` is above the watermark; request a shorter range.
        """
        with self.cursor() as cursor:
            return transfer.pack(cursor, after, upto, self.watermark, rows_max, schema)

    def import_range(self, data: bytes) -> None:
        """Store a peer's history rows and advance the watermark (last log index) atomically.

        Rows at or below the watermark are skipped, so a range can safely be imported twice.

        Raises:
            CorruptData: the bytes are damaged, or the range starts above the watermark.
        """
        with self._writing:
            self._resolve_uncertain_commit()
            upto, batches = transfer.unpack(data, self.progress.watermark)
            if upto > self.progress.watermark:
                self.imports += 1
                self._commit(batches, upto)
            self._queue.record_written(self.progress.watermark)


def _common_day(entries: Sequence[Committed]) -> str:
    """Return the day (YYYY-MM-DD, UTC) of these log entries, or "" if they span several."""
    days = {entry.at // DAY_US for entry in entries}
    return to_datetime(entries[0].at).date().isoformat() if len(days) == 1 else ""


def _oldest_run_us(cursor: duckdb.DuckDBPyConnection) -> Instant | None:
    return _number(cursor, "SELECT coalesce(epoch_us(min(recorded_at)), 0) FROM executions") or None


def _erase(cursor: duckdb.DuckDBPyConnection, names: Mapping[str, str], after: int) -> None:
    from engine.history.audit.erasure import erase  # rarely used

    erase(cursor, names, after)


def _erased_names(entries: Sequence[Committed]) -> dict[str, str]:
    """Return the people's names that these log entries erase, by pseudonym."""
    return {
        event.person: event.name
        for entry in entries
        if entry.kind == "ErasePerson"
        for event in entry.events
        if isinstance(event, PersonErased)
    }


def _number(cursor: duckdb.DuckDBPyConnection, sql: str) -> int:
    row = cursor.execute(sql).fetchone()
    return int(row[0]) if row else 0
