"""The folder in which a node or worker stores logs."""

from __future__ import annotations

import os
import re
import shutil
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from engine.core.clock import Clock
from engine.core.ids import ExecutionId, Instant, JobId

if TYPE_CHECKING:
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
RESERVE_BYTES: Final = 256 << 20
"""The disk space that logs leave free for the Raft log and the history."""
BLOCK_BYTES: Final = 4096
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


class LogFile(NamedTuple):
    """A stored log. `size` is that of the compressed file."""

    id: LogId
    size: int
    modified_us: Instant

    @property
    def disk_bytes(self) -> int:
        return -(-self.size // BLOCK_BYTES) * BLOCK_BYTES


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

    Attributes:
        on_change: called in any thread with each log that this machine should pass on.
        successes_of: returns the logs of a job's latest successful runs, newest first.
        added_bytes: how much has been written since the start.
        writing: the logs that commands are writing on this machine.
    """

    def __init__(self, folder: Path, clock: Clock, log_bytes_max: int = 1 << 62):
        self.folder = folder
        self.clock = clock
        self.log_bytes_max = log_bytes_max
        self.on_change: Callable[[LogId], None] = lambda _: None
        self.successes_of: Callable[[JobId], list[LogId]] = lambda _: []
        self.added_bytes = 0
        self.writing: set[LogId] = set()
        self._lock = threading.Lock()

    @cached_property
    def executor(self) -> ThreadPoolExecutor:
        """The one thread that compresses and writes output, in the order in which it arrived."""
        return ThreadPoolExecutor(1, "log-writer")

    @property
    def is_in_use(self) -> bool:
        """Whether this machine has ever stored a log."""
        return self.folder.exists()

    def path(self, log: LogId) -> Path:
        """Return where a log's file is, or would be."""
        if LogId.parse(str(log)) != log:
            raise ValueError(f"{str(log)[:100]!r} is not the name of a log")
        return self.folder / log.execution_id[-2:] / f"{log}{SUFFIX}"

    def open(self, log: LogId) -> LogReader | None:
        """Return a reader that the caller closes, or None if this machine has no such log."""
        from engine.logs.reader import LogReader  # most nodes start without reading a log

        try:
            return LogReader(self.path(log).open("rb"))
        except FileNotFoundError:
            return None

    def size(self, log: LogId) -> int:
        """Return the size of a log's file, or 0 if there is none."""
        try:
            return self.path(log).stat().st_size
        except FileNotFoundError:
            return 0

    def is_finished(self, log: LogId) -> bool:
        """Return whether this machine has a log up to its end."""
        from engine.logs.frames import END

        piece = self.piece(log, self.size(log) - len(END) + OVERLAP_BYTES, len(END))
        return piece is not None and piece.data == END

    def files(self) -> Iterator[LogFile]:
        """Yield all stored logs, in no order."""
        for folder in self.folder.glob("*/"):
            with suppress(NotADirectoryError), os.scandir(folder) as entries:
                for entry in entries:
                    if entry.name.endswith(SUFFIX) and (log := LogId.parse(entry.name)):
                        with suppress(FileNotFoundError):  # it has just been deleted
                            status = entry.stat()
                            yield LogFile(log, status.st_size, status.st_mtime_ns // 1000)

    def has_space(self) -> bool:
        """Return whether the disk has more than its reserve free."""
        self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        disk = shutil.disk_usage(self.folder)
        return disk.free > min(RESERVE_BYTES, disk.total // 20)

    def append(self, log: LogId, frames: bytes) -> None:
        """Add frames to a log. If that raises `OSError`, none of them was added."""
        with self._lock:
            self._append(log, frames)
        self.on_change(log)

    def _append(self, log: LogId, data: bytes) -> None:
        path = self.path(log)
        if not path.parent.is_dir():
            self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            path.parent.mkdir(exist_ok=True)
        with path.open("ab", buffering=0) as file:
            size, rest = file.tell(), memoryview(data)
            try:
                while rest:
                    rest = rest[file.write(rest) :]
            except OSError:
                file.truncate(size)
                raise
        self.added_bytes += len(data) + (0 if size else BLOCK_BYTES)

    def delete(self, log: LogId) -> None:
        with self._lock:
            self.path(log).unlink(missing_ok=True)

    def piece(self, log: LogId, copied: int, size_max: int) -> Piece | None:
        """Return the next piece for a copy of `copied` bytes, or None if there is no such log."""
        offset = max(0, copied - OVERLAP_BYTES)
        try:
            with self.path(log).open("rb", buffering=0) as file:
                status = os.fstat(file.fileno())
                data = os.pread(file.fileno(), min(size_max, status.st_size), offset)
        except FileNotFoundError:
            return None
        return Piece(log, offset, data, status.st_mtime_ns // 1000)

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
                self.path(log).unlink()
                if offset:
                    return 0
                size = 0
            if new := data[size - offset :]:
                self._append(log, new)
                if piece.modified_us:
                    os.utime(self.path(log), ns=(piece.modified_us * 1000,) * 2)
            return FINISHED if self.is_finished(log) else size + len(new)
