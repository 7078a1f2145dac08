"""Decides what an attempt's working folder starts with: its code, and earlier runs' changes."""

from __future__ import annotations

import hashlib
import shlex
from collections.abc import Iterable, Iterator
from typing import IO

from engine.core.english import abridged_list
from engine.dispatch.commands.launch import Refused
from engine.files.code_archive import CodeArchive, Member
from engine.files.folder_contents import folders_above, is_replaceable
from engine.files.folder_layers import Entry, Kind, Layer
from engine.files.store import chunks_of

NAMES_SHOWN = 3


class FolderStart:
    """The files with which an attempt starts. Its methods block.

    A run's change hides the code's file of that name, until a person deploys another such file.
    That one wins only if it is a source or a rendering.

    Args:
        job: the job's `namespace/name`, for the commands that a refusal suggests.

    Attributes:
        entries: the merged layers, including the entries that are not applied.
        code: the files that come from the code.
        deleted: the files of the code that runs have deleted.
        stored: the files, links and empty folders that come from the layers.

    Raises:
        Refused: the code would replace data that runs have written.
    """

    def __init__(self, archive: CodeArchive, entries: Layer, job: str):
        self._job = job
        self._archive = archive
        self.entries = entries
        code_folders = {folder for path in archive.members for folder in folders_above(path)}
        self._superseded = [
            path
            for path, entry in self.entries.items()
            if self._is_superseded(path, entry, code_folders)
        ]
        applied = self.entries.keys() - self._superseded
        self.code: dict[str, Member] = {
            path: member for path, member in archive.members.items() if path not in applied
        }
        self.stored: Layer = {
            path: entry
            for path, entry in self.entries.items()
            if path in applied and entry.kind is not Kind.DELETED
        }
        self.deleted = sorted(
            path for path in applied & archive.members.keys() if path not in self.stored
        )
        self._check()

    def _is_superseded(self, path: str, entry: Entry, code_folders: set[str]) -> bool:
        """Return whether the code has changed at a path since the entry's change."""
        if path in self._archive.members:
            return self.code_digest(path) != entry.code_digest
        was_code = entry.kind is Kind.FILE and entry.code_digest != ""
        if was_code and not _has_data(path, entry):  # a deleted script must not go on running
            return True
        is_leaf = entry.kind in (Kind.FILE, Kind.LINK)
        return is_leaf and path in code_folders and not self._has_deleted_below(path)

    def _has_deleted_below(self, folder: str) -> bool:
        below = (path for path in self._archive.members if path.startswith(f"{folder}/"))
        return all(path in self.entries for path in below)

    def _check(self) -> None:
        folder_command = f"chronosctl job folder {shlex.quote(self._job)}"
        for path in self._superseded:
            entry = self.entries[path]
            if _has_data(path, entry) and entry.digest != self.code_digest(path):
                raise Refused(
                    f"the job's code would replace {path}, which its runs have written; to keep "
                    "their data, list the file in .chronosignore and apply the job again, or to "
                    f"discard it, use {folder_command} {shlex.quote(path)} --clear"
                )
        # Writing through a link could reach any file of the machine.
        leaves = {path for path, entry in self.stored.items() if entry.kind is not Kind.FOLDER}
        leaves |= self.code.keys()
        for path in (*self.stored, *self.code):
            if clashes := leaves.intersection(folders_above(path)):
                raise Refused(
                    f"{min(clashes)} is both a file and a folder in the working folder; rename it "
                    f"in the code, or use {folder_command} --clear"
                )

    def code_digest(self, path: str) -> str:
        """Return the hash of the code's file at a path, or "" if it has none."""
        if (member := self._archive.members.get(path)) is None:
            return ""
        return _digest_of(self._archive.chunks(member))

    def has_content(self, path: str, file: IO[bytes], size: int) -> bool:
        """Return whether the file that was provided at a path has the bytes of `file`."""
        provided = self.code.get(path) or self.stored.get(path)
        if provided is None or provided.size != size:
            return False
        file.seek(0)
        expected = self.code_digest(path) if path in self.code else self.stored[path].digest
        return _digest_of(chunks_of(file)) == expected

    def notices(self) -> Iterator[str]:
        """Yield the lines for the attempt's log."""
        if names := abridged_list(self._superseded, NAMES_SHOWN):
            yield f"[the job's code replaces what earlier runs have left: {names}]"
        if names := abridged_list(self.deleted, NAMES_SHOWN):
            restore = f"chronosctl job folder {shlex.quote(self._job)} FILE --clear"
            yield f"[earlier work has deleted {names} from the code; {restore} brings one back]"
        lenders = {entry.upstream for entry in self.stored.values() if entry.upstream}
        if names := abridged_list(sorted(lenders), NAMES_SHOWN):
            yield f"[the working folder also has the files of {names}]"


def _digest_of(chunks: Iterable[bytes]) -> str:
    digest = hashlib.sha256()
    for chunk in chunks:
        digest.update(chunk)
    return digest.hexdigest()


def _has_data(path: str, entry: Entry) -> bool:
    """Return whether a run has written content that no new code may discard."""
    return entry.digest not in ("", entry.code_digest) and not is_replaceable(path)
