"""Tells the lines that an attempt has written to its logs from those that it found in them.

`engine/files/folder_merge.py` needs that to keep each line once when attempts ran side by side.
"""

from __future__ import annotations

import tempfile
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property, partial
from typing import IO, Final, NamedTuple

from msgspec import structs

from engine.dispatch.commands.folder_start import FolderStart, digest_of
from engine.files.folder_contents import is_log
from engine.files.folder_layers import Entry, Kind, Layer, Packer, Part, log_changes
from engine.files.store import CHUNK_BYTES, SaveContent

type ReadLog = Callable[[Entry], Iterable[bytes]]
"""Yields the content of a stored log with which the attempt started."""

COMPARED_LINES_MAX: Final = 1_000_000
"""With how many of its last lines a rewritten log is compared, which limits the memory."""
_NS: Final = 1_000_000_000


class _Continuation(NamedTuple):
    """A file that begins with the whole log that the attempt found at `source`."""

    source: str
    rest_offset: int
    rest_digest: str

    def rest_of(self, entry: Entry) -> tuple[Part, ...]:
        offset, size = entry.offset + self.rest_offset, entry.size - self.rest_offset
        return (Part(entry.pack or entry.digest, offset, size, self.rest_digest),) if size else ()


class LogRecorder:
    """Is given each changed log, and then completes their entries. Its methods block."""

    def __init__(self, start: FolderStart, read_log: ReadLog, save: SaveContent):
        self._start, self._read_log = start, read_log
        self._continuations: dict[str, _Continuation] = {}
        self._new_lines: Layer = {}
        """The new lines of each rewritten log that also has lines which the attempt found."""
        self._packer = Packer(self._new_lines, save)

    def add(self, path: str, file: IO[bytes], size: int, modified_ns: int) -> None:
        """Compare a changed log with those that the attempt found."""
        for source in (path, *self._former_names(path, size, modified_ns)):
            if found_size := self._start.unchanged_size(source, file):
                rest_digest = digest_of(file, size - found_size)
                self._continuations[path] = _Continuation(source, found_size, rest_digest)
                return
        if size and self._start.size_of(path):
            self._store_new_lines(path, file, size)

    def _former_names(self, path: str, size: int, modified_ns: int) -> Iterator[str]:
        """Yield the logs of which a rotation may have made this one."""
        # An older log is renamed as it is, to any name.
        yield from self._by_size_and_second.get((size, modified_ns // _NS), ())
        # The current log has got more lines, and a longer name: `app.log.1` or `app-0131.log`.
        name = path.rpartition("/")[2].lower()
        for length in range(len(name), 0, -1):
            yield from self._by_stem.get(name[:length], ())

    @cached_property
    def _by_size_and_second(self) -> dict[tuple[int, int], list[str]]:
        logs = defaultdict[tuple[int, int], list[str]](list)
        for path, entry in self._start.stored_logs.items():
            logs[entry.size, entry.modified_ns // _NS].append(path)
        return logs

    @cached_property
    def _by_stem(self) -> dict[str, list[str]]:
        logs = defaultdict[str, list[str]](list)
        for path in filter(is_log, (*self._start.code, *self._start.stored)):
            logs[path.rpartition("/")[2].lower().removesuffix(".log")].append(path)
        return logs

    def _store_new_lines(self, path: str, file: IO[bytes], size: int) -> None:
        found = self._found_lines(path)
        with tempfile.TemporaryFile() as new_lines:
            for line in _lines_of(file):
                if found[key := hash(line)]:
                    found[key] -= 1
                else:
                    new_lines.write(line)
            if new_lines.tell() < size:
                new_size, digest = self._packer.add_file(path, new_lines, new_lines.tell())
                self._new_lines[path] = Entry(kind=Kind.FILE, size=new_size, digest=digest)

    def _found_lines(self, path: str) -> Counter[int]:
        """Return how often the attempt found each line in a log, by the line's hash."""
        stored = self._start.stored.get(path)
        with tempfile.TemporaryFile() as found:
            found.writelines(self._read_log(stored) if stored else self._start.code_chunks(path))
            return Counter(deque(map(hash, _lines_of(found)), COMPARED_LINES_MAX))

    def complete(self, layer: Layer) -> None:
        """Describe the change of each log in a layer whose files are all stored."""
        self._packer.flush()
        changed = log_changes(layer)
        rewritten = {path for path in changed if not self._is_appended(path, layer[path])}
        # A log that begins with another is a copy, unless the other has lost those lines.
        moves = {
            path: continuation.source
            for path, continuation in self._continuations.items()
            if continuation.source in rewritten
        }
        rotated = set(moves.values())
        for path in changed:
            entry, continuation = layer[path], self._continuations.get(path)
            if continuation and (path in moves or continuation.source == path):
                added = continuation.rest_of(entry)
            elif path in self._new_lines and path not in rotated:
                added = self._new_lines[path].parts
            else:
                added = entry.parts
            is_appended = path not in rewritten and path not in moves
            found = None if is_appended else self._start.entries.get(path)
            layer[path] = structs.replace(
                entry,
                added=added,
                is_appended=is_appended,
                moved_from=moves.get(path, ""),
                includes=found.includes if found else (),
            )

    def _is_appended(self, path: str, entry: Entry) -> bool:
        if entry.kind is not Kind.FILE:
            return False
        continuation = self._continuations.get(path)
        is_continued = continuation is not None and continuation.source == path
        return is_continued or not self._start.size_of(path)


def _lines_of(file: IO[bytes]) -> Iterator[bytes]:
    """Yield a file's lines, of which a very long one comes in pieces."""
    file.seek(0)
    return iter(partial(file.readline, CHUNK_BYTES), b"")
