"""Asks Git which files of a folder belong to a project."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import unicodedata
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from tempfile import TemporaryDirectory
from typing import Final

from engine.core.errors import InvalidDocument, Problem

EXPORTED_FILES: Final = ".chronos/exported-files"
"""Lists the files of exported code, which count as tracked wherever the folder is."""
TIMEOUT_S: Final = 120
_REPOSITORY_VARIABLES: Final = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR")
"""A hook has these for its own repository, which need not be the folder's."""


class GitListing:
    """The files of a folder that Git tracks or does not ignore, including those of submodules.

    Args:
        options: Git's options that name a repository, if the folder has none of its own.

    Raises:
        InvalidDocument: Git has failed.
    """

    def __init__(self, folder: Path, *options: str):
        self._folder, self._options = folder, options
        names = [*_listed_files(folder, *options), *_exported_files(folder)]
        parents = {parent for name in names for parent in PurePosixPath(name).parents}
        self._paths = {_comparable(str(path)) for path in (*names, *parents)}
        self.is_empty = not names

    def has(self, name: str) -> bool:
        """Return whether a relative path is a listed file, or a folder that has one."""
        return _comparable(name) in self._paths

    def ignores_folder(self, name: str) -> bool:
        """Return whether a folder is ignored as a whole, and not merely each of its files."""
        return _is_ignored(self._folder, name, *self._options)


def repository_root(folder: Path) -> Path | None:
    """Return the top of the working tree that a folder is in."""
    return next((path for path in (folder, *folder.parents) if (path / ".git").exists()), None)


@contextmanager
def git_listing(folder: Path) -> Iterator[GitListing | None]:
    """Provide what Git lists in a folder, or None if Git is not installed.

    Raises:
        InvalidDocument: Git has failed, or the folder is in a repository and Git is missing.
    """
    root = repository_root(folder)
    if shutil.which("git") is None:
        if root:
            raise git_is_needed(f"{folder} is in a Git repository")
        yield None
        return
    if root:
        listing = GitListing(folder)
        is_ignored_as_a_whole = (
            listing.is_empty and folder != root and _is_ignored(root, str(folder))
        )
        if not is_ignored_as_a_whole:
            yield listing
            return
    # The folder belongs to no repository, or the user has named one that is ignored, such as
    # `dist`. In an empty repository, its own and the user's global ignore files still apply.
    with TemporaryDirectory() as empty:
        _output(Path(empty), "init", "--quiet", "--bare", "--template=")
        yield GitListing(folder, f"--git-dir={empty}", f"--work-tree={folder}")


def git_is_needed(cause: str) -> InvalidDocument:
    reason = f"{cause}, and Git is needed to choose the files to pack"
    return InvalidDocument([Problem("code", reason, "install Git")])


def _listed_files(folder: Path, *options: str) -> Iterator[str]:
    arguments = ("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    for entry in filter(None, _output(folder, *options, *arguments).split(b"\0")):
        name = os.fsdecode(entry).removesuffix("/")
        yield name
        # Git lists a submodule or another repository as one entry.
        if os.path.exists(folder / name / ".git") and not (folder / name).is_symlink():
            yield from (f"{name}/{inner}" for inner in _listed_files(folder / name))


def _exported_files(folder: Path) -> list[str]:
    path = folder / EXPORTED_FILES
    return path.read_text(encoding="utf-8").split("\n")[:-1] if path.is_file() else []


def _comparable(name: str) -> str:
    """Return a form of a path that is the same in Git's index and on the disk."""
    return unicodedata.normalize("NFC", name).casefold() if sys.platform == "darwin" else name


def _is_ignored(folder: Path, path: str, *options: str) -> bool:
    """Return whether Git ignores a path. One that it cannot judge counts as ignored."""
    not_ignored = 1
    return _run(folder, *options, "check-ignore", "--quiet", "--", path).returncode != not_ignored


def _output(folder: Path, *arguments: str) -> bytes:
    done = _run(folder, *arguments)
    if done.returncode:
        message = " ".join(done.stderr.decode(errors="replace").split())
        reason = f"Git cannot list the files of {folder}: {message[:1_000]}"
        raise InvalidDocument([Problem("code", reason, "check that git status works there")])
    return done.stdout


def _run(folder: Path, *arguments: str) -> subprocess.CompletedProcess[bytes]:
    env = {name: value for name, value in os.environ.items() if name not in _REPOSITORY_VARIABLES}
    line = ["git", "--no-optional-locks", *arguments]
    try:
        return subprocess.run(  # the arguments are not passed to a shell
            line, cwd=folder, env=env, capture_output=True, timeout=TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired:
        reason = f"Git did not list the files of {folder} within {TIMEOUT_S} s"
        raise InvalidDocument([Problem("code", reason, "name a smaller folder")]) from None
