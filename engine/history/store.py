"""The history of one node: the log, projected into DuckDB exactly once by one writer thread.

`project` only queues. The writer turns a group of entries into Arrow batches and commits rows and
watermark in one transaction, so that a kill at any moment loses and doubles nothing: whatever is
above the watermark is projected again, from the snapshot's `pending` and from the log. Reads go
through `queries.py`. Why it is so: `DESIGN.md`.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import duckdb
import pyarrow as pa
import pyarrow.compute as pc

from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread
from engine.history import rows as rowing
from engine.history import transfer
from engine.history.amend import amend
from engine.history.database import is_damage, is_over, note_damage, open_database
from engine.history.derived import Deriving, one_moment
from engine.history.elsewhere import Elsewhere
from engine.history.export import INTERVAL_S, Exporter
from engine.history.jobs import JobsSource
from engine.history.load import LOAD_HOURS, LOAD_QUARTERS
from engine.history.marks import Marks
from engine.history.places import PLACES
from engine.history.profile import WEEK_PROFILES
from engine.history.renewal import renew_later
from engine.history.retention import NOTHING_HELD, Held, Retention
from engine.history.schema import STORED
from engine.proof.record import ERASURE
from engine.state.messages import Committed
from engine.state.messages.audit import PersonErased

GROUP_US: Final = 300_000
"""So long rows gather, unless somebody waits to read them: a group costs three flushes."""
GROUP_ROWS: Final = 10_000
GROUP_ROWS_MAX: Final = 20_000  # when behind, larger groups cost less a row
EMPTY_US: Final = SECOND_US
"""So long entries without rows, as claims are, wait for some that have any."""
RETRY_S: Final = 1.0
ALARM_FAILURES: Final = 10
"""This many consecutive failed writes raise an alarm."""
PATIENCE_S: Final = 5.0
QUEUE_LOUD: Final = 100_000
KEEP_ALL: Final = Retention()
PRUNE_EVERY: Final = 10_000  # groups, before old progress rows are dropped
DERIVED: Final = (PLACES, WEEK_PROFILES, LOAD_QUARTERS, LOAD_HOURS)
_log = logging.getLogger(__name__)


class _Queued(NamedTuple):
    """An entry that waits for the writer, and about how many rows it will make."""

    committed: Committed
    rows: int


class History:
    """The durable rows of one node and the thread that writes them.

    Attributes:
        deriving: keeps the tables that are derived from the rows.
        set_aside: files that were damaged when they were opened, by their new names.
        retention: how long runs are kept; `removed` counts the rows that went since the start.
        held: returns what must not be deleted; raises `NotReady` if that cannot be worked out.
        retention_fault: why retention has been deleting nothing; empty while it works.
        imports: how many ranges of rows came from peers since the start.
        oldest_us: when the oldest run that is there was written down.
        over: why nothing can be read or written until the node starts again; empty while it can.
        on_over: told when that comes, in the thread that saw it.
        bytes_max: gives the namespaces whose runs may leave only so much text, in bytes.
        sizes: how much that is, as of the last look.
        marks: which events were taken.
        elsewhere: what is no longer in the tables, and not gone.
        before_write: called before each group is written; what it raises, the disk did.

    Args:
        data_dir: holds `history.duckdb` and `export/`; made if missing.
        node: this node's id, for logs only: no row depends on it.
        clock: stamps the watermark and paces the groups.
        export_every_s: seconds between two exports of what is new; 0 for no export.
        alone: whether there are no peers who could bring rows back.
        retention: how long runs are kept.
    """

    def __init__(
        self,
        data_dir: Path,
        *,
        node: str,
        clock: Clock,
        export_every_s: float = INTERVAL_S,
        alone: bool = False,
        retention: Retention = KEEP_ALL,
    ) -> None:
        self.data_dir = data_dir
        self.export_dir = data_dir / "export"
        self.elsewhere = Elsewhere(self.export_dir)
        self._node = node
        self._clock = clock
        self._alone = alone
        self.retention = retention
        self.held: Callable[[], Held] = lambda: NOTHING_HELD
        self.retention_fault = ""
        self.removed = 0
        self.imports = 0
        self.oldest_us: Instant | None = None
        self.set_aside: list[str] = []
        self.over = ""
        self.on_over: Callable[[], None] = lambda: None
        self.bytes_max: Callable[[], Mapping[str, int]] = dict
        self.sizes: Mapping[str, int] = {}
        self.marks = Marks()
        self.before_write: Callable[[], None] = lambda: None
        self._connection: duckdb.DuckDBPyConnection | None = None
        self._thread: threading.Thread | None = None
        self._queue: deque[_Queued] = deque()
        self._queued_rows = 0
        self._changed = threading.Condition()
        self._writing = threading.Lock()
        self._stopping = False
        self._waiters = 0
        self._watermark = 0
        self._last_written: dict[str, int] = {}
        self._taken = 0
        self._rows = 0
        self._job_changes = 0
        self._in_doubt = False
        self._groups = 0
        self._fault = ""
        self._failures = 0
        self._loud = False
        self._export_every_s = export_every_s
        self._exporter: Exporter | None = None
        self.deriving = Deriving(self, DERIVED, clock=clock)
        self.jobs_source: JobsSource | None = None

    # ---- life ------------------------------------------------------------------------------------

    def start(self) -> None:
        """Open the file, start writer and exporter; `watermark` then says what is durable.

        A file that cannot be read is set aside and the history starts at watermark 0.

        Raises:
            CorruptData: the file is damaged, and there are no peers.
            Incompatible: a newer build wrote the file.
            duckdb.Error: another process holds the file, or the disk refuses.
        """
        opened = open_database(self.data_dir, self._clock, alone=self._alone)
        self._connection, self.set_aside = opened
        with self.cursor() as cursor:
            self._count(cursor)
        with self.cursor() as cursor:
            self.marks.load(cursor)
        self._taken = self._watermark
        self._stopping = False
        self._thread = supervised_thread(
            "history-writer", self._run, is_stopped=lambda: self._stopping
        )
        self._thread.start()
        if self._export_every_s:
            interval_s = self._export_every_s
            self._exporter = Exporter(self, clock=self._clock, interval_s=interval_s)
            self._exporter.start()
        self.deriving.start()

    def stop(self) -> None:
        """Write and export what is queued, then close the file.

        Waits for at most one failing write.
        """
        with self._changed:
            self._stopping = True
            self._changed.notify_all()
        if self._thread is not None:
            self._thread.join()
            self._thread = None
        self.deriving.stop()
        if self._exporter is not None:
            self._exporter.stop()
            self._exporter = None
        if self._connection is not None:
            with contextlib.suppress(
                duckdb.Error
            ):  # a full disk; what is lacking is projected again
                self._connection.close()
            self._connection = None

    # ---- writing ---------------------------------------------------------------------------------

    def project(self, committed: Committed) -> None:
        """Queue one entry, in log order; one at or below the watermark is skipped."""
        with self._changed:
            if committed.index <= self._taken:
                return
            self._taken = committed.index
            rows, before = rowing.weight(committed), self._queued_rows
            self._queue.append(_Queued(committed, rows))
            self._queued_rows = after = before + rows
            first = len(self._queue) == 1 or before == 0 < after
            if first or before < GROUP_ROWS <= after:
                self._changed.notify_all()
        if len(self._queue) > QUEUE_LOUD and not self._loud:
            self._loud = True
            _log.error("%s: the history is %d entries behind", self._node, len(self._queue))

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Wait until the rows of entry `index` can be read; False when it took too long."""
        with self._changed:
            self._waiters += 1
            self._changed.notify_all()
            try:
                return self._changed.wait_for(
                    lambda: self._watermark >= index or self._connection is None, timeout_s
                )
            finally:
                self._waiters -= 1

    def written_upto(self, wanted: int) -> int:
        """The last entry whose rows are durable, after a moment for those of `wanted` to be.

        There is no waiting for a disk that refuses.
        """
        if wanted > self._watermark and not self._fault:
            self.wait_for(wanted, PATIENCE_S)
        return self._watermark

    @property
    def watermark(self) -> int:
        """Index of the last entry whose rows are durable."""
        return self._watermark

    def may_have_rows_after(self, table: str, index: int) -> bool:
        """False if it is certain that `table` has no durable row of an entry above `index`."""
        return self._last_written[table] > index

    @property
    def rows(self) -> int:
        """Rows of all tables that are durable."""
        return self._rows

    @property
    def size_bytes(self) -> int:
        """What the file and its log take on the disk."""
        size = 0
        for path in self.data_dir.glob("history.duckdb*"):
            with contextlib.suppress(FileNotFoundError):  # a checkpoint ended the log meanwhile
                size += path.stat().st_size
        return size

    @property
    def lag(self) -> int:
        """Entries taken beyond the watermark."""
        return max(0, self._taken - self._watermark)

    @property
    def has_news(self) -> bool:
        """Whether facts wait to be written, as while a burst goes out."""
        with self._changed:
            return any(queued.committed.events for queued in self._queue)

    @property
    def fault(self) -> str:
        """Why the last write failed; empty when it did not."""
        return self._fault

    @property
    def keeps_failing(self) -> bool:
        """Whether so many consecutive writes failed that the error is not transient."""
        return self._failures >= ALARM_FAILURES

    @property
    def job_changes(self) -> int:
        """How many changes of jobs became durable since the start; a new number, a new export."""
        return self._job_changes

    def _run(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._stopping or bool(self._queue))
                self._changed.wait_for(
                    lambda: self._queued_rows > 0 or self._urgent(), EMPTY_US / SECOND_US
                )
                if self._queued_rows:
                    self._changed.wait_for(self._urgent, GROUP_US / SECOND_US)
                if self._stopping and not self._queue:
                    break
                group = self._group()
            if group and not self._write_safely(group):
                with self._changed:
                    if self._stopping:
                        break
                    self._changed.wait_for(lambda: self._stopping, None if self.over else RETRY_S)

    def _urgent(self) -> bool:
        return self._stopping or bool(self._waiters) or self._queued_rows >= GROUP_ROWS

    def _group(self) -> list[Committed]:
        group: list[Committed] = []
        rows = 0
        for queued in self._queue:
            if rows + len(group) >= GROUP_ROWS_MAX:
                break
            group.append(queued.committed)
            rows += queued.rows
        return group

    def _write_safely(self, group: list[Committed]) -> bool:
        """Write a group; a failure is logged and tried again, since nothing may be left out."""
        try:
            self.before_write()
            self._write(group)
        except Exception as error:  # nothing may end the writer: the lag would grow unseen
            self._fault = str(error) or type(error).__name__
            self._failures += 1
            _log.exception(
                "%s: entries %d to %d are not in the history yet; trying again",
                self._node,
                group[0].index,
                group[-1].index,
            )
            return False
        self._fault, self._failures = "", 0
        return True

    def _count(self, cursor: duckdb.DuckDBPyConnection) -> None:
        """Ask the file up to where it is written, and how much that is."""
        watermark = _number(cursor, "SELECT coalesce(max(idx), 0) FROM applied")
        self._last_written = {table.name: watermark for table in STORED}
        self._watermark = watermark
        self._rows = sum(
            _number(cursor, f"SELECT count(*) FROM {table.name}")  # noqa: S608  # our own names
            for table in STORED
        )
        oldest = "SELECT coalesce(epoch_us(min(recorded_at)), 0) FROM executions"
        self.oldest_us = _number(cursor, oldest) or None

    def _write(self, group: list[Committed]) -> None:
        with self._writing:
            self._settle()
            fresh = [entry for entry in group if entry.index > self._watermark]
            if fresh:
                rows = rowing.empty()
                for entry in fresh:
                    rowing.project(entry, rows)
                batches = {
                    table.name: transfer.known_json(table, transfer.batch(table, rows[table.name]))
                    for table in STORED
                    if rows[table.name]
                }
                self._commit(batches, fresh[-1].index, _erased(fresh))
        with self._changed:
            last = group[-1].index
            while self._queue and self._queue[0].committed.index <= last:
                self._queued_rows -= self._queue.popleft().rows
            if len(self._queue) < QUEUE_LOUD // 2:
                self._loud = False
            self._changed.notify_all()

    def _settle(self) -> None:
        """A commit that failed, as in the checkpoint behind it, may stand all the same: look."""
        if self._in_doubt:
            with self.cursor() as cursor:
                self._count(cursor)
            self._job_changes += 1  # perhaps
            self._in_doubt = False

    def _commit(
        self, batches: dict[str, pa.Table], upto: int, erased: Mapping[str, str] | None = None
    ) -> None:
        """Make rows durable, and know it: who writes next must not write them again."""
        self._groups += 1
        now = self._clock.now_us()
        if (events := batches.get("events")) is not None:
            self.marks.add(events)
        with self.cursor() as cursor:
            cursor.execute("BEGIN")
            try:
                for name, batch in batches.items():
                    cursor.register("batch", batch)
                    cursor.execute(f"INSERT INTO {name} BY NAME SELECT * FROM batch")  # noqa: S608  # our own names
                    cursor.unregister("batch")
                amend(cursor, batches)
                audit = batches.get("audit")
                if audit is not None and ERASURE in audit["action"].to_pylist():
                    _erase(cursor, erased or {}, self._watermark)
                cursor.execute("INSERT INTO applied VALUES (?, make_timestamp(?))", [upto, now])
                if self._groups % PRUNE_EVERY == 0:
                    cursor.execute("DELETE FROM applied WHERE idx < ?", [self._watermark])
                self._in_doubt = True
                cursor.execute("COMMIT")
                self._in_doubt = False
            except BaseException:
                with contextlib.suppress(duckdb.Error):
                    cursor.execute("ROLLBACK")
                raise
        with self._changed:
            # Before the watermark, which the exporter reads first and without the lock.
            self._last_written |= dict.fromkeys(batches, upto)
            self._watermark = max(self._watermark, upto)
            self._taken = max(self._taken, upto)
            self._rows += sum(batch.num_rows for batch in batches.values())
            if self.oldest_us is None and (runs := batches.get("executions")) is not None:
                self.oldest_us = pc.min(runs["recorded_at"]).cast(pa.int64()).as_py()
            if (changes := batches.get("job_versions")) is not None:
                self._job_changes += changes.num_rows
            self._job_changes += bool(erased)
            self._changed.notify_all()

    @contextlib.contextmanager
    def changing(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """A cursor that changes rows that are over, all at once, while nobody else writes any."""
        with self._writing, self.cursor() as cursor:
            with one_moment(cursor):
                yield cursor
            with contextlib.suppress(duckdb.Error):  # it comes by itself, too
                cursor.execute("CHECKPOINT h")  # what went makes room for what comes
            self._count(cursor)

    def forget(self, people: Mapping[str, str]) -> None:
        """Erase names, given by pseudonym, whose erasures came as rows from a peer or a backup."""
        with self.changing() as cursor:
            _erase(cursor, people, 0)

    def remove(
        self, statements: Sequence[tuple[str, dict[str, Any]]], days: Sequence[tuple[str, str]]
    ) -> int:
        """Delete rows in one transaction, and return how many.

        The derived tables, and the exported files of these (table, day) pairs, are rebuilt later.
        """
        with self.deriving.forgotten() as forget, self.changing() as cursor:
            found = [cursor.execute(text, values).fetchone() for text, values in statements]
            count = sum(int(row[0]) for row in found if row)
            if count:
                forget(cursor)
                for table, day in days:
                    renew_later(cursor, table, day)
        self.removed += count
        return count

    # ---- reading ---------------------------------------------------------------------------------

    @contextlib.contextmanager
    def cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """A cursor of its own for one thread and one piece of work.

        Raises:
            duckdb.Error: the history is not started.
        """
        if self._connection is None:
            raise duckdb.ConnectionException("the history is not open")
        cursor = self._connection.cursor()
        try:
            cursor.execute("USE h")
            yield cursor
        except duckdb.Error as error:
            self._judge(error)
            raise
        finally:
            cursor.close()

    def _judge(self, error: duckdb.Error) -> None:
        """Remember what a fault says of the file; nothing of what it held is answered from."""
        if self.over or not (is_damage(error) or is_over(error)):
            return
        if is_damage(error) and not self._alone:
            note_damage(self.data_dir, str(error))
        self.over = str(error)
        _log.critical("%s: the history answers nothing any more: %s", self._node, error)
        self.on_over()

    def content_hash(self, upto: int) -> str:
        """A digest of every row up to entry `upto`: equal on nodes that projected the same log."""
        with self.cursor() as cursor:
            return transfer.content_hash(cursor, upto)

    # ---- current jobs ----------------------------------------------------------------------------

    def set_jobs_source(self, source: JobsSource) -> None:
        """Name what gives the public documents of the current jobs, for export."""
        self.jobs_source = source

    # ---- backfill --------------------------------------------------------------------------------

    def export_range(
        self,
        after: int,
        upto: int,
        rows_max: int = transfer.ROWS_MAX,
        schema: int = transfer.SCHEMA,
    ) -> bytes:
        """The rows of entries above `after`, up to `upto` or to so many rows, for a peer.

        `schema` is that of the peer.

        Raises:
            CorruptData: `upto` lies above the watermark; ask for less.
        """
        with self.cursor() as cursor:
            return transfer.pack(cursor, after, upto, self._watermark, rows_max, schema)

    def import_range(self, data: bytes) -> None:
        """Take a peer's rows and move the watermark to their end, in one transaction.

        Rows at or below the watermark are left out, so a range may be taken twice.

        Raises:
            CorruptData: the bytes are damaged, or begin above the watermark.
        """
        with self._writing:
            self._settle()
            upto, batches = transfer.unpack(data, self._watermark)
            if upto > self._watermark:
                self.imports += 1
                self._commit(batches, upto)


def _erase(cursor: duckdb.DuckDBPyConnection, names: Mapping[str, str], after: int) -> None:
    from engine.history.erasure import erase  # rarely used

    erase(cursor, names, after)


def _erased(entries: Sequence[Committed]) -> dict[str, str]:
    """The names that these entries erase, by what stands for them."""
    return {
        event.person: event.name
        for entry in entries
        if entry.kind == "ErasePerson"
        for event in entry.events
        if isinstance(event, PersonErased)
    }


def _number(cursor: duckdb.DuckDBPyConnection, sql: str, values: list[Any] | None = None) -> int:
    row = cursor.execute(sql, values or []).fetchone()
    return int(row[0]) if row else 0
