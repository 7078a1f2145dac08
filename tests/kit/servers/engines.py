"""Query engines and table formats that read cold storage: chDB and PyIceberg.

`python -m tests.kit.servers.engines` installs them from PyPI into a cache on this machine. They are
large, so they are not in the development environment.
"""

import fcntl
import json
import os
import subprocess
import sys

from tests.kit.programs import CACHE, require

PACKAGES = ("chdb==4.6.0", "pyiceberg[sql-sqlite,pyarrow]==0.12.0")
LOOPBACK_ONLY = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "http_proxy": "http://127.0.0.1:9",
    "https_proxy": "http://127.0.0.1:9",
    "no_proxy": "127.0.0.1",
}
"""Sends a request for any other host to a closed port."""


def python():
    """Return the interpreter of their environment."""
    require(True, "chDB and PyIceberg, which are downloaded")
    folder = CACHE / "engines-chdb-4.6.0-pyiceberg-0.12.0"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "engines.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not (folder / "complete").exists():
            uv = [sys.executable, "-m", "uv", "--quiet", "--no-config"]
            subprocess.run([*uv, "venv", "--clear", "--python", sys.executable, folder], check=True)
            subprocess.run([*uv, "pip", "install", "--python", folder, *PACKAGES], check=True)
            (folder / "complete").touch()
    return folder / "bin" / "python"


def run(program, folder):
    """Run a Python program there, and return the JSON on its last line of output."""
    output = subprocess.check_output(
        [python(), "-c", program], cwd=folder, env=os.environ | LOOPBACK_ONLY, text=True
    )
    return json.loads(output.splitlines()[-1])


if __name__ == "__main__":
    python()
