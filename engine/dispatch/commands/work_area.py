"""The folders in which a machine keeps the workspaces and environments of its commands."""

from __future__ import annotations

import hashlib
import os
import shutil
import socket
import stat
from contextlib import suppress
from pathlib import Path
from typing import Final

from engine.dispatch.commands.launch import Account

WORK_FOLDER: Final = "run-work"
"""Holds the work area in the data directory."""
SHARED_FOLDER: Final = Path("/var/cache/chronos")
"""Holds the work areas for other users than Chronos's own, who cannot enter its data directory."""
UNSTORED_MAX: Final = 5
"""How many folders with unstored files a machine keeps for a job that fails again and again."""
_UNSTORED: Final = "unstored"
_TRAVERSABLE: Final = 0o711


class WorkArea:
    """Creates folders that belong to a command's user, inside folders that belong to Chronos."""

    def __init__(self, data_dir: Path, shared_folder: Path = SHARED_FOLDER):
        data_dir = data_dir.absolute()
        self._own = data_dir / WORK_FOLDER
        self._shared = shared_folder / hashlib.sha256(bytes(data_dir)).hexdigest()[:16]
        self.roots = self._own, self._shared

    def root_for(self, account: Account) -> Path:
        return self._shared if account.is_other_user else self._own

    def section(self, name: str, account: Account) -> Path:
        """Return a folder in which an account can reach its own folders, but list nothing."""
        root = self.root_for(account)
        if not (root / name).is_dir():
            for folder in (root.parent, root, root / name):
                with suppress(FileExistsError):
                    folder.mkdir()
                    folder.chmod(_TRAVERSABLE)
        return root / name

    def keep_unstored(self, folder: Path, job_id: str, account: Account) -> Path:
        """Move a folder whose files could not be stored to where it stays, and return its path."""
        section = self.section(_UNSTORED, account)
        earlier = sorted(section.glob(f"{job_id}@*"), key=lambda path: path.lstat().st_ctime_ns)
        kept = folder.rename(section / f"{job_id}@{folder.name}")
        for outdated in earlier[: -(UNSTORED_MAX - 1)]:
            remove_tree(outdated)
        return kept

    def remove_if_empty(self) -> None:
        """Leave nothing behind outside the data directory, unless environments are stored."""
        with suppress(OSError):
            for folder in (*self._shared.iterdir(), self._shared):
                folder.rmdir()


def place_of(folder: Path) -> str:
    """Return the end of an error message that says where some unstored files are."""
    return f"; the files are in {folder} on {socket.gethostname()}"


def hand_over(path: Path, account: Account) -> None:
    """Give a file or folder to a command's user."""
    if account.is_other_user:
        os.chown(path, account.uid, account.gid, follow_symlinks=False)


def remove_tree(folder: Path) -> None:
    """Delete as much of a folder as possible, even if a command has made parts of it read-only."""
    shutil.rmtree(folder, ignore_errors=True)
    if folder.exists() and os.geteuid():  # root needs no permissions
        with suppress(OSError):
            folder.chmod(stat.S_IRWXU)
            for parent, folders, _ in os.walk(folder):
                for path in (Path(parent, name) for name in folders):
                    if not path.is_symlink():
                        path.chmod(stat.S_IRWXU)
        shutil.rmtree(folder, ignore_errors=True)
