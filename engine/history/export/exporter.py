"""Exports durable history rows as Parquet segments every few seconds, and compacts them.

The export of a few new rows is deferred for some rounds, unless a reader calls `catch_up`.

A segment is written to a temporary file and then renamed, so it appears atomically.
`progress.json` records the last exported log entry and the time of the export. After a
crash, segments beyond that entry are deleted and written again, so no row appears twice. External
readers rely on the layout, which is documented in the schema reference.
"""

from __future__ import annotations

import contextlib
import shutil
import threading
from collections.abc import Sequence
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Final

import duckdb
import orjson

from engine.core.clock import DAY_US, SECOND_US, Clock, to_datetime
from engine.core.files import write_atomically
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread
from engine.history.export.files import (
    DELETED_FOLDER_PREFIX,
    ExportedTable,
    rewrite_marked,
    write_parquet,
)
from engine.history.export.jobs import NO_JOBS, JobsFile
from engine.history.export.manifest import MARKER, ExportedFile
from engine.history.export.snapshots import SNAPSHOTS
from engine.history.readable import recorded_days
from engine.history.retention.pruner import Pruner
from engine.history.storage.progress import WriteProgress
from engine.history.storage.rounds import DEFERRAL_S, DEFERRED_ROWS_MAX, pause_s
from engine.history.storage.schema import AUDIT, INJECTIONS, STORED

if TYPE_CHECKING:
    from engine.history.export.exportable import Exportable

INTERVAL_S: Final = 2.0
DEFERRED_ROUNDS_MAX: Final = round(DEFERRAL_S / INTERVAL_S) - 1
CATCH_UP_S: Final = 2.0  # the longest that a reader waits for a deferred export
JOBS_EVERY_US: Final = 30 * SECOND_US  # a job's last run changes without an edit
HEALTH_EVERY_US_PER_JOB: Final = 300  # a change of health is exported sooner if there are few jobs
JOBS_EARLY_US: Final = 60 * SECOND_US  # after a start the state is still being restored
JOBS_EARLY_EVERY_US: Final = 4 * SECOND_US
JOBS_PAUSE_FACTOR: Final = 9  # pause after a jobs export, as a multiple of its duration: 10% CPU
JOBS_PATIENCE_US_MAX: Final = 60 * SECOND_US  # the longest wait for a quiet round
CHECK_EVERY_US: Final = 5 * SECOND_US  # for missing or altered files
HASH_BYTES_PER_CHECK: Final = 4 * 1024 * 1024  # each file is also hashed once a day
MERGE_AT: Final = 16  # number of small segments in a day that triggers a merge
SMALL_BYTES: Final = 16 * 1024 * 1024
# a finished day up to this size is merged into one file
CLOSED_BYTES_MAX: Final = 512 * 1024 * 1024
PROGRESS: Final = "progress.json"
REEXPORT_MARKER: Final = "export again"
"""Marker in the `derived` table for the first log entry whose exported rows have changed."""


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
        self._rows = self._deferred_rounds = 0
        self._checked: tuple[int, str] | None = None
        self.revision = -1
        """The revision of the history whose changed rows the files have."""
        self._jobs_file = JobsFile(history.export_dir)
        self._job_changes = -1
        self._jobs_seen = self._jobs_count = -1
        self._jobs_at = self._jobs_took_us = 0
        self._jobs_deferrals = 0
        self._health_key: object = None
        self._begun_at = clock.monotonic_us()
        self._tables = {table.name: ExportedTable(history.export_dir, table) for table in STORED}
        self._check_at, self._hashed_since = self._begun_at, self._begun_at
        self._hashed: set[str] = set()
        self._is_complete = False
        self.pruner = Pruner(history, clock, self._rewrite_marked)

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

    def wait_for(self, index: int, timeout_s: float, *, is_request: bool = False) -> bool:
        """Export at once if the files lack a durable log entry. Return False on timeout.

        With `is_request`, wait until the entry's request to delete or prune is carried out.
        """

        def is_done() -> bool:
            done = (
                self.pruner.handled if is_request else export_progress(self._history.export_dir)[0]
            )
            return done >= index

        with self._exported:
            if not is_done():
                self._wake.set()
            return self._exported.wait_for(is_done, timeout_s)

    def catch_up(self) -> None:
        """Wait for an export if one was deferred. An export that is merely slow is not awaited."""
        with self._exported:
            if self._deferred_rounds:
                self._wake.set()
                if not self._exported.wait_for(lambda: not self._deferred_rounds, CATCH_UP_S):
                    self._deferred_rounds = 0  # later readers need not wait as well

    def run_once(self) -> int:
        """Export new history rows, and return the last log index in the Parquet files.

        Normally, only the days that receive a segment are compacted. All of them, and the marks
        of changed rows, are checked after a start, an error, midnight or a change to existing rows.
        """
        as_of = self._clock.now_us()
        self._history.catch_up()
        progress = self._history.progress
        self._rows = progress.rows
        today = to_datetime(as_of).date().isoformat()
        checks_all = self._checked != (progress.revision, today)
        self._checked = None
        if checks_all:
            self._rewind_for_changed_rows()
            progress = progress._replace(day="")  # a correction may just have moved rows
        self._repair()
        days = self._export_new_rows(progress)
        self._save_progress(as_of)
        self._export_jobs(is_busy=bool(days) or self._history.has_pending_events)
        if checks_all:
            self._rewrite_marked()
            days = [(table, day) for table in self._tables.values() for day in table.days]
        for table, day in days:
            self._compact(table, day, closed=day < today)
        self._checked, self.revision = (progress.revision, today), progress.revision
        return self._index

    def prune(self) -> int:
        """Delete the history rows that are past their retention or quota, and return how many."""
        return self.pruner.prune(self._index)

    def prune_if_due(self) -> None:
        self.pruner.run_if_due(self._index)
        with self._exported:
            self._exported.notify_all()

    def _rewrite_marked(self) -> None:
        with self._history.cursor() as db:
            rewrite_marked(db, self._tables, self._index)

    def _repair(self) -> None:
        """Write the files again that are missing or altered, or that the manifest lacks."""
        history, now = self._history, self._clock.monotonic_us()
        if now < self._check_at or history.progress.watermark < self._index:  # being restored
            return
        self._check_at, budget = now + CHECK_EVERY_US, HASH_BYTES_PER_CHECK
        if now - self._hashed_since > DAY_US:
            self._hashed_since, self._hashed = now, set()

        def to_hash(file: ExportedFile) -> bool:
            nonlocal budget
            if budget <= 0 or file.name in self._hashed:
                return False
            budget -= file.size
            self._hashed.add(file.name)
            return True

        history.cold_storage.restore_index()
        if not self._jobs_file.path.exists():
            self._jobs_seen = self._job_changes = -1
        damaged = [
            (table, day) for table in self._tables.values() for day in table.damaged_days(to_hash)
        ]
        if damaged or (self._index and not self._is_complete):
            with history.cursor() as db:
                for table, day in damaged:
                    table.rebuild(db, day, self._index)
                for table in self._tables.values():
                    table.rebuild_incomplete(db, self._index)
        self._is_complete = True

    def _run(self) -> None:
        last = False
        while not last:
            pause = pause_s(self._clock.now_us(), self._interval_s)
            is_requested = self._stop.is_set() or self._wake.wait(pause)
            if is_requested:  # otherwise this could erase a request that has just arrived
                self._wake.clear()
            last = self._stop.is_set()
            if is_requested or last or not self._may_defer():
                self.run_once()
            else:
                self._deferred_rounds += 1
                self._repair()
                self._export_jobs(is_busy=self._history.has_pending_events)
            if not last:
                self.prune_if_due()

    def _may_defer(self) -> bool:
        """Return whether few rows are new, and none of them records a user's change."""
        progress = self._history.progress
        return (
            self._deferred_rounds < DEFERRED_ROUNDS_MAX
            and self._checked is not None
            and self._checked[0] == progress.revision
            and progress.rows - self._rows < DEFERRED_ROWS_MAX
            and progress.last_indexes[AUDIT.name] <= self._index
        )

    def _export_new_rows(self, progress: WriteProgress) -> list[tuple[ExportedTable, str]]:
        """Export the rows after the last exported log entry; return the days written to."""
        after, upto = self._index, progress.watermark
        if upto <= after:
            return []
        condition = f"raft_index > {int(after)} AND raft_index <= {int(upto)}"
        known_day = progress.day_of_rows_after(after)
        tables = [table for table in STORED if progress.last_indexes[table.name] > after]
        days = []
        with self._history.cursor() as cursor:
            # Labels come first, so that no model reads an affected run without its label.
            for table in sorted(tables, key=lambda table: table is not INJECTIONS):
                for day in [known_day] if known_day else recorded_days(cursor, table, condition):
                    self._tables[table.name].append(cursor, day, after, upto)
                    days.append((self._tables[table.name], day))
        self._index = upto
        return days

    def _rewind_for_changed_rows(self) -> None:
        """If exported rows have changed, rewind the export to the log entry before them."""
        with self._history.cursor() as cursor:
            row = cursor.execute(
                "SELECT min(idx) FROM derived WHERE name = ?", [REEXPORT_MARKER]
            ).fetchone()
            if row is None or row[0] is None:
                return
            segments = [file.segment for table in self._tables.values() for file in table.files()]
            index = min(self._index, row[0] - 1)
            while begun := [
                segment.first for segment in segments if segment.first <= index < segment.last
            ]:
                index = min(begun) - 1
            self._index = index
            self._save_progress(export_progress(self._history.export_dir)[1])
            for table in self._tables.values():
                table.discard_after(index)
            cursor.execute("DELETE FROM derived WHERE name = ?", [REEXPORT_MARKER])

    def _compact(self, table: ExportedTable, day: str, *, closed: bool) -> None:
        sizes = [file.size for file in table.days.get(day, ())]
        count = len(sizes) if closed and sum(sizes) <= CLOSED_BYTES_MAX else merge_count(sizes)
        if count > 1:
            with self._history.cursor() as cursor:
                table.merge(cursor, day, count, self._index)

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
                write_parquet(cursor, NO_JOBS, self._jobs_file.path)
        self._jobs_took_us = self._clock.monotonic_us() - now
        self._jobs_seen, self._jobs_at, self._job_changes = source_changes, now, changes
        self._jobs_count, self._health_key = count, health_key

    def _save_progress(self, as_of: Instant) -> None:
        progress = orjson.dumps({"index": self._index, "as_of_us": as_of})
        self._history.export_dir.mkdir(exist_ok=True)
        write_atomically(self._history.export_dir / PROGRESS, progress)
        with self._exported:
            self._deferred_rounds = 0
            self._exported.notify_all()

    def _recover(self) -> int:
        root = self._history.export_dir
        ends = (file.segment.last for table in self._tables.values() for file in table.files())
        index = export_progress(root)[0] if (root / PROGRESS).exists() else max(ends, default=0)
        shutil.rmtree(root / SNAPSHOTS, ignore_errors=True)
        for leftover in root.glob("**/*.tmp"):
            leftover.unlink(missing_ok=True)
        for deleted in root.glob(f"*/{DELETED_FOLDER_PREFIX}*"):
            shutil.rmtree(deleted)
        with self._history.cursor() as cursor:
            for table in self._tables.values():
                table.adopt(cursor, index)
                table.discard_after(index)
            rewrite_marked(cursor, self._tables, index)  # before any query needs new columns
        root.with_name(MARKER).touch()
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


def request_reexport(db: duckdb.DuckDBPyConnection, first: int) -> None:
    """Make the exporter write the rows of log entry `first` and all later ones again."""
    db.execute("INSERT INTO derived VALUES (?, ?)", [REEXPORT_MARKER, first])


def export_progress(export_dir: Path) -> tuple[int, Instant]:
    """Return the last exported log index and the time of that export, or zeros if none."""
    with contextlib.suppress(OSError, orjson.JSONDecodeError, KeyError):
        noted = orjson.loads((export_dir / PROGRESS).read_bytes())
        return int(noted["index"]), int(noted["as_of_us"])
    return 0, 0
