"""Benchmark of predictive against reactive autoscaling on recorded loads.

The benchmark jobs of the VM-noise trace (Azure Public Dataset, CC BY 4.0) keep their recorded start
times and durations. For each CloudWatch series of the Numenta Anomaly Benchmark (MIT), twenty
hourly jobs process the previous hour's load, which takes fifty minutes in the busiest hours.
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
    """Report worker-hours and late runs of both strategies for each trace."""
    for name, past in traces():
        before = process_time()
        results = compare_strategies(past)
        took = process_time() - before
        figure = " / ".join(
            f"{result.worker_hours:,.0f} h, {result.late:.1%} late, {result.wait_mean_s:.0f} s"
            for result in results.values()
        )
        yield Row(
            f"capacity, {name}: worker-hours, late runs, mean wait; {' / '.join(results)}", figure
        )
        yield Row(f"capacity, {name}: CPU time of the back-test", f"{took:.1f} s")


def compare_strategies(past: PastRuns) -> dict[Strategy, SimulationResult]:
    """Return each strategy's result, combined over all days."""
    days = [*backtest(past, DAYS, dict.fromkeys(COMPARED, Bounds()), WAIT_S)]
    return {
        strategy: combine_simulations([(day.runs, day.by[strategy]) for day in days])
        for strategy in COMPARED
    }


def traces() -> Iterator[tuple[str, PastRuns]]:
    """Yield each recorded load as a name and its runs."""
    yield "Azure VM noise", azure_jobs()
    for series in nab.load():
        kind, _, name = series.name.partition("/")
        if kind == "realAWSCloudwatch":
            yield name.removesuffix(".csv"), hourly_jobs(series)


def azure_jobs() -> PastRuns:
    """Return the Azure trace's benchmark runs from 2024."""
    with gzip.open(nab.DATA / "traces" / "azure_vmnoise_Redis.csv.gz", "rt") as lines:
        runs = sorted(
            (datetime.fromisoformat(row["starttime"]).replace(tzinfo=UTC), float(row["runtime"]))
            for row in csv.DictReader(lines)
        )
    due = np.array([started.timestamp() for started, _ in runs if started.year == 2024])
    took = np.array([took for started, took in runs if started.year == 2024])
    nobody = np.zeros(len(due), dtype=np.int64)
    return PastRuns(job=nobody, due_s=due, took_s=took, is_known=nobody == 0, failed=nobody != 0)


def hourly_jobs(series: nab.Series) -> PastRuns:
    """Return hourly runs whose duration follows the series' load in the previous hour."""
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
        failed=np.zeros(hours * JOBS, dtype=np.bool_),
    )
