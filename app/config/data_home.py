"""The default data directories, which are in the user's data directory.

Earlier releases kept them in `data/var` below the current directory or the checkout. Such a
directory is moved once.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from app.config.environment import user_config_dir
from app.config.generated import read_generated, write_generated
from engine.core.errors import InvalidDocument, Problem
from engine.core.program import ROOT

NODE: Final = "chronos-1"
WORKER: Final = "worker"
FORMER_FOLDER: Final = Path("data/var")
MOVED_FROM: Final = "moved-from"
"""The file in which a directory that was moved has its former path."""
MOVED_NOTE: Final = "Chronos has moved this data directory to "
"""The start of the file that replaces a moved directory, so that no empty node starts there."""
CONTAINER_MARKS: tuple[str, ...] = ("/.dockerenv", "/run/.containerenv")
_DATA: Final = ("raft", "setup", "ended.jsonl")
"""A node or worker that was started or set up has one of these."""
_LOCKS: Final = ("lock", "commands.lock")


class _Stays(Exception):
    """A directory must not be moved now. The message gives the reason."""


def default_data_dir(name: str = NODE) -> Path:
    """Return the default data directory of the node, a worker, or a node of a local cluster."""
    from platformdirs import user_data_path

    try:
        return user_data_path("chronos") / name
    except RuntimeError:  # a service's user may have no home, and must then name a directory
        return Path("/nonexistent/chronos", name)


def claim_data_dir(name: str = NODE) -> Path:
    """Return the directory to use if the user names none, after moving a former default there.

    Raises:
        InvalidDocument: there are two directories with data, or the move has failed.
    """
    target = default_data_dir(name)
    candidates = [folder / FORMER_FOLDER / name for folder in (Path(), ROOT)] + [target]
    with_data = {os.path.realpath(path): path.absolute() for path in candidates if _has_data(path)}
    if len(with_data) > 1:
        reason = f"is not set, and there is data in {' and in '.join(map(str, with_data.values()))}"
        hint = "choose one with --data-dir, or delete or rename the other"
        raise InvalidDocument([Problem("cluster.data_dir", reason, hint)])
    former = next(iter(with_data.values()), target)
    if former == target:
        return target
    try:
        _move(former, target)
    except _Stays as reason:
        sys.stderr.write(f"chronos: the data stays in {former}, because {reason}\n")
        return former
    except OSError as error:
        reason_text = f"cannot be moved from {former} to {target}: {error.strerror or error}"
        hint = f"to leave it where it is, use --data-dir {former}"
        raise InvalidDocument([Problem("cluster.data_dir", reason_text, hint)]) from error
    sys.stderr.write(f"chronos: moved the data from {former} to {target}\n")
    return target


def former_path(data_dir: Path) -> Path | None:
    """Return where a data directory was before it was moved, or None if it never was."""
    try:
        return Path(os.fsdecode((data_dir / MOVED_FROM).read_bytes()))
    except OSError:
        return None


def _has_data(folder: Path) -> bool:
    return any(os.path.exists(folder / name) for name in _DATA)


def _move(former: Path, target: Path) -> None:
    _check_movable(former)
    with _locked(former):
        target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if target.is_dir():  # a start that failed has left it without data
            for name in (*_LOCKS, "node.log", ".gitignore"):
                (target / name).unlink(missing_ok=True)
            target.rmdir()
        (former / MOVED_FROM).write_bytes(bytes(former.resolve()))
        # Python environments contain their own path. They are built again when a run needs them.
        for name in ("environments", "tools"):
            shutil.rmtree(former / "run-work" / name, ignore_errors=True)
        try:
            former.rename(target)
        except OSError as error:
            if error.errno != errno.EXDEV:
                raise
            _move_between_file_systems(former, target)
        former.write_bytes(os.fsencode(f"{MOVED_NOTE}{target}\n"))
    for record in user_config_dir().glob("nodes/*.json"):  # those of `chronos init` and `join`
        if read_generated(record).get("data_dir") == str(former):
            write_generated(record, {"data_dir": str(target)})


def _check_movable(former: Path) -> None:
    if any(path.is_symlink() or path.is_mount() for path in (former, *former.parents[:2])):
        raise _Stays("it was placed there with a link or a mount")
    if former.stat().st_uid != os.geteuid():
        raise _Stays("it belongs to another user")
    if any(map(os.path.exists, CONTAINER_MARKS)) and former.stat().st_dev != os.stat("/").st_dev:
        raise _Stays("it is on a volume, which outlasts this container")
    if any(former.glob("left-commands/*")):
        raise _Stays("a worker has left commands in it")


@contextlib.contextmanager
def _locked(folder: Path) -> Iterator[None]:
    """Keep nodes and workers from starting on a directory, unless one or its commands runs."""
    with contextlib.ExitStack() as locks:
        for name in _LOCKS:
            lock = locks.enter_context((folder / name).open("a"))
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise _Stays("it is in use") from None
        yield


def _move_between_file_systems(former: Path, target: Path) -> None:
    """Copy a directory, and then delete it. After a crash, one of the two paths has all data."""
    copy, deleted = target.with_suffix(".moving"), former.with_suffix(".moved")
    shutil.rmtree(copy, ignore_errors=True)
    try:
        shutil.copytree(former, copy, symlinks=True, ignore=_sockets_and_pipes)
    except OSError:
        shutil.rmtree(copy, ignore_errors=True)
        raise
    os.sync()
    copy.rename(target)
    os.sync()
    former.rename(deleted)
    shutil.rmtree(deleted, ignore_errors=True)


def _sockets_and_pipes(folder: str, names: list[str]) -> list[str]:
    paths = (Path(folder, name) for name in names)
    return [path.name for path in paths if path.is_socket() or path.is_fifo()]
