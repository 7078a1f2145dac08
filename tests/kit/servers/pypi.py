"""Installs programs from PyPI into a cache on this machine."""

import fcntl
import subprocess
import sys

from tests.kit.programs import CACHE, require


def environment(name, packages, python=sys.executable):
    """Return the `bin` folder of a virtual environment, installing its packages if needed."""
    require(True, f"{' and '.join(packages)}, which are downloaded")
    folder = CACHE / name
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not (folder / "complete").exists():
            uv = [sys.executable, "-m", "uv", "--quiet", "--no-config"]
            subprocess.run([*uv, "venv", "--clear", "--python", python, folder], check=True)
            subprocess.run([*uv, "pip", "install", "--python", folder, *packages], check=True)
            (folder / "complete").touch()
    return folder / "bin"
