"""Prints the current work counts. `--details` adds their sources, to compare two checkouts."""

import argparse
import sys
import tempfile
from pathlib import Path

from tests.budgets.counts import measure

if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m tests.budgets", description=__doc__)
    parser.add_argument("--details", action="store_true", help="list the sources of each count")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        counts = measure(Path(folder))
    for name, count in counts.items():
        sys.stdout.write(f"{name}: {count.total()}\n")
        if arguments.details:
            sys.stdout.writelines(f"  {source}: {count[source]}\n" for source in sorted(count))
