"""Installs programs from conda-forge into a cache on this machine."""

from __future__ import annotations

import shutil
import subprocess

from tests.kit.programs import CACHE, require


def program(name: str, *packages: str, alone: bool = True) -> str:
    """Return a program's path, installing it if needed. `alone` skips dependencies."""
    folder = CACHE / "-".join(packages).replace("=", "-")
    file = folder / "bin" / name
    conda = shutil.which("micromamba")
    require(file.exists() or conda is not None, f"micromamba to install {' and '.join(packages)}")
    if not file.exists():
        assert conda is not None
        arguments = ["create", "-y", "-q", "-p", str(folder), "-c", "conda-forge"]
        arguments += ["--no-deps"] if alone else []
        subprocess.run([conda, *arguments, *packages], check=True)
    return str(file)
