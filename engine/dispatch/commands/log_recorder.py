"""Finds out how an attempt has changed its logs, and which of their lines it has added."""

from __future__ import annotations

from typing import IO

from msgspec import structs

from engine.dispatch.commands.folder_start import FolderStart, digest_of
from engine.files.folder_layers import Entry, Kind, Layer, Part, log_changes
from engine.model.runs.working_folder import LogChange


class LogRecorder:
    """Is given each changed log, and then completes their entries. Its methods block.

    Attributes:
        was_read: whether the attempt has read each provided log, as far as that is known.
    """

    def __init__(self, start: FolderStart):
        self._start = start
        self._added_digests: dict[str, str] = {}
        """For each log that begins with all that the attempt found, the hash of the rest."""
        self.was_read: dict[str, bool] = {}

    def add(self, path: str, file: IO[bytes], size: int) -> None:
        if found_size := self._start.unchanged_size(path, file):
            self._added_digests[path] = digest_of(file, size - found_size)

    def complete(self, layer: Layer) -> None:
        """Describe the change of each log in a layer whose files are all stored."""
        for path, entry in log_changes(layer).items():
            found_size = self._start.size_of(path)
            if entry.kind is Kind.DELETED or (found_size and path not in self._added_digests):
                found = self._start.entries.get(path)
                includes = found.includes if found else ()
                layer[path] = structs.replace(entry, log_change=LogChange.EDITED, includes=includes)
            else:
                added = self._added_parts(path, entry, found_size)
                layer[path] = structs.replace(
                    entry,
                    log_change=self._kind_of_append(path),
                    added=added,
                    has_grown=bool(found_size and added),
                )

    def _added_parts(self, path: str, entry: Entry, found_size: int) -> tuple[Part, ...]:
        if not found_size:
            return entry.parts
        offset, size = entry.offset + found_size, entry.size - found_size
        part = Part(entry.pack or entry.digest, offset, size, self._added_digests[path])
        return (part,) if size else ()

    def _kind_of_append(self, path: str) -> LogChange:
        if self.was_read.get(path):
            return LogChange.READ_AND_APPENDED
        # Overwriting a log that is empty, or has only a header, looks like an append too.
        if path in self.was_read and self._start.stored[path].has_grown:
            return LogChange.ONLY_APPENDED
        return LogChange.APPENDED
