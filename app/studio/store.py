"""What came to the bins of this node, in one SQLite file beside the log.

A capture is acknowledged once it is on the disk. Those that come together are written together, so
a burst costs few waits for the disk. Captures make room by their bin's limits, and where all are
too large, the largest bin loses its oldest.
"""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import closing, contextmanager
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Final, NamedTuple

import structlog
from msgspec import structs

from app.studio.capture import Capture
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.core.supervisor import supervised_thread

log = structlog.get_logger(__name__)

FILE: Final = "captures.sqlite"
TOGETHER_MAX: Final = 500
"""So many captures are written at once."""
BIN_BYTES_MAX: Final = 512 << 20
ALL_BYTES_MAX: Final = 2 << 30
LOOK_US: Final = 5 * SECOND_US
"""So often what is too old, or too much, makes room."""
_COLUMNS: Final = "at_us, bin, head, path, client, status, signed, size"
_LATEST: Final = (
    f"SELECT {_COLUMNS} FROM captures WHERE bin = ? AND at_us >= ? "  # noqa: S608  # our own names
    "ORDER BY at_us DESC LIMIT ?"
)
_AFTER: Final = (
    f"SELECT {_COLUMNS} FROM captures WHERE bin = ? AND at_us > ? "  # noqa: S608  # our own names
    "ORDER BY at_us LIMIT ?"
)
_ONE: Final = (
    f"SELECT {_COLUMNS}, body FROM captures "  # noqa: S608  # our own names
    "WHERE bin = ? AND at_us = ?"
)
_INSERT: Final = (
    f"INSERT INTO captures ({_COLUMNS}, bytes, body) "  # noqa: S608  # our own names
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


class NotKept(ChronosError):
    """A capture could not be written; the message says why."""


class Limits(NamedTuple):
    """So many captures a bin keeps, and none that came before a time."""

    keep: int
    since_us: Instant


class CaptureStore:
    """See the module; any thread may call it.

    Args:
        folder: made with the first capture.
        node: the name of this one.
        clock: stamps what comes.
        limits: of the bins that there are, by `namespace/name`; None while that is not known.
        on_kept: called in the thread that writes, whenever something was written.
    """

    def __init__(
        self,
        folder: Path,
        node: str,
        clock: Clock,
        limits: Callable[[], Mapping[str, Limits] | None],
        on_kept: Callable[[], None] = lambda: None,
    ):
        self._file = folder / FILE
        self._node = node
        self._clock = clock
        self._limits = limits
        self._on_kept = on_kept
        self._queue: SimpleQueue[tuple[Capture, Future[Capture]] | None] = SimpleQueue()
        self._thread: threading.Thread | None = None
        self._starting = threading.Lock()
        self._is_over = False
        self._error = ""
        """Why the writer failed, until it is restarted."""
        self._batch: list[tuple[Capture, Future[Capture]]] = []

    def put(self, capture: Capture) -> Future[Capture]:
        """Keep a capture; the future has it as it was stamped, once it is on the disk.

        It raises `NotKept` where it cannot be written.
        """
        kept: Future[Capture] = Future()
        kept.set_running_or_notify_cancel()  # whoever leaves meanwhile does not take it back
        with self._starting:
            if self._is_over or self._error:
                kept.set_exception(NotKept(self._error or "this node stops"))
                return kept
            self._start()
            self._queue.put((capture, kept))
        return kept

    def start(self) -> None:
        """Let what is too old go, where something was kept before."""
        with self._starting:
            if self._file.exists():
                self._start()

    def stop(self) -> None:
        """Write what waits, and end."""
        with self._starting:
            self._is_over = True
            self._queue.put(None)
        if self._thread is not None:
            self._thread.join()

    def _start(self) -> None:
        if self._thread is None:
            self._thread = supervised_thread(
                "captures", self._run, is_stopped=lambda: self._is_over
            )
            self._thread.start()

    # ---- reading -----------------------------------------------------------------------------

    def latest(self, bin_: str, limit: int, since_us: Instant = 0) -> list[Capture]:
        """The newest captures of a bin without their bodies, the newest first."""
        return self._read(_LATEST, (bin_, since_us, limit))

    def after(self, bin_: str, at_us: Instant, limit: int) -> list[Capture]:
        """What came to a bin after a capture, the oldest first, without bodies."""
        return self._read(_AFTER, (bin_, at_us, limit))

    def one(self, bin_: str, at_us: Instant) -> Capture | None:
        """A capture with its body."""
        found = self._read(_ONE, (bin_, at_us))
        return found[0] if found else None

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

    # ---- writing, in a thread of its own -------------------------------------------------------

    def _run(self) -> None:
        self._error = ""
        try:
            self._keep_up()
        except Exception as error:
            self._refuse_all(str(error))
            raise

    def _keep_up(self) -> None:
        with closing(self._open()) as db:
            at_us = db.execute("SELECT max(at_us) FROM captures").fetchone()[0] or 0
            look_us = 0
            for together in self._batches():
                if together:
                    self._batch = together
                    at_us = self._write(db, together, at_us)
                    self._batch = []
                if self._clock.monotonic_us() >= look_us:
                    self._make_room(db)
                    look_us = self._clock.monotonic_us() + LOOK_US

    def _open(self) -> sqlite3.Connection:
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            return self._opened()
        except sqlite3.DatabaseError as error:
            if isinstance(error, sqlite3.OperationalError):
                raise
            aside = self._file.with_suffix(".damaged")
            log.exception("captures are damaged, and set aside", file=str(aside))
            self._file.replace(aside)
            for rest in ("-wal", "-shm"):
                self._file.with_name(FILE + rest).unlink(missing_ok=True)
            return self._opened()

    def _opened(self) -> sqlite3.Connection:
        db = sqlite3.connect(self._file, timeout=5, isolation_level=None)
        db.execute("PRAGMA auto_vacuum = INCREMENTAL")
        db.execute("PRAGMA journal_mode = WAL")
        db.execute("PRAGMA synchronous = FULL")
        db.executescript(_SCHEMA)
        return db

    def _batches(self) -> Iterator[list[tuple[Capture, Future[Capture]]]]:
        """What waits, together; nothing where it is time to look, and the end once it stops."""
        while True:
            together: list[tuple[Capture, Future[Capture]]] = []
            try:
                item = self._queue.get(timeout=LOOK_US / SECOND_US)
                while item is not None and len(together) < TOGETHER_MAX:
                    together.append(item)
                    item = self._queue.get_nowait()
            except Empty:
                yield together
                continue
            yield [*together, item] if item else together
            if item is None:
                return

    def _write(
        self, db: sqlite3.Connection, together: list[tuple[Capture, Future[Capture]]], at_us: int
    ) -> int:
        """Write captures, each with a later time than the one before; the last one's."""
        stamped = []
        for capture, _ in together:
            at_us = max(at_us + 1, self._clock.now_us())
            stamped.append(structs.replace(capture, at_us=at_us, size=len(capture.body)))
        try:
            with _transaction(db):
                db.executemany(
                    _INSERT,
                    (
                        (
                            *(one.at_us, one.bin, one.head, one.path, one.client, one.status),
                            *(one.signed, one.size, len(one.head) + one.size, one.body),
                        )
                        for one in stamped
                    ),
                )
        except sqlite3.Error as error:
            log.warning("captures were not kept", number=len(together), error=str(error))
            for _, kept in together:
                kept.set_exception(NotKept(f"it cannot be kept: {error}"))
            return at_us
        for (_, kept), capture in zip(together, stamped, strict=True):
            kept.set_result(capture)
        self._on_kept()
        return at_us

    def _refuse_all(self, reason: str) -> None:
        """Fail the captures that wait, and new ones until the writer is restarted."""
        with self._starting:
            self._error = f"it cannot be kept: {reason}"
            queued = [self._queue.get() for _ in range(self._queue.qsize())]
        for _, future in (*self._batch, *filter(None, queued)):
            if not future.done():
                future.set_exception(NotKept(self._error))

    def _make_room(self, db: sqlite3.Connection) -> None:
        limits = self._limits()
        if limits is None:
            return
        try:
            sizes: dict[str, int] = {}
            found = db.execute("SELECT bin, sum(bytes) FROM captures GROUP BY bin").fetchall()
            for bin_, size in found:
                wanted = limits.get(bin_)
                if wanted is None:
                    db.execute("DELETE FROM captures WHERE bin = ?", (bin_,))
                    continue
                db.execute(
                    "DELETE FROM captures WHERE bin = ? AND (at_us < ? OR at_us <= (SELECT at_us "
                    "FROM captures WHERE bin = ? ORDER BY at_us DESC LIMIT 1 OFFSET ?))",
                    (bin_, wanted.since_us, bin_, wanted.keep),
                )
                is_large = size > BIN_BYTES_MAX
                sizes[bin_] = self._cut(db, bin_, BIN_BYTES_MAX) if is_large else size
            while sum(sizes.values()) > ALL_BYTES_MAX:
                largest = max(sizes, key=sizes.__getitem__)
                sizes[largest] = self._cut(db, largest, sizes[largest] * 3 // 4)
            db.execute("PRAGMA incremental_vacuum(10000)").fetchall()
        except sqlite3.Error as error:
            log.warning("old captures stay", error=str(error))

    def _cut(self, db: sqlite3.Connection, bin_: str, most: int) -> int:
        """Let the oldest of a bin go until it has no more bytes than these; how many it has."""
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


@contextmanager
def _transaction(db: sqlite3.Connection) -> Iterator[None]:
    db.execute("BEGIN IMMEDIATE")
    try:
        yield
        db.execute("COMMIT")
    except BaseException:
        db.rollback()
        raise
