"""The folders in which a machine stores code and files, each under the hash of its content."""

from __future__ import annotations

import errno
import hashlib
import heapq
import os
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from enum import StrEnum
from functools import partial, reduce
from pathlib import Path
from typing import IO, Final, NamedTuple

from engine.core.clock import Clock
from engine.core.errors import CorruptData
from engine.core.files import fsync_file
from engine.core.ids import Instant
from engine.logs.space import NOTHING, Disk, Space, file_space
from engine.model.jobs.code import DIGEST
from engine.model.validation.names import NAME

CHUNK_BYTES: Final = 1 << 20
PAGE_ENTRIES: Final = 50_000
"""The most entries that maintenance holds in memory."""
_INCOMING: Final = "incoming"

type SaveContent = Callable[[Iterable[bytes]], str]
"""Stores content and returns its hash, or raises `OSError`."""


class Area(StrEnum):
    """A kind of content. The value is the name of its folder in a data directory."""

    CODE = "code"
    FILES = "run-files"
    FOLDERS = "working-folders"
    """Has a job's ID in place of a namespace, so that its folder follows a move."""


class ContentId(NamedTuple):
    """Identifies content. Namespaces share none, so a hash alone leads nowhere."""

    area: Area
    namespace: str
    digest: str

    @property
    def is_valid(self) -> bool:
        """Whether the ID can be part of a path."""
        return bool(NAME.fullmatch(self.namespace) and DIGEST.fullmatch(self.digest))


class Entry(NamedTuple):
    """Stored content. `used_us` is when it was last stored."""

    used_us: Instant
    id: ContentId
    size: int

    @property
    def space(self) -> Space:
        return file_space(self.size)


def chunks_of(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the rest of a file in parts of a bounded size."""
    while chunk := file.read(CHUNK_BYTES):
        yield chunk


class ContentStore:
    """The code and files on one machine. Its methods block, raise `OSError`, and are thread-safe.

    Content is an ordinary, uncompressed file that never changes, so DuckDB can read it in place.
    A node's store is durable: it flushes what it adds, because its copy counts toward a majority.
    """

    def __init__(self, data_dir: Path, clock: Clock, *, is_durable: bool = True):
        self._is_durable = is_durable
        self._data_dir = data_dir
        self._clock = clock
        self._lock = threading.RLock()
        self._used: Space | None = None
        self.make_room: Callable[[], None] = lambda: None
        """Frees disk space. It is called before new content is refused."""

    @property
    def is_in_use(self) -> bool:
        """Whether this machine has ever stored anything."""
        return any((self._data_dir / area).exists() for area in Area)

    def path(self, content: ContentId) -> Path:
        """Return where content is stored, whether or not it exists."""
        if not content.is_valid:
            raise ValueError(f"{str(content)[:200]} does not identify any content")
        area, namespace, digest = content
        return self._data_dir / f"{area}/stored/{namespace}/{digest}"

    def has(self, content: ContentId, size: int | None = None) -> bool:
        """Return whether content is here. After a power failure, a file can have another size."""
        try:
            stored_size = self.path(content).stat().st_size
        except FileNotFoundError:
            return False
        return size is None or size == stored_size

    def add(self, area: Area, namespace: str, chunks: Iterable[bytes]) -> ContentId:
        """Store content, and return its ID. Nothing remains if `chunks` raises an exception."""
        incoming, digest = self.incoming(area, os.urandom(16).hex()), hashlib.sha256()
        try:
            with incoming.open("xb") as file:
                for chunk in chunks:
                    self.require_room()
                    digest.update(chunk)
                    file.write(chunk)
            content = ContentId(area, namespace, digest.hexdigest())
            self._move_in(incoming, content)
        finally:
            incoming.unlink(missing_ok=True)
        return content

    def receive(
        self, content: ContentId, sender: str, offset: int, piece: bytes | bytearray, size: int
    ) -> int:
        """Add a piece of content of `size` bytes, and return how many bytes have arrived.

        A piece that does not continue the earlier ones is ignored. Even if the content is here
        already, the sender has to send all of it.

        Raises:
            CorruptData: the whole content has another hash. The sender can start again.
        """
        name = hashlib.sha256(repr((content, sender)).encode()).hexdigest()
        incoming = self.incoming(content.area, name)
        self.require_room()
        with incoming.open("ab") as file:
            if offset > (received := file.tell()):
                return received
            file.truncate(offset)
            file.write(piece)
        if offset + len(piece) < size:
            return offset + len(piece)
        self.adopt(incoming, content)
        return size

    def adopt(self, incoming: Path, content: ContentId) -> None:
        """Take over a file from `incoming`, or delete it and raise `CorruptData`."""
        try:
            with incoming.open("rb") as file:
                digest = hashlib.file_digest(file, "sha256").hexdigest()
            if digest != content.digest:
                raise CorruptData(f"the content does not have the hash {content.digest[:12]}")
            self._move_in(incoming, content)
        finally:
            incoming.unlink(missing_ok=True)

    def link(self, stored: Path, content: ContentId) -> None:
        """Give stored content a second ID, without a copy."""
        incoming = self.incoming(content.area, os.urandom(16).hex())
        try:
            incoming.hardlink_to(stored)
            self._move_in(incoming, content)
        finally:
            incoming.unlink(missing_ok=True)

    def incoming(self, area: Area, name: str) -> Path:
        """Return the path for content that is not complete yet."""
        (self._data_dir / area).mkdir(mode=0o700, parents=True, exist_ok=True)
        (self._data_dir / area / _INCOMING).mkdir(exist_ok=True)
        return self._data_dir / area / _INCOMING / name

    def require_room(self) -> None:
        """Make room if the disk lacks its reserve, and raise `OSError` if that does not help."""
        # A run's own folder can fill the disk for less time than the periodic check takes.
        if not Disk.of(self._data_dir).has_space():
            self.make_room()
            self.check_space()

    def check_space(self) -> None:
        """Raise `OSError` unless the disk has its reserve free."""
        if not Disk.of(self._data_dir).has_space():
            raise OSError(errno.ENOSPC, "the disk is almost full")

    def _move_in(self, incoming: Path, content: ContentId) -> None:
        path = self.path(content)
        os.utime(incoming, ns=(self._clock.now_us() * 1000,) * 2)
        if self._is_durable:
            fsync_file(incoming)
        with self._lock:
            path.parent.mkdir(parents=True, exist_ok=True)
            if self._used is not None and not path.exists():
                self._used = self._used.plus(file_space(incoming.stat().st_size))
            incoming.replace(path)
        if self._is_durable:
            fsync_file(path.parent)

    def renew(self, content: ContentId) -> None:
        """Mark content as new, so that it is not deleted before its next user is recorded."""
        with self._lock:
            os.utime(self.path(content), ns=(self._clock.now_us() * 1000,) * 2)

    def delete(self, entries: Iterable[Entry]) -> None:
        """Delete content, unless it has been stored again since it was listed."""
        for entry in entries:
            path = self.path(entry.id)
            with self._lock, suppress(FileNotFoundError):
                if path.stat().st_mtime_ns // 1000 <= entry.used_us:
                    path.unlink()
                    self._used = self._used and self._used.minus(entry.space)
                    with suppress(OSError):  # it has other content
                        path.parent.rmdir()

    def delete_incomplete(self, before_us: Instant) -> None:
        """Delete what has remained of interrupted transfers, by the file system's clock."""
        for area in Area:
            for path in (self._data_dir / area / _INCOMING).glob("*"):
                with suppress(FileNotFoundError):
                    if path.stat().st_mtime_ns // 1000 < before_us:
                        path.unlink()

    def entries(self, *areas: Area, namespace: str = "*") -> Iterator[Entry]:
        """Yield the content of some areas, or of all, in no order."""
        for area in areas or Area:
            for folder in (self._data_dir / area / "stored").glob(f"{namespace}/"):
                with suppress(FileNotFoundError), os.scandir(folder) as files:
                    for file in files:
                        content = ContentId(area, folder.name, file.name)
                        with suppress(FileNotFoundError):  # it has just been deleted
                            status = file.stat()
                            if content.is_valid:
                                yield Entry(status.st_mtime_ns // 1000, content, status.st_size)

    def pages(self) -> Iterator[list[Entry]]:
        """Yield all code and files, oldest first. Working folders have their own maintenance."""
        entries = partial(self.entries, Area.CODE, Area.FILES)
        page = heapq.nsmallest(PAGE_ENTRIES, entries())
        while page:
            yield page
            last = page[-1]
            page = heapq.nsmallest(PAGE_ENTRIES, (each for each in entries() if each > last))

    def used(self) -> Space:
        """Return the space that all content takes."""
        with self._lock:
            if self._used is None:
                self._used = reduce(Space.plus, (each.space for each in self.entries()), NOTHING)
            return self._used
