"""Anomalies of metrics, CPU time and memory, and the harm of anomalies."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from numpy.typing import ArrayLike

from analytics.anomaly_detection import watch
from analytics.anomaly_groups import combined, with_groups
from analytics.feedback import harm
from analytics.imported_history import replay
from analytics.models.calendar_pattern import is_month_end
from analytics.models.detector import METRIC_DETECTORS, judge
from analytics.models.runs import Runs, metric_pairs
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import Better, MetricGoal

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
    goals: Sequence[MetricGoal] = (),
    **metrics: ArrayLike,
) -> list[Finding]:
    """Return the anomalies after the last run."""
    own = [series(values, name, gap_us) for name, values in metrics.items()]
    runs = series(np.full(len(own[0]), 6_000) if durations is None else durations, "", gap_us)
    runs = replace(runs, goals=tuple(goals))
    pairs = metric_pairs(own, own, runs)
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
        noisy(500) * (NIGHTS % 9 == 8),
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


def test_a_halving_that_looks_like_a_weekend_is_found_at_its_second_run() -> None:
    rows = noisy(np.where(NIGHTS % 7 < 5, 1000, 400) / np.where(NIGHTS < 112, 1, 2))
    assert latest(rows=rows[:113]) == []
    assert [anomaly.metric for anomaly in latest(rows=rows[:114])] == ["rows"]


def test_metrics_that_drop_together_are_one_anomaly_and_a_zero_comes_first() -> None:
    found = latest(files=[1000] * 30 + [1], rows=[1000] * 30 + [0], size_bytes=[MIB] * 30 + [0])
    assert [anomaly.value for anomaly in found] == [0]
    assert found[0].evidence == "rows: 0, usual is 1,000; also files, size_bytes"


def test_a_count_of_rows_stands_for_the_other_zeros() -> None:
    [anomaly] = latest(amount=[5000] * 30 + [0], rows=[1000] * 30 + [0])
    assert anomaly.is_data_loss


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
    missing, ended = latest([6_000] * 40, [anomaly], rows=[1200] * 31 + [0])
    assert missing.evidence.startswith("rows: not reported since ")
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
    assert (
        anomaly.evidence == "Duration: 10.0 to 50.0 min, since 5 April; 15.0 to 50.0 min on 26 July"
    )


def test_a_peak_every_second_week_is_learned() -> None:
    runs = series(noisy(np.where(NIGHTS % 14 == 10, 3_000_000, 600_000)))
    assert np.flatnonzero(judge("duration_outlier", runs).flagged).tolist() == [10, 24]


def steady(level, size=70, spread=0.015, seed=1):
    values = level * np.random.default_rng(seed).lognormal(0, spread, size)
    return np.round(values) if level > 100 else values


def changed(level, new, runs):
    return np.append(steady(level, 60), steady(new, runs, seed=2))


@pytest.mark.parametrize(
    ("name", "level", "new"),
    [("auc", 0.91, 0.66), ("mape", 6, 15), ("rows", 50_000, 100_000), ("rows", 50_000, 35_000)],
)
def test_a_change_is_one_anomaly_from_its_second_run_until_the_values_recover(name, level, new):
    [first] = latest(**{name: changed(level, new, 2)})
    values = changed(level, new, 60)
    [later] = latest(known=[first], **{name: values})
    assert (later.id, later.runs, later.state) == (first.id, 60, FindingState.OPEN)
    [ended] = latest(known=[later], **{name: np.append(values, steady(level, 5))})
    assert (ended.id, ended.runs, ended.note) == (first.id, 60, "back to normal")


def test_usual_is_the_range_that_was_observed_on_such_days():
    rows = np.tile([1000, 1010, 990, 1020, 980, 400, 410], 9)
    [weekday], [weekend] = latest(rows=[*rows, 3000]), latest(rows=[*rows, *rows[:5], 1000])
    assert weekday.evidence == "rows: 3,000, usual is 980 to 1,020"
    assert weekend.evidence == "rows: 1,000, usual is 400 to 410"


def test_a_count_that_was_always_zero_is_an_anomaly_while_it_is_not():
    [first] = latest(rejected=[0] * 60 + [4000])
    assert first.evidence == "rejected: 4,000, usual is 0"
    [later] = latest(rejected=[0] * 60 + [*steady(4000, 40)], known=[first])
    assert (later.id, later.runs, later.state) == (first.id, 40, FindingState.OPEN)
    assert not latest(rejected=[0] * 60 + [1])
    assert latest(rejected=[0] * 60 + [1, 1])


def test_a_metric_that_is_no_longer_reported_is_an_anomaly_from_the_second_run():
    assert not latest([6_000] * 61, rows=steady(500, 60))
    [missing] = latest([6_000] * 62, rows=steady(500, 60))
    assert (missing.detector, missing.runs, harm(missing)) == ("metric_missing", 2, "high")
    [later] = latest([6_000] * 120, [missing], rows=steady(500, 60))
    assert (later.id, later.state) == (missing.id, FindingState.OPEN)


def test_a_metric_that_only_some_runs_report_is_not_missing():
    runs, weekly = series([6_000] * 69), series(steady(500, 9), "rows", 7 * DAY_US)
    assert not watch("job", runs, int(runs.at_us[-1]), metrics=[(weekly, weekly)])


def test_a_metric_that_stops_moving_is_an_anomaly_until_it_moves():
    rows = steady(50_000, 60, spread=0.18)
    assert not latest(rows=[*rows, rows[-1]])
    [stuck] = latest(rows=[*rows, *[rows[-1]] * 2])
    assert stuck.evidence.startswith(f"rows: stuck at {rows[-1]:,.0f} since ")
    [ended] = latest(rows=[*rows, *[rows[-1]] * 10, 50_000], known=[stuck])
    assert (ended.id, ended.runs, ended.state) == (stuck.id, 10, FindingState.RESOLVED)


def test_a_score_that_declines_slowly_is_an_anomaly():
    [anomaly] = latest(auc=steady(0.9, 120, 0.004) * np.linspace(1, 0.75, 120))
    assert anomaly.detector == "lasting_change"


def test_a_further_change_is_a_new_anomaly_and_an_accepted_level_is_the_new_normal():
    rows = changed(50_000, 100_000, 20)
    [doubled] = latest(rows=rows)
    again = latest(rows=[*rows, 200_000, 201_000], known=[doubled])
    assert [anomaly.state for anomaly in again] == ["resolved", "open"]
    accepted = replace(doubled, state=FindingState.RESOLVED, by="ada")
    later = [*rows, *steady(100_000, 10)]
    assert {anomaly.id for anomaly in latest(rows=later, known=[accepted])} <= {doubled.id}
    assert latest(rows=[*later, 60_000], known=[accepted])[-1].value == 60_000


def test_good_news_is_no_alarm():
    assert not latest(rejected=changed(400, 0, 10), auc=changed(0.7, 0.9, 10))
    assert not latest(
        rows=changed(500, 1500, 10), goals=[MetricGoal(name="rows", better=Better.HIGHER)]
    )
    both = [MetricGoal(name="rejected", better=Better.NEITHER)]
    assert latest(rejected=changed(400, 0, 10), goals=both)


def test_a_bound_applies_from_the_first_run_and_replaces_the_test_on_its_side():
    goals = [MetricGoal(name="auc", at_least=0.8)]
    [anomaly] = latest(auc=[0.79], goals=goals)
    assert anomaly.evidence == "auc: 0.79, should be at least 0.8"
    assert latest(auc=[0.79] * 200, known=[anomaly], goals=goals)[0].state is FindingState.OPEN
    assert not latest(auc=changed(0.99, 0.85, 10), goals=goals)


def test_an_anomaly_ends_when_its_owner_calls_the_value_good():
    [anomaly] = latest(rows=changed(500, 1500, 5))
    goals = [MetricGoal(name="rows", better=Better.HIGHER)]
    [ended] = latest(rows=changed(500, 1500, 6), known=[anomaly], goals=goals)
    assert ended.state is FindingState.RESOLVED


def test_a_single_slow_run_is_only_a_dot_unless_it_breaks_a_bound():
    durations = [6_000] * 30 + [30_000]
    assert latest(durations)[0].is_single_slow_run
    assert not latest([*durations, 30_000])[0].is_single_slow_run
    [anomaly] = latest(durations, goals=[MetricGoal(name="duration_ms", at_most=20_000)])
    assert (anomaly.is_single_slow_run, harm(anomaly)) == (False, "medium")


def test_a_night_without_rows_is_one_anomaly_that_the_metric_leads():
    [anomaly] = latest([60_000] * 30 + [900], rows=[1200] * 30 + [0])
    assert anomaly.evidence == "rows: 0, usual is 1,200; also the duration"
    [fast] = latest([60_000] * 30 + [900])
    reports = [
        replace(own, id=f"{own.id}{job}", job_id=f"{own.id}{job}")
        for own in (fast, anomaly)
        for job in range(12)
    ]
    grouped = with_groups(reports, [], lambda _: "shop", {"shop": 24})
    assert len({member.group for member in grouped}) == 1
    assert combined(grouped).evidence.startswith("24 jobs in one night, for example rows: 0")


def harmless_histories():
    days, rows = np.arange(240), steady(50_000, 240, 0.03)
    at_us = series(rows).at_us
    week = np.where(days % 7 < 5, 1, 0.4)
    christmas = int(np.searchsorted(at_us, np.datetime64("2024-12-25", "us").astype(np.int64)))
    month_ends = is_month_end(at_us, "UTC")
    return {
        "weekends": rows * week,
        "closed on weekends": rows * (days % 7 < 5),
        "a holiday": rows * np.where(days == 150, 0.5, week),
        "two holidays in a row": rows * np.where(np.isin(days, (150, 151)), 0.4, week),
        "Christmas": rows * np.where(abs(days - christmas - 3) <= 4, 0.4, week),
        "steady growth": rows * 1.01**days,
        "seasons": rows * (1 + 0.15 * np.sin(days * 2 * np.pi / 365)),
        "a busy month end": rows * np.where(month_ends, 1.15, 1),
        "a small count": np.random.default_rng(1).poisson(3, 240),
        "a running total": np.cumsum(rows),
    }


@pytest.mark.parametrize("name", harmless_histories())
def test_a_harmless_change_raises_no_anomaly(name):
    assert ever(np.round(harmless_histories()[name])) == []


def test_a_metric_that_hardly_varies_needs_only_a_small_change():
    assert latest(auc=np.append(steady(0.91, 60, 0.003), [0.85, 0.85]))
    assert latest(files=[12] * 60 + [6])
    assert latest(completeness=[1.0] * 60 + [0.3])
    assert not latest(shops=[40] * 60 + [41] * 5)


def test_a_partial_load_is_no_holiday():
    rows = steady(10_000, 66) * np.where(np.arange(66) % 7 < 5, 1, 0.05)
    rows[-1] /= 10
    assert latest(rows=np.round(rows))


@pytest.mark.parametrize(("name", "usual", "wrong"), [("rows", 10_000, 0), ("rejected", 0, 5000)])
def test_a_problem_of_every_month_never_becomes_a_habit(name, usual, wrong):
    values = np.where(np.isin(NIGHTS, (30, 55, 90, 119)), wrong, noisy(usual))
    assert [anomaly.value for anomaly in latest(**{name: values})] == [wrong]


@pytest.mark.parametrize("night_rows", [0, 0.7, 50])
@pytest.mark.parametrize("factor", [0, 0.15])
def test_quiet_nights_do_not_hide_a_bad_day(night_rows, factor):
    hours = np.arange(24 * 40 + 14) % 24
    rows = np.random.default_rng(1).poisson(np.where((hours > 6) & (hours < 20), 500, night_rows))
    rows[-5:] = rows[-5:] * factor
    assert [anomaly.runs for anomaly in latest(rows=rows, gap_us=HOUR_US)] == [5]


def test_a_first_full_load_is_no_weekly_pattern():
    assert ever([5e6, *steady(10_000, 20)]) == []


def test_a_total_of_the_month_so_far_may_start_again():
    months = series(NIGHTS).at_us.astype("datetime64[us]").astype("datetime64[M]")
    totals = [np.cumsum(noisy(10_000)[months == month]) for month in np.unique(months)]
    assert ever(np.concatenate(totals)) == []


def test_a_metric_that_keeps_getting_worse_is_one_anomaly():
    rows = noisy(1000) * np.minimum(1, 0.97 ** (NIGHTS - 70)) * np.where(NIGHTS < 70, 1, 0.6)
    assert len(ever(np.round(rows))) == 1


def test_a_broken_bound_is_named_beside_another_anomaly():
    goals = [MetricGoal(name="auc", at_least=0.8)]
    found = latest(refunds=[100] * 30 + [0], auc=[0.9] * 30 + [0.7996], goals=goals)
    assert "auc: 0.7996, should be at least 0.8" in [anomaly.evidence for anomaly in found]


def test_a_goal_for_a_metric_that_is_never_reported_is_an_anomaly_until_it_is_corrected():
    [anomaly] = latest(auc=[0.9], goals=[MetricGoal(name="AUC", at_least=0.8)])
    assert anomaly.evidence == "AUC: has a goal, but the job itself reports no such number"
    [ended] = latest(auc=[0.9] * 2, known=[anomaly], goals=[MetricGoal(name="auc", at_least=0.8)])
    assert (ended.id, ended.state) == (anomaly.id, FindingState.RESOLVED)


def resolved_by_user(anomaly):
    return replace(anomaly, state=FindingState.RESOLVED, by="ada")


def test_after_a_fix_the_earlier_level_is_normal_and_a_relapse_is_reported():
    rows = changed(10_000, 5_000, 7)
    known = [resolved_by_user(*latest(rows=rows))]
    fixed = [*rows, *steady(10_000, 3)]
    assert {anomaly.id for anomaly in latest(rows=fixed, known=known)} == {known[0].id}
    relapse = latest(rows=[*fixed, 5_000], known=known)[-1]
    assert (relapse.value, relapse.runs, relapse.state) == (5_000, 1, FindingState.OPEN)


@pytest.mark.parametrize(
    ("value", "goals"), [(0, []), (50, [MetricGoal(name="rows", at_least=80)])]
)
def test_resolving_accepts_neither_a_zero_nor_a_broken_bound(value, goals):
    rows = [100] * 30 + [value] * 2
    known = [resolved_by_user(*latest(rows=rows, goals=goals))]
    again = latest(rows=[*rows, value], known=known, goals=goals)[-1]
    assert again.first_us > known[0].last_us


def test_a_far_worse_value_is_a_new_anomaly_at_once():
    rows = changed(10_000, 7_000, 3)
    [first] = latest(rows=rows)
    assert latest(rows=[*rows, 200], known=[first])[-1].first_us > first.last_us


def test_a_normal_weekend_does_not_end_the_anomaly_of_weekdays():
    days = np.arange(70)
    rows = np.round(steady(50_000) * np.where((days % 7 < 5) & (days < 63), 1, 0.4))
    assert [anomaly.state for anomaly in latest(rows=rows)] == ["open"]


def test_small_losses_count_where_nothing_was_ever_lost():
    assert latest(shops=[42] * 60 + [41] * 2)
    assert latest(accuracy=np.append(steady(0.995, 60, 0.0005), [0.97, 0.97]))
    totals = 1e6 + np.cumsum(steady(5000, 61, 0.1))
    assert latest(table_rows=[*totals, totals[-1] - 100_000])
    assert latest(loss=[*steady(0.3, 60), 0])


def test_a_count_of_the_first_of_each_month_is_normal_from_the_third():
    firsts = is_month_end(series(NIGHTS).at_us - DAY_US, "UTC")
    assert len(ever(900 * firsts)) == 2


def test_resolving_after_one_run_accepts_no_level():
    rows = changed(10_000, 5_000, 3)
    known = [resolved_by_user(*latest(rows=rows[:-2]))]
    again = latest(rows=rows, known=known)[-1]
    assert (again.runs, again.state) == (2, FindingState.OPEN)


def test_an_anomaly_returns_when_the_goal_that_ended_it_is_removed():
    rows, goals = changed(10_000, 5_000, 6), [MetricGoal(name="rows", at_least=100)]
    ended = latest(rows=rows[:-1], known=latest(rows=rows[:-1]), goals=goals)
    assert latest(rows=rows, known=ended)[-1].first_us > ended[0].last_us


def test_zeros_that_keep_coming_back_stay_an_anomaly():
    rows = noisy(10_000) * ((NIGHTS < 90) | (NIGHTS % 2 == 0))
    assert [(anomaly.runs, anomaly.state) for anomaly in latest(rows=rows)] == [(15, "open")]


@pytest.mark.parametrize("seed", range(3))
def test_a_noisy_hourly_load_that_halves_is_found_within_hours(seed):
    chance, hours = np.random.default_rng(seed), np.arange(24 * 35) % 24
    usual = 200 + 1800 * np.maximum(0, np.sin((hours - 6) * np.pi / 16))
    rows = chance.poisson(usual * chance.normal(1, 0.08, len(hours)))
    assert ever(rows, HOUR_US) == []
    rows[-8:] //= 2
    assert len(latest(rows=rows, gap_us=HOUR_US)) == 1


@pytest.mark.parametrize("good_runs", [3, 6, 7, 15, 19, 20])
@pytest.mark.parametrize(
    ("gap_us", "entries", "needed"), [(DAY_US, 1, 7), (DAY_US, 4, 7), (HOUR_US, 1, 20)]
)
def test_lost_rows_alert_after_the_documented_number_of_runs(gap_us, entries, needed, good_runs):
    runs = series(np.full(good_runs + 1, 6_000), "", gap_us)
    fire, item = np.divmod(np.arange(len(runs) * entries), entries)
    values = np.append(np.full(len(fire) - 1, 200.0), 0)
    rows = replace(Runs.of_values(runs.at_us[fire], values), metric="rows", item=item)
    found = watch("job", runs, int(runs.at_us[-1]), metrics=metric_pairs([rows], [], runs))
    assert any(anomaly.is_data_loss for anomaly in found) is (good_runs >= needed)
