"""Finds uv, which locks and installs the Python packages of jobs, and reads its errors."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final

OUTAGE_PHRASES: Final = ("Request failed after", "error sending request", "status server error")
"""uv has one exit status for all errors, so only its words show that a server did not respond."""


def find_uv() -> Path | None:
    """Return the uv that was installed with Chronos, or else the one in the search path."""
    try:
        from uv import find_uv_bin

        return Path(find_uv_bin())
    except ImportError, FileNotFoundError:
        found = shutil.which("uv")
        return Path(found) if found else None


def outage_in(output: str) -> str:
    r"""Return the request that failed and its root cause if a server did not respond, or else "".

    >>> outage_in("error: Failed to fetch x\n  cause: error sending request\n  cause: Refused\n")
    'Failed to fetch x: Refused'
    >>> outage_in("error: No solution found")
    ''
    """
    if not any(phrase in output for phrase in OUTAGE_PHRASES):
        return ""
    if "certificate" in output:  # waiting does not make a server trusted
        return ""
    lines = (output.partition("error: ")[2] or output).strip().splitlines()
    root_cause = lines[-1].partition(": ")[2]
    return f"{lines[0]}: {root_cause}" if root_cause else lines[0]
