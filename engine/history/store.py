"""A node's history: the Raft log, projected into DuckDB and exported to Parquet.

`project` only queues entries, which `writer.py` writes. Reads go through `Queries`.

Writes and exports of a few rows are deferred (`write_queue.py`). Readers do not notice, because
`cursor` and `watermark` first have the deferred rows written.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import duckdb

from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.history.export.exporter import INTERVAL_S, Exporter
from engine.history.export.files import mark_for_rewrite
from engine.history.export.jobs import JobsSource
from engine.history.queries.load import LOAD_HOURS, LOAD_QUARTERS
from engine.history.retention.cold_cache import ColdStorageCache
from engine.history.retention.policy import NOTHING_HELD, LegalHoldScope, Retention
from engine.history.retention.window import LOCAL_SINCE_MARKER
from engine.history.storage import transfer
from engine.history.storage.connection import HistoryConnection
from engine.history.storage.derived import DerivedTableUpdater
from engine.history.storage.event_filter import EventBloomFilter
from engine.history.storage.profile import WEEK_PROFILES
from engine.history.storage.progress import WriteProgress
from engine.history.storage.run_index import RUN_POSITIONS
from engine.history.write_queue import WriteQueue
from engine.history.writer import QUEUE_WARNING_LENGTH, HistoryWriter, erase_people
from engine.state.messages import Committed

WRITE_WAIT_S: Final = 5.0
KEEP_ALL: Final = Retention()
DERIVED: Final = (RUN_POSITIONS, WEEK_PROFILES, LOAD_QUARTERS, LOAD_HOURS)


class History:
    """A node's durable history, with its writer, exporter, derived tables and retention.

    Attributes:
        connection: the open history file.
        writer: writes the queued entries.
        derived_tables: updates the tables that are derived from the rows.
        removed: the number of rows deleted since startup.
        cluster_retention: returns the cluster's retention policy, if it has one.
        held: returns what must not be deleted; raises `NotReady` if that cannot be determined.
        is_standby: returns whether the node is on standby, where nothing is archived or deleted.
        retention_error: why retention is not deleting anything; empty while it works.
        bytes_max: returns the history quota, in bytes, of each namespace that has one.
        sizes: the history size of those namespaces at the last measurement.
        marks: a Bloom filter of the events that triggers have accepted.
        cold_storage: the cache of the history that has moved to cold storage.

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
        self._clock = clock
        self.node_retention = retention
        self.cluster_retention: Callable[[], Retention | None] = lambda: None
        self.held: Callable[[], LegalHoldScope] = lambda: NOTHING_HELD
        self.kept_results: Callable[[Retention, Instant], LegalHoldScope] = lambda *_: NOTHING_HELD
        """Returns the runs that a policy leaves at a time, because they are current results."""
        self.held_locally: Callable[[], LegalHoldScope] = lambda: NOTHING_HELD
        """Like `held`, but it needs no leader, and so may lack a hold that other nodes have."""
        self.is_standby: Callable[[], bool] = lambda: False
        self.retention_error = ""
        self.removed = 0
        self.bytes_max: Callable[[], Mapping[str, int]] = dict
        self.sizes: Mapping[str, int] = {}
        self.marks = EventBloomFilter()
        self._queue = WriteQueue(clock)
        self.connection = HistoryConnection(
            data_dir, node=node, clock=clock, is_single_node=is_single_node
        )
        self.writer = HistoryWriter(
            self.connection, self._queue, self.marks, node=node, clock=clock
        )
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
        self.connection.open()
        with self.cursor() as cursor:
            self.writer.load_counters(cursor)
            self.marks.load(cursor)
            local_since = (
                f"SELECT coalesce(max(idx), 0) FROM derived WHERE name = '{LOCAL_SINCE_MARKER}'"  # noqa: S608  # a constant
            )
            self.cold_storage.local_since_us = cursor.execute(local_since).fetchall()[0][0]
        self.writer.start()
        if self._export_every_s:
            interval_s = self._export_every_s
            self._exporter = Exporter(self, clock=self._clock, interval_s=interval_s)
            self._exporter.start()
        self.derived_tables.start()

    def stop(self) -> None:
        """Write and export the queued entries, then close the history file.

        This waits for at most one failing write.
        """
        self.writer.stop()
        self.derived_tables.stop()
        if self._exporter is not None:
            self._exporter.stop()
            self._exporter = None
        self.writer.close_inserter()
        self.connection.close()
        self._queue.close()

    # ---- writing ---------------------------------------------------------------------------------

    def project(self, committed: Committed) -> None:
        """Queue a log entry for writing, in log order. Entries up to the watermark are skipped."""
        self._queue.put(committed)
        if len(self._queue) > QUEUE_WARNING_LENGTH:
            self.writer.log_backlog()

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Wait until the rows of log entry `index` are readable. Return False on timeout."""
        return self._queue.wait_for(index, timeout_s)

    def catch_up(self) -> None:
        """Have the rows written whose write was deferred."""
        self._queue.catch_up()

    @property
    def exported_revision(self) -> int:
        """The revision of `progress` whose changed rows the Parquet files have, or -1."""
        return -1 if (exporter := self._exporter) is None else exporter.revision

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
        if not self.writer.write_error:
            self.wait_for(index, WRITE_WAIT_S)
        return self.progress.watermark

    @property
    def progress(self) -> WriteProgress:
        """A consistent summary of the durable rows. It never waits for deferred ones."""
        return self.writer.progress

    @property
    def job_changes(self) -> int:
        """Count of job changes written since startup. A new value triggers a jobs export."""
        return self.writer.job_changes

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

    @contextlib.contextmanager
    def exclusive_transaction(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """Provide a cursor for changing existing rows in one transaction, with writes paused."""
        with self.cursor() as cursor, self.writer.exclusive_transaction(cursor):
            yield cursor

    def forget(self, people: Mapping[str, str]) -> None:
        """Erase people whose erasure records arrived as rows from a peer or a backup.

        `people` maps pseudonyms to names.
        """
        with self.exclusive_transaction() as cursor:
            erase_people(cursor, people, 0)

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
        return self.connection.cursor()

    # ---- current jobs ----------------------------------------------------------------------------

    def set_jobs_source(self, source: JobsSource) -> None:
        """Set the source of the current jobs' public documents, for the export."""
        self.jobs_source = source

    # ---- backfill --------------------------------------------------------------------------------

    def export_range(self, after: int, upto: int, rows_max: int = transfer.ROWS_MAX) -> bytes:
        """Return the packed rows of the log entries after `after`, to send to a peer.

        The range ends at `upto` or after about `rows_max` rows.

        Raises:
            CorruptData: `upto` is above the watermark; request a shorter range.
        """
        with self.cursor() as cursor:
            return transfer.pack(cursor, after, upto, self.watermark, rows_max)

    def import_range(self, data: bytes) -> None:
        """Store a peer's history rows and advance the watermark (last log index) atomically.

        Rows at or below the watermark are skipped, so a range can safely be imported twice.

        Raises:
            CorruptData: the bytes are damaged, or the range starts above the watermark.
        """
        self.writer.import_range(data)
