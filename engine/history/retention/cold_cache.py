"""Local cache of the days whose attempts have moved from this node to cold storage.

Cold storage holds whole days as Parquet files. Each day has a manifest, and files count only if it
lists them. A node downloads files to its own disk when a query needs them, and keeps them while
there is space.
"""

from __future__ import annotations

import contextlib
import os
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import msgspec

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import DAY_US, from_datetime
from engine.core.errors import ChronosError, CorruptData, NotReady
from engine.core.files import atomic_path, sha256_of, write_atomically
from engine.core.ids import Instant
from engine.core.value import Record
from engine.history.export.manifest import StoredFile
from engine.history.retention.query_days import create_placeholder
from engine.history.storage.schema import ATTEMPTS, Table

FOLDER: Final = "depot"
DAYS: Final = "days"
NONE: Final = "none"
BYTES_MAX: Final = 4 << 30
DOWNLOAD_THREADS: Final = 4
DOWNLOAD_TIMEOUT_S: Final = 20.0
_NAME: Final = re.compile(r"(attempts|executions)/d=\d{4}-\d\d-\d\d/[\w-]+\.parquet\Z", re.ASCII)
ColdFileFetcher = Callable[[str, str, Path], None]
"""Function that copies a file from cold storage to a local path, or raises `ChronosError`.

It receives the name of the cold storage and the name of the file.
"""


class Piece(StoredFile, frozen=True):
    """A cold storage file: a history table's rows of one day, from `first_us` to `last_us`."""

    table: str
    first_us: Instant
    last_us: Instant


class Day(Record, frozen=True):
    """The manifest of one day (UTC) of history in cold storage.

    `attempts` is the number of attempts and `digest` identifies them. `upto` is the last log entry
    that they include. If retention has removed some since, the day has a new `edition`, and
    `judged` is a hash of the retention rules that were applied. `erased` is the log entry of the
    latest erasure or redaction that was applied to the files.
    """

    day: str
    depot: str
    attempts: int
    digest: str
    upto: int
    pieces: tuple[Piece, ...]
    edition: int = 1
    judged: str = ""
    erased: int = 0

    @property
    def end_us(self) -> Instant:
        return from_datetime(datetime.fromisoformat(self.day).replace(tzinfo=UTC)) + DAY_US

    def pieces_for(self, table: str) -> list[Piece]:
        """Return the day's files for one table."""
        return [piece for piece in self.pieces if piece.table == table]


class ColdCacheLimitExceeded(ChronosError):
    """A query needs more attempts from cold storage than a node may cache at once."""


class ColdStorageCache:
    """A node's index of the days in cold storage, and its cache of their files.

    Args:
        export_dir: the node's `export/` directory. The cache is kept there so that SQL workers can
            read it.

    Attributes:
        fetch: downloads a file; set by the component that manages cold storage.
        errors: for each failing cold storage, why no data is being moved to it.
        bytes_max: the maximum total size of the cached files.
        local_since_us: the time before which runs have left this node, or 0 if none have.
    """

    def __init__(self, export_dir: Path):
        self.folder = export_dir / FOLDER
        self.fetch: ColdFileFetcher = _fetch_unavailable
        self.errors: dict[str, str] = {}
        self.bytes_max = BYTES_MAX
        self.local_since_us = 0
        self._verified: set[Path] = set()
        self._readers: Counter[Path] = Counter()
        self._lock = threading.Lock()
        self._fetching: dict[Path, threading.Lock] = {}
        self._days: dict[str, Day] | None = None

    def days(self) -> dict[str, Day]:
        """Return the manifests of the days known to be in cold storage, oldest first."""
        if self._days is None:
            manifests = [
                msgspec.json.decode(file.read_bytes(), type=Day)
                for file in sorted((self.folder / DAYS).glob("*.json"))
            ]
            self._days = {day.day: day for day in manifests}
        return self._days

    def learn(self, day: Day) -> None:
        """Store a day's manifest, and delete cached files that it no longer lists.

        Raises:
            CorruptData: the manifest lists a file name that is not valid in cold storage.
        """
        for name in (f"attempts/d={day.day}/0.parquet", *(piece.name for piece in day.pieces)):
            if not _NAME.match(name):
                raise CorruptData(
                    f"the manifest of {day.day} in the cold storage {day.depot} lists an "
                    f"invalid file: {name!r}"
                )
        file = self.folder / DAYS / f"{day.day}.json"
        file.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(file, msgspec.json.encode(day))
        create_placeholder(self.folder / NONE, day.day)
        self._days = dict(sorted({**self.days(), day.day: day}.items()))
        with self._lock:
            listed = {self.path(piece) for piece in day.pieces}
            for path in {*self.folder.glob(f"*/d={day.day}/*.parquet")} - listed:
                if not self._readers[path]:
                    path.unlink()

    def restore_index(self) -> None:
        """Store the manifests again that were deleted from the disk."""
        for day in (self._days or {}).values():
            if not (self.folder / DAYS / f"{day.day}.json").exists():
                self.learn(day)

    def alarms(self) -> list[Alarm]:
        """Return an alarm for each cold storage to which no data can be moved."""
        return [
            Alarm(
                AlarmCode.COLD_STORAGE_FAILING,
                f"cold storage {name} cannot be written to: {reason}",
                name,
            )
            for name, reason in self.errors.items()
        ]

    def path(self, piece: Piece) -> Path:
        """Return the local cache path of a cold storage file, whether or not it exists."""
        return self.folder / piece.name

    @contextlib.contextmanager
    def local_copies(
        self,
        days: Sequence[Day],
        since: Instant,
        until: Instant,
        table: Table = ATTEMPTS,
        patience_s: float | None = DOWNLOAD_TIMEOUT_S,
    ) -> Iterator[list[Path]]:
        """Download the files for a time range of these days, and keep them while they are read.

        Files that arrive within `patience_s` stay cached for a retry.

        Raises:
            ColdCacheLimitExceeded: the files are larger than the cache.
            NotReady: the cold storage cannot be read.
        """
        pieces = [
            (day.depot, piece)
            for day in days
            for piece in day.pieces_for(table.name)
            if piece.first_us <= until and piece.last_us >= since
        ]
        size = sum(piece.size for _, piece in pieces)
        if size > self.bytes_max:
            raise ColdCacheLimitExceeded(
                f"the query needs {size / 1e9:,.1f} GB of old attempts from cold storage, "
                f"but a node can read only {self.bytes_max / 1e9:,.1f} GB at once"
            )
        paths = [self.path(piece) for _, piece in pieces]
        with self._lock:
            self._readers.update(paths)
        try:
            self._download_all(pieces, patience_s)
            self._evict()
            yield paths
        finally:
            with self._lock:
                self._readers.subtract(paths)

    def _download_all(self, pieces: Sequence[tuple[str, Piece]], patience_s: float | None) -> None:
        threads = ThreadPoolExecutor(DOWNLOAD_THREADS, "depot")
        try:
            list(threads.map(lambda entry: self._get(*entry), pieces, timeout=patience_s))
        except TimeoutError:
            reason = f"old attempts did not arrive from cold storage within {patience_s:g} s"
            raise NotReady(f"{reason}; try again in a moment") from None
        finally:
            threads.shutdown(wait=False)

    def _get(self, depot: str, piece: Piece) -> None:
        path = self.path(piece)
        with self._lock:
            alone = self._fetching.setdefault(path, threading.Lock())
        with alone:
            is_cached = path.exists() and path.stat().st_size == piece.size
            if not (is_cached and (path in self._verified or sha256_of(path) == piece.sha256)):
                path.parent.mkdir(parents=True, exist_ok=True)
                with atomic_path(path) as temporary:
                    self.fetch(depot, piece.name, temporary)
                    if sha256_of(temporary) != piece.sha256:
                        raise NotReady(f"{piece.name} in the cold storage {depot} is damaged")
            self._verified.add(path)
            os.utime(path)

    def _evict(self) -> None:
        """Delete the least recently used cached files until the rest fit within the size limit."""
        with self._lock:
            cached = sorted(
                (stat.st_mtime, stat.st_size, path)
                for path in self.folder.glob("*/d=*/*.parquet")
                if (stat := path.stat())
            )
            size = sum(file_size for _, file_size, _ in cached)
            for _, file_size, path in cached:
                if size <= self.bytes_max:
                    break
                if not self._readers[path]:
                    path.unlink()
                    size -= file_size


def _fetch_unavailable(depot: str, name: str, path: Path) -> None:
    raise NotReady(f"{name} is in the cold storage {depot}, which this node cannot read yet")
