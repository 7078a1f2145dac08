"""Writes queued log entries to the history exactly once, in a thread of its own.

The writer converts a group of entries to Arrow batches, and commits the rows and the watermark in
one transaction. A crash at any moment therefore loses and duplicates nothing: entries above the
watermark are written again, from the snapshot's `pending` and from the log.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

import duckdb

from engine.core.clock import DAY_US, Clock, to_datetime
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread
from engine.history.migrations.passwords import hide_received_passwords
from engine.history.storage import rows as rowing
from engine.history.storage import transfer
from engine.history.storage.amend import amend_after_time_reset
from engine.history.storage.columns import arrow_table
from engine.history.storage.connection import HistoryConnection
from engine.history.storage.derived import transaction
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
from engine.history.storage.progress import WriteProgress
from engine.history.storage.row_values import Row
from engine.history.storage.schema import STORED, Table
from engine.history.write_queue import WriteQueue
from engine.proof.record import ERASURE
from engine.state.messages import Committed
from engine.state.messages.audit import PersonErased

if TYPE_CHECKING:
    import pyarrow as pa

ALARM_FAILURES: Final = 10
"""Number of consecutive failed history writes that raises an alarm."""
QUEUE_WARNING_LENGTH: Final = 100_000
PRUNE_EVERY: Final = 10_000  # groups written before old progress rows are deleted
MERGES_FROM_GROUP: Final = 50  # a start does not wait for `configure_merges`
_log = logging.getLogger(__name__)


class HistoryWriter:
    """Makes one change to the stored rows at a time, and summarizes what is durable.

    Attributes:
        imports: the number of row ranges received from peers since startup.
        oldest_us: when the oldest stored run was recorded.
        before_write: called before each group is written. Its errors count as disk errors.
    """

    def __init__(
        self,
        connection: HistoryConnection,
        queue: WriteQueue,
        marks: EventBloomFilter,
        *,
        node: str,
        clock: Clock,
    ) -> None:
        self._connection = connection
        self._queue = queue
        self._marks = marks
        self._node = node
        self._clock = clock
        self.imports = 0
        self.oldest_us: Instant | None = None
        self.before_write: Callable[[], None] = lambda: None
        self._inserter: BatchInserter | None = None
        self._thread: threading.Thread | None = None
        self._writing = threading.Lock()
        self.progress = WriteProgress(watermark=0, rows=0, last_indexes={}, revision=0)
        self.job_changes = 0
        self._in_doubt = False
        self._groups = 0
        self.write_error = ""
        """The error from the last history write, or an empty string if it succeeded."""
        self._failures = 0
        self._has_logged_backlog = False

    def start(self) -> None:
        """Start the writer's thread. Call `load_counters` first."""
        self._queue.open(self.progress.watermark)
        self._thread = supervised_thread(
            "history-writer", self._run, is_stopped=lambda: self._queue.is_stopping
        )
        self._thread.start()

    def stop(self) -> None:
        """Write the queued entries and end the thread. This waits for at most one failing write."""
        self._queue.stop()
        if self._thread is not None:
            self._thread.join()
            self._thread = None

    @property
    def keeps_failing(self) -> bool:
        """Whether so many consecutive history writes failed that the error is not transient."""
        return self._failures >= ALARM_FAILURES

    def log_backlog(self) -> None:
        """Log that the queue is long, once until half of `QUEUE_WARNING_LENGTH` remains."""
        if not self._has_logged_backlog:
            self._has_logged_backlog = True
            _log.error("%s: the history is %d entries behind", self._node, len(self._queue))

    def _run(self) -> None:
        queue = self._queue
        while queue or not queue.is_stopping:
            group = queue.next_group()
            if group and not self._write_safely(group):
                if queue.is_stopping:
                    break
                queue.pause_after_failure(is_permanent=bool(self._connection.fatal_error))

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

    def load_counters(self, cursor: duckdb.DuckDBPyConnection) -> None:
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
                self._connection.block_cache.trim_if_due(inserter.cursor)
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
            with self._connection.cursor() as cursor:
                self.load_counters(cursor)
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
            self._marks.add(events)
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
                    erase_people(cursor, erased or {}, before)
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
            self._inserter = self._inserter or BatchInserter(self._connection.new_cursor())
            yield self._inserter
        except BaseException as error:
            self.close_inserter()
            if isinstance(error, duckdb.Error):
                self._connection.record_fatal_error(error)
            raise

    def close_inserter(self) -> None:
        if self._inserter is not None:
            cursor, self._inserter = self._inserter.cursor, None
            cursor.close()

    @contextlib.contextmanager
    def exclusive_transaction(self, cursor: duckdb.DuckDBPyConnection) -> Iterator[None]:
        """Run a transaction that changes existing rows, with writes paused."""
        with self._writing:
            configure_merges(cursor)
            try:
                with transaction(cursor):
                    yield
            finally:  # a commit that failed may have taken effect anyway
                self.progress = self.progress.after_revision()
            with contextlib.suppress(duckdb.Error):  # a checkpoint also happens automatically
                cursor.execute("CHECKPOINT h")  # makes the space of deleted rows reusable
            self.load_counters(cursor)

    def import_range(self, data: bytes) -> None:
        """Commit the packed rows of a peer that are above the watermark."""
        with self._writing:
            self._resolve_uncertain_commit()
            upto, batches = transfer.unpack(data, self.progress.watermark)
            if upto > self.progress.watermark:
                self.imports += 1
                if (versions := batches.get("job_versions")) is not None:
                    with self._connection.new_cursor() as cursor:
                        batches["job_versions"] = hide_received_passwords(cursor, versions)
                self._commit(batches, upto)
            self._queue.record_written(self.progress.watermark)


def _common_day(entries: Sequence[Committed]) -> str:
    """Return the day (YYYY-MM-DD, UTC) of these log entries, or "" if they span several."""
    days = {entry.at // DAY_US for entry in entries}
    return to_datetime(entries[0].at).date().isoformat() if len(days) == 1 else ""


def _oldest_run_us(cursor: duckdb.DuckDBPyConnection) -> Instant | None:
    return _number(cursor, "SELECT coalesce(epoch_us(min(recorded_at)), 0) FROM executions") or None


def erase_people(cursor: duckdb.DuckDBPyConnection, names: Mapping[str, str], after: int) -> None:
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
