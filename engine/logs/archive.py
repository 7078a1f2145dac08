"""Stores any number of finished files by name and age, and packs the small ones into one file.

An SQLite database lists all of them, and holds the content of the small ones. It uses a rollback
journal, so that reading needs no disk space, and a deletion shrinks the file at once.
"""

from __future__ import annotations

import errno
import os
import sqlite3
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from io import BytesIO
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

import structlog

from engine.core.files import write_atomically
from engine.core.ids import Instant
from engine.logs.space import NOTHING, Space, file_space

log = structlog.get_logger(__name__)

PACKED_BYTES_MAX: Final = 64 << 10
"""Larger content stays a file. File systems have an inode for every 16 KiB, so enough remain."""
ROW_BYTES: Final = 100
BALLAST_BYTES: Final = 1 << 20
"""The size of a file that makes room for the journal when it is deleted from a full disk."""
_SCHEMA: Final = (
    "CREATE TABLE entries (modified_us INTEGER, name TEXT UNIQUE, size INTEGER, content BLOB)",
    "CREATE INDEX by_age ON entries (modified_us)",
    "CREATE INDEX large ON entries (size) WHERE content IS NULL",
    "CREATE TABLE notes (name TEXT PRIMARY KEY, value INTEGER)",
    "PRAGMA user_version = 1",
)
_INSERT: Final = "INSERT OR REPLACE INTO entries VALUES (?, ?, ?, ?)"
_ENTRIES: Final = "SELECT modified_us, name, size FROM entries"
_DAMAGE_CODES: Final = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)


class Entry(NamedTuple):
    """A stored file."""

    modified_us: Instant
    name: str
    size: int

    @classmethod
    def of(cls, name: str, status: os.stat_result) -> Entry:
        return cls(status.st_mtime_ns // 1000, name, status.st_size)

    @property
    def is_packed(self) -> bool:
        return self.size <= PACKED_BYTES_MAX

    @property
    def space(self) -> Space:
        """The space that it takes in an archive."""
        return Space(self.size + ROW_BYTES, 0) if self.is_packed else file_space(self.size)


class Archive:
    """A folder of finished files. Its methods block, raise `OSError`, and work in any thread.

    Names must be valid file names. The folder is created with the first file.

    Attributes:
        quarantined: where a damaged database is moved.
    """

    def __init__(self, folder: Path):
        self._index = folder / "index.sqlite"
        self.quarantined = folder / "index.corrupt"
        self._large = folder / "large"
        self._ballast = folder / "ballast"
        self._lock = threading.RLock()
        self._db: sqlite3.Connection | None = None
        self._large_space: Space | None = None

    def entry(self, name: str) -> Entry | None:
        """Return the size and age of a file, or None if there is none."""
        return next(iter(self._entries("WHERE name = ?", name)), None)

    def open(self, name: str) -> tuple[Entry, BinaryIO] | None:
        """Return a file that the caller closes, or None if there is none."""
        with self._lock, suppress(FileNotFoundError):
            if not (entry := self.entry(name)):
                return None
            if not entry.is_packed:
                return entry, (self._large / name).open("rb")
            with self._transaction() as db:
                query = "SELECT content FROM entries WHERE name = ?"
                return entry, BytesIO(db.execute(query, [name]).fetchone()[0])
        return None

    def between(
        self,
        after: tuple[Instant, str],
        before: tuple[Instant, str],
        count: int,
        *,
        newest_first: bool,
    ) -> list[Entry]:
        """Return the oldest or the newest entries between two pairs of a time and a name."""
        order = "DESC" if newest_first else "ASC"
        return self._entries(
            "WHERE (modified_us, name) > (?, ?) AND (modified_us, name) < (?, ?) "
            f"ORDER BY modified_us {order}, name {order} LIMIT ?",
            *(*after, *before, count),
        )

    def used(self) -> Space:
        """Return the space that the files take."""
        with self._lock:
            if not self._exists():
                return NOTHING
            if self._large_space is None:
                with self._transaction() as db:
                    query = "SELECT total(size), count(*) FROM entries WHERE content IS NULL"
                    size, files = db.execute(query).fetchone()
                self._large_space = Space(int(size), files)
            return self._large_space.plus(Space(self._index.stat().st_size, 0))

    def move_in(self, files: Mapping[str, Path]) -> None:
        """Take over files of the same file system. Each is removed only once it is recorded."""

        def move(names: Sequence[str]) -> None:
            entries = [Entry.of(name, files[name].stat()) for name in names]
            with self._transaction() as db:
                for entry in entries:
                    content = files[entry.name].read_bytes() if entry.is_packed else None
                    db.execute(_INSERT, (*entry, content))
            for entry in entries:
                if entry.is_packed:
                    files[entry.name].unlink()
                else:
                    files[entry.name].replace(self._large / entry.name)
                    self._large_space = None

        with self._lock:
            self._in_parts(move, [*files])
            if not self._ballast.exists():
                with suppress(OSError):
                    write_atomically(self._ballast, os.urandom(BALLAST_BYTES))

    def move_out(self, name: str, path: Path) -> None:
        """Make an entry an ordinary file with the same age, if it exists."""
        with self._lock:
            if not (found := self.open(name)):
                return
            entry, file = found
            with file:
                if entry.is_packed:
                    write_atomically(path, file.read(), fsync=True)
                    os.utime(path, ns=(entry.modified_us * 1000,) * 2)
                else:
                    (self._large / name).replace(path)
            self.delete([name])

    def delete(self, names: Iterable[str]) -> None:
        """Delete files, even on a full disk. Their content does not remain in the database."""

        def delete_rows(names: Sequence[str]) -> None:
            with self._transaction() as db:
                db.executemany("DELETE FROM entries WHERE name = ?", zip(names))

        with self._lock:
            entries = [*filter(None, map(self.entry, names))]
            for entry in entries:
                if not entry.is_packed:
                    (self._large / entry.name).unlink(missing_ok=True)
                    self._large_space = None
            self._in_parts(delete_rows, [entry.name for entry in entries])

    def note(self, name: str) -> int:
        """Return a number that is lost whenever the files are, or else 0."""
        with self._transaction() as db:
            return int(
                db.execute("SELECT total(value) FROM notes WHERE name = ?", [name]).fetchone()[0]
            )

    def set_note(self, name: str, value: int) -> None:
        with self._transaction() as db:
            db.execute("INSERT OR REPLACE INTO notes VALUES (?, ?)", (name, value))

    def _in_parts(self, change: Callable[[Sequence[str]], None], names: Sequence[str]) -> None:
        """Make a change. If its journal does not fit on the disk, make it in smaller parts."""
        try:
            if names:
                change(names)
        except OSError as error:
            if error.errno != errno.ENOSPC or (len(names) == 1 and not self._ballast.exists()):
                raise
            self._ballast.unlink(missing_ok=True)
            self._in_parts(change, names[: len(names) // 2])
            self._in_parts(change, names[len(names) // 2 :])

    def _exists(self) -> bool:
        return self._db is not None or self._large.exists()

    def _entries(self, condition: str, *values: object) -> list[Entry]:
        if not self._exists():
            return []
        with self._transaction() as db:
            return [*map(Entry._make, db.execute(f"{_ENTRIES} {condition}", values))]

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        with self._lock:
            try:
                self._db = self._db or self._connect()
                with self._db:
                    yield self._db
            except sqlite3.DatabaseError as error:
                code = getattr(error, "sqlite_errorcode", 0) & 0xFF
                if code in _DAMAGE_CODES:
                    self._quarantine()
                number = errno.ENOSPC if code == sqlite3.SQLITE_FULL else errno.EIO
                raise OSError(number, f"{self._index}: {error}") from error

    def _connect(self) -> sqlite3.Connection:
        """Open the database. A new one lists the large files that an earlier one has left."""
        self._large.mkdir(parents=True, exist_ok=True)
        db = sqlite3.connect(self._index, check_same_thread=False)
        weakref.finalize(self, db.close)
        db.executescript("PRAGMA journal_mode = TRUNCATE; PRAGMA secure_delete = ON")
        if not db.execute("PRAGMA user_version").fetchone()[0]:
            db.execute("PRAGMA auto_vacuum = FULL")
            with db, os.scandir(self._large) as files:
                db.execute("BEGIN")
                for statement in _SCHEMA:
                    db.execute(statement)
                db.executemany(_INSERT, ((*Entry.of(f.name, f.stat()), None) for f in files))
        return db

    def _quarantine(self) -> None:
        """Set a damaged database aside. Other nodes have copies of the small files."""
        if self._db is not None:
            self._db.close()
        self._db = self._large_space = None
        self._index.replace(self.quarantined)
        log.error("damaged index of logs quarantined", path=str(self.quarantined))
