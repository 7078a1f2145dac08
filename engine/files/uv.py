"""Finds uv, which locks and installs the Python packages of jobs."""

from __future__ import annotations

import shutil
from pathlib import Path


def find_uv() -> Path | None:
    """Return the uv that was installed with Chronos, or else the one in the search path."""
    try:
        from uv import find_uv_bin

        return Path(find_uv_bin())
    except (ImportError, FileNotFoundError):
        found = shutil.which("uv")
        return Path(found) if found else None
