"""The folder in which a node or worker stores logs.

A log is written and copied as a loose file. A node later moves it into the archive.
"""

from __future__ import annotations

import heapq
import os
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import cached_property, reduce
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, Final, NamedTuple

import msgspec

from engine.core.clock import MINUTE_US, Clock
from engine.core.ids import ExecutionId, Instant, JobId
from engine.logs.space import NOTHING, Disk, Space, file_space

if TYPE_CHECKING:
    from engine.logs.archive import Archive, Entry
    from engine.logs.reader import LogReader

FOLDER: Final = "run-logs"
"""The name of the folder in a data directory."""
COLD_FOLDER: Final = "logs"
"""The name of the folder in cold storage."""
SUFFIX: Final = ".log.zst"
FINISHED: Final = -1
"""Takes the place of a copy's size once it needs no further pieces."""
OVERLAP_BYTES: Final = 40
"""A piece repeats this much of the one before it, which shows whether both are of one log."""
PAGE_LOGS: Final = 10_000
"""The most logs that maintenance holds in memory."""
BATCH_LOGS: Final = 500
"""The most logs that are archived or deleted at once, while writers wait."""
IDLE_US: Final = 10 * MINUTE_US
"""After this time without a new piece, an unfinished copy is archived too."""
NO_LIMIT: Final = 1 << 62
COMPARED_RUNS: Final = 3
"""How many successful runs the log of a failure is compared with."""
_NAME: Final = re.compile(r"(\w{2,80})\.([1-9]\d{0,5})", re.ASCII)


class LogId(NamedTuple):
    """The attempt that a log belongs to."""

    execution_id: ExecutionId
    attempt: int

    def __str__(self) -> str:
        return f"{self.execution_id}.{self.attempt}"

    @classmethod
    def parse(cls, name: str) -> LogId | None:
        """Return the log that a name or a file's name stands for, or None if it is no such name."""
        match = _NAME.fullmatch(name.removesuffix(SUFFIX))
        return cls(match[1], int(match[2])) if match else None


def cold_names(log: LogId) -> tuple[str, str]:
    """Return a log's name in cold storage, and its name below log format level 7.

    >>> cold_names(LogId("exe_12ab", 1))
    ('logs/ab/exe_12ab.1.log.zst', 'logs/exe_12ab.1.log.zst')
    """
    return f"{COLD_FOLDER}/{log.execution_id[-2:]}/{log}{SUFFIX}", f"{COLD_FOLDER}/{log}{SUFFIX}"


class LogFile(NamedTuple):
    """A stored log, the size of its compressed file, and the space that this takes."""

    id: LogId
    size: int
    modified_us: Instant
    space: Space = NOTHING

    @property
    def position(self) -> Position:
        return self.modified_us, str(self.id)


type Position = tuple[Instant, str]
"""A place in the order of logs by age."""


class Piece(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A part of a log's file, on its way to another machine. `offset` refers to the file."""

    log: LogId
    offset: int
    data: bytes
    modified_us: Instant = 0


class LogStore:
    """The log files of one machine. Its methods block, and any thread may call them.

    Args:
        folder: created with the first log.
        log_bytes_max: the most text that one log holds, apart from its end.
        disk_bytes_max: the most space that all logs should take, however large the disk is.

    Attributes:
        on_change: called in any thread with each log that this machine should pass on.
        successes_of: returns the logs of a job's latest successful runs, newest first.
        added_bytes: how much has been written since the start.
        writing: the logs that commands are writing on this machine.
    """

    def __init__(
        self,
        folder: Path,
        clock: Clock,
        log_bytes_max: int = NO_LIMIT,
        disk_bytes_max: int = NO_LIMIT,
    ):
        self.folder = folder
        self.clock = clock
        self.log_bytes_max = log_bytes_max
        self.disk_bytes_max = disk_bytes_max
        self.on_change: Callable[[LogId], None] = lambda _: None
        self.successes_of: Callable[[JobId], list[LogId]] = lambda _: []
        self.added_bytes = 0
        self.writing: set[LogId] = set()
        self._lock = threading.RLock()
        self._borrowed = Counter[LogId]()
        self._archive: Archive | None = None

    @property
    def archive(self) -> Archive:
        """The logs that are no longer loose."""
        if self._archive is None:
            from engine.logs.archive import Archive  # most nodes start without using a log

            with self._lock:
                self._archive = self._archive or Archive(self.folder / "archive")
        return self._archive

    @cached_property
    def executor(self) -> ThreadPoolExecutor:
        """The one thread that compresses and writes output, in the order in which it arrived."""
        return ThreadPoolExecutor(1, "log-writer")

    @property
    def is_in_use(self) -> bool:
        """Whether this machine has ever stored a log."""
        return self.folder.exists()

    # ---- reading -----------------------------------------------------------------------------

    def path(self, log: LogId) -> Path:
        """Return where a log's file is while it is loose."""
        if LogId.parse(str(log)) != log:
            raise ValueError(f"{str(log)[:100]!r} is not the name of a log")
        return self.folder / log.execution_id[-2:] / f"{log}{SUFFIX}"

    def open(self, log: LogId) -> LogReader | None:
        """Return a reader that the caller closes, or None if this machine has no such log."""
        from engine.logs.reader import LogReader  # most nodes start without reading a log

        if not (found := self._open_file(log)):
            return None
        stored, file = found
        return LogReader(file, stored.size, stored.modified_us)

    def size(self, log: LogId) -> int:
        """Return the size of a log's file, or 0 if there is none."""
        if not (found := self._open_file(log)):
            return 0
        stored, file = found
        file.close()
        return stored.size

    def is_finished(self, log: LogId) -> bool:
        """Return whether this machine has a log up to its end."""
        from engine.logs.frames import END

        piece = self.piece(log, self.size(log) - len(END) + OVERLAP_BYTES, len(END))
        return piece is not None and piece.data == END

    def piece(self, log: LogId, copied: int, size_max: int) -> Piece | None:
        """Return the next piece for a copy of `copied` bytes, or None if there is no such log."""
        if not (found := self._open_file(log)):
            return None
        (stored, file), offset = found, max(0, copied - OVERLAP_BYTES)
        with file:
            file.seek(offset)
            return Piece(log, offset, file.read(min(size_max, stored.size)), stored.modified_us)

    def _open_file(self, log: LogId) -> tuple[LogFile, BinaryIO] | None:
        if found := self._open_loose(log):
            return found
        if archived := self.archive.open(str(log)):
            return _archived_file(archived[0]), archived[1]
        return self._open_loose(log)  # it may just have left the archive

    def _open_loose(self, log: LogId) -> tuple[LogFile, BinaryIO] | None:
        try:
            file = self.path(log).open("rb")
        except FileNotFoundError:
            return None
        return _loose_file(log, os.fstat(file.fileno())), file

    # ---- listing -----------------------------------------------------------------------------

    def loose_files(self) -> Iterator[LogFile]:
        """Yield the logs that are not in the archive, in no order."""
        for folder in self.folder.glob("??/"):
            with suppress(NotADirectoryError, FileNotFoundError), os.scandir(folder) as entries:
                for entry in entries:
                    if entry.name.endswith(SUFFIX) and (log := LogId.parse(entry.name)):
                        with suppress(FileNotFoundError):  # it has just been moved or deleted
                            yield _loose_file(log, entry.stat())

    def page(
        self, after: Position, before: Position, *, newest_first: bool = False
    ) -> list[LogFile]:
        """Return the oldest or the newest `PAGE_LOGS` logs between two positions."""
        select = heapq.nlargest if newest_first else heapq.nsmallest
        loose = (file for file in self.loose_files() if after < file.position < before)
        files = select(PAGE_LOGS, loose, key=lambda file: file.position)
        entries = self.archive.between(after, before, PAGE_LOGS, newest_first=newest_first)
        distinct = {file.id: file for file in (*map(_archived_file, entries), *files)}
        return select(PAGE_LOGS, distinct.values(), key=lambda file: file.position)

    def pages(self, since_us: Instant = 0, until_us: Instant = NO_LIMIT) -> Iterator[list[LogFile]]:
        """Yield the logs that last changed in a period, oldest first."""
        after = since_us, ""
        while files := self.page(after, (until_us, "")):
            yield files
            after = files[-1].position

    # ---- disk space --------------------------------------------------------------------------

    def disk(self) -> Disk:
        self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        return Disk.of(self.folder)

    def has_space(self) -> bool:
        """Return whether the disk has its reserve free."""
        return self.disk().has_space()

    def used(self) -> Space:
        """Return the space that all logs take."""
        loose = (file.space for file in self.loose_files())
        return reduce(Space.plus, loose, self.archive.used())

    def shortage(self) -> Space:
        """Return how much of the logs must be deleted."""
        return self.disk().shortage(self.used(), self.disk_bytes_max)

    def archive_loose(self, most: int | None = None) -> None:
        """Move finished and idle logs into the archive."""
        files = islice(self.loose_files(), most)
        while batch := [*islice(files, BATCH_LOGS)]:
            with self._lock:
                logs = [file.id for file in batch if self._is_at_rest(file.id)]
                self.archive.move_in({str(log): self.path(log) for log in logs})
                self._remove_empty_folders(logs)

    def _is_at_rest(self, log: LogId) -> bool:
        if log in self.writing or log in self._borrowed:
            return False
        try:
            modified_us = self.path(log).stat().st_mtime_ns // 1000
            return self.is_finished(log) or self.clock.now_us() - modified_us > IDLE_US
        except OSError:  # it is gone or unreadable, which must not stop the others
            return False

    def remove_all_empty_folders(self) -> None:
        """Free the inodes of the folders that older releases left behind."""
        with self._lock:
            self._remove_if_empty(self.folder.glob("??/"))

    def _remove_empty_folders(self, logs: Iterable[LogId]) -> None:
        self._remove_if_empty(self.path(log).parent for log in logs)

    def _remove_if_empty(self, folders: Iterable[Path]) -> None:
        in_use = {self.path(log).parent for log in self._borrowed}
        for folder in set(folders) - in_use:
            with suppress(OSError):
                folder.rmdir()

    # ---- writing -----------------------------------------------------------------------------

    @contextmanager
    def borrow(self, log: LogId) -> Iterator[Path]:
        """Provide the path of a log's file, which the caller may read, replace or create."""
        with self._lock:
            path = self._loosen(log)
            self._borrowed[log] += 1
        try:
            yield path
        finally:
            with self._lock:
                self._borrowed -= Counter([log])

    def _loosen(self, log: LogId) -> Path:
        """Take a log out of the archive if it is there, and return its path."""
        path = self.path(log)
        if not path.exists():
            self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            path.parent.mkdir(exist_ok=True)
            self.archive.move_out(str(log), path)
        return path

    def append(self, log: LogId, frames: bytes) -> None:
        """Add frames to a log. If that raises `OSError`, none of them was added."""
        with self._lock:
            self._append(log, frames)
        self.on_change(log)

    def _append(self, log: LogId, data: bytes) -> None:
        with self._loosen(log).open("ab", buffering=0) as file:
            size, rest = file.tell(), memoryview(data)
            try:
                while rest:
                    rest = rest[file.write(rest) :]
            except OSError:
                file.truncate(size)
                raise
        self.added_bytes += len(data)

    def delete(self, *logs: LogId) -> None:
        for start in range(0, len(logs), BATCH_LOGS):
            batch = logs[start : start + BATCH_LOGS]
            with self._lock:
                for log in batch:
                    self.path(log).unlink(missing_ok=True)
                self._remove_empty_folders(batch)
                self.archive.delete(map(str, batch))

    def receive(self, piece: Piece) -> int:
        """Add a piece to this machine's copy, and return the copy's size or `FINISHED`.

        An unfinished copy that does not match the piece is discarded. That happens when a new
        leader reads the log of a container again.

        Raises:
            OSError: the disk is full.
        """
        log, offset, data = piece.log, piece.offset, piece.data
        if not self.has_space():
            raise OSError("the disk is almost full")
        with self._lock:
            if log in self.writing or self.is_finished(log):
                return FINISHED
            if not 0 <= offset <= (size := self.size(log)):
                return size
            own = self.piece(log, offset + OVERLAP_BYTES, len(data))
            if own and not data.startswith(own.data):
                self.delete(log)
                if offset:
                    return 0
                size = 0
            if new := data[size - offset :]:
                self._append(log, new)
                if piece.modified_us:
                    os.utime(self.path(log), ns=(piece.modified_us * 1000,) * 2)
            return FINISHED if self.is_finished(log) else size + len(new)


def _loose_file(log: LogId, status: os.stat_result) -> LogFile:
    return LogFile(log, status.st_size, status.st_mtime_ns // 1000, file_space(status.st_size))


def _archived_file(entry: Entry) -> LogFile:
    execution_id, _, attempt = entry.name.partition(".")
    return LogFile(LogId(execution_id, int(attempt)), entry.size, entry.modified_us, entry.space)
