"""Workers by plan beside workers by what runs and waits, on recorded loads.

The benchmark jobs of the VM-noise trace (Azure Public Dataset, CC BY 4.0) run when they ran, for as
long as they took. Of each CloudWatch series of the Numenta Anomaly Benchmark (MIT), twenty jobs
work off every hour what came in during it: the busiest hours take them fifty minutes.
"""

from __future__ import annotations

import csv
import gzip
from collections.abc import Iterator
from datetime import UTC, datetime
from time import process_time

import numpy as np

from analytics.advice.capacity.backtest import backtest, combine_simulations
from analytics.advice.capacity.durations import PastRuns
from analytics.advice.capacity.planning import Bounds, Strategy
from analytics.advice.capacity.pool import SimulationResult
from tests.bench import nab
from tests.bench.table import Row

HOUR_S = 3600
JOBS = 20
BUSIEST_S = 50 * 60
WAIT_S = 60.0
DAYS = 14
COMPARED = (Strategy.REACTIVE, Strategy.PREDICTIVE)


def capacity() -> Iterator[Row]:
    """Worker-hours and late runs of both, by trace."""
    for name, past in traces():
        before = process_time()
        found = compared(past)
        took = process_time() - before
        by = " / ".join(
            f"{one.worker_hours:,.0f} h, {one.late:.1%} late, {one.wait_mean_s:.0f} s"
            for one in found.values()
        )
        yield Row(f"capacity, {name}: worker-hours, late runs, mean wait; {' / '.join(found)}", by)
        yield Row(f"capacity, {name}: CPU time of the back-test", f"{took:.1f} s")


def compared(past: PastRuns) -> dict[Strategy, SimulationResult]:
    """What came of each strategy, all days together."""
    days = [*backtest(past, DAYS, dict.fromkeys(COMPARED, Bounds()), WAIT_S)]
    return {one: combine_simulations([(day.runs, day.by[one]) for day in days]) for one in COMPARED}


def traces() -> Iterator[tuple[str, PastRuns]]:
    """Recorded loads as jobs."""
    yield "Azure VM noise", azure_jobs()
    for series in nab.load():
        kind, _, name = series.name.partition("/")
        if kind == "realAWSCloudwatch":
            yield name.removesuffix(".csv"), hourly_jobs(series)


def azure_jobs() -> PastRuns:
    """The benchmark jobs of 2024."""
    with gzip.open(nab.DATA / "traces" / "azure_vmnoise_Redis.csv.gz", "rt") as lines:
        runs = sorted(
            (datetime.fromisoformat(row["starttime"]).replace(tzinfo=UTC), float(row["runtime"]))
            for row in csv.DictReader(lines)
        )
    due = np.array([at.timestamp() for at, _ in runs if at.year == 2024])
    took = np.array([took for at, took in runs if at.year == 2024])
    nobody = np.zeros(len(due), dtype=np.int64)
    return PastRuns(job=nobody, due_s=due, took_s=took, is_known=nobody == 0)


def hourly_jobs(series: nab.Labelled) -> PastRuns:
    """Jobs that work off, at each full hour, what a series counted in the hour before."""
    hour = series.at_us // (HOUR_S * 1_000_000)
    first = int(hour.min())
    load = np.bincount(hour - first, np.maximum(0.0, series.value))
    took = np.clip(BUSIEST_S * load / max(np.quantile(load, 0.99), 1e-9), 1.0, HOUR_S)
    hours = len(load)
    return PastRuns(
        job=np.tile(np.arange(JOBS), hours),
        due_s=np.repeat((np.arange(hours) + first + 1.0) * HOUR_S, JOBS),
        took_s=np.repeat(took, JOBS),
        is_known=np.ones(hours * JOBS, dtype=np.bool_),
    )
