"""Copies a folder of a Git tree to the disk, so that it can be packed like a user's checkout."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Final

from app.client.code_files import select_files
from app.client.code_lock import SAVED_LOCKS, requirement_files
from app.features.gitops.code_folders import outer_ignore_files
from app.features.gitops.git import Git, TreeEntry
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.files.names import IGNORE_FILE, name_problem, printable

_LINK_BYTES_MAX: Final = 4_096
_ENTRIES_PER_PACKED_FILE: Final = 10
"""Bounds the empty files that are created before the ignore files are applied."""


class CodeCheckout:
    """Writes what packing reads of one folder. No link in the copy leads out of that folder.

    Files are first created without content, so that a folder that is too large is refused, and
    ignored files are skipped, before anything is read from Git.

    Args:
        root: an empty folder, which stands for the repository's root.
        path: the folder's path in the repository.

    Attributes:
        left_out: the reason for each entry that is not copied.
    """

    def __init__(self, git: Git, tree: str, root: Path, path: str):
        self._git, self._tree, self._root, self._path = git, tree, root.resolve(), path
        self.folder = self._root / path
        self.left_out: dict[str, str] = {}
        self._empty: dict[Path, TreeEntry] = {}
        self._written_bytes = 0

    def write(self, documents: Collection[Path]) -> None:
        """Write the copy, without the content of the files in `documents`.

        Raises:
            InvalidDocument: the folder cannot be packed.
            OSError: it cannot be written.
        """
        within = [f"{self._path}/"] if self._path else []
        entries = [*self._git.entries(self._tree, *within, *outer_ignore_files(self._path))]
        if len(entries) > _ENTRIES_PER_PACKED_FILE * limits.CODE_FILES.maximum:
            raise _refusal(f"the folder {limits.CODE_FILES.reason}", "name a smaller folder")
        (self._root / ".git").mkdir()  # marks how far up the ignore files apply
        self.folder.mkdir(parents=True, exist_ok=True)
        links = []
        for entry in entries:
            if problem := name_problem(entry.path) or (entry.is_submodule and "it is a submodule"):
                self._leave_out(entry, problem)
            elif not entry.is_link:
                self._create(entry)
            elif (self._root / entry.path).is_relative_to(self.folder):
                links.append(entry)
        self._create_links(links)
        self._fill([*self._root.rglob(IGNORE_FILE), *self.folder.glob(SAVED_LOCKS)])
        self._fill(file.path for file in select_files(self.folder, documents, is_commit=True).files)
        requirement_files(self.folder / "requirements.txt", self._provide_requirements)

    def _leave_out(self, entry: TreeEntry, reason: str) -> None:
        self.left_out[printable(entry.path.removeprefix(f"{self._path}/"))] = reason

    def _create(self, entry: TreeEntry) -> None:
        path = self._root / entry.path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(0o700 if entry.is_executable else 0o600, exist_ok=False)
        os.truncate(path, entry.size)
        self._empty[path] = entry

    def _create_links(self, links: list[TreeEntry]) -> None:
        """Create the links that stay in the folder. Only the file system can resolve a chain."""
        paths = {self._root / link.path: link for link in links if link.size < _LINK_BYTES_MAX}
        for path in paths:  # before any link exists, so that none is created through another
            path.parent.mkdir(parents=True, exist_ok=True)
        for name, text in self._git.contents({link.path: link.hash for link in paths.values()}):
            (self._root / name).symlink_to(os.fsdecode(text.partition(b"\0")[0]))
        targets = {path: Path(os.path.realpath(path)) for path in paths}
        for path, target in targets.items():
            if not target.is_relative_to(self.folder):
                path.unlink()
                self._leave_out(paths[path], "it is a link that leads out of the folder")
            elif not path.exists():  # packing would otherwise resolve a loop
                path.unlink()
                self._leave_out(paths[path], "it is a link that leads nowhere")

    def _fill(self, paths: Iterable[Path]) -> None:
        """Write the content of files that are still empty."""
        entries = [entry for path in paths if (entry := self._empty.pop(path.resolve(), None))]
        self._written_bytes += sum(entry.size for entry in entries)
        if self._written_bytes > 2 * limits.CODE_SIZE.maximum:  # with locks and ignore files
            raise _refusal(f"the folder {limits.CODE_SIZE.reason}", limits.CODE_SIZE.hint)
        for name, content in self._git.contents({entry.path: entry.hash for entry in entries}):
            (self._root / name).write_bytes(content)

    def _provide_requirements(self, path: Path) -> bool:
        """Copy a file that `requirements.txt` includes, and return whether it exists."""
        if not path.is_relative_to(self._root):
            reason = "requirements.txt includes a path that leads out of the repository"
            raise _refusal(reason, "commit that file, and write its relative path")
        name = str(path.relative_to(self._root))
        if not (path.is_relative_to(self.folder) or path.exists() or name_problem(name)):
            for entry in self._git.entries(self._tree, name):
                if entry.path == name and not (entry.is_link or entry.is_submodule):
                    self._create(entry)
        self._fill([path])
        return path.is_file()


def _refusal(reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem("code", reason, hint)])
