"""SQLite storage for the requests that this node's request bins receive.

A capture is acknowledged once it is on disk. Captures that arrive together are written in one
transaction, so a burst needs few disk syncs. Old captures are deleted according to each bin's
limits. If the total is still too large, the largest bin loses its oldest captures.
"""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import closing
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Final, NamedTuple

import structlog
from msgspec import structs

from app.features.webhook_studio.capture import Capture
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread

log = structlog.get_logger(__name__)

FILE: Final = "captures.sqlite"
WRITE_BATCH_MAX: Final = 500
"""The number of captures at which a write batch is closed."""
BIN_BYTES_MAX: Final = 512 << 20
ALL_BYTES_MAX: Final = 2 << 30
PRUNE_INTERVAL_US: Final = 5 * SECOND_US
"""How often captures that exceed the age or size limits are deleted."""
_COLUMNS: Final = "at_us, bin, head, path, client, status, signed, size"
_LATEST: Final = (
    # constant column names
    f"SELECT {_COLUMNS} FROM captures WHERE bin = ? AND at_us >= ? "  # noqa: S608
    "ORDER BY at_us DESC LIMIT ?"
)
_AFTER: Final = (
    # constant column names
    f"SELECT {_COLUMNS} FROM captures WHERE bin = ? AND at_us > ? "  # noqa: S608
    "ORDER BY at_us LIMIT ?"
)
_ONE: Final = (
    f"SELECT {_COLUMNS}, body FROM captures "  # noqa: S608  # constant column names
    "WHERE bin = ? AND at_us = ?"
)
_INSERT: Final = (
    f"INSERT INTO captures ({_COLUMNS}, bytes, body) "  # noqa: S608  # constant column names
    "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
)
_SCHEMA: Final = """
CREATE TABLE IF NOT EXISTS captures (
    at_us INTEGER PRIMARY KEY,
    bin TEXT NOT NULL,
    head BLOB NOT NULL,
    path TEXT NOT NULL,
    client TEXT NOT NULL,
    status INTEGER NOT NULL,
    signed INTEGER,
    size INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    body BLOB NOT NULL
);
CREATE INDEX IF NOT EXISTS of_bins ON captures (bin, at_us, bytes);
"""


class CaptureNotStored(ChronosError):
    """A captured request could not be stored. The message gives the reason."""


class BinRetention(NamedTuple):
    """How many captured requests a request bin retains, and the earliest time it retains."""

    max_captures: int
    since_us: Instant


class CaptureStore:
    """Thread-safe SQLite store for the requests captured on this node.

    Args:
        folder: the database directory, created when the first capture arrives.
        node: this node's name.
        clock: provides the timestamps of captures.
        limits: returns the limits of each existing bin by `namespace/name`, or None while they are
            not known yet.
        on_stored: called in the writer thread after captures are written.
    """

    def __init__(
        self,
        folder: Path,
        node: str,
        clock: Clock,
        limits: Callable[[], Mapping[str, BinRetention] | None],
        on_stored: Callable[[], None] = lambda: None,
    ):
        self._file = folder / FILE
        self._node = node
        self._clock = clock
        self._limits = limits
        self._on_stored = on_stored
        self._queue: SimpleQueue[tuple[Capture, Future[Capture]] | None] = SimpleQueue()
        self._thread: threading.Thread | None = None
        self._starting = threading.Lock()
        self._is_stopped = False
        self._error = ""
        """Why the writer failed, until it is restarted."""
        self._batch: list[tuple[Capture, Future[Capture]]] = []

    def put(self, capture: Capture) -> Future[Capture]:
        """Queue a captured request, and return a future for it, timestamped, once it is on disk.

        The future raises `CaptureNotStored` if the capture cannot be written.
        """
        future: Future[Capture] = Future()
        future.set_running_or_notify_cancel()  # a caller that disconnects cannot cancel it
        with self._starting:
            if self._is_stopped or self._error:
                future.set_exception(CaptureNotStored(self._error or "this node is shutting down"))
                return future
            self._start()
            self._queue.put((capture, future))
        return future

    def start(self) -> None:
        """Start the writer if the database exists, to delete expired captured requests."""
        with self._starting:
            if self._file.exists():
                self._start()

    def stop(self) -> None:
        """Write the captured requests in the queue and stop the writer thread."""
        with self._starting:
            self._is_stopped = True
            self._queue.put(None)
        if self._thread is not None:
            self._thread.join()

    def _start(self) -> None:
        if self._thread is None:
            self._thread = supervised_thread(
                "captures", self._run, is_stopped=lambda: self._is_stopped
            )
            self._thread.start()

    # ---- reading -----------------------------------------------------------------------------

    def latest(self, bin_: str, limit: int, since_us: Instant = 0) -> list[Capture]:
        """Return a request bin's latest requests without their bodies, newest first."""
        return self._read(_LATEST, (bin_, since_us, limit))

    def after(self, bin_: str, at_us: Instant, limit: int) -> list[Capture]:
        """Return a request bin's requests after `at_us` without their bodies, oldest first."""
        return self._read(_AFTER, (bin_, at_us, limit))

    def get_capture(self, bin_: str, at_us: Instant) -> Capture | None:
        """Return a single captured request with its body, or None if it does not exist."""
        captures = self._read(_ONE, (bin_, at_us))
        return captures[0] if captures else None

    def _read(self, query: str, values: tuple[object, ...]) -> list[Capture]:
        if not self._file.exists():
            return []
        with closing(sqlite3.connect(self._file, timeout=5)) as db:
            return [self._capture(*row) for row in db.execute(query, values)]

    def _capture(
        self,
        at_us: int,
        bin_: str,
        head: bytes,
        path: str,
        client: str,
        status: int,
        signed: int | None,
        size: int,
        body: bytes = b"",
    ) -> Capture:
        return Capture(
            at_us=at_us,
            node=self._node,
            bin=bin_,
            head=head,
            body=body,
            size=size,
            path=path,
            client=client,
            status=status,
            signed=None if signed is None else bool(signed),
        )

    # ---- writer thread -------------------------------------------------------------------------

    def _run(self) -> None:
        self._error = ""
        try:
            self._write_loop()
        except Exception as error:
            self._fail_pending(str(error))
            raise

    def _write_loop(self) -> None:
        with closing(self._open()) as db:
            at_us = db.execute("SELECT max(at_us) FROM captures").fetchone()[0] or 0
            next_prune_us = 0
            for batch in self._batches():
                if batch:
                    self._batch = batch
                    at_us = self._write(db, batch, at_us)
                    self._batch = []
                if self._clock.monotonic_us() >= next_prune_us:
                    self._prune(db)
                    next_prune_us = self._clock.monotonic_us() + PRUNE_INTERVAL_US

    def _open(self) -> sqlite3.Connection:
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            return self._connect()
        except sqlite3.DatabaseError as error:
            if isinstance(error, sqlite3.OperationalError):
                raise
            quarantine_path = self._file.with_suffix(".damaged")
            log.exception(
                "capture database is damaged and was quarantined", file=str(quarantine_path)
            )
            self._file.replace(quarantine_path)
            for suffix in ("-wal", "-shm"):
                self._file.with_name(FILE + suffix).unlink(missing_ok=True)
            return self._connect()

    def _connect(self) -> sqlite3.Connection:
        db = sqlite3.connect(self._file, timeout=5, isolation_level=None)
        try:
            db.execute("PRAGMA auto_vacuum = INCREMENTAL")
            db.execute("PRAGMA journal_mode = WAL")
            db.execute("PRAGMA synchronous = FULL")
            db.executescript(_SCHEMA)
        except sqlite3.Error:
            db.close()
            raise
        return db

    def _batches(self) -> Iterator[list[tuple[Capture, Future[Capture]]]]:
        """Yield batches of captured requests from the queue until the store stops.

        An empty batch is yielded when the queue is idle, so that old captures are still deleted.
        """
        while True:
            batch: list[tuple[Capture, Future[Capture]]] = []
            try:
                item = self._queue.get(timeout=PRUNE_INTERVAL_US / SECOND_US)
                while item is not None and len(batch) < WRITE_BATCH_MAX:
                    batch.append(item)
                    item = self._queue.get_nowait()
            except Empty:
                yield batch
                continue
            yield [*batch, item] if item else batch
            if item is None:
                return

    def _write(
        self, db: sqlite3.Connection, batch: list[tuple[Capture, Future[Capture]]], at_us: int
    ) -> int:
        """Write a batch with strictly increasing timestamps, and return the last timestamp."""
        stamped = []
        for capture, _ in batch:
            at_us = max(at_us + 1, self._clock.now_us())
            stamped.append(structs.replace(capture, at_us=at_us, size=len(capture.body)))
        try:
            db.execute("BEGIN IMMEDIATE")
            with db:  # commits, or rolls back after an error
                db.executemany(
                    _INSERT,
                    (
                        (
                            *(
                                stored.at_us,
                                stored.bin,
                                stored.head,
                                stored.path,
                                stored.client,
                                stored.status,
                            ),
                            *(
                                stored.signed,
                                stored.size,
                                len(stored.head) + stored.size,
                                stored.body,
                            ),
                        )
                        for stored in stamped
                    ),
                )
        except sqlite3.Error as error:
            log.warning("failed to store captures", number=len(batch), error=str(error))
            for _, future in batch:
                future.set_exception(CaptureNotStored(f"the request cannot be stored: {error}"))
            return at_us
        for (_, future), capture in zip(batch, stamped, strict=True):
            future.set_result(capture)
        self._on_stored()
        return at_us

    def _fail_pending(self, reason: str) -> None:
        """Fail all captured requests in the queue; reject new ones until the writer restarts."""
        with self._starting:
            self._error = f"the request cannot be stored: {reason}"
            queued = [self._queue.get() for _ in range(self._queue.qsize())]
        for _, future in (*self._batch, *filter(None, queued)):
            if not future.done():
                future.set_exception(CaptureNotStored(self._error))

    def _prune(self, db: sqlite3.Connection) -> None:
        limits = self._limits()
        if limits is None:
            return
        try:
            sizes: dict[str, int] = {}
            bin_sizes = db.execute("SELECT bin, sum(bytes) FROM captures GROUP BY bin").fetchall()
            for bin_, size in bin_sizes:
                retention = limits.get(bin_)
                if retention is None:
                    db.execute("DELETE FROM captures WHERE bin = ?", (bin_,))
                    continue
                db.execute(
                    "DELETE FROM captures WHERE bin = ? AND (at_us < ? OR at_us <= (SELECT at_us "
                    "FROM captures WHERE bin = ? ORDER BY at_us DESC LIMIT 1 OFFSET ?))",
                    (bin_, retention.since_us, bin_, retention.max_captures),
                )
                is_large = size > BIN_BYTES_MAX
                sizes[bin_] = self._trim_bin(db, bin_, BIN_BYTES_MAX) if is_large else size
            while sum(sizes.values()) > ALL_BYTES_MAX:
                largest = max(sizes, key=sizes.__getitem__)
                sizes[largest] = self._trim_bin(db, largest, sizes[largest] * 3 // 4)
            db.execute("PRAGMA incremental_vacuum(10000)").fetchall()
        except sqlite3.Error as error:
            log.warning("failed to delete old captures", error=str(error))

    def _trim_bin(self, db: sqlite3.Connection, bin_: str, most: int) -> int:
        """Delete a request bin's oldest requests until it fits in `most` bytes; return its size."""
        total, cut_us = 0, 0
        for at_us, size in db.execute(
            "SELECT at_us, bytes FROM captures WHERE bin = ? ORDER BY at_us DESC", (bin_,)
        ):
            if total + size > most:
                cut_us = at_us
                break
            total += size
        if cut_us:
            db.execute("DELETE FROM captures WHERE bin = ? AND at_us <= ?", (bin_, cut_us))
        return total
