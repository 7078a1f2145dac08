"""Stores a worker's results on disk until they are delivered, so a crash loses none."""

from __future__ import annotations

import contextlib
import errno
import fcntl
import os
from itertools import islice
from pathlib import Path
from typing import Final

import msgspec
import structlog

from app.features.workers.exchange import FinishedCommand
from engine.core.errors import ChronosError
from engine.core.files import write_atomically

log = structlog.get_logger(__name__)

FILE: Final = "ended.jsonl"
BYTES_MAX: Final = 4 << 20
"""The size at which the journal is compacted. It is also the size limit of a report."""
Key = tuple[str, int]
_decode: Final = msgspec.json.Decoder(FinishedCommand).decode


class DataDirInUse(ChronosError):
    """Another worker is already using the data directory."""


class Journal:
    """On-disk journal of the results that a worker has not yet delivered to the cluster.

    Writes survive the death of the process, because the kernel has them. After a power failure the
    latest results may be missing, and their commands run again.

    Args:
        folder: the worker's data directory, created if it does not exist.

    Raises:
        DataDirInUse: another process has the journal open.
        OSError: the directory cannot be read or written.
    """

    def __init__(self, folder: Path):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._path = folder / FILE
        self._lock = (folder / "lock").open("w")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            self._lock.close()
            raise DataDirInUse(
                f"another worker is using {folder}; choose a different directory with --data-dir"
            ) from None
        self._pending: dict[Key, bytes] = {}
        with contextlib.suppress(FileNotFoundError):
            for line in self._path.read_bytes().splitlines():
                with contextlib.suppress(msgspec.DecodeError):  # the last line may be truncated
                    self._remember(_decode(line), line)
        self._file = self._open()
        self._size = os.fstat(self._file).st_size
        if self._size and not self._compact():
            self._append(b"")  # ends a truncated line

    def _remember(self, ended: FinishedCommand, line: bytes) -> None:
        self._pending[ended.execution_id, ended.attempt] = line

    def undelivered(self, most: int) -> list[FinishedCommand]:
        """Return the oldest undelivered results, as many as fit in one report."""
        results: list[FinishedCommand] = []
        size = 0
        for line in islice(self._pending.values(), most):
            size += len(line)
            if results and size > BYTES_MAX:
                break
            results.append(_decode(line))
        return results

    @property
    def pending(self) -> list[Key]:
        """The attempts whose results are undelivered."""
        return [*self._pending]

    def __len__(self) -> int:
        return len(self._pending)

    def add(self, ended: FinishedCommand) -> None:
        """Append a command's result, unless the previous worker did so just before it died."""
        if (ended.execution_id, ended.attempt) in self._pending:
            return
        line = msgspec.json.encode(ended)
        self._remember(ended, line)
        self._append(line)

    def _append(self, line: bytes) -> None:
        """Write a line. On a full disk, its result is delivered from memory."""
        try:
            is_whole = os.write(self._file, line + b"\n") > len(line)
        except OSError:
            is_whole = False
        if is_whole:
            self._size += len(line) + 1
        else:
            log.warning("the journal of results cannot be written", path=str(self._path))
            os.ftruncate(self._file, self._size)

    def mark_delivered(self, results: list[FinishedCommand]) -> None:
        """Remove results that the cluster has received or no longer needs."""
        for result in results:
            self._pending.pop((result.execution_id, result.attempt), None)
        if not self._pending and self._size:
            os.ftruncate(self._file, 0)
            self._size = 0
        elif self._size > BYTES_MAX:
            self._compact()

    def _compact(self) -> bool:
        """Rewrite the journal with only undelivered results. Return False if the disk is full."""
        partial = self._path.with_suffix(".partial")
        text = b"".join(line + b"\n" for line in self._pending.values())
        try:
            write_atomically(self._path, text, temporary=partial, private=True)
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            return False
        os.close(self._file)
        self._file, self._size = self._open(), len(text)
        return True

    def _open(self) -> int:
        return os.open(self._path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)

    def close(self) -> None:
        """Close the journal and release its lock. It is safe to call this more than once."""
        if not self._lock.closed:
            os.close(self._file)
            self._lock.close()
