"""The Raft journal: one checksummed append-only file for entries, term, vote and commit index.

This fixes the following defects in PySyncObj:

- R12, no flush and no checksum: every record has a CRC, and `sync` writes all buffered records with
  one flush (group commit). A torn tail was never acknowledged and is cut off. Damage in bytes that
  *were* flushed prevents startup, because dropping them would lose acknowledged entries.
- R11, compaction in place: a new file is written next to the old one and renamed.
- Forgotten votes: the term and vote are records in the same file, flushed before any message is
  sent.
- Failed flushes: the kernel marks unwritten pages as clean and serves them from its cache until it
  evicts them. Nothing is therefore written after a failure, and at startup the journal is rewritten
  to new pages before it is trusted.
"""

from __future__ import annotations

import contextlib
import struct
import zlib
from collections.abc import Iterable
from io import BufferedRandom
from mmap import ACCESS_READ, mmap
from pathlib import Path
from typing import overload

import msgspec
import pysyncobj.syncobj
from pysyncobj.journal import Journal as LibraryJournal

from engine.raft.pysync import disk
from engine.raft.pysync.library import MEMBERSHIP, NO_OP, Damaged, DiskFault, Entry, log
from engine.raft.terms import TERMS_MAX, TermStart

_FRAME = struct.Struct("<II")  # length and CRC of the body
_ENTRY, _CUT, _MARK, _COMMIT, _VOTE, _REJOIN, _TERMS = 1, 2, 3, 4, 5, 6, 7
_ENTRY_HEAD = struct.Struct("<BQQ")  # kind, index, term
_NUMBER = struct.Struct("<BQ")
_MAGIC = b"chronos\x00"
_MARK_BODY = struct.Struct("<B8sQ")  # kind, magic, offset up to which the file is flushed
RECORD_BYTES_MAX = 1 << 30


class JournalDamaged(Damaged):
    """Data that was flushed to the Raft journal is corrupt or missing."""


def _record(body: bytes) -> bytes:
    return _FRAME.pack(len(body), zlib.crc32(body)) + body


def _body_at(data: mmap, offset: int) -> bytes | None:
    """Return the body of the journal record at `offset`; None if it is incomplete or corrupt."""
    if offset < 0 or offset + _FRAME.size > len(data):
        return None
    size, crc = _FRAME.unpack_from(data, offset)
    start = offset + _FRAME.size
    if not 0 < size <= RECORD_BYTES_MAX or start + size > len(data):
        return None
    body = data[start : start + size]
    return body if zlib.crc32(body) == crc else None


class Journal(LibraryJournal):  # type: ignore[misc]  # the library has no type hints
    """A PySyncObj journal backed by one write-ahead file, with its entries also in memory."""

    def __init__(self, path: Path | str) -> None:
        self.path = Path(path)
        self.flushes = disk.FlushTimer()
        self.rejoining = False
        self.last_membership = b""
        """The command of the last membership entry, if the journal has one."""
        self.term_starts: tuple[TermStart, ...] = ()
        """The latest terms without a gap, including those whose entries were compacted."""
        self._entries: list[Entry] = []
        self._waiting: list[bytes] = []
        self._term, self._vote, self._commit, self._commit_written = 0, "", 1, 1
        self._file: BufferedRandom | None = None
        self._failed = False
        self.fsyncs = 0
        if self.path.exists() and self.path.stat().st_size:
            # Mapped, so that a restart needs no more memory for the log than the node did before.
            with self.path.open("rb") as file, mmap(file.fileno(), 0, access=ACCESS_READ) as data:
                self._replay(data)
        self.reset(self._entries)

    def _replay(self, data: mmap) -> None:
        """Load every valid record from the journal's contents."""
        offset = 0
        while (body := _body_at(data, offset)) is not None:
            self._apply_record(body)
            offset += _FRAME.size + len(body)
        if offset < len(data):
            self._raise_if_damaged(data, offset)
            log.warning("journal: dropped %d bytes of an incomplete write", len(data) - offset)

    def _raise_if_damaged(self, data: mmap, bad: int) -> None:
        """Raise `JournalDamaged` if a later flush marker proves that corrupt data was flushed."""
        magic_offset = data.find(_MAGIC, bad)
        while magic_offset != -1:
            body = _body_at(data, magic_offset - 1 - _FRAME.size)
            if body is not None and body[0] == _MARK and _MARK_BODY.unpack(body)[2] > bad:
                raise JournalDamaged(
                    f"the Raft journal {self.path} is damaged at byte {bad} of {len(data)}"
                )
            magic_offset = data.find(_MAGIC, magic_offset + 1)

    def _apply_record(self, body: bytes) -> None:
        kind = body[0]
        if kind == _ENTRY:
            _, index, term = _ENTRY_HEAD.unpack_from(body)
            self._entries.append((body[_ENTRY_HEAD.size :], index, term))
        elif kind == _CUT:
            _, index = _NUMBER.unpack(body)
            while self._entries and self._entries[-1][1] >= index:
                self._entries.pop()
        elif kind == _COMMIT:
            self._commit = self._commit_written = _NUMBER.unpack(body)[1]
        elif kind == _VOTE:
            self._term = _NUMBER.unpack_from(body)[1]
            self._vote = body[_NUMBER.size :].decode()
        elif kind == _REJOIN:
            self.rejoining = bool(_NUMBER.unpack(body)[1])
        elif kind == _TERMS:
            self.term_starts = msgspec.msgpack.decode(body[1:], type=tuple[TermStart, ...])

    # Writing

    def _buffer_record(self, body: bytes) -> None:
        if not self._waiting:
            self._waiting.append(_record(_MARK_BODY.pack(_MARK, _MAGIC, self._flushed)))
        self._waiting.append(_record(body))

    @property
    def dirty(self) -> bool:
        """Whether any journal records are buffered and waiting for `sync`."""
        return bool(self._waiting)

    def sync(self) -> None:
        """Write all buffered journal records to disk with a single flush.

        Raises:
            DiskFault: this or an earlier write failed; writes are never retried.
        """
        if self._failed:
            raise DiskFault(
                f"cannot write to the Raft journal {self.path}, because an earlier write failed"
            )
        if not self._waiting or self._file is None:
            return
        if self._commit != self._commit_written:
            # Written last, so that a torn batch cannot commit entries that it would have replaced.
            self._waiting.append(_record(_NUMBER.pack(_COMMIT, self._commit)))
            self._commit_written = self._commit
        self._failed = True
        with disk.writing(self.path), self.flushes.measure():
            self._file.write(b"".join(self._waiting))
            self._file.flush()
            disk.flush(self._file.fileno())
        self._failed = False
        self.fsyncs += 1
        self._flushed = self._file.tell()
        self._waiting.clear()

    flush = sync

    def add(self, command: bytes, idx: int, term: int) -> None:
        """Append an entry to the journal. It is durable after `sync`."""
        self._entries.append((command, idx, term))
        self._buffer_record(_ENTRY_HEAD.pack(_ENTRY, idx, term) + command)
        if command[:1] == MEMBERSHIP:
            self.last_membership = command
        elif command[:1] == NO_OP:
            self._find_term_starts(self._entries[-1:])

    def _find_term_starts(self, tail: list[Entry]) -> None:
        """Read the terms that start in the log's last entries again, and keep the earlier ones."""
        starts = [start for start in self.term_starts if tail and start.first_index < tail[0][1]]
        starts += [
            TermStart(index, term, command[1:].hex())
            for command, index, term in tail
            if command[:1] == NO_OP
        ]
        self.term_starts = tuple(starts[-TERMS_MAX:])

    def _find_last_membership(self) -> None:
        commands = (entry[0] for entry in reversed(self._entries) if entry[0][:1] == MEMBERSHIP)
        self.last_membership = next(commands, b"")

    def deleteEntriesFrom(self, entryFrom: int) -> None:  # noqa: N802, N803  # the library's name
        """Delete the journal entries from position `entryFrom` onward."""
        if entryFrom < len(self._entries):
            self._buffer_record(_NUMBER.pack(_CUT, self._entries[entryFrom][1]))
            del self._entries[entryFrom:]
            self._find_term_starts(self._entries[-1:])
            self._find_last_membership()

    def deleteEntriesTo(self, entryTo: int) -> None:  # noqa: N802, N803  # the library's name
        """Atomically delete the journal entries before position `entryTo`."""
        self.reset(self._entries[entryTo:])

    def clear(self) -> None:
        """Atomically delete all journal entries."""
        self.reset([])

    def reset(self, entries: Iterable[Entry]) -> None:
        """Durably rewrite the journal with only `entries`, the term, vote and commit index."""
        retained = list(entries)
        self._find_term_starts(retained)
        fresh = self.path.with_suffix(".new")
        self._failed = True
        with disk.writing(self.path), self.flushes.measure():
            file = fresh.open("w+b")
            try:
                self._write_all(file, retained)
                disk.replace(fresh, self.path)
            except BaseException:
                with contextlib.suppress(OSError):
                    file.close()
                raise
        self._failed = False
        self.fsyncs += 1
        if self._file is not None:
            self._file.close()
        self._file, self._entries, self._flushed = file, retained, file.tell()
        self._find_last_membership()
        self._commit_written = self._commit
        self._waiting.clear()

    def _write_all(self, file: BufferedRandom, entries: list[Entry]) -> None:
        file.write(_record(_NUMBER.pack(_VOTE, self._term) + self._vote.encode()))
        file.write(_record(_NUMBER.pack(_REJOIN, self.rejoining)))
        file.write(_record(bytes([_TERMS]) + msgspec.msgpack.encode(self.term_starts)))
        for command, index, term in entries:
            file.write(_record(_ENTRY_HEAD.pack(_ENTRY, index, term) + command))
        file.write(_record(_NUMBER.pack(_COMMIT, self._commit)))
        file.write(_record(_MARK_BODY.pack(_MARK, _MAGIC, file.tell())))  # the rename is atomic
        file.flush()
        disk.flush(file.fileno())

    # Reading

    @overload
    def __getitem__(self, item: int) -> Entry: ...
    @overload
    def __getitem__(self, item: slice) -> list[Entry]: ...
    def __getitem__(self, item: int | slice) -> Entry | list[Entry]:
        return self._entries[item]

    def __len__(self) -> int:
        return len(self._entries)

    # Term, vote and commit index

    def setCurrentTerm(self, term: int, votedForNodeId: str | None) -> None:  # noqa: N802, N803  # the library's name
        """Durably store the term and vote, before any message reveals them."""
        if (term, votedForNodeId or "") == (self._term, self._vote):
            return
        self._term, self._vote = term, votedForNodeId or ""
        self._buffer_record(_NUMBER.pack(_VOTE, term) + self._vote.encode())
        self.sync()

    def getCurrentTerm(self) -> int:  # noqa: N802  # the library's name
        """Return the latest stored Raft term."""
        return self._term

    def getVotedForNodeId(self) -> str | None:  # noqa: N802  # the library's name
        """Return the node that this node voted for in the current term, if any."""
        return self._vote or None

    def setRaftCommitIndex(self, raftCommitIndex: int) -> None:  # noqa: N802, N803  # the library's name
        """Set the commit index.

        It is written with the next flush, since replay does not need it.
        """
        self._commit = raftCommitIndex

    def getRaftCommitIndex(self) -> int:  # noqa: N802  # the library's name
        """Return the commit index, capped at the last entry in the journal."""
        return max(1, min(self._commit, self._entries[-1][1] if self._entries else 1))

    def onOneSecondTimer(self) -> None:  # noqa: N802  # the library's name
        """Buffer the commit index and a flush marker, to tell corruption from a torn write."""
        if self._commit != self._commit_written or self.flushes.slow:  # probe a slow disk again
            self._buffer_commit_index()

    def _buffer_commit_index(self) -> None:
        self._buffer_record(_NUMBER.pack(_COMMIT, self._commit))
        self._commit_written = self._commit

    def set_rejoining(self, rejoining: bool) -> None:
        """Durably record whether this node is rejoining after losing its votes and entries."""
        self.rejoining = rejoining
        self._buffer_record(_NUMBER.pack(_REJOIN, rejoining))
        self.sync()

    @property
    def is_empty(self) -> bool:
        """Whether the journal has no entry after the one that every log starts with."""
        return not self._entries or self._entries[-1][1] <= 1

    @property
    def blank(self) -> bool:
        """Whether the journal has no history: no term, and no entries."""
        return not self._term and self.is_empty

    def _destroy(self) -> None:
        if self._file is None:
            return
        try:
            if not self._failed:
                self._buffer_commit_index()  # adds a mark that covers all earlier records
                self.sync()
        finally:
            with contextlib.suppress(OSError):  # a failed write may have left data in the buffer
                self._file.close()


# The library creates its journal in its constructor, where a subclass cannot intervene.
pysyncobj.syncobj.createJournal = Journal
