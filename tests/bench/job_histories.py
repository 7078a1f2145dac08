"""Public histories of real daily and weekly jobs, in a half for tuning and a held-out half.

Under `CHRONOS_TEST_DATA`, it reads:

* `vm-noise-data/`: the folder of that name in the Azure Public Dataset. Its benchmark suites ran
  several times a day, and each day's or week's first run is used.
* `histories/pg_textsearch.js`: `benchmarks/data.js` of the branch `gh-pages` of
  github.com/timescale/pg_textsearch at 696270c3, with nightly index builds and bulk inserts.
* `histories/stencil.json`: `data/jobs.json` of github.com/alicewriteswrongs/stencil-speed, a
  nightly build. It is the only history that records failures.
* `histories/julia.json`: `data/timing_summary.json` of github.com/IanButterworth/julia-ci-timing at
  9d27134. Its builds and tests run for each commit, and each day's first run is used.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from zlib import crc32

import numpy as np

from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US
from tests.bench.forecast_coverage import _suites_by_machine
from tests.bench.nab import DATA

FOLDER = DATA / "histories"
RUNS_MIN = 40
DURATION_MS_MIN = 1000


def job_histories(*, held_out: bool) -> dict[str, Runs]:
    """Return one half of the jobs by name. Jobs that share their runs are in the same half."""
    return {
        f"{name}, every {days} d": runs
        for name, recorded, periods in _recorded()
        for days in periods
        if crc32(name.encode()) % 2 == held_out
        and len(runs := _first_of_each_period(recorded, days)) >= RUNS_MIN
        and np.median(runs.duration_ms) >= DURATION_MS_MIN
    }


def _recorded() -> Iterator[tuple[str, Runs, tuple[int, ...]]]:
    """Yield each job's name, its runs, and the periods in days at which to sample them."""
    machines = _suites_by_machine(held_out=False) + _suites_by_machine(held_out=True)
    for number, runs in enumerate(runs for machine in machines for runs in machine):
        yield f"azure/{number}", runs, (1, 7)
    benchmarks = json.loads((FOLDER / "pg_textsearch.js").read_text("utf-8").partition("=")[2])
    timings = defaultdict(list)
    for entry in (entry for entries in benchmarks["entries"].values() for entry in entries):
        for bench in entry["benches"]:
            if bench["name"].endswith("Time"):
                timings[bench["name"]].append((1000 * entry["date"], bench["value"], False))
    yield from ((f"pg_textsearch/{name}", _runs(rows), (1,)) for name, rows in timings.items())
    for name, job in json.loads((FOLDER / "julia.json").read_bytes())["jobs"].items():
        if ": build " in name or ": test " in name:
            rows = [(_instant(run["date"]), 1000 * run["duration"], False) for run in job["recent"]]
            yield f"julia/{name}", _runs(rows), (1,)
    rows = []
    for run in json.loads((FOLDER / "stencil.json").read_bytes()).values():
        start, end = _instant(run["started_at"]), _instant(run["completed_at"])
        rows.append((start, (end - start) / 1000, run["conclusion"] != "success"))
    yield "stencil/nightly", _runs(rows), (1,)


def _instant(text: str) -> int:
    return int(np.datetime64(text.rstrip("Z"), "us").astype(np.int64))


def _runs(rows: list[tuple[int, float, bool]]) -> Runs:
    at_us, durations, failed = map(np.array, zip(*sorted(rows), strict=True))
    return replace(Runs.of_values(at_us, durations.astype(float)), failed=failed)


def _first_of_each_period(runs: Runs, days: int) -> Runs:
    periods, first = np.unique(runs.at_us // (days * DAY_US), return_index=True)
    return replace(runs.only(first), at_us=periods * days * DAY_US + 2 * HOUR_US)
