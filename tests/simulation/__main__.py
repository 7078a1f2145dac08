"""`python -m tests.simulation cluster --seeds 10000`: run deterministic simulations.

Each failure prints the command that reproduces it. The exit code is 1 if an invariant was violated.
"""

from __future__ import annotations

import argparse
import os
import sys
import time

from tests.simulation.runner import WORLDS, broken_in_parallel, repeat


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.simulation", description=__doc__)
    parser.add_argument("world", nargs="?", choices=sorted(WORLDS), default="cluster")
    parser.add_argument("--seeds", type=int, default=1000, help="how many")
    parser.add_argument("--first", type=int, default=0, help="the first of them")
    parser.add_argument("--seed", type=int, help="only this one")
    parser.add_argument("--processes", type=int, default=os.cpu_count() or 1)
    options = parser.parse_args(arguments)
    first, count = options.first, options.seeds
    if options.seed is not None:
        first, count = options.seed, 1
    began, failures = time.monotonic(), 0
    seeds = range(first, first + count)
    for seed, failure in broken_in_parallel(options.world, seeds, options.processes):
        failures += 1
        print(f"{failure}\nrepeat: {repeat(options.world, seed)}", flush=True)  # noqa: T201
    print(f"{count} seeds, {failures} findings, {time.monotonic() - began:.0f} s")  # noqa: T201
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
