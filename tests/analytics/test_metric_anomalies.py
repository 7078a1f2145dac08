"""Anomalies of metrics, CPU time and memory, and the harm of anomalies."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from numpy.typing import ArrayLike

from analytics.anomaly_detection import watch
from analytics.feedback import harm
from analytics.imported_history import replay
from analytics.models.detector import METRIC_DETECTORS, judge
from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.model.finding import Finding, FindingState

MONDAY_US = 20_003 * DAY_US
NIGHTS = np.arange(120)
MIB = 2**20


def series(values: ArrayLike, metric: str = "", gap_us: int = DAY_US) -> Runs:
    numbers = np.array(values, float)
    at_us = MONDAY_US + gap_us * np.arange(len(numbers))
    return replace(Runs.of_values(at_us, numbers), metric=metric)


def noisy(level: ArrayLike, size: int = len(NIGHTS)) -> np.ndarray:
    return np.round(level * np.random.default_rng(1).lognormal(0, 0.05, size))


def latest(
    durations: ArrayLike | None = None,
    known: Sequence[Finding] = (),
    gap_us: int = DAY_US,
    **metrics: ArrayLike,
) -> list[Finding]:
    """Return the anomalies after the last run."""
    own = [series(values, name, gap_us) for name, values in metrics.items()]
    runs = series(np.full(len(own[0]), 6_000) if durations is None else durations, "", gap_us)
    pairs = [(metric, metric) for metric in own]
    return watch("job", runs, int(runs.at_us[-1]), None, known, metrics=pairs)


def ever(values: ArrayLike, gap_us: int = DAY_US) -> list[str]:
    """Return the evidence of all anomalies in the history of a metric."""
    metric = series(values, "rows", gap_us)
    runs = series(np.full(len(metric), 6_000), "", gap_us)
    steps = list(replay("job", runs, runs, metrics=[(metric, metric)]))
    found = {anomaly.id: anomaly for step in steps for anomaly in (*step.ended, *step.tracked)}
    return [anomaly.evidence for anomaly in found.values()]


@pytest.mark.parametrize("gap_us", [SECOND_US, HOUR_US, DAY_US])
@pytest.mark.parametrize("level", [1, 0.93, 1200])
def test_a_drop_to_zero_is_one_anomaly_from_its_first_run_for_as_long_as_it_lasts(
    level: float, gap_us: int
) -> None:
    [first] = latest(rows=[level] * 31 + [0], gap_us=gap_us)
    assert (first.metric, first.signal, first.value, harm(first)) == ("rows", "metric", 0, "high")
    assert first.evidence.startswith("rows: 0, usual is ")
    assert first.low > 0
    [later] = latest(rows=[level] * 31 + [0] * 90, known=[first], gap_us=gap_us)
    assert (later.id, later.runs, later.state) == (first.id, 90, FindingState.OPEN)


@pytest.mark.parametrize("early_zeros", [[0], [12], [3, 9, 15]])
def test_early_zeros_do_not_hide_a_long_outage(early_zeros: list[int]) -> None:
    rows = np.append(noisy(1200, 25), [0] * (1 if len(early_zeros) == 1 else 8))
    rows[early_zeros] = 0
    assert [anomaly.value for anomaly in latest(rows=rows)] == [0]


def test_a_small_count_may_be_zero_by_chance_but_not_for_long() -> None:
    rejected = [3, 1, 5, 2, 4, 3, 2, 6, 1, 3] * 3
    assert not latest(rows=[*rejected, 0])
    assert [anomaly.value for anomaly in latest(rows=[*rejected, 0, 0, 0, 0])] == [0]


def test_a_zero_after_a_smaller_drop_is_a_new_anomaly() -> None:
    [drop] = latest(rows=[1200] * 31 + [300])
    found = latest(rows=[1200] * 31 + [300, 0], known=[drop])
    assert [anomaly.value for anomaly in found if anomaly.id != drop.id] == [0]


@pytest.mark.parametrize(
    "values",
    [
        np.cumsum(noisy(1000)),
        np.cumsum(noisy(1000) * (NIGHTS % 7 < 5)),
        noisy(50) * (np.random.default_rng(2).random(len(NIGHTS)) < 0.6),
        noisy(500) * (NIGHTS % 12 == 11),
        noisy(1000) * (NIGHTS % 7 < 5),
        noisy(np.where(NIGHTS % 7 < 5, 1000, 100)),
        np.random.default_rng(3).normal(0, 10, len(NIGHTS)),
        np.zeros(len(NIGHTS)),
    ],
    ids=["counter", "weekday counter", "often zero", "rare", "closed", "quiet", "signed", "zero"],
)
def test_a_metric_that_keeps_its_habits_raises_no_anomaly(values: ArrayLike) -> None:
    assert ever(values) == []


def test_a_daily_cycle_of_an_hourly_metric_is_learned() -> None:
    hours = np.arange(24 * 20)
    rows = noisy(1000 * 5 ** np.sin(hours * np.pi / 12), len(hours))
    assert ever(rows, HOUR_US) == []
    rows[-1] /= 3
    assert len(ever(rows, HOUR_US)) == 1


def test_a_zero_on_a_weekday_is_found_although_weekends_are_zero() -> None:
    [anomaly] = latest(rows=np.append((noisy(1000) * (NIGHTS % 7 < 5)), 0))
    assert anomaly.runs == 1


def test_a_halving_that_looks_like_a_weekend_is_found_at_its_third_run() -> None:
    rows = noisy(np.where(NIGHTS % 7 < 5, 1000, 400) / np.where(NIGHTS < 112, 1, 2))
    assert latest(rows=rows[:113]) == []
    assert [anomaly.metric for anomaly in latest(rows=rows[:115])] == ["rows"]


def test_metrics_that_drop_together_are_one_anomaly_and_a_zero_comes_first() -> None:
    found = latest(files=[1000] * 30 + [1], rows=[1000] * 30 + [0], size_bytes=[MIB] * 30 + [0])
    assert [anomaly.value for anomaly in found] == [0]
    assert found[0].evidence.endswith("; also files, rows")


def test_growth_of_memory_is_reported_in_its_unit_unless_it_is_tiny() -> None:
    growth = np.where(NIGHTS < 100, 1, 3)
    [anomaly] = latest(peak_memory_bytes=200 * MIB * growth)
    assert anomaly.evidence.startswith("Peak memory: 200 MiB to 600 MiB, since ")
    assert latest(peak_memory_bytes=25 * MIB * growth, cpu_ms=2_000 * growth) == []


def test_cpu_time_that_grows_with_the_duration_is_no_second_anomaly() -> None:
    growth = np.where(NIGHTS < 100, 10_000, 30_000)
    assert [anomaly.metric for anomaly in latest(cpu_ms=growth)] == ["cpu_ms"]
    assert [anomaly.metric for anomaly in latest(growth, cpu_ms=growth)] == [""]


def test_the_anomaly_of_a_metric_that_is_no_longer_reported_ends() -> None:
    [anomaly] = latest(rows=[1200] * 31 + [0])
    [ended] = latest([6_000] * 40, [anomaly], rows=[1200] * 31 + [0])
    assert (ended.id, ended.state) == (anomaly.id, FindingState.RESOLVED)


@pytest.mark.parametrize("detector", METRIC_DETECTORS)
@pytest.mark.parametrize("values", [[], [0], [5], [-1] * 30, [1e308, 1e-308] * 15])
def test_any_values_can_be_scored(detector: str, values: list[float]) -> None:
    assert len(judge(detector, series(values, "rows")).score) == len(values)


def test_one_slow_run_does_little_harm_but_a_very_fast_one_may_have_done_no_work() -> None:
    [slow], [fast] = latest([6_000] * 30 + [13_000]), latest([6_000] * 30 + [100])
    assert (harm(slow), harm(fast)) == ("low", "medium")


def test_a_second_level_shift_has_its_own_date() -> None:
    [anomaly] = latest(np.repeat([600_000, 900_000, 3_000_000], [180, 112, 8]))
    assert anomaly.evidence == "10.0 to 50.0 min, since 5 April; 15.0 to 50.0 min on 26 July"


def test_a_peak_every_second_week_is_learned() -> None:
    runs = series(noisy(np.where(NIGHTS % 14 == 10, 3_000_000, 600_000)))
    assert np.flatnonzero(judge("duration_outlier", runs).flagged).tolist() == [10, 24]
