"""Query engines and table formats that read cold storage: chDB and PyIceberg.

`python -m tests.kit.servers.engines` installs them from PyPI into a cache on this machine. They are
large, so they are not in the development environment.
"""

import json
import os
import subprocess

from tests.kit.servers.pypi import environment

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
    return environment("engines-chdb-4.6.0-pyiceberg-0.12.0", PACKAGES) / "python"


def run(program, folder):
    """Run a Python program there, and return the JSON on its last line of output."""
    output = subprocess.check_output(
        [python(), "-c", program], cwd=folder, env=os.environ | LOOPBACK_ONLY, text=True
    )
    return json.loads(output.splitlines()[-1])


if __name__ == "__main__":
    python()
