"""Benchmark of anomaly detection on the metrics of real daily jobs, with planted changes.

Tune only on `metrics-tuning`, and then measure the held-out jobs with `metrics`. An alarm is any
anomaly in an unchanged history, which includes its holidays and real incidents. A change is planted
in one metric and lasts. It is found only if it raises an alarm that was not there anyway.

Harmless changes must raise no alarm. The histories have weekends, public holidays, seasons and days
without a run; `tests/analytics/test_metric_anomalies.py` has ten kinds.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from zlib import crc32

import numpy as np

from analytics.anomaly_detection import watch
from analytics.models.runs import Runs
from analytics.stats.windows import rolling_deviation, rolling_median
from engine.core.clock import DAY_US
from tests.bench.anomalies import count_alarms
from tests.bench.metric_histories import metric_histories
from tests.bench.table import Row

LEARNING_RUNS = 28
PLANTS_PER_JOB = 10
FOUND_BY_RUN = 2
MEDIAN_RUNS = 28
QUIET_RUNS = 2
"""As in Chronos, flagged runs that are at most this far apart are one alarm."""
BUDGET = 0.3
CHANGES = {
    "a load is empty": ("rows", lambda values, _: 0 * values),
    "a load is cut to a tenth": ("rows", lambda values, _: np.round(values / 10)),
    "a load halves": ("rows", lambda values, _: np.round(values / 2)),
    "a load doubles": ("rows", lambda values, _: 2 * values),
    "a load repeats the day before": ("rows", lambda values, last: 0 * values + last),
    "a load no longer reports rows": ("rows", lambda values, _: np.nan * values),
    "a load begins to reject rows": ("rejected", lambda values, _: values + 40),
    "a total is in cents": ("total", lambda values, _: 100 * values),
    "a total falls by 30%": ("total", lambda values, _: 0.7 * values),
    "an average rises by 20%": ("mean", lambda values, _: 1.2 * values),
    "another 30% of the values are missing": ("missing", lambda values, _: values + 0.3),
    "a model's AUC falls to chance": ("auc", lambda values, _: 0.5 + (values - values.mean())),
    "a model's AUC loses a quarter": ("auc", lambda values, _: 0.75 * values),
    "a model's error grows 2.5-fold": ("mape", lambda values, _: 2.5 * values),
    "a model's predictions fall by a quarter": ("mean_prediction", lambda values, _: 0.75 * values),
}
"""The metric that each change affects, and its new values, given the real ones and the last one."""


def metric_anomalies(*, held_out: bool) -> Iterator[Row]:
    """Report the alarms and the planted changes found, for Chronos and for a rolling median."""
    jobs = {name: _series(days) for name, days in metric_histories(held_out=held_out).items()}
    months = sum(np.ptp(job[0].at_us) for job in jobs.values()) / (30 * DAY_US)
    alarms = sum(count_alarms(_runs_of(job[0]), metrics=job) for job in jobs.values())
    threshold, median_alarms = _median_threshold([*jobs.values()], BUDGET * months)
    yield Row(
        f"monthly alarms per job, {len(jobs)} jobs, {months:.0f} months: Chronos / rolling median",
        f"{alarms / months:.2f} / {median_alarms / months:.2f}",
    )
    shares = []
    for change in CHANGES:
        cases = [case for name, job in jobs.items() for case in plant(change, name, job)]
        found = [(chronos_finds(*case), _median_finds(*case, threshold)) for case in cases]
        shares.append(np.mean(found, axis=0))
        yield Row(f"{change}, of {len(cases)}", " / ".join(f"{share:.0%}" for share in shares[-1]))
    means = np.mean(shares, axis=0)
    yield Row("the mean of all changes", " / ".join(f"{share:.1%}" for share in means))


def _series(days):
    at_us = days.index.to_numpy().astype("datetime64[us]").astype(np.int64)
    return [replace(Runs.of_values(at_us, days[name].to_numpy()), metric=name) for name in days]


def _runs_of(metric):
    return replace(metric, metric="", duration_ms=np.ones(len(metric)))


def plant(change, name, metrics):
    """Yield a metric up to a random run, and a copy in which the last runs have the change."""
    metric_name, changed = CHANGES[change]
    chance = np.random.default_rng(crc32(f"{name} {change}".encode()))
    for metric in (metric for metric in metrics if metric.metric == metric_name):
        for end in chance.integers(LEARNING_RUNS + FOUND_BY_RUN, len(metric), PLANTS_PER_JOB):
            real = metric.only(slice(end))
            values = real.duration_ms.copy()
            values[-FOUND_BY_RUN:] = changed(values[-FOUND_BY_RUN:], values[-FOUND_BY_RUN - 1])
            yield real, replace(real, duration_ms=values)


def chronos_finds(real, changed):
    def alarms(metric):
        reported = metric.only(~np.isnan(metric.duration_ms))
        found = watch("job", _runs_of(real), int(real.at_us[-1]), metrics=[(reported, reported)])
        return {anomaly.id for anomaly in found if anomaly.last_us >= real.at_us[-FOUND_BY_RUN]}

    return bool(alarms(changed) - alarms(real))


def _median_scores(metric):
    """Return how many robust deviations each log value is from the rolling median."""
    values = np.log(np.maximum(metric.duration_ms, 1e-3))
    median = rolling_median(values, MEDIAN_RUNS, 7)
    deviation = np.maximum(0.01, rolling_deviation(values, median, MEDIAN_RUNS, 7))
    return np.nan_to_num(np.abs(values - median) / deviation)


def _median_finds(real, changed, threshold):
    is_new = (_median_scores(changed) > threshold) & (_median_scores(real) <= threshold)
    return bool(is_new[-FOUND_BY_RUN:].any())


def _median_threshold(jobs, alarms_max):
    """Return the lowest threshold down to which the rolling median stays within the budget."""
    scores = [np.max([_median_scores(metric) for metric in job], axis=0) for job in jobs]
    best = np.inf, 0
    for threshold in np.geomspace(2000, 1, 400):
        flagged = (np.flatnonzero(score > threshold) for score in scores)
        alarms = sum(int((np.diff(at, prepend=-99) > QUIET_RUNS).sum()) for at in flagged)
        if alarms > alarms_max:
            break
        best = threshold, alarms
    return best
