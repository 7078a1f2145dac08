"""Tests for grouping flagged runs into anomalies."""

from __future__ import annotations

from collections import Counter

import numpy as np
import pytest

from analytics.anomaly_detection import RECENT_US, watch
from analytics.findings import RUNS_TO_RESOLVE, findings
from analytics.imported_history import replay
from analytics.models.detector import detectors
from analytics.models.runs import Runs
from engine.model.finding import Finding, FindingState
from tests.kit.runs import MINUTE_US, noise


def detect_anomalies(runs: Runs, name: str = "duration_outlier") -> list[Finding]:
    detector = detectors.get(name)
    return list(findings("job_1", name, detector, runs, detector().judge(runs)))


def test_nearby_flags_form_one_episode_that_names_its_worst_run() -> None:
    runs = noise(1, 400)
    runs.duration_ms[[300, 303, 306]] *= [6, 20, 6]
    (anomaly,) = detect_anomalies(runs)
    assert anomaly.runs == 3
    assert anomaly.execution_id == "exe_303"
    assert anomaly.first_us == runs.at_us[300]
    assert "usual is" in anomaly.evidence
    assert anomaly.value > anomaly.high


def test_distant_flags_form_separate_episodes() -> None:
    runs = noise(1, 400)
    runs.duration_ms[[300, 301 + RUNS_TO_RESOLVE]] *= 20
    assert len({anomaly.id for anomaly in detect_anomalies(runs)}) == 2


def test_the_same_episode_seen_later_has_the_same_id() -> None:
    runs = noise(1, 400)
    runs.duration_ms[[390, 395]] *= 20
    (later,) = detect_anomalies(runs)
    runs.duration_ms[395] /= 20
    (earlier,) = detect_anomalies(runs)
    assert earlier.id == later.id
    assert earlier.runs < later.runs


def test_episode_resolves_after_enough_normal_runs() -> None:
    runs = noise(1, 400)
    runs.duration_ms[400 - RUNS_TO_RESOLVE] *= 20
    assert detect_anomalies(runs)[0].state is FindingState.OPEN
    runs = noise(1, 400)
    runs.duration_ms[399 - RUNS_TO_RESOLVE] *= 20
    (anomaly,) = detect_anomalies(runs)
    assert (anomaly.state, anomaly.by) == (FindingState.RESOLVED, "analyst")


@pytest.mark.slow
def test_noise_gives_at_most_one_anomaly_per_thousand_runs() -> None:
    counts: Counter[str] = Counter()
    for seed in range(20):
        runs = noise(100 + seed, 500)
        counts.update(anomaly.detector for anomaly in watch("job_1", runs, int(runs.at_us[-1])))
    assert counts.total() <= 10, counts


def test_a_long_incident_does_not_hide_a_smaller_one() -> None:
    runs = noise(1, 400, fails=0)
    runs.duration_ms[200:205] *= 100
    runs.duration_ms[300:303] *= 5
    assert [anomaly.first_us for anomaly in detect_anomalies(runs)] == [*runs.at_us[[200, 300]]]


@pytest.mark.parametrize("step", [1, 3])
def test_earlier_spikes_do_not_hide_a_lower_but_longer_incident(step: int) -> None:
    runs = noise(1, 400, fails=0)
    runs.duration_ms[[100, 150, 200]] *= 100
    runs.duration_ms[300:340:step] *= 5
    assert detect_anomalies(runs)[-1].first_us == runs.at_us[300]


def test_failed_runs_do_not_interrupt_consecutive_outliers() -> None:
    runs = noise(1, 400, fails=0)
    runs.duration_ms[[100, 150, 200]] *= 100
    runs.duration_ms[300:307] *= 5
    runs.failed[301:307:2] = True
    found = [a for a in watch("job_1", runs, int(runs.at_us[-1])) if a.signal == "duration"]
    assert found[-1].first_us == runs.at_us[300]


@pytest.mark.slow
def test_heavy_tailed_noise_gives_few_anomalies() -> None:
    runs = noise(1, 8000, every_us=60 * MINUTE_US, fails=0)
    runs.duration_ms[:] = 1000 * np.exp(0.2 * np.random.default_rng(1).standard_t(4, len(runs)))
    assert sum(len(step.ended) for step in replay("job_1", runs, runs)) < 32, "4 in 1,000 runs"


def test_a_small_change_in_a_steady_job_is_not_reported() -> None:
    runs = noise(1, 400, fails=0)
    runs.duration_ms[:] = 1000
    runs.duration_ms[200:205], runs.duration_ms[300:305] = 1900, 2100
    assert [anomaly.value for anomaly in detect_anomalies(runs)] == [2100]


@pytest.mark.slow
def test_an_outlier_at_the_same_time_every_day_is_not_reported() -> None:
    runs = noise(1, 1500, every_us=3 * MINUTE_US, fails=0)
    runs.duration_ms[1490::-480] = 50_000
    assert not [a for a in watch("job_1", runs, int(runs.at_us[-1])) if a.state == "open"]
    runs.duration_ms[1490] *= 5
    assert [a for a in watch("job_1", runs, int(runs.at_us[-1])) if a.state == "open"]


def test_old_anomalies_are_not_reported() -> None:
    runs = noise(1, 400)
    runs.duration_ms[300] *= 20
    then = int(runs.at_us[300])
    assert watch("job_1", runs, then + RECENT_US)
    assert not watch("job_1", runs, then + RECENT_US + 1)


@pytest.mark.parametrize("size", [0, 1, 19])
def test_new_job_has_no_anomalies(size: int) -> None:
    assert watch("job_1", noise(1, size), 0) == []


def test_anomaly_values_are_finite() -> None:
    runs = noise(1, 60)
    runs.duration_ms[:] = 0.0
    runs.duration_ms[50] = 1e12
    for anomaly in detect_anomalies(runs):
        assert np.isfinite([anomaly.score, anomaly.value, anomaly.low, anomaly.high]).all()


def test_failing_plugin_detector_does_not_block_the_others(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    class Fails(detectors.get("duration_outlier")):  # type: ignore[misc]
        def judge(self, runs: Runs) -> None:
            raise ZeroDivisionError

    detectors.names()
    monkeypatch.setitem(detectors._by_name, "fails", Fails)
    monkeypatch.setattr(detectors, "_added", frozenset({"fails"}))
    runs = noise(1, 400)
    runs.duration_ms[-1] *= 20
    assert watch("job_1", runs, int(runs.at_us[-1]))
    assert "the detector fails cannot judge the runs of job_1" in caplog.text
