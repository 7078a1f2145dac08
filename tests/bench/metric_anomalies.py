"""Benchmark of anomaly detection on real daily counts, with planted drops.

    python -m tests.bench.metric_anomalies FOLDER

Each CSV file in the folder is one daily job: a date, and then one column for each of its metrics.
An alarm is any anomaly in an unchanged history, which includes its holidays and real incidents. A
drop is planted in one metric, and is found only if it raises an alarm that was not there anyway.
"""

from __future__ import annotations

import csv
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from analytics.anomaly_detection import watch
from analytics.models.runs import Runs
from analytics.stats.windows import rolling_deviation, rolling_median
from engine.core.clock import DAY_US
from tests.bench.anomalies import count_alarms

LEARNING_RUNS = 28
PLANTS_PER_JOB = 12
MEDIAN_RUNS = 28
QUIET_RUNS = 5
"""As in Chronos, flagged runs that are at most this far apart are one alarm."""
BUDGET = 0.3
DROPS = (("drops to zero", 0.0, (1,)), ("halvings", 0.5, (1, 3, 7)))
"""Each drop's factor, and the numbers of runs within which it should be found."""


def read_job(path: Path) -> list[Runs]:
    """Return a job's metrics."""
    with path.open() as file:
        (_, *names), *rows = csv.reader(file)
    at_us = np.array([row[0] for row in rows], "datetime64[us]").astype(np.int64)
    values = np.array([row[1:] for row in rows], float).T
    return [
        replace(Runs.of_values(at_us, column), metric=name)
        for name, column in zip(names, values, strict=True)
    ]


def plant(name: str, metrics: list[Runs], factor: float) -> Iterator[tuple[Runs, Runs, int]]:
    """Yield a metric, a copy that drops at a random run and stays down, and the run's index."""
    chance = np.random.default_rng(crc32(f"{name} {factor}".encode()))
    for number in range(PLANTS_PER_JOB):
        runs = metrics[number % len(metrics)]
        start = (
            int(chance.choice(np.flatnonzero(runs.duration_ms[LEARNING_RUNS:-7]))) + LEARNING_RUNS
        )
        values = runs.duration_ms.copy()
        values[start:] = np.round(factor * values[start:])
        yield runs, replace(runs, duration_ms=values), start


def chronos_flags(metric: Runs, index: int) -> set[tuple[str, bool]]:
    """Return each anomaly of low values that ends with a run: its ID, and if it is a zero."""
    past, now_us = metric.only(slice(index + 1)), int(metric.at_us[index])
    anomalies = watch("job", past.only(slice(0)), now_us, metrics=[(past, past)])
    return {
        (found.id, found.value == 0)
        for found in anomalies
        if found.last_us == now_us and found.value < found.low
    }


def median_scores(metric: Runs) -> NDArray[np.float64]:
    """Return how many robust deviations each log value is below the rolling median."""
    values = np.log1p(metric.duration_ms)
    median = rolling_median(values, MEDIAN_RUNS, 7)
    deviation = np.maximum(0.01, rolling_deviation(values, median, MEDIAN_RUNS, 7))
    return np.nan_to_num((median - values) / deviation)


def median_threshold(jobs: list[list[Runs]], alarms_max: float) -> tuple[float, int]:
    """Return the lowest threshold down to which the rolling median stays within the budget."""
    scores = [np.max([median_scores(metric) for metric in job], axis=0) for job in jobs]
    best = np.inf, 0
    for threshold in np.geomspace(200, 1, 200):
        flagged = (np.flatnonzero(score > threshold) for score in scores)
        alarms = sum(int((np.diff(at, prepend=-99) > QUIET_RUNS).sum()) for at in flagged)
        if alarms > alarms_max:
            break
        best = threshold, alarms
    return best


def report(folder: Path) -> Iterator[str]:
    """Describe the alarms and the drops found, for Chronos and for a rolling median."""
    jobs = {path.stem: read_job(path) for path in sorted(folder.glob("*.csv"))}
    months = sum(np.ptp(job[0].at_us) for job in jobs.values()) / (30 * DAY_US)
    alarms = {
        name: count_alarms(
            replace(job[0], metric="", duration_ms=np.ones(len(job[0]))), metrics=job
        )
        for name, job in jobs.items()
    }
    threshold, median_alarms = median_threshold([*jobs.values()], BUDGET * months)
    yield (
        f"{len(jobs)} jobs, {sum(map(len, jobs.values()))} metrics, {months:.0f} months: {alarms}"
    )
    yield ("Chronos / rolling median")
    yield (f"monthly alarms: {sum(alarms.values()) / months:.2f} / {median_alarms / months:.2f}")
    for title, factor, limits in DROPS:
        cases = [case for name, job in jobs.items() for case in plant(name, job, factor)]
        delays = []
        for real, changed, start in cases:
            during = range(start, start + max(limits))
            is_new = (median_scores(changed) > threshold) & (median_scores(real) <= threshold)
            chronos = (
                at
                for at in during
                if (ids := chronos_flags(changed, at)) and ids - chronos_flags(real, at)
            )
            median = (at for at in during if is_new[at])
            delays.append([next(found, np.inf) - start for found in (chronos, median)])
        for limit in limits:
            shares = " / ".join(f"{share:.1%}" for share in (np.array(delays) < limit).mean(axis=0))
            yield (f"{title} found by run {limit}, of {len(cases)}: {shares}")


if __name__ == "__main__":
    sys.stdout.writelines(f"{line}\n" for line in report(Path(sys.argv[1])))
