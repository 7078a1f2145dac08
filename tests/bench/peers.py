"""Benchmark of Chronos against other schedulers, using an external harness.

Results are ratios from one interleaved run. `CHRONOS_PEERS` names the harness directory, whose
`bench` program starts each scheduler and takes `CHRONOS_COMMAND` (`tests/bench/runner.py`) as one
more. Schedulers that are not installed there are skipped.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from tests.bench.table import Row
from tests.kit.cluster import ROOT

PEERS = ("ideal-raft", "gocron", "aps3-thread", "bullmq")
JOBS = 10_000
Results = dict[str, list[dict[str, Any]]]


def harness() -> Path | None:
    """Return the harness directory, or None if it is not configured."""
    named = os.environ.get("CHRONOS_PEERS")
    return Path(named) if named else None


def compare_with_peers(rounds: int) -> Iterator[Row]:
    """Run a burst on a three-node cluster and on each other scheduler in turn."""
    folder = harness()
    assert folder is not None, "set CHRONOS_PEERS to the folder of the harness"
    results = _run(folder, rounds)
    chronos = results.pop("chronos")
    name = f"{JOBS:,} at once, 3 nodes"
    yield Row(f"{name}: POSTs a second", f"{_median_of(chronos, 'posts_s'):,.0f}")
    yield Row(
        f"{name}: CPU of all nodes a POST",
        f"{_median_of(chronos, 'cpu_ms_per_post') * 1000:,.0f} us",
    )
    lost = sum(run["missed"] + run["double"] for run in chronos)
    yield Row(f"{name}: missed and double", f"{lost}")
    for peer, runs in results.items():
        for metric, key in (
            ("POSTs a second", "posts_s"),
            ("first POST", "first_s"),
            ("CPU a POST", "cpu_ms_per_post"),
        ):
            yield Row(
                f"{name}: {metric}, ratio to {peer}",
                f"{_median_of(chronos, key) / _median_of(runs, key):.2f}x",
            )


def _run(folder: Path, rounds: int) -> Results:
    runner = f"env -C {ROOT} PYTHONPATH= {sys.executable} -m tests.bench.runner"
    with tempfile.TemporaryDirectory() as scratch:
        out = Path(scratch) / "results.jsonl"
        command = [str(folder / "bench"), "burst", "--peers", ",".join(("chronos", *PEERS))]
        command += ["--n", str(JOBS), "--rounds", str(rounds), "--out", str(out)]
        environment = os.environ | {"CHRONOS_COMMAND": runner}
        subprocess.run(command, env=environment, check=True, stdout=subprocess.DEVNULL)
        results: Results = defaultdict(list)
        for line in out.read_text().splitlines():
            result = json.loads(line)
            if "error" not in result:
                results[result["peer"]].append(result)
    return results


def _median_of(runs: list[dict[str, Any]], key: str) -> float:
    return float(median(run[key] for run in runs))
