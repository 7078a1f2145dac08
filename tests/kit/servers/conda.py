"""Programs from conda-forge, in a cache of this machine."""

from __future__ import annotations

import shutil
import subprocess

from tests.kit.programs import CACHE, require


def program(name: str, *packages: str, alone: bool = True) -> str:
    """The path of a program, once its packages are here; `alone` without what they need."""
    folder = CACHE / "-".join(packages).replace("=", "-")
    file = folder / "bin" / name
    conda = shutil.which("micromamba")
    require(file.exists() or conda is not None, f"micromamba to install {' and '.join(packages)}")
    if not file.exists():
        how = ["create", "-y", "-q", "-p", str(folder), "-c", "conda-forge"]
        how += ["--no-deps"] if alone else []
        subprocess.run([conda, *how, *packages], check=True)
    return str(file)
