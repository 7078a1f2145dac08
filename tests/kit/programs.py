"""Finds the programs other than Python that tests need.

Every such lookup goes through this module, so a missing program is always reported as a skip, and
a test that needs one cannot end up in the quick suite by accident.
"""

from __future__ import annotations

import glob
import os
import shutil
from pathlib import Path

import pytest

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "chronos-tests"
"""Where downloaded programs are stored between test runs."""

external_allowed = True
"""False while a test without the marker `external` or `browser` runs."""


def require(is_available: bool, requirement: str) -> None:
    """Skip the running test unless this machine has what it needs."""
    if not external_allowed:
        pytest.fail(f"this test needs {requirement}; mark it with @pytest.mark.external")
    if not is_available:
        pytest.skip(f"needs {requirement}")


def require_root() -> None:
    require(os.geteuid() == 0, "root")


def require_program(name: str, package: str = "") -> str:
    """Return the path of a program, or skip the test.

    Args:
        name: the program's name, or a glob pattern for its absolute path.
        package: the Debian package that has it, if that is not `name`.
    """
    if name.startswith("/"):
        path = max(glob.glob(name), default=None)
    else:
        path = shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin")
    require(path is not None, f"{name} (apt-get install {package or name})")
    assert path is not None
    return path
