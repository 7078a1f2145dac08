"""Finds out how an attempt has changed its logs, and which of their lines it has written."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from functools import cached_property
from typing import IO, Final, NamedTuple

from msgspec import structs

from engine.dispatch.commands.folder_start import FolderStart, digest_of
from engine.files.folder_contents import is_log, is_rotated_log
from engine.files.folder_layers import Entry, Kind, Layer, Part, log_changes
from engine.model.runs.working_folder import LogChange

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
    """Is given each changed log, and then completes their entries. Its methods block.

    Attributes:
        unread: the provided logs that the attempt is known not to have read.
    """

    def __init__(self, start: FolderStart):
        self._start = start
        self._continuations: dict[str, _Continuation] = {}
        self.unread: set[str] = set()

    def add(self, path: str, file: IO[bytes], size: int, modified_ns: int) -> None:
        """Compare a changed log with those that the attempt found."""
        for source in (path, *self._former_names(path, size, modified_ns)):
            if found_size := self._start.unchanged_size(source, file):
                rest_digest = digest_of(file, size - found_size)
                self._continuations[path] = _Continuation(source, found_size, rest_digest)
                return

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
        for path in filter(is_log, self._start.stored):
            entry = self._start.stored[path]
            logs[entry.size, entry.modified_ns // _NS].append(path)
        return logs

    @cached_property
    def _by_stem(self) -> dict[str, list[str]]:
        logs = defaultdict[str, list[str]](list)
        for path in filter(is_log, (*self._start.code, *self._start.stored)):
            logs[path.rpartition("/")[2].lower().removesuffix(".log")].append(path)
        return logs

    def complete(self, layer: Layer) -> None:
        """Describe the change of each log in a layer whose files are all stored."""
        changed = log_changes(layer)
        rewritten = {path for path, entry in changed.items() if self._has_lost_lines(path, entry)}
        # A log that begins with another is a copy, unless the other has lost those lines.
        moves = {
            path: continuation.source
            for path, continuation in self._continuations.items()
            if continuation.source in rewritten
        }
        rotated = {*moves, *moves.values()}
        for path, entry in changed.items():
            if path in rotated or (path in rewritten and self._is_part_of_rotation(path, entry)):
                change = LogChange.ROTATED
            elif path in rewritten:
                change = LogChange.EDITED
            else:
                change = LogChange.APPENDED_UNREAD if path in self.unread else LogChange.APPENDED
            layer[path] = self._described(path, entry, change, moves.get(path, ""))

    def _described(self, path: str, entry: Entry, change: LogChange, moved_from: str) -> Entry:
        added = entry.parts
        continuation = self._continuations.get(path)
        if continuation and continuation.source in (path, moved_from):
            added = continuation.rest_of(entry)
        found = self._start.entries.get(path)
        includes = found.includes if found and change.removes_lines else ()
        return structs.replace(
            entry, log_change=change, added=added, moved_from=moved_from, includes=includes
        )

    def _has_lost_lines(self, path: str, entry: Entry) -> bool:
        if entry.kind is not Kind.FILE:
            return True
        continuation = self._continuations.get(path)
        is_continued = continuation is not None and continuation.source == path
        return not is_continued and self._start.size_of(path) > 0

    def _is_part_of_rotation(self, path: str, entry: Entry) -> bool:
        """Return whether a change drops an old log, or sets a link such as `latest.log`."""
        return is_rotated_log(path) or (entry.kind is Kind.LINK and not self._start.size_of(path))
