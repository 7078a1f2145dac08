"""Tests that gross changes of a job's durations are reported, and calendar patterns are not."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.anomaly_detection import describe_detector, watch
from analytics.feedback import anomaly_type
from analytics.models.calendar_pattern import is_month_end
from analytics.models.detector import REPLACED_DETECTORS, detectors, judge
from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.model.finding import Finding, FindingState
from tests.kit.runs import noise


def history(count: int = 180, every_us: int = DAY_US, spread: float = 0.06, seed: int = 1) -> Runs:
    runs = noise(seed, count, every_us=every_us, fails=0)
    return replace(runs, duration_ms=600_000 * (runs.duration_ms / 1000) ** (spread / 0.2))


def latest(runs: Runs, *known: Finding) -> list[Finding]:
    return watch("job", runs, int(runs.at_us[-1]), known=known)


def test_an_open_slowdown_does_not_hide_a_run_that_did_nothing() -> None:
    runs = history()
    runs.duration_ms[120:] *= 1.5
    [slowdown] = latest(runs)
    runs.duration_ms[-2] = 2000
    _, outlier = latest(runs, slowdown)
    assert (outlier.execution_id, outlier.state) == ("exe_178", "open")
    assert outlier.evidence.startswith("Duration: 2.0 s, usual is ")


def test_a_run_is_judged_against_the_level_after_a_speedup() -> None:
    runs = history()
    runs.duration_ms[140:-1] /= 5
    assert {anomaly_type(anomaly) for anomaly in latest(runs)} == {"speedup", "outlier"}


def test_a_long_incident_is_no_weekday_pattern_that_hides_a_relapse() -> None:
    runs = history()
    runs.duration_ms[[*range(155, 169), 178]] = 2000
    assert "exe_178" in [anomaly.execution_id for anomaly in latest(runs)]


def test_event_runs_are_judged_once_scheduled_runs_have_ceased() -> None:
    runs = replace(history(), is_scheduled=np.arange(180) < 80)
    runs.duration_ms[-2] *= 10
    assert [anomaly.execution_id for anomaly in latest(runs)] == ["exe_178"]


def test_a_resolved_outlier_does_not_hide_a_far_worse_one() -> None:
    runs = history()
    runs.duration_ms[-2:] *= [20, 300]
    [first] = latest(runs.only(slice(-1)))
    found = latest(runs, replace(first, state=FindingState.RESOLVED, by="ann"))
    assert found[-1].id != first.id


def test_earlier_incidents_do_not_hide_a_smaller_one() -> None:
    runs = history()
    runs.duration_ms[[70, 110, 178]] *= [10, 10, 7]
    assert [anomaly.execution_id for anomaly in latest(runs)] == ["exe_178"]


def test_a_large_ratio_is_reported_however_erratic_the_job_is() -> None:
    runs = history(spread=0.5)
    runs.duration_ms[-1] = 6 * 600_000
    assert latest(runs)[-1].last_us == runs.at_us[-1]


def test_a_fraction_of_a_second_is_not_an_outlier() -> None:
    runs = history()
    runs.duration_ms[:], runs.duration_ms[-1] = 10, 300
    assert latest(runs) == []


@pytest.mark.parametrize("spread", [0.02, 0.06, 0.12, 0.2])
@pytest.mark.parametrize("seed", range(5))
def test_steady_growth_is_a_slowdown_whatever_the_noise(seed: int, spread: float) -> None:
    runs = history(spread=spread, seed=seed)
    runs.duration_ms[:] *= np.linspace(1, 3, 180)
    [anomaly] = latest(runs)
    assert (anomaly_type(anomaly), anomaly.state) == ("slowdown", "open")
    judged = judge("lasting_change", runs)
    assert (judged.flagged == ((judged.value > judged.high) | (judged.value < judged.low))).all()


def test_outliers_that_are_a_week_apart_are_separate_episodes() -> None:
    runs = history()
    runs.duration_ms[[172, 179]] *= [5, 0.1]
    assert [(anomaly.runs, anomaly.state) for anomaly in latest(runs)] == [
        (1, "resolved"),
        (1, "open"),
    ]


def test_month_ends_are_normal_from_the_third() -> None:
    runs = history()
    month_ends = np.flatnonzero(is_month_end(runs.at_us, "UTC"))
    runs.duration_ms[month_ends] *= 8
    assert list(np.flatnonzero(judge("duration_outlier", runs).flagged)) == list(month_ends[:2])


@pytest.mark.parametrize(("every_us", "period"), [(HOUR_US, 24), (MINUTE_US, 60), (HOUR_US, 168)])
def test_a_recurring_peak_is_normal_from_the_third(every_us: int, period: int) -> None:
    runs = history(1000, every_us)
    runs.duration_ms[30::period] *= 8
    assert list(np.flatnonzero(judge("duration_outlier", runs).flagged)) == [30, 30 + period]


def test_a_pattern_keeps_its_local_time_when_daylight_saving_begins() -> None:
    runs = replace(history(24 * 90, HOUR_US), timezone="Europe/Berlin")
    utc_hours = runs.at_us // HOUR_US % 24
    runs.duration_ms[utc_hours == np.where(np.arange(len(runs)) < 24 * 83, 11, 10)] *= 8
    assert not judge("duration_outlier", runs).flagged[72:].any()


def test_runs_that_events_start_have_no_cadence() -> None:
    runs = history().only(np.arange(180) != 177)
    assert [anomaly.detector for anomaly in latest(runs)] == ["cadence"]
    assert latest(replace(runs, is_scheduled=np.zeros(179, dtype=bool))) == []


def test_failures_are_described_by_their_counts() -> None:
    runs = history(40)
    runs.failed[:] = True
    [anomaly] = latest(runs)
    assert (anomaly.evidence, anomaly.runs) == ("40 consecutive failures", 40)
    runs.failed[:20] = runs.failed[21::2] = False
    [anomaly] = latest(runs)
    assert anomaly.evidence == "10 of 19 runs failed; 0 of the 20 runs before failed"
    assert (anomaly.first_us, anomaly.last_us) == (*runs.at_us[[20, 38]],)
    assert anomaly.execution_id == "exe_38"


@pytest.mark.parametrize("name", REPLACED_DETECTORS)
def test_the_name_of_a_removed_detector_is_accepted(name: str) -> None:
    assert detectors.get(name) is detectors.get(REPLACED_DETECTORS[name])
    assert describe_detector(name) == describe_detector(REPLACED_DETECTORS[name])
    assert name not in detectors.names()


@pytest.mark.parametrize("name", ["surprise", "isolation", "duration_seasonal"])
def test_an_anomaly_of_a_removed_detector_is_not_reported_again(name: str) -> None:
    runs = history()
    runs.duration_ms[-1] *= 7
    stored = replace(latest(runs)[0], id="fin_old", detector=name)
    assert [anomaly.id for anomaly in latest(runs, stored)] == ["fin_old"]


@pytest.mark.parametrize("name", REPLACED_DETECTORS)
def test_an_anomaly_of_a_removed_detector_is_resolved(name: str) -> None:
    runs = history()
    runs.duration_ms[100] *= 7
    stored = replace(latest(runs.only(slice(101)))[0], id="fin_old", detector=name)
    [ended] = latest(history(), stored)
    assert (ended.id, ended.state) == ("fin_old", FindingState.RESOLVED)


def resolved_by_user(runs: Runs, count: int) -> Finding:
    [anomaly] = latest(runs.only(slice(count)))
    return replace(anomaly, state=FindingState.RESOLVED, by="ada")


@pytest.mark.parametrize("factors", [[1, 0.001], [1, 5], [5, 0.001], [5, 100]])
def test_a_resolved_outlier_does_not_hide_a_later_one(factors: list[float]) -> None:
    runs = history()
    runs.duration_ms[-3:] *= [5, *factors]
    stored = resolved_by_user(runs, 178)
    new = latest(runs, stored)[-1]
    assert new.first_us == runs.at_us[-1]
    assert new.id != stored.id


def test_an_outlier_on_the_other_side_of_the_range_is_a_new_episode() -> None:
    runs = history()
    runs.duration_ms[-4:] *= [5, 0.1, 5, 0.1]
    assert [anomaly.runs for anomaly in latest(runs)] == [1, 3]


def test_a_resolved_streak_of_failures_does_not_hide_the_next() -> None:
    runs = history()
    runs.failed[-8:] = [True] * 3 + [False] * 2 + [True] * 3
    new = latest(runs, resolved_by_user(runs, 175))[-1]
    assert (new.first_us, new.runs) == (runs.at_us[-3], 3)


@pytest.mark.parametrize("fails", [False, True])
def test_a_resolved_streak_is_not_reported_again_while_it_is_unbroken(*, fails: bool) -> None:
    runs = history(every_us=HOUR_US)
    runs.duration_ms[-5:] *= 5
    runs.failed[-5:] = fails
    stored = resolved_by_user(runs, 178)
    reported = [new.id for new in latest(runs, stored) if new.detector == stored.detector]
    assert reported == [stored.id]


def test_the_first_of_the_month_is_normal_from_the_fourth() -> None:
    runs = history()
    firsts = np.flatnonzero(is_month_end(runs.at_us - DAY_US, "UTC"))
    runs.duration_ms[firsts] *= 5
    assert list(np.flatnonzero(judge("duration_outlier", runs).flagged)) == list(firsts[:3])


@pytest.mark.parametrize("count", range(6000, 7440, 240))
def test_the_daily_peak_of_a_job_that_runs_every_minute_is_normal(count: int) -> None:
    runs = history(count, MINUTE_US)
    runs.duration_ms[np.arange(count) % 1440 // 20 == 6] *= 7
    assert latest(runs) == []
    runs.duration_ms[-1] *= 7
    assert [anomaly.first_us for anomaly in latest(runs)] == [runs.at_us[-1]]


def test_an_erratic_job_that_runs_often_needs_a_larger_ratio() -> None:
    runs = history(14 * 288, 5 * MINUTE_US, spread=0.5)
    runs.duration_ms[-1] = 13 * 600_000
    assert list(np.flatnonzero(judge("duration_outlier", runs).flagged)) == [len(runs) - 1]


def test_an_outlier_counts_the_runs_that_its_chart_flags() -> None:
    runs = history(140, HOUR_US)
    runs.duration_ms[90:] *= [20, *[5] * 48, 20]
    [anomaly] = watch("job", runs, int(runs.at_us[-1]), is_hourly=False)
    assert (
        anomaly.runs == judge("duration_outlier", runs).flagged.sum() == 32
    )  # then the level follows


def test_the_recovery_from_a_slowdown_is_not_an_outlier() -> None:
    runs = history()
    runs.duration_ms[-25:-2] *= 5
    assert [anomaly_type(anomaly) for anomaly in latest(runs)] == ["slowdown"]
    runs.duration_ms[-1] = 2000
    assert [anomaly_type(anomaly) for anomaly in latest(runs)] == ["slowdown", "outlier"]
