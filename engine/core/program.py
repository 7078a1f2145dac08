"""Runs a Chronos module as a subprocess, regardless of working directory or PYTHONPATH.

`python -m` would search the working directory first, and could import a user's `app.py` instead of
the Chronos package.
"""

from __future__ import annotations

import runpy
import sys
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]
"""The directory that contains engine, analytics, app, pages and data."""


def program(module: str, *arguments: str) -> list[str]:
    """Return the command line that runs a module with the Chronos packages first on the path."""
    return [sys.executable, "-P", str(Path(__file__).resolve()), module, *arguments]


if __name__ == "__main__":
    sys.path.insert(0, str(ROOT))
    runpy.run_module(sys.argv.pop(1), run_name="__main__", alter_sys=True)
