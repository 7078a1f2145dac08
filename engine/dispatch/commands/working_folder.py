"""Fills an attempt's working folder on this machine, and finds what its command has changed."""

from __future__ import annotations

import asyncio
import os
import stat
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from engine.core.errors import CorruptData
from engine.core.ids import Instant
from engine.dispatch.commands.folder_recorder import FolderRecorder, RecordedFolder
from engine.dispatch.commands.folder_start import FolderStart
from engine.dispatch.commands.launch import Account
from engine.dispatch.commands.work_area import hand_over
from engine.files.code_archive import open_archive
from engine.files.folder_contents import CACHE_MARKERS, ToolCaches, folders_above
from engine.files.folder_layers import Entry, Kind, Layer
from engine.files.folder_merge import read_state
from engine.files.store import SaveContent
from engine.model.runs.working_folder import Commits

type Fetch = Callable[[str, Path], Awaitable[None]]
"""Writes the content with some hash to a path."""
type Stamp = tuple[int, int, int, int]
"""The inode, size and two times of a file, of which any change alters at least one."""
_READ_FLAGS: Final = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK


class _Baseline(msgspec.Struct):
    """The folder as the command found it. It is a file, because another worker may need it."""

    archive: str
    entries: Layer
    stamps: dict[str, Stamp]


class _Found(NamedTuple):
    """An entry of a folder, whose descriptor is open while the walk is there."""

    path: str
    name: str
    parent: int
    status: os.stat_result


class WorkingFolder:
    """The folder with an attempt's code.

    Args:
        notes: a folder of Chronos's, for use beside it.
        job: the job's `namespace/name`.
    """

    def __init__(self, folder: Path, notes: Path, job: str):
        self._folder = folder
        self._job = job
        self._download, self._baseline = notes / "download", notes / "baseline"

    async def fill(
        self, archive_path: Path, code_us: Instant, commits: Commits, fetch: Fetch, account: Account
    ) -> FolderStart:
        """Write the code, with the time `code_us`, and the stored files into the empty folder.

        Raises:
            Refused: the stored files do not fit the code.
            ChronosError: some content is not available.
        """

        async def read(digest: str) -> bytes:
            await fetch(digest, self._download)
            return self._download.read_bytes()

        merged = await read_state(commits, read)
        start = await asyncio.to_thread(self._unpack, archive_path, code_us, merged, account)
        by_content = defaultdict[str, Layer](dict)
        without_content: Layer = {}
        for path, entry in start.stored.items():
            if entry.content:
                by_content[entry.content][path] = entry
            else:
                without_content[path] = entry
        for digest, entries in by_content.items():
            await fetch(digest, self._download)
            await asyncio.to_thread(self._write_content, entries)
        await asyncio.to_thread(self._complete, archive_path, start, without_content, account)
        return start

    def _unpack(
        self, archive_path: Path, code_us: Instant, merged: Layer, account: Account
    ) -> FolderStart:
        with open_archive(archive_path) as archive:
            start = FolderStart(archive, merged, self._job)
            owner = (account.uid, account.gid) if account.is_other_user else None
            archive.unpack(self._folder, owner, start.code, code_us)
        for parent in {path.rpartition("/")[0] for path in start.stored}:
            (self._folder / parent).mkdir(parents=True, exist_ok=True)
        return start

    def _write_content(self, entries: Layer) -> None:
        """Write the files that the downloaded content has."""
        if len(entries) == 1 and not (entry := next(iter(entries.values()))).pack:
            _check_size(self._download.stat().st_size, entry)
            self._download.rename(self._folder / next(iter(entries)))
            return
        for path, entry in entries.items():
            with (self._folder / path).open("xb") as file:
                file.writelines(entry.chunks({entry.content: self._download}))
                _check_size(file.tell(), entry)

    def _complete(
        self, archive_path: Path, start: FolderStart, without_content: Layer, account: Account
    ) -> None:
        """Create what has no content, give all files their attributes, and note their stamps."""
        for path, entry in without_content.items():
            if entry.kind is Kind.LINK:
                (self._folder / path).symlink_to(entry.target)
            elif entry.kind is Kind.FOLDER:
                (self._folder / path).mkdir(exist_ok=True)
            else:
                (self._folder / path).touch()
        parents = {folder for path in start.stored for folder in folders_above(path)}
        empty = (path for path, entry in start.stored.items() if entry.kind is Kind.FOLDER)
        for path in (*parents, *empty):  # a node's own umask is stricter than a command's
            (self._folder / path).chmod(0o755)
        for path in (*parents, *start.stored):
            hand_over(self._folder / path, account)
        for path, entry in start.stored.items():
            if entry.kind is Kind.FILE:
                os.chmod(self._folder / path, entry.mode & 0o777)
                os.utime(self._folder / path, ns=(entry.modified_ns, entry.modified_ns))
        paths = (*start.code, *start.stored)
        stamps = {path: _stamp(os.lstat(f"{self._folder}/{path}")) for path in paths}
        baseline = _Baseline(str(archive_path.absolute()), start.entries, stamps)
        self._baseline.write_bytes(msgspec.msgpack.encode(baseline))

    def record(
        self, secrets: Sequence[str], save: SaveContent, *, is_shared: bool
    ) -> RecordedFolder:
        """Store what has changed since `fill`. It blocks.

        Raises:
            FolderNotStored: it is too much, or one of the files cannot be stored.
            OSError: the folder cannot be read, or the disk is full.
        """
        baseline = msgspec.msgpack.decode(self._baseline.read_bytes(), type=_Baseline)
        caches, marked = ToolCaches(baseline.stamps), list[str]()
        statuses = {found.path: found.status for found in self._walk(caches, marked)}
        folders = {path for path, status in statuses.items() if stat.S_ISDIR(status.st_mode)}
        changed = {
            path
            for path in statuses.keys() - folders
            if _stamp(statuses[path]) != baseline.stamps.get(path)
        }
        expected = {path for path in baseline.stamps if not caches.is_in_cache(path)}
        expected |= {folder for path in expected for folder in folders_above(path)}
        if not changed and expected == statuses.keys():  # most runs leave nothing
            return RecordedFolder(None, [])
        with open_archive(Path(baseline.archive)) as archive:
            start = FolderStart(archive, baseline.entries, self._job)
            recorder = FolderRecorder(start, secrets, save, is_shared=is_shared)
            to_store = changed | (start.stored.keys() & statuses.keys() - folders)
            recorder.check_limits({path: statuses[path].st_size for path in to_store})
            owner = self._folder.lstat().st_uid
            for found in self._walk(caches, marked):
                if found.path in folders:
                    recorder.add_folder(found.path)
                elif found.path in changed:
                    _add_changed(recorder, found, owner)
                else:
                    recorder.keep(found.path)
            for folder in marked:
                recorder.skip_cache(folder)
            return recorder.finish()

    def _walk(self, caches: ToolCaches, marked: list[str]) -> Iterator[_Found]:
        """Yield all that is no cache, and add the folders that have a cache's marker to `marked`.

        It follows no link, because the folder's owner may have fewer rights than Chronos.
        """
        for root, folders, names, descriptor in os.fwalk(self._folder, onerror=_raise):
            prefix = f"{root}/".removeprefix(f"{self._folder}/")
            folders[:] = [name for name in folders if not caches.is_cache(prefix + name)]
            for name in [*folders]:
                if any(os.path.lexists(f"{root}/{name}/{marker}") for marker in CACHE_MARKERS):
                    folders.remove(name)
                    marked.append(prefix + name)
            for name in (*folders, *names):
                if not caches.is_cache(prefix + name):
                    status = os.stat(name, dir_fd=descriptor, follow_symlinks=False)
                    yield _Found(prefix + name, name, descriptor, status)


def _add_changed(recorder: FolderRecorder, found: _Found, owner: int) -> None:
    """Record a link or a file. A socket or a pipe has no use once its process has ended."""
    if stat.S_ISLNK(found.status.st_mode):
        recorder.add_link(found.path, os.readlink(found.name, dir_fd=found.parent))
    elif stat.S_ISREG(found.status.st_mode):
        try:
            descriptor = os.open(found.name, _READ_FLAGS, dir_fd=found.parent)
        except OSError as error:
            recorder.refuse(found.path, f"it cannot be read ({error.strerror})")
            return
        with open(descriptor, "rb") as file:
            status = os.fstat(descriptor)
            if status.st_uid != owner and not status.st_mode & stat.S_IROTH:
                recorder.refuse(found.path, "it belongs to another user")
            else:
                mode = status.st_mode & 0o777
                recorder.add_file(found.path, file, status.st_size, mode, status.st_mtime_ns)


def _stamp(status: os.stat_result) -> Stamp:
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _check_size(size: int, entry: Entry) -> None:
    if size != entry.size:
        raise CorruptData("a stored file of the working folder is incomplete")


def _raise(error: OSError) -> None:
    raise error
