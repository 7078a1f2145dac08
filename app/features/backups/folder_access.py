"""Explains why this process cannot keep a backup in a local directory."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

SAME_UID: Final = "give the service's user the same UID on all nodes, and make it the owner"


def access_problem(folder: str) -> str:
    """Return what prevents the use of a directory, which need not exist yet, or "".

    This changes nothing, so it also suits a dry run.
    """
    path = Path(folder)
    existing = next(filter(os.path.exists, (path, *path.parents)))
    if not existing.is_dir():
        return f"{existing} is not a directory; choose another place"
    if os.statvfs(existing).f_flag & os.ST_RDONLY:
        return (
            f"{existing} is read-only for the node; under systemd, the directory must be in the "
            "unit's ReadWritePaths, and exist when the service starts"
        )
    if existing != path:
        return _denial(existing, os.W_OK | os.X_OK)
    everything = os.R_OK | os.W_OK | os.X_OK
    if denial := _denial(path, everything):
        return denial
    denials = (_denial(each, everything if each.is_dir() else os.R_OK) for each in path.iterdir())
    return next(filter(None, denials), "")


def _denial(path: Path, mode: int) -> str:
    if os.access(path, mode, effective_ids=True) or not path.exists():
        return ""
    return (
        f"permission denied: {path} belongs to UID {path.stat().st_uid}, but the node runs as "
        f"UID {os.geteuid()}; {SAME_UID}"
    )
