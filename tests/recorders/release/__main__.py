"""Records a release: `python -m tests.recorders.release CHECKOUT [NAME]`.

CHECKOUT is a checkout of the release on which `make setup` has run. Its code runs in its own
environment, and the results go to `tests/data/released/NAME` of this checkout. NAME defaults to the
release's version.
"""

import os
import subprocess
import sys
from pathlib import Path

from tests.kit.releases import FOLDER


def version_of(checkout):
    script = "from engine.core.version import VERSION; print(VERSION)"
    command = [checkout / ".venv/bin/python", "-c", script]
    return subprocess.check_output(command, cwd=checkout, text=True).strip()


def record(checkout, name=None):
    folder = FOLDER / (name or version_of(checkout))
    (folder / "data").mkdir(parents=True, exist_ok=True)
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=checkout)
    (folder / "commit").write_bytes(commit)
    environment = {k: v for k, v in os.environ.items() if not k.startswith("CHRONOS_")}
    environment["PYTHONPATH"] = os.pathsep.join(map(str, (checkout, checkout / "app" / "sdk")))
    # The recorders are this checkout's, and everything that they import is the release's.
    for recorder in ("data.py", "log_level.py"):
        script = Path(__file__).with_name(recorder)
        command = [checkout / ".venv/bin/python", script, folder / "data"]
        subprocess.run(command, cwd=checkout, env=environment, check=True)


if __name__ == "__main__":
    record(Path(sys.argv[1]).resolve(), *sys.argv[2:])
