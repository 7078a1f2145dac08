"""Selects the files of a folder that belong to a job's code."""

from __future__ import annotations

import os
import re
import stat
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from pathspec import GitIgnoreSpec

from engine.core import limits
from engine.core.english import file_size
from engine.core.errors import InvalidDocument, Problem
from engine.core.limits.limit import Limit
from engine.files.names import IGNORE_FILES, name_problem, printable

LARGEST_SHOWN: Final = 5
SEARCHED_BYTES_MAX: Final = 1 << 20
_NEVER_PACKED: Final = frozenset(
    {".git", ".hg", ".chronos", "__pycache__", ".ipynb_checkpoints", ".DS_Store"}
)
_ENVIRONMENT_MARKERS: Final = ("pyvenv.cfg", "conda-meta")
_ENV_FILE: Final = re.compile(r"\.envrc|.*\.env|\.env\.(?!example$|sample$|template$).*")
_CREDENTIALS_FILE: Final = re.compile(
    r"(?:.*/)?(?:\.netrc|\.pgpass|\.my\.cnf|\.pypirc|\.npmrc|\.git-credentials|\.databrickscfg|\.Renviron"
    r"|credentials\.json|\.aws/credentials|\.docker/config\.json|\.kube/config|\.(?:streamlit|dlt)/secrets\.toml)"
)
_PRIVATE_KEY: Final = re.compile(
    rb"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----(?:\s|\\[rn])+(?:Proc-Type|[A-Za-z0-9+/]{40})"
    rb"|PuTTY-User-Key-File-\d:"
)
_DOCUMENT_SUFFIXES: Final = (".yaml", ".yml", ".json")
_JOB_FIELDS: Final = [
    re.compile(rb"""^[ \[{-]{0,6}["']?(?:%b)["']?\s*:""" % names, re.MULTILINE)
    for names in (b"code", b"name", b"command|dispatch|nodes|template")
]


class SourceFile(NamedTuple):
    """A file to pack. For a link, `path` is that of its target."""

    name: str
    path: Path
    size: int
    is_executable: bool


class Selection(NamedTuple):
    """The files to pack, in order, and the reason for each omission that may surprise.

    `ignored` has the files and folders that the ignore files exclude.
    """

    files: list[SourceFile]
    left_out: dict[str, str]
    ignored: list[str]


class _Rules(NamedTuple):
    """The patterns of a folder's ignore files, and the folder's path with a final slash."""

    prefix: str
    spec: GitIgnoreSpec


def select_files(folder: Path) -> Selection:
    """Return the files of a folder that are packed.

    Raises:
        InvalidDocument: the folder cannot be read, is empty, or exceeds a limit.
    """
    folder, selection = folder.resolve(), Selection([], {}, [])
    try:
        outer = _outer_rules(folder)
        for file in _walk(folder, folder, outer, selection):
            selection.files.append(file)
            if len(selection.files) >= limits.CODE_FILES.maximum:  # the lock is a file too
                raise _too_many(selection.files)
        if sum(file.size for file in selection.files) > limits.CODE_SIZE.maximum:
            raise _too_large(selection.files)
        files = [file for file in selection.files if _is_code(file, selection.left_out)]
    except OSError as error:
        reason = f"{error.filename or folder} cannot be read: {error.strerror}"
        hint = "name a folder, relative to the document; list unreadable files in .chronosignore"
        raise InvalidDocument([Problem("code", reason, hint)]) from None
    if not files:
        hint = "check its path, and the files .gitignore and .chronosignore"
        raise InvalidDocument([Problem("code", f"{folder} has no files to pack", hint)])
    return selection._replace(files=files)


def _outer_rules(folder: Path) -> list[_Rules]:
    """Return the rules above a folder in its repository, unless they exclude it as a whole."""
    chain = [folder, *folder.parents]
    depth = next((number for number, path in enumerate(chain) if (path / ".git").exists()), 0)
    rules = [rule for parent in reversed(chain[1 : depth + 1]) for rule in _rules_in(parent)]
    return [] if _is_ignored(f"{folder}/", rules) else rules


def _rules_in(folder: Path) -> list[_Rules]:
    files = (folder / name for name in IGNORE_FILES)
    texts = [decode_loosely(file.read_bytes()) for file in files if file.is_file()]
    lines = (line for text in texts for line in text.splitlines())
    spec = GitIgnoreSpec.from_lines(line for line in lines if _is_pattern(line))
    return [_Rules(os.path.join(folder, ""), spec)] if texts else []


def decode_loosely(data: bytes) -> str:
    """Return the text of a project's file. What cannot be decoded is at most in a comment."""
    is_utf_16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))  # as PowerShell writes it
    return data.decode("utf-16" if is_utf_16 else "utf-8-sig", errors="replace")


def _is_pattern(line: str) -> bool:
    """Return whether a line is valid. Git passes over one that is not."""
    try:
        GitIgnoreSpec.from_lines([line])
    except ValueError:
        return False
    return True


def _is_ignored(path: str, rules: list[_Rules]) -> bool:
    """Return whether the innermost rules that have an opinion exclude a path."""
    for prefix, spec in reversed(rules):
        if (is_ignored := spec.check_file(path.removeprefix(prefix)).include) is not None:
            return is_ignored
    return False


def _walk(
    root: Path, folder: Path, outer: list[_Rules], selection: Selection
) -> Iterator[SourceFile]:
    rules = outer + _rules_in(folder)
    with os.scandir(folder) as listing:
        entries = sorted(listing, key=lambda entry: entry.name)
    for entry in entries:
        path, is_folder = Path(entry.path), entry.is_dir()
        name = entry.path.removeprefix(os.path.join(root, ""))
        if entry.name in _NEVER_PACKED:
            continue
        # A virtual environment is recognized by its files, whatever its folder is called.
        if is_folder and any(os.path.exists(path / marker) for marker in _ENVIRONMENT_MARKERS):
            continue
        ending = "/" if is_folder else ""
        if _is_ignored(entry.path + ending, rules):
            selection.ignored.append(printable(name) + ending)
        elif problem := name_problem(name) or (entry.is_symlink() and _link_problem(path, root)):
            selection.left_out[printable(name)] = problem
        elif is_folder:
            yield from _walk(root, path, rules, selection)
        elif stat.S_ISREG((status := entry.stat()).st_mode):
            yield SourceFile(name, path, status.st_size, bool(status.st_mode & stat.S_IXUSR))
        else:
            selection.left_out[name] = "it is not a regular file"


def _link_problem(link: Path, root: Path) -> str:
    """Return why a link is not followed, or "". What it leads to is packed under its name."""
    if not link.exists():
        return "it is a link that leads nowhere"
    target = link.resolve()
    if not target.is_relative_to(root):
        return "it is a link that leads out of the folder"
    if any(parent.resolve().is_relative_to(target) for parent in link.parents):
        return "it is a link to a folder that contains it"
    parts = target.relative_to(root).parts
    if _ENV_FILE.fullmatch(target.name) or not _NEVER_PACKED.isdisjoint(parts):
        return "it is a link to a file that is never packed"
    return ""


def _is_code(file: SourceFile, left_out: dict[str, str]) -> bool:
    """Return whether a file is packed, judging by what it holds."""
    if _ENV_FILE.fullmatch(file.path.name) or _CREDENTIALS_FILE.fullmatch(file.name):
        left_out[file.name] = "it may hold secrets; pass them in env, as ${secret:NAME}"
        return False
    if file.size > SEARCHED_BYTES_MAX:
        return True
    content = file.path.read_bytes()
    if _PRIVATE_KEY.search(content):
        left_out[file.name] = "it holds a private key; store that as a secret"
        return False
    # If a job's own document were code, a new schedule would count as new code.
    is_document = file.name.endswith(_DOCUMENT_SUFFIXES)
    return not (is_document and all(field.search(content) for field in _JOB_FIELDS))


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
