"""Brings a working folder into a container, and records its changes from the returned archive."""

from __future__ import annotations

import shutil
import tarfile
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import IO, Final

from engine.core import limits
from engine.dispatch.commands.folder_recorder import FolderNotStored, FolderRecorder, RecordedFolder
from engine.dispatch.commands.folder_start import FolderStart
from engine.dispatch.remote.start_script import LASTING_CODE
from engine.dispatch.remote.upload import FilePart, Upload
from engine.files.folder_layers import Kind

PREFIX: Final = f"{LASTING_CODE}/"
_NS: Final = 1_000_000_000


def add_stored(upload: Upload, start: FolderStart, content: Mapping[str, Path]) -> None:
    """Add what earlier runs have left. `content` has this node's path for each hash."""
    for path, entry in sorted(start.stored.items()):
        if entry.kind is Kind.FOLDER:
            upload.add_folder(PREFIX + path)
        elif entry.kind is Kind.LINK:
            upload.add_link(PREFIX + path, entry.target)
        else:
            upload.add_file(
                PREFIX + path,
                FilePart(content[entry.content], entry.size, entry.offset) if entry.size else b"",
                is_executable=bool(entry.mode & 0o100),
                modified_s=entry.modified_ns // _NS,
            )


class ArchivedFolder:
    """Is given the entries below `PREFIX`. A refusal does not keep the other results from arriving.

    Attributes:
        problem: why the folder cannot be stored, if it cannot.
    """

    def __init__(self, start: FolderStart, recorder: FolderRecorder):
        self._start, self._recorder = start, recorder
        self._has_arrived = False
        self.problem = ""

    def add(self, member: tarfile.TarInfo, content: IO[bytes] | None) -> None:
        """Note an entry of the archive, if it belongs to the working folder."""
        self._has_arrived |= member.name == LASTING_CODE and member.isdir()
        path = member.name.removeprefix(PREFIX)
        if path == member.name or self.problem or self._recorder.caches.is_in_cache(path):
            return
        try:
            if member.isdir():
                self._recorder.add_folder(path)
            elif member.issym():
                self._recorder.add_link(path, member.linkname)
            elif member.islnk():
                self._recorder.refuse(path, "it is a hard link")
            elif content is not None:
                self._add_file(path, member, content)
        except FolderNotStored as refusal:
            self.problem = str(refusal)

    def _add_file(self, path: str, member: tarfile.TarInfo, content: IO[bytes]) -> None:
        if member.size > limits.WORKING_FOLDER_SIZE.maximum:
            self._recorder.check_limits({path: member.size})
        # The upload made every file writable for all, so only this bit is the command's choice.
        is_executable, mode = member.mode & 0o100, self._recorder.mode_of(path)
        if mode is None or mode & 0o100 != is_executable:
            mode = 0o755 if is_executable else 0o644
        # An archive has whole seconds.
        modified_ns, earlier = int(member.mtime) * _NS, self._start.stored.get(path)
        if earlier and earlier.modified_ns // _NS == int(member.mtime):
            modified_ns = earlier.modified_ns
        with tempfile.TemporaryFile() as copy:
            shutil.copyfileobj(content, copy)
            copy.flush()
            self._recorder.add_file(path, copy, member.size, mode, modified_ns)

    def finish(self) -> RecordedFolder:
        """Return the changes, or none with a `problem`."""
        if not self._has_arrived:  # its files would otherwise all count as deleted
            self.problem = "its working folder was not stored, because the container has removed it"
        if not self.problem:
            try:
                return self._recorder.finish()
            except FolderNotStored as refusal:
                self.problem = str(refusal)
        return RecordedFolder(None, [])
