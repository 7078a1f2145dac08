"""Turns what a command has left in its working folder into a layer, wherever the folder is."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import IO, Final, NamedTuple

from msgspec import structs

from engine.core import limits
from engine.core.english import abridged_list
from engine.dispatch.commands.folder_changes import changes_of
from engine.dispatch.commands.folder_start import NAMES_SHOWN, FolderStart
from engine.dispatch.commands.result_files import HAS_SECRET
from engine.dispatch.secrets.file_search import FileSearch
from engine.dispatch.secrets.redactor import redact
from engine.dispatch.secrets.secret_files import has_only_secrets
from engine.files.folder_contents import CACHE_MARKERS, ToolCaches, folders_above, is_replaceable
from engine.files.folder_layers import (
    SMALL_BYTES,
    Entry,
    Kind,
    Layer,
    Packer,
    encode_layer,
)
from engine.files.names import name_problem, printable
from engine.files.store import SaveContent, chunks_of
from engine.model.runs.working_folder import FolderChanges

REMEDY: Final = (
    "write it to $CHRONOS_FILES or outside the working folder, delete it before the end, or set "
    "fresh: true"
)
SECRET_REMEDY: Final = (
    "keep the secret out of it, or write it in each step that needs it and delete it before the "
    "end; if the value is not confidential, pass it as a plain variable"
)
CODE_SECRET_REMEDY: Final = (
    "it is a file of the code, so fill in a copy instead, and delete the copy before the end"
)


class FolderNotStored(Exception):
    """A working folder cannot be stored. The message says why, and what to do."""

    def __init__(self, reason: str, remedy: str = REMEDY):
        super().__init__(f"its working folder was not stored, because {reason}; {remedy}")


class RecordedFolder(NamedTuple):
    """The changes, if there are any, and a warning about the files that were left out."""

    changes: FolderChanges | None
    warnings: list[str]


class FolderRecorder:
    """Is given each path of a folder once, in any order. A path that it is not given was deleted.

    Its methods block, and raise `FolderNotStored` or `OSError`. With `is_shared`, other steps or
    jobs get the folder too.
    """

    def __init__(
        self, start: FolderStart, secrets: Sequence[str], save: SaveContent, *, is_shared: bool
    ):
        self._is_shared = is_shared
        self._start, self._secrets, self._save = start, tuple(secrets), save
        self.caches = ToolCaches(start.code)
        self._search = FileSearch(secrets)
        self._layer: Layer = {}
        self._packer = Packer(self._layer, save)
        self._present: set[str] = set()
        self._folders: set[str] = set()
        self._with_secrets: list[str] = []
        self._marked: set[str] = set()
        self._problems: dict[str, str] = {}
        self._sizes: dict[str, int] = {}
        """The size of each path that is stored apart from the code."""
        self._bytes = 0

    def keep(self, path: str) -> None:
        """Note a file or link that is known to be as it was."""
        self._present.add(path)
        if entry := self._start.stored.get(path):
            self._count(path, entry.size)

    def refuse(self, path: str, problem: str) -> None:
        """Note a file that cannot be stored, which is an error unless it is part of a cache."""
        self._problems[path] = problem

    def add_folder(self, path: str) -> None:
        self._folders.add(path)

    def add_link(self, path: str, target: str) -> None:
        earlier = self._start.stored.get(path)
        if earlier and (earlier.kind, earlier.target) == (Kind.LINK, target):
            self.keep(path)
        elif problem := name_problem(path):
            self.refuse(path, problem)
        elif self._has_secret(path) or self._has_secret(target):
            self.refuse(path, HAS_SECRET)
        else:
            self._add(path, Entry(kind=Kind.LINK, target=printable(target)))

    def add_file(self, path: str, file: IO[bytes], size: int, mode: int, modified_ns: int) -> None:
        """Note a file that may have changed. `file` must be seekable."""
        if mode == self.mode_of(path) and self._start.has_content(path, file, size):
            self.keep(path)
            earlier = self._start.stored.get(path)
            is_own = earlier is not None and not earlier.upstream
            if earlier and is_own and earlier.modified_ns != modified_ns:  # as after `touch`
                touched = structs.replace(earlier, modified_ns=modified_ns)
                self._layer[path] = structs.replace(touched, replaces=earlier.version)
            return
        entry = Entry(kind=Kind.FILE, mode=mode, modified_ns=modified_ns)
        if problem := name_problem(path):
            self.refuse(path, problem)
        elif self._has_secret(path):
            self.refuse(path, HAS_SECRET)
        elif not self._search.is_in_file(file):
            self._store_file(path, file, size, entry)
        elif self._can_leave_out(path, file):
            self._with_secrets.append(path)
        else:  # the rest of it may be state, such as a refresh token beside a password
            self.refuse(path, HAS_SECRET)

    def _can_leave_out(self, path: str, file: IO[bytes]) -> bool:
        """Return whether later work can do without a file that has a secret."""
        if path in self._start.stored or path in self._start.code:  # it would get that version
            return False
        # Another step or job that finds no `.env` would silently use its defaults.
        return not self._is_shared and has_only_secrets(file, self._secrets)

    def _store_file(self, path: str, file: IO[bytes], size: int, entry: Entry) -> None:
        self._count(path, size)
        file.seek(0)
        if size >= SMALL_BYTES:
            digest = self._save(chunks_of(file))
            self._add(path, structs.replace(entry, digest=digest, size=file.tell()))
        else:
            content = file.read(size)
            digest = hashlib.sha256(content).hexdigest()
            self._add(path, structs.replace(entry, digest=digest, size=len(content)))
            self._packer.add(path, content)

    def mode_of(self, path: str) -> int | None:
        """Return the permissions with which a file was provided, or None for a new one."""
        if member := self._start.code.get(path):
            return 0o755 if member.is_executable else 0o644
        entry = self._start.stored.get(path)
        return entry.mode if entry and entry.kind is Kind.FILE else None

    def _has_secret(self, text: str) -> bool:
        return redact(text, self._secrets) != text

    def _add(self, path: str, entry: Entry) -> None:
        entry = structs.replace(entry, code_digest=self._start.code_digest(path))
        self._layer[path] = entry.succeeding(self._start.entries.get(path))
        self._present.add(path)
        self._count(path, entry.size)

    def _count(self, path: str, size: int) -> None:
        self._bytes += size - self._sizes.get(path, 0)
        self._sizes[path] = size
        has_too_many = len(self._sizes) > limits.WORKING_FOLDER_FILES.maximum
        if has_too_many or self._bytes > limits.WORKING_FOLDER_SIZE.maximum:
            self.check_limits(self._sizes)

    def check_limits(self, sizes: Mapping[str, int]) -> None:
        """Refuse files of these sizes if they are too many or too large, and name the most."""
        for limit, amounts in (
            (limits.WORKING_FOLDER_SIZE, sizes),
            (limits.WORKING_FOLDER_FILES, dict.fromkeys(sizes, 1)),
        ):
            if sum(amounts.values()) > limit.maximum:
                by_top = Counter[str]()
                for path, amount in amounts.items():
                    by_top[path.partition("/")[0]] += amount
                largest = self._shown(by_top.most_common(1)[0][0])
                raise FolderNotStored(f"it {limit.reason}, mostly with {largest}")

    def _shown(self, path: str) -> str:
        return redact(printable(path), self._secrets)

    def finish(self) -> RecordedFolder:
        """Store the layer, unless nothing has changed."""
        self._packer.flush()
        self._drop_marked_caches()
        for path, problem in sorted(self._problems.items()):
            reason = f"{self._shown(path)} cannot be: {problem}"
            if problem != HAS_SECRET:
                raise FolderNotStored(reason)
            is_code = path in self._start.code  # deleting it would last too
            raise FolderNotStored(reason, CODE_SECRET_REMEDY if is_code else SECRET_REMEDY)
        self._add_empty_folders()
        for path in (self._start.code.keys() | self._start.stored.keys()) - self._present:
            if not self._is_in_cache(path):
                self._add_deletion(path)
        self._check_upstream_files()
        warnings = []
        if names := abridged_list([*map(self._shown, self._with_secrets)], NAMES_SHOWN):
            warnings.append(f"left out of the working folder, because of a secret in it: {names}")
        return RecordedFolder(self._changes() if self._layer else None, warnings)

    def _check_upstream_files(self) -> None:
        """Refuse a change that the next run would not find, because the file is another job's."""
        for path, entry in sorted(self._layer.items()):
            lent = self._start.stored.get(path)
            if lent is None or not lent.upstream or lent.kind is Kind.FOLDER:
                continue
            is_deleted = entry.kind is Kind.DELETED
            if is_deleted or not is_replaceable(path):
                verb = "deleted" if is_deleted else "changed"
                raise FolderNotStored(
                    f"it {verb} {self._shown(path)}, which belongs to the job {lent.upstream}",
                    "make both jobs steps of one workflow, give each its own files and logs, or "
                    "set fresh: true",
                )

    def skip_cache(self, folder: str) -> None:
        """Note a folder with one of `CACHE_MARKERS`, whose files need not be given."""
        self._marked.add(folder)

    def _is_in_cache(self, path: str) -> bool:
        is_marked = not self._marked.isdisjoint((path, *folders_above(path)))
        return is_marked or self.caches.is_in_cache(path)

    def _drop_marked_caches(self) -> None:
        """Forget the files that were given before their folder's marker."""
        for path in self._layer:
            folder, _, name = path.rpartition("/")
            if folder and name in CACHE_MARKERS:
                self.skip_cache(folder)
        if self._marked:
            for found in (self._layer, self._problems):
                for path in [*filter(self._is_in_cache, found)]:
                    del found[path]
            self._folders -= {*filter(self._is_in_cache, self._folders)}

    def _add_empty_folders(self) -> None:
        kept = self._present | self._folders
        in_use = {folder for path in kept for folder in folders_above(path)}
        for path in sorted(self._folders - in_use):
            earlier = self._start.stored.get(path)
            if earlier and earlier.kind is Kind.FOLDER:
                self.keep(path)
            elif not name_problem(path) and not self._has_secret(path):
                self._add(path, Entry(kind=Kind.FOLDER))

    def _add_deletion(self, path: str) -> None:
        entry = Entry(kind=Kind.DELETED, code_digest=self._start.code_digest(path))
        self._layer[path] = entry.succeeding(self._start.entries.get(path))

    def _changes(self) -> FolderChanges:
        return changes_of(self._layer, self._start, self._save([encode_layer(self._layer)]))
