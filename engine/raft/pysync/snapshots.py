"""Raft snapshots: written by a forked child, renamed by the parent, and sent in chunks.

A snapshot file is gzip (level 1) of: magic, header length, header, state. It ends with gzip's CRC
and length, so a torn or damaged file never loads.

This fixes the following defects in PySyncObj:

- R8: the library clears the journal unless it begins exactly where the snapshot ends, and the child
  renames the file before the parent trims. Here the parent renames, and the entries after the
  snapshot are retained wherever the journal begins.
- A child that outlives its parent exits, because the restarted node needs its memory.
- The child closes inherited descriptors, so the port is free if the parent restarts immediately.
- R19: a snapshot that was being written while a newer one was received must not replace it, because
  the journal already begins after the older one.
- A failed load is never acknowledged; it stops the node.
- Files are flushed before they are renamed.
- A failed snapshot is retried after `SNAPSHOT_RETRY_S`; the library would fork on every tick.
"""

from __future__ import annotations

import contextlib
import gc
import gzip
import os
import struct
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import IO, Any, cast

import msgspec
from pysyncobj.config import SERIALIZER_STATE

from engine.core.memory_budget import BUDGET
from engine.raft.pysync import disk
from engine.raft.pysync.library import Damaged, Entry, Fatal, SyncObj, log, now

_MAGIC = b"CHRONSN1"
_SIZE = struct.Struct("<I")
PIECE_BYTES = 256 << 10
SNAPSHOT_RETRY_S = 5.0
SNAPSHOT_PAUSE_FACTOR = 9  # pause, in snapshot durations: snapshots use at most a tenth of a core
_FAILED = 255  # exit code of a child that failed for a reason other than the disk


class SnapshotDamaged(Damaged):
    """The Raft snapshot file cannot be read."""


class SnapshotUnusable(Fatal):
    """The state machine rejected a snapshot, so continuing would make the nodes diverge."""


def write(path: Path, prev: Entry, last: Entry, state: Iterable[bytes]) -> None:
    """Write and flush a snapshot file: its last two log entries, and the state after them."""
    header = msgspec.msgpack.encode((prev, last))
    with path.open("wb") as raw:
        with gzip.GzipFile(fileobj=raw, mode="wb", compresslevel=1, filename="", mtime=0) as file:
            file.write(_MAGIC + _SIZE.pack(len(header)) + header)
            for piece in state:
                file.write(piece)
        raw.flush()
        disk.flush(raw.fileno())


def _pieces_while_parent_lives(state: Iterable[bytes], parent: int) -> Iterator[bytes]:
    """Split a state, because zlib buffers a call's output, and fail once the node has exited."""
    for line in state:
        for start in range(0, len(line), PIECE_BYTES):
            if os.getppid() != parent:
                raise ProcessLookupError
            yield line[start : start + PIECE_BYTES]


@contextmanager
def open_snapshot(path: Path) -> Iterator[tuple[Entry, Entry, IO[bytes]]]:
    """Open a snapshot file, and yield its last two log entries and a stream of its state.

    The state's checksum is verified only once it has been read to the end.

    Raises:
        SnapshotDamaged: the file is torn, damaged or in another format. This can also be raised
            while reading.
    """
    try:
        with path.open("rb") as raw, gzip.GzipFile(fileobj=raw) as unzipped:
            file = cast("IO[bytes]", unzipped)
            if file.read(len(_MAGIC)) != _MAGIC:
                raise SnapshotDamaged(f"{path}: not a Chronos snapshot")
            (size,) = _SIZE.unpack(file.read(_SIZE.size))
            prev, last = msgspec.msgpack.decode(file.read(size), type=tuple[Entry, Entry])
            yield prev, last, file
    except (OSError, EOFError, zlib.error, struct.error, msgspec.MsgspecError) as error:
        raise SnapshotDamaged(f"{path}: unreadable snapshot ({error})") from error


def _verified_last_entry(path: Path) -> Entry:
    """Verify a whole snapshot file and return its last log entry.

    Raises:
        SnapshotDamaged: the file is damaged.
    """
    with open_snapshot(path) as (_, last, state):
        while state.read(PIECE_BYTES):
            pass
    return last


class SnapshotStore:
    """Replaces PySyncObj's serializer, with the same seven methods over one durable file.

    Args:
        path: the name of the completed snapshot file.
        fork: if False, write in the calling process, for single-threaded simulations.
    """

    def __init__(self, path: Path, *, fork: bool = True) -> None:
        self.path = path
        self.shipping: Callable[[], bool] = lambda: False
        self.applied: Callable[[], int] = lambda: 0
        self._fork = fork
        self._child = 0
        self._outcome: int | None = None
        self._not_before = self._started_at = 0.0
        self.error = ""
        """Why the last snapshot could not be written; empty if it succeeded."""
        self._serial = 0
        self._temporary = path
        self._id = 0
        self._ends_at = self._installed_at = 0  # last index of the one being written, and received
        self._outgoing: dict[Any, tuple[IO[bytes], bool]] = {}
        self._incoming: IO[bytes] | None = None
        for stale in path.parent.glob(path.name + ".*.tmp"):
            stale.unlink(missing_ok=True)

    @property
    def _incoming_path(self) -> Path:
        return self.path.with_name(self.path.name + ".incoming.tmp")

    # Writing

    def serialize(self, data: Any, id_: int) -> None:
        """Start a snapshot; `data` is (consumers, last entry, previous entry, cluster)."""
        if self._child or self._outcome is not None:
            return
        (_, take), last, prev = data[0], data[1], data[2]
        self._id, self._ends_at, self._started_at = id_, last[1], now()
        self._serial += 1
        self._temporary = self.path.with_name(f"{self.path.name}.{os.getpid()}-{self._serial}.tmp")
        if not self._fork:
            write(self._temporary, prev, last, take())
            self._outcome = 0
            return
        parent = os.getpid()
        try:
            pid = os.fork()
        except OSError as error:  # not enough memory to fork
            self._outcome = error.errno
            return
        if pid == 0:
            self._run_child(lambda: _pieces_while_parent_lives(take(), parent), prev, last)
        self._child = pid
        BUDGET.snapshot_started()

    def _run_child(self, take: Callable[[], Iterable[bytes]], prev: Entry, last: Entry) -> None:
        code = _FAILED
        try:
            gc.disable()  # garbage collection would copy the parent's pages
            os.closerange(3, 1 << 20)  # frees the port in case the parent restarts
            write(self._temporary, prev, last, take())
            code = 0
        except OSError as error:
            code = error.errno or _FAILED
        finally:
            os._exit(code)  # the exit code carries the errno

    def checkSerializing(self) -> tuple[int, int | None]:  # noqa: N802  # the library's name
        """Return the snapshot's progress. Success is reported once, after the file is renamed."""
        if self._child:
            pid, status = os.waitpid(self._child, os.WNOHANG)
            if pid == 0:
                return SERIALIZER_STATE.SERIALIZING, self._id
            self._child, self._outcome = 0, os.waitstatus_to_exitcode(status)
            BUDGET.snapshot_ended()
        if self._outcome is None:
            shipping = self._outgoing and self.shipping()  # a new file would restart the transfer
            if shipping or now() < self._not_before:
                return SERIALIZER_STATE.SERIALIZING, None
            return SERIALIZER_STATE.NOT_SERIALIZING, None
        outcome, self._outcome = self._outcome, None
        self.error = self._record_outcome(outcome)
        if outcome != 0 or self._ends_at <= self._installed_at:
            self._temporary.unlink(missing_ok=True)
            return SERIALIZER_STATE.FAILED, self._id
        with disk.writing(self.path):
            disk.replace(self._temporary, self.path)
        self._forget_transmissions()
        return SERIALIZER_STATE.SUCCESS, self._id

    def _record_outcome(self, outcome: int) -> str:
        """Schedule the next snapshot; log and return this one's error, or "" if it succeeded."""
        if outcome == 0:
            self._not_before = now() + SNAPSHOT_PAUSE_FACTOR * (now() - self._started_at)
            return ""
        self._not_before = now() + SNAPSHOT_RETRY_S
        if outcome < 0:
            reason = f"the writer process was killed by signal {-outcome}"
        else:
            reason = "the writer process failed" if outcome == _FAILED else os.strerror(outcome)
        log.error("snapshot could not be written, so the log keeps growing: %s", reason)
        return reason

    # Sending and receiving

    def getTransmissionData(self, node: Any) -> tuple[bytes, bool, bool] | None:  # noqa: N802  # the library's name
        """Return the next snapshot chunk for `node`, or None if there is no snapshot yet.

        A chunk is (bytes, is first, is last), and the last one is empty.
        """
        entry = self._outgoing.get(node)
        if entry is None:
            if not self.path.exists():
                return None
            entry = (self.path.open("rb"), True)
        file, first = entry
        piece = file.read(PIECE_BYTES)
        if piece:
            self._outgoing[node] = (file, False)
        else:
            self.cancelTransmisstion(node)
            file.close()
        return piece, first, not piece

    def setTransmissionData(self, data: Any) -> bool:  # noqa: N802  # the library's name
        """Store a received chunk; return True once the snapshot is verified and installed."""
        if not data:
            return False
        piece, first, last = data
        with disk.writing(self._incoming_path):
            if not self._write_chunk(piece, first=first, last=last):
                return False
        try:
            end = _verified_last_entry(self._incoming_path)
        except SnapshotDamaged:
            log.exception("received a damaged snapshot; requesting it again")
            return False
        if end[1] <= self.applied():
            return False  # it would roll the state back; the following entries suffice
        with disk.writing(self.path):
            disk.replace(self._incoming_path, self.path)
        self._installed_at = end[1]
        self._forget_transmissions()
        return True

    def _write_chunk(self, piece: bytes, *, first: bool, last: bool) -> bool:
        """Write a received chunk; return True if it was the last and the file is flushed."""
        if first:
            if self._incoming is not None:
                self._incoming.close()
            self._incoming = self._incoming_path.open("wb")
        if self._incoming is None:
            return False
        self._incoming.write(piece)
        if not last:
            return False
        self._incoming.flush()
        disk.flush(self._incoming.fileno())
        self._incoming.close()
        self._incoming = None
        return True

    def deserialize(self) -> AbstractContextManager[tuple[Entry, Entry, IO[bytes]]]:
        """Open the snapshot on disk; see `open_snapshot`."""
        return open_snapshot(self.path)

    def cancelTransmisstion(self, node: Any) -> None:  # noqa: N802  # the library's name
        """Cancel the snapshot transfer to `node`; the next one starts from the beginning."""
        entry = self._outgoing.pop(node, None)
        if entry is not None:
            entry[0].close()

    def _forget_transmissions(self) -> None:
        for node in list(self._outgoing):
            self.cancelTransmisstion(node)

    def close(self) -> None:
        """Wait for any snapshot child process to exit, and close all open files."""
        if self._child:
            os.waitpid(self._child, 0)
            self._child = 0
            BUDGET.snapshot_ended()
        if self._temporary != self.path:
            self._temporary.unlink(missing_ok=True)
        self._forget_transmissions()
        if self._incoming is not None:
            with contextlib.suppress(OSError):  # a full disk may have left data in the buffer
                self._incoming.close()
            self._incoming = None


class Snapshots(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that loads a snapshot as this node's state."""

    restore: Callable[[IO[bytes], int], None]

    def _SyncObj__loadDumpFile(self, clearJournal: bool) -> None:  # noqa: N802, N803  # the library's name
        with self._SyncObj__serializer.deserialize() as (prev, last, state):
            retained = self._entries_from_snapshot(prev, last)
            try:
                self.restore(state, last[1])
            except OSError, EOFError, zlib.error:
                raise  # the file is damaged; the state machine did not reject it
            except Exception as error:
                _verified_last_entry(
                    self._SyncObj__serializer.path
                )  # raises if damage is the real cause
                raise SnapshotUnusable(
                    f"cannot restore the Raft snapshot at log index {last[1]}: {error!r}"
                ) from error
        if retained != self.journal[:]:
            self.journal.reset(retained)
        self._SyncObj__raftLastApplied = last[1]
        end = self._SyncObj__getCurrentLogIndex()
        commit = min(max(self.raftCommitIndex, last[1]), end)
        self._SyncObj__raftCommitIndex = commit
        self.journal.setRaftCommitIndex(commit)

    def _entries_from_snapshot(self, prev: Entry, last: Entry) -> list[Entry]:
        """Return the Raft log from a snapshot onward, retaining entries this node acknowledged."""
        entries = self.journal[:]
        if entries:
            position = last[1] - entries[0][1]
            if position < 0 and entries[0][1] > 1:
                raise SnapshotDamaged(
                    "Raft log entries are missing: the journal begins after the end of the snapshot"
                )
            if 0 <= position < len(entries) and entries[position][2] == last[2]:
                return [prev, last, *entries[position + 1 :]]
        # Only the leader knows the terms of the entries that this node skips.
        leader = self.greetings.get(self._getLeader())
        self.journal.term_starts = leader.term_starts if leader else ()
        return [prev, last]
