"""Recognizes the folders in which Chronos keeps its own data, wherever they are.

They hold keys and the passwords of all jobs, so they must never become a job's code or files.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

_MARKERS: Final = (
    ("raft/raft.journal",),
    ("raft/raft.snapshot",),
    ("raft/membership.json",),
    ("setup/ca.key", "setup/ca.crt"),
    ("setup/worker.json", "setup/ca.crt"),
    ("lock", "setup/worker.json"),
    ("lock", "secrets.key"),
    ("lock", "ended.jsonl"),
    ("lock", "commands.lock"),
)
"""Each entry lists files that only a node or a worker has together, in every release."""
_BACKUP_STATE: Final = "????????T??????Z/state-*"


def is_data_directory(folder: Path) -> bool:
    """Return whether a folder is the data directory of a node or worker, or a backup of one."""
    if any(all(os.path.exists(folder / name) for name in names) for names in _MARKERS):
        return True
    return any(folder.glob(_BACKUP_STATE))
