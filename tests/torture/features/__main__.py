"""Run three nodes and a worker with all features in use, inject faults, and check the records.

The exit code is 1 if a run is lost, duplicated or stuck, or if a failure is not reported.
"""

from __future__ import annotations

import argparse
import signal
import sys
import tempfile
from pathlib import Path

from tests.torture.features.report import judge
from tests.torture.features.runner import run_torture
from tests.torture.torture import Options


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.torture.features", description=__doc__)
    parser.add_argument("--minutes", type=float, default=5.0)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", type=Path, help="a new folder for the records")
    parser.add_argument("--without", default="", help="faults to leave out, separated by commas")
    parser.add_argument("--judge", type=Path, help="only check the records in this folder again")
    parsed = parser.parse_args(arguments)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    folder = (parsed.judge or parsed.keep or Path(tempfile.mkdtemp(prefix="torture-"))).resolve()
    if not parsed.judge:
        without = frozenset(filter(None, parsed.without.split(",")))
        seconds = parsed.minutes * 60
        run_torture(
            Options(seconds=seconds, nodes=3, seed=parsed.seed, keep=folder, without=without)
        )
    return 1 if judge(folder) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
