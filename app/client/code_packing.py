"""Packs a folder with its locked packages as a job's code, and uploads it."""

from __future__ import annotations

import hashlib
import subprocess
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO, Final, NamedTuple

from app.client.code_files import Selection, select_files
from app.client.code_lock import Resolver, lock_of, saved_locks, template_commands
from app.client.notebook_dates import overwriting_line
from engine.core.errors import InvalidDocument, Problem
from engine.files.code_archive import LOCK, NewMember, write_archive
from engine.model.jobs.code import Code, notebook_of

if TYPE_CHECKING:
    from app.client.api import ApiClient

PIECE_BYTES: Final = 2 << 20
GIT_TIMEOUT_S: Final = 10


class PackedCode(NamedTuple):
    """An archive in an open file, and what went into it."""

    code: Code
    archive: BinaryIO
    selection: Selection
    lock: bytes


def commands_in(document: Mapping[str, Any]) -> list[str]:
    """Return the command lines of a job or workflow document, in any of its forms."""

    def lines(value: Any) -> Iterator[str]:
        if isinstance(value, Mapping):
            for name, member in value.items():
                if name in ("run", "command") and isinstance(member, str):
                    yield member
                else:
                    yield from lines(member)

    return [*lines(document), *template_commands(document)]


def pack(
    folder: Path,
    commands: Collection[str],
    archive: BinaryIO,
    earlier_locks: Iterable[bytes] = (),
    on_locking: Callable[[], None] = lambda: None,
    *,
    documents: Collection[Path] = (),
    resolve: Resolver | None = None,
    commit: str = "",
    preferred_locks: Iterable[bytes] = (),
) -> PackedCode:
    """Write a folder's archive to an empty file.

    `earlier_locks`, `on_locking` and `resolve` are for `lock_of`. If `commit` is given, the folder
    is an unchanged copy of that commit, and Git is not run in it. `preferred_locks` come before
    the locks that the folder has, and `earlier_locks` after them. The files in `documents` are
    being applied, and are left out.

    Raises:
        InvalidDocument: the folder cannot be packed.
    """
    selection = select_files(folder, documents, is_commit=bool(commit))
    names = {file.name for file in selection.files}
    for command in commands:
        _check_notebook(folder, names, command)
    earlier = chain(preferred_locks, saved_locks(folder), earlier_locks)
    lock = lock_of(folder, names, commands, earlier, on_locking, resolve)
    files = (NewMember(f.name, f.path.read_bytes(), f.is_executable) for f in selection.files)
    try:
        write_archive(archive, chain([NewMember(LOCK, lock)] if lock else [], files))
    except OSError as error:
        raise InvalidDocument([Problem("code", f"cannot be packed: {error}")]) from None
    archive.seek(0)
    digest = hashlib.sha256()
    while piece := archive.read(PIECE_BYTES):
        digest.update(piece)
    is_dirty = False
    if not commit and (commit := _git(folder, "rev-parse", "--verify", "HEAD")):
        is_dirty = bool(_git(folder, "status", "--porcelain", "--", "."))
    code = Code(digest=digest.hexdigest(), commit=commit, is_dirty=is_dirty)
    return PackedCode(code, archive, selection, lock)


def _check_notebook(folder: Path, names: Collection[str], command: str) -> None:
    """Refuse a command that is meant to run a notebook, but would fail or use another date."""
    reason = hint = ""
    start, suffix, _ = command.strip().lstrip("\"'").removeprefix("./").partition(".ipynb")
    if not (notebook := notebook_of(command)):
        if suffix and start + suffix in names:
            reason = f"a shell cannot run the notebook {start}{suffix} with arguments or spaces"
            hint = "put a path with spaces in quotes, and pass any values in env"
    elif notebook.removeprefix("./") not in names:
        reason = f"the notebook {notebook} is not among the packed files"
        hint = "write its path within the folder"
    elif line := overwriting_line((folder / notebook).read_bytes()):
        reason = f"{notebook} would ignore the run's date, because of the line {line[:80]}"
        hint = "move that line to a cell of its own, and give the cell the tag parameters"
    if reason:
        raise InvalidDocument([Problem("code", reason, hint)])


def _git(folder: Path, *arguments: str) -> str:
    """Return the output of a Git command, or "" outside a repository or without Git."""
    with suppress(OSError, subprocess.SubprocessError):
        line = ["git", "--no-optional-locks", *arguments]
        done = subprocess.run(  # fixed arguments
            line, cwd=folder, capture_output=True, timeout=GIT_TIMEOUT_S, check=True
        )
        return done.stdout.decode(errors="replace").strip()
    return ""


def upload(client: ApiClient, namespace: str, digest: str, archive: BinaryIO) -> None:
    """Send an archive to a node. After a change of node, it starts again where that one says."""
    size, offset = archive.seek(0, 2), 0
    while offset < size:
        archive.seek(offset)
        response = client.send(
            "PUT",
            f"/api/v1/code/{namespace}/{digest}",
            {"size": size, "offset": offset},
            headers={"Content-Type": "application/octet-stream"},
            content=archive.read(PIECE_BYTES),
        )
        offset = response.json()["data"]["received_bytes"]
