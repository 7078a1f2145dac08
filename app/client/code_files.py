"""Selects the files of a folder that belong to a job's code.

Git chooses them, and then `.chronosignore` leaves some out or brings some back. Whatever those two
say, no file of credentials and no data of Chronos is packed.
"""

from __future__ import annotations

import os
import re
import stat
from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import Final, NamedTuple

from app.client.git_listing import GitListing, git_is_needed, git_listing
from app.client.ignore_rules import IgnoreRules
from engine.core import limits
from engine.core.english import file_size
from engine.core.errors import InvalidDocument, Problem
from engine.core.limits.limit import Limit
from engine.files.data_directories import is_data_directory
from engine.files.names import name_problem, printable

LARGEST_SHOWN: Final = 5
SEARCHED_BYTES_MAX: Final = 1 << 20
_NEVER_PACKED: Final = frozenset(
    {".git", ".hg", ".chronos", "__pycache__", ".ipynb_checkpoints", ".DS_Store"}
)
_ENVIRONMENT_MARKERS: Final = ("pyvenv.cfg", "conda-meta")
_ENV_FILE: Final = re.compile(r"\.envrc|.*\.env|\.env\.(?!example$|sample$|template$).*")
_CREDENTIALS_FILE: Final = re.compile(
    r"(?:.*/)?(?:\.netrc|\.pgpass|\.my\.cnf|\.pypirc|\.npmrc|\.git-credentials|\.databrickscfg|\.Renviron"
    r"|(?:credentials|token)\.json|secrets\.toml|\.aws/credentials|\.docker/config\.json|\.kube/config)"
)
_PRIVATE_KEY: Final = re.compile(
    rb"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----(?:\s|\\[rn])+(?:Proc-Type|[A-Za-z0-9+/]{40})"
    rb"|PuTTY-User-Key-File-\d:"
)
_DBT_PROFILES: Final = "profiles.yml"
_DBT_PASSWORD: Final = re.compile(  # a value with {{ is a template, such as a call of env_var
    rb"(?m)^[ \t]+(?:pass|password|token|client_secret|\w*secret_access_key):[ \t]+"
    rb"""(?!.*\{\{)["']?[^\s"'#>|]"""
)
_LFS_POINTER: Final = b"version https://git-lfs.github.com/spec/"
_DATA_DIRECTORY: Final = "it holds the data of a Chronos node or worker"


class SourceFile(NamedTuple):
    """A file to pack. For a link, `path` is that of its target."""

    name: str
    path: Path
    size: int
    is_executable: bool


class Selection(NamedTuple):
    """The files to pack, in order, and the reason for each omission that may surprise.

    `ignored` has the files and folders that Git or `.chronosignore` excludes.
    """

    files: list[SourceFile]
    left_out: dict[str, str]
    ignored: list[str]


def select_files(
    folder: Path, documents: Collection[Path] = (), *, is_commit: bool = False
) -> Selection:
    """Return the files of a folder that are packed.

    Args:
        folder: the folder that a job names as its code.
        documents: the files that are being applied. If they were code, a new schedule would count
            as new code.
        is_commit: whether the folder is a copy of a commit's tree, so that all files are tracked.

    Raises:
        InvalidDocument: the folder cannot be read, is empty, or exceeds a limit.
    """
    folder, found = folder.resolve(), list[SourceFile]()
    if is_data_directory(folder):
        reason = f"{folder} cannot be packed, because {_DATA_DIRECTORY}"
        raise InvalidDocument([Problem("code", reason, "keep the code in a folder of its own")])
    try:
        with nullcontext() if is_commit else git_listing(folder) as listing:
            walk = _Walk(folder, listing, documents, is_git_missing=not (listing or is_commit))
            for file in walk.files_in(folder, IgnoreRules.above(folder)):
                found.append(file)
                if len(found) >= limits.CODE_FILES.maximum:  # the lock is a file too
                    raise _too_many(found)
        if sum(file.size for file in found) > limits.CODE_SIZE.maximum:
            raise _too_large(found)
        files = [file for file in found if _is_code(file, walk.left_out)]
    except OSError as error:
        reason = f"{error.filename or folder} cannot be read: {error.strerror}"
        hint = "name a folder, relative to the document; list unreadable files in .chronosignore"
        raise InvalidDocument([Problem("code", reason, hint)]) from None
    if not files:
        hint = "check its path, and the files .gitignore and .chronosignore"
        raise InvalidDocument([Problem("code", f"{folder} has no files to pack", hint)])
    return Selection(files, walk.left_out, walk.ignored)


class _Walk:
    """Goes through a folder in the order of names. Without a `listing`, Git ignores nothing."""

    def __init__(
        self,
        root: Path,
        listing: GitListing | None,
        documents: Collection[Path],
        *,
        is_git_missing: bool,
    ):
        self._root, self._listing, self._is_git_missing = root, listing, is_git_missing
        self._documents = {path.resolve() for path in documents}
        self.left_out: dict[str, str] = {}
        self.ignored: list[str] = []

    def files_in(self, folder: Path, outer_rules: IgnoreRules) -> Iterator[SourceFile]:
        rules = outer_rules.with_those_in(folder)
        if self._is_git_missing and (folder / ".gitignore").exists():
            raise git_is_needed(f"{folder} has a .gitignore")
        for path in sorted(folder.iterdir(), key=lambda path: path.name):
            name, is_folder = self._name_of(path), path.is_dir()
            if path.name in _NEVER_PACKED or (is_folder and _is_environment(path)):
                continue
            if self._is_ignored(path, rules):
                if not _is_empty_folder(path):
                    self.ignored.append(printable(name) + ("/" if is_folder else ""))
            elif problem := name_problem(name) or self._problem_of(path, rules):
                self.left_out[printable(name)] = problem
            elif is_folder:
                yield from self.files_in(path, rules)
            elif not stat.S_ISREG((status := path.stat()).st_mode):
                self.left_out[name] = "it is not a regular file"
            elif path.resolve() not in self._documents:
                yield SourceFile(name, path, status.st_size, bool(status.st_mode & stat.S_IXUSR))

    def _name_of(self, path: Path) -> str:
        return path.relative_to(self._root).as_posix()

    def _is_ignored(self, path: Path, rules: IgnoreRules) -> bool:
        is_folder = path.is_dir()
        is_excluded = rules.excludes(f"{path}/" if is_folder else str(path))
        if is_excluded is not None:
            return is_excluded
        # Git knows a file only by its real path, and not by that through a link to its folder.
        name = self._name_of(path.parent.resolve() / path.name)
        if self._listing is None or self._listing.has(name):
            return False
        if is_folder and not path.is_symlink() and rules.can_bring_back:
            return self._listing.ignores_folder(name)
        return True

    def _problem_of(self, path: Path, rules: IgnoreRules) -> str:
        """Return why a path that is not ignored is left out all the same, or ""."""
        if path.is_symlink():
            return self._link_problem(path, rules)
        if path.is_dir() and is_data_directory(path):
            return _DATA_DIRECTORY
        # Git lists no empty folder but that of a submodule.
        if self._listing and _is_empty_folder(path) and self._listing.has(self._name_of(path)):
            return "it is empty; if it is a submodule, run git submodule update --init"
        return ""

    def _link_problem(self, link: Path, rules: IgnoreRules) -> str:
        """Return why a link is not followed, or "". What it leads to is packed under its name."""
        if not link.exists():
            return "it is a link that leads nowhere"
        target = link.resolve()
        if not target.is_relative_to(self._root):
            return "it is a link that leads out of the folder"
        if any(parent.resolve().is_relative_to(target) for parent in link.parents):
            return "it is a link to a folder that contains it"
        relative = target.relative_to(self._root)
        if (
            _ENV_FILE.fullmatch(target.name)
            or not _NEVER_PACKED.isdisjoint(relative.parts)
            or any(is_data_directory(self._root / path) for path in (relative, *relative.parents))
        ):
            return "it is a link to a file that is never packed"
        is_brought_back = rules.excludes(str(link)) is False or rules.excludes(str(target)) is False
        if self._listing and not (self._listing.has(relative.as_posix()) or is_brought_back):
            return "it is a link to a file that Git ignores"
        return ""


def _is_environment(folder: Path) -> bool:
    """Return whether a folder is a virtual environment, whatever it is called."""
    return any(os.path.exists(folder / marker) for marker in _ENVIRONMENT_MARKERS)


def _is_empty_folder(path: Path) -> bool:
    return path.is_dir() and os.access(path, os.R_OK) and not any(path.iterdir())


def _is_code(file: SourceFile, left_out: dict[str, str]) -> bool:
    """Return whether a file is packed, judging by what it holds."""
    if _ENV_FILE.fullmatch(file.path.name) or _CREDENTIALS_FILE.fullmatch(file.name):
        left_out[file.name] = "it may hold secrets; pass them in env, as ${secret:NAME}"
        return False
    if file.size > SEARCHED_BYTES_MAX:
        return True
    content = file.path.read_bytes()
    if content.startswith(_LFS_POINTER):
        reason = f"{file.name} is only a pointer to a file in Git LFS"
        hint = "run git lfs pull, or list it in .chronosignore; for Git sync, commit it without LFS"
        raise InvalidDocument([Problem("code", reason, hint)])
    # Without the file, dbt would silently use the machine's own profiles.
    if file.path.name == _DBT_PROFILES and _DBT_PASSWORD.search(content):
        reason = f"{file.name} has a password, which every reader of the job could download"
        hint = "store it as a secret, and write \"{{ env_var('DBT_ENV_SECRET_PASSWORD') }}\" there"
        raise InvalidDocument([Problem("code", reason, hint)])
    if _PRIVATE_KEY.search(content):
        left_out[file.name] = "it holds a private key; store that as a secret"
        return False
    return True


def _too_large(files: list[SourceFile]) -> InvalidDocument:
    largest = sorted(files, key=lambda file: -file.size)[:LARGEST_SHOWN]
    listed = ", ".join(f"{file.name} ({file_size(file.size)})" for file in largest)
    return _refusal(limits.CODE_SIZE, f"its largest files are {listed}")


def _too_many(files: list[SourceFile]) -> InvalidDocument:
    counts = Counter("/".join(file.name.split("/")[:-1][:2]) or "." for file in files)
    listed = ", ".join(f"{name} ({count:,})" for name, count in counts.most_common(LARGEST_SHOWN))
    return _refusal(limits.CODE_FILES, f"most of the first ones are in {listed}")


def _refusal(limit: Limit, details: str) -> InvalidDocument:
    return InvalidDocument([Problem("code", f"the folder {limit.reason}; {details}", limit.hint)])
