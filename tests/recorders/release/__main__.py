"""Records a release: `python -m tests.recorders.release CHECKOUT`.

CHECKOUT is a Git checkout of the release on which `make setup` has run. Its code runs in its own
environment, and the results go to `tests/data/released/COMMIT` of this checkout.
"""

import os
import subprocess
import sys
from pathlib import Path

from tests.kit.cluster import ROOT


def record(checkout):
    commit = subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=checkout)
    folder = ROOT / "tests" / "data" / "released" / commit.decode().strip()
    (folder / "data").mkdir(parents=True, exist_ok=True)
    # `tests` is a namespace package: test modules that the release lacks come from this checkout.
    paths = os.pathsep.join(map(str, (checkout, checkout / "app" / "sdk", ROOT)))
    environment = {k: v for k, v in os.environ.items() if not k.startswith("CHRONOS_")}
    for module, output in (("interface", folder), ("data", folder / "data")):
        command = [checkout / ".venv/bin/python", "-m", f"{__package__}.{module}", output]
        subprocess.run(command, cwd=checkout, env=environment | {"PYTHONPATH": paths}, check=True)


if __name__ == "__main__":
    record(Path(sys.argv[1]).resolve())
