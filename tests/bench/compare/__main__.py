"""Compare this checkout with the previous release and with a baseline, and print Markdown tables.

The candidates take turns in each round. A cell is the median of the rounds, followed by their
range. The exit status is 1 if a run was missed or delivered twice. Needs Linux and Go.
"""

from __future__ import annotations

import argparse
import os
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.bench.compare import build
from tests.bench.compare.candidates import Candidate
from tests.bench.compare.report import rounded, table
from tests.bench.compare.workloads import (
    Round,
    StoredTooLateError,
    burst,
    commands,
    recurring,
    restart,
    start,
    worker_commands,
)
from tests.kit.cluster import ROOT

STANDARD_CANDIDATES = ("chronos", "release", "baseline")


@dataclass(frozen=True)
class Workload:
    """One table of the comparison."""

    title: str
    measure: Callable[..., Round]
    has_baseline: bool = True
    is_default: bool = True
    seconds: int | None = None
    """The default duration, for a workload that has one."""


def _large_history(candidate: Candidate) -> Round:
    # Imported late, because its libraries would lower the nodes' PSS in the other workloads.
    from tests.bench.compare.large_history import large_history

    return large_history(candidate)


WORKLOADS = {
    "https": Workload(
        "5,000 HTTPS jobs due at once, HTTP/2, one node",
        partial(burst, jobs=5_000, nodes=1, protocol="https"),
    ),
    "https-http1": Workload(
        "5,000 HTTPS jobs due at once, HTTP/1.1, one node",
        partial(burst, jobs=5_000, nodes=1, protocol="https-http1"),
    ),
    "https-hosts": Workload(
        "5,000 HTTPS jobs due at once, HTTP/2, 100 hosts, one node",
        partial(burst, jobs=5_000, nodes=1, protocol="https", hosts=100),
    ),
    "commands": Workload("200 shell commands due at once, one node", partial(commands, jobs=200)),
    "worker": Workload(
        "200 shell commands with output due at once, one node and one worker",
        partial(worker_commands, jobs=200),
    ),
    "small": Workload(
        "60 jobs, one run a second, one node",
        partial(recurring, jobs=60, nodes=1, period_s=60, warm_up_s=13),
        has_baseline=False,
        seconds=20,
    ),
    "burst": Workload(
        "10,000 plain HTTP jobs due at once, three nodes", partial(burst, jobs=10_000, nodes=3)
    ),
    "steady": Workload(
        "300 plain HTTP jobs every second, three nodes",
        partial(recurring, jobs=300, nodes=3, period_s=1),
        seconds=8,
    ),
    "start": Workload("One empty node", start, has_baseline=False),
    "burst-100000": Workload(
        "100,000 plain HTTP jobs due at once, three nodes",
        partial(burst, jobs=100_000, nodes=3),
        is_default=False,
    ),
    "restart": Workload(
        "One node with 1,000,000 jobs",
        partial(restart, jobs=1_000_000),
        has_baseline=False,
        is_default=False,
    ),
    "history": Workload(
        "Pages and searches, one node with 10,000 jobs and ten million runs",
        _large_history,
        has_baseline=False,
        is_default=False,
    ),
}


def _parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.compare", description=__doc__)
    option = parser.add_argument
    option("workloads", nargs="*", metavar="WORKLOAD", help=f"any of {', '.join(WORKLOADS)}")
    option("--rounds", type=int, default=5, help="default: %(default)s")
    option("--only", default=",".join(STANDARD_CANDIDATES), help="default: %(default)s")
    option("--source", type=Path, action="append", default=[], help="add another source tree")
    option("--features", action="store_true", help="in burst, add Chronos with features in use")
    option("--seconds", type=int, help="how long small and steady are measured")
    options = parser.parse_args(arguments)
    options.only = [name for name in options.only.split(",") if name]
    if unknown := set(options.workloads) - set(WORKLOADS):
        parser.error(f"unknown workload: {', '.join(unknown)}; known: {', '.join(WORKLOADS)}")
    if unknown := set(options.only) - set(STANDARD_CANDIDATES):
        parser.error(f"--only takes {', '.join(STANDARD_CANDIDATES)}, not {', '.join(unknown)}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    for source in options.source:
        if not (source / "engine").is_dir():
            parser.error(f"{source} is not a source tree of Chronos")
    return options


def _prepare_candidates(options: argparse.Namespace) -> list[Candidate]:
    build.go_program()
    candidates = [Candidate(str(source), source.resolve()) for source in options.source]
    if "chronos" in options.only:
        candidates.insert(0, Candidate("chronos", ROOT))
    if options.features:
        candidates.append(Candidate("features", ROOT, has_features=True))
    if "release" in options.only:
        candidates.append(Candidate("release", build.release_source()))
    if "baseline" in options.only:
        candidates.append(Candidate("baseline"))
    for source in {candidate.source for candidate in candidates if candidate.source}:
        build.compile_source(source)
    return candidates


def _takes_part(candidate: Candidate, workload: str) -> bool:
    if candidate.has_features:
        return workload == "burst"
    return candidate.source is not None or WORKLOADS[workload].has_baseline


def _measure(workload: Workload, candidate: Candidate, seconds: int | None) -> Round:
    duration = {"seconds": seconds or workload.seconds} if workload.seconds else {}
    while True:
        try:
            return workload.measure(candidate, **duration)
        except StoredTooLateError:
            sys.stderr.write(f"{candidate.name} stored the jobs too late; repeating the round\n")


def _run_rounds(
    workload: str, candidates: list[Candidate], options: argparse.Namespace
) -> dict[str, list[Round]]:
    rounds: dict[str, list[Round]] = {candidate.name: [] for candidate in candidates}
    for number in range(1, options.rounds + 1):
        # Alternate the order, so that no candidate always follows the same one.
        for candidate in candidates if number % 2 else reversed(candidates):
            begun = time.monotonic()
            result = _measure(WORKLOADS[workload], candidate, options.seconds)
            rounds[candidate.name].append(result)
            figures = "; ".join(f"{label} {rounded(n)}" for label, n in result.figures.items())
            step = f"{workload} {number}/{options.rounds} {candidate.name}"
            sys.stderr.write(f"{step} ({time.monotonic() - begun:.0f} s): {figures}\n")
    return rounds


def _delivery_errors(rounds: dict[str, list[Round]]) -> list[str]:
    return [
        f"**{name}, round {number}: {result.missed} missed, {result.duplicates} duplicates**"
        for name, results in rounds.items()
        for number, result in enumerate(results, 1)
        if result.missed or result.duplicates
    ]


def main(arguments: list[str]) -> int:
    """Print each workload's table as soon as it is measured."""
    options = _parse(arguments)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    candidates = _prepare_candidates(options)
    has_errors = False
    for name in options.workloads or [name for name in WORKLOADS if WORKLOADS[name].is_default]:
        rounds = _run_rounds(name, [c for c in candidates if _takes_part(c, name)], options)
        errors = _delivery_errors(rounds)
        has_errors |= bool(errors)
        paragraphs = [f"{WORKLOADS[name].title} (`{name}`):", table(rounds), *errors]
        sys.stdout.write("\n\n".join(paragraphs) + "\n\n")
        sys.stdout.flush()
    return int(has_errors)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
