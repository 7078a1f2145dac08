"""Records a release: `python -m tests.recorders.release CHECKOUT [NAME]`.

CHECKOUT is a checkout of the release on which `make setup` has run. Its code runs in its own
environment, and the results go to `tests/data/released/NAME` of this checkout. NAME defaults to the
release's version. Then add its README and tutorial to `tests/docs/released_walkthroughs.yaml`.
"""

import os
import subprocess
import sys
from pathlib import Path

from tests.kit.cluster import ROOT
from tests.recorders.release import manual


def version_of(checkout):
    script = "from engine.core.version import VERSION; print(VERSION)"
    command = [checkout / ".venv/bin/python", "-c", script]
    return subprocess.check_output(command, cwd=checkout, text=True).strip()


def record(checkout, name=None):
    folder = ROOT / "tests" / "data" / "released" / (name or version_of(checkout))
    (folder / "data").mkdir(parents=True, exist_ok=True)
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=checkout)
    (folder / "commit").write_bytes(commit)
    manual.record(checkout, folder / "manual")
    # `tests` is a namespace package: test modules that the release lacks come from this checkout.
    paths = os.pathsep.join(map(str, (checkout, checkout / "app" / "sdk", ROOT)))
    environment = {k: v for k, v in os.environ.items() if not k.startswith("CHRONOS_")}
    outputs = {"interface": folder, "data": folder / "data", "log_level": folder / "data"}
    for module, output in outputs.items():
        command = [checkout / ".venv/bin/python", "-m", f"{__package__}.{module}", output]
        subprocess.run(command, cwd=checkout, env=environment | {"PYTHONPATH": paths}, check=True)


if __name__ == "__main__":
    record(Path(sys.argv[1]).resolve(), *sys.argv[2:])
