"""Tests which anomalies feedback suppresses, and what a job's sensitivity changes."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from analytics.anomaly_detection import watch
from analytics.feedback import apply_feedback, can_repeat
from analytics.imported_history import replay
from analytics.models.detector import judge
from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.model.finding import Feedback, Finding, FindingState, Recurrence
from engine.model.jobs.job import Sensitivity
from tests.engine.history.events import make_finding

BERLIN = ZoneInfo("Europe/Berlin")


def anomaly(first: str, last: str = "", **fields: object) -> Finding:
    first_us, last_us = (
        int(datetime.fromisoformat(f"2026-{text}").replace(tzinfo=BERLIN).timestamp()) * SECOND_US
        for text in (first, last or first)
    )
    return make_finding(id=f"fin_{first}", first_us=first_us, last_us=last_us, **fields)


def marked(finding: Finding, feedback: Feedback, repeats: Recurrence | None = None) -> Finding:
    return replace(
        finding, state=FindingState.RESOLVED, by="bob", feedback=feedback, repeats=repeats
    )


@pytest.mark.parametrize(
    ("fields", "is_reported"),
    [
        ({"value": 4300.0}, False),
        ({"detector": "duration_seasonal"}, False),
        ({"value": 4500.0}, True),
        ({"runs": 5}, True),
        ({"value": 100.0}, True),
        ({"detector": "lasting_change"}, True),
        ({"signal": "failures", "unit": "share", "value": 0.5, "low": 0.0}, True),
    ],
)
def test_false_positive_suppresses_only_what_is_no_more_extreme(
    fields: dict[str, object], is_reported: bool
) -> None:
    stored = [marked(anomaly("03-01 02:00"), Feedback.FALSE_POSITIVE)]
    later = anomaly("03-20 14:00", **fields)
    assert apply_feedback(later, stored, BERLIN) == (later if is_reported else None)


@pytest.mark.parametrize(
    ("repeats", "at", "is_reported"),
    [
        (None, "03-01 04:00", True),
        (Recurrence.DAILY, "04-09 03:10", False),  # after the change to summer time
        (Recurrence.DAILY, "04-09 05:30", True),
        (Recurrence.WEEKLY, "04-11 04:00", False),
        (Recurrence.WEEKLY, "04-12 04:00", True),
        (Recurrence.MONTHLY, "03-31 04:00", False),
        (Recurrence.MONTHLY, "03-28 04:00", True),
    ],
)
def test_expected_event_is_not_reported_when_it_repeats(
    repeats: Recurrence | None, at: str, is_reported: bool
) -> None:
    stored = [marked(anomaly("02-28 04:00"), Feedback.EXPECTED, repeats)]
    assert (apply_feedback(anomaly(at), stored, BERLIN) is not None) is is_reported
    assert apply_feedback(anomaly(at, value=7000.0), stored, BERLIN) is not None


def test_weekly_event_that_forms_one_episode_does_not_hide_other_days() -> None:
    stored = [marked(anomaly("03-01 04:00", "03-15 04:00"), Feedback.EXPECTED, Recurrence.WEEKLY)]
    assert apply_feedback(anomaly("03-01 04:00", "03-22 04:00"), stored, BERLIN) is None
    assert apply_feedback(anomaly("03-01 04:00", "03-18 04:00"), stored, BERLIN) is not None


def test_episode_that_worsens_after_feedback_becomes_one_new_anomaly() -> None:
    judged = marked(anomaly("03-01 04:00"), Feedback.FALSE_POSITIVE)
    assert apply_feedback(anomaly("03-01 04:00", "03-01 05:00"), [judged], BERLIN) is None
    worse = apply_feedback(anomaly("03-01 04:00", "03-01 06:00", value=9e4), [judged], BERLIN)
    assert worse is not None
    assert worse.id != judged.id
    assert worse.first_us > judged.last_us
    longer = anomaly("03-01 04:00", "03-01 09:00", value=9e4)
    assert apply_feedback(longer, [judged, worse], BERLIN) == replace(
        longer, id=worse.id, first_us=worse.first_us
    )


def test_expected_failing_hour_does_not_hide_another_hour() -> None:
    fields = {"detector": "failing_hour", "signal": "failures", "unit": "share", "low": 0.0}
    stored = [marked(anomaly("01-01 03:00", "01-20 12:00", **fields), Feedback.EXPECTED)]
    assert apply_feedback(anomaly("04-02 03:30", "04-20 10:00", **fields), stored, BERLIN) is None
    assert apply_feedback(anomaly("04-02 07:00", "04-20 10:00", **fields), stored, BERLIN)


def noisy_runs(count: int, step_us: int) -> Runs:
    durations = 1000 * np.exp(np.random.default_rng(1).normal(0, 0.1, count))
    return Runs.of_values(np.arange(count) * step_us, durations)


def test_expected_slowdown_becomes_the_baseline() -> None:
    runs = noisy_runs(160, DAY_US)
    runs.duration_ms[100:] *= 2

    def slowdowns(count: int, known: list[Finding]) -> list[Finding]:
        found = watch("job_1", runs.only(slice(count)), int(runs.at_us[count - 1]), known=known)
        return [finding for finding in found if finding.detector == "lasting_change"]

    (slowdown,) = slowdowns(125, [])
    assert slowdowns(160, [slowdown])
    assert not slowdowns(160, [marked(slowdown, Feedback.EXPECTED)])


@pytest.mark.slow
def test_hourly_month_end_peak_is_not_reported_once_it_is_marked_as_repeating() -> None:
    runs = noisy_runs(62 * 24, HOUR_US)  # from 1 January
    january, february = 30 * 24, 58 * 24
    for begin in (january, february):
        runs.duration_ms[begin : begin + 24] *= 4
    past = runs.only(slice(january - 584, january + 100))  # a step ends in the 16th slow hour
    [peak] = [finding for step in replay("job_1", past, past) for finding in step.ended]
    assert (peak.detector, peak.last_us) == ("lasting_change", runs.at_us[january + 23])
    assert can_repeat(peak)
    stored = [marked(peak, Feedback.EXPECTED, Recurrence.MONTHLY)]

    def reported(hours: int) -> list[str]:
        seen = runs.only(slice(february + hours))
        found = watch("job_1", seen, int(seen.at_us[-1]), known=stored)
        assert found
        return [f.detector for f in found if apply_feedback(f, stored, UTC)]

    for hours in (3, 12, 25, 26, 27, 30):
        assert reported(hours) == []
    runs.duration_ms[february + 24 :] *= 4
    assert reported(30) == ["lasting_change"], "the job stayed slow"


def test_feedback_on_a_slowdown_that_has_ended_does_not_change_the_baseline() -> None:
    runs = noisy_runs(160, DAY_US)
    runs.duration_ms[100:130] *= 3
    [slowdown] = [finding for step in replay("job_1", runs, runs) for finding in step.ended]
    known = [marked(slowdown, Feedback.EXPECTED)]
    assert watch("job_1", runs, int(runs.at_us[-1]), known=known) == []


def test_higher_sensitivity_reports_smaller_outliers() -> None:
    runs = noisy_runs(150, HOUR_US)

    def reporting(factor: float) -> list[str]:
        durations = runs.duration_ms.copy()
        durations[-3:] = 1000 * factor
        levels = []
        for level in (Sensitivity.LOW, Sensitivity.NORMAL, Sensitivity.HIGH):
            changed = replace(runs, duration_ms=durations, sensitivity=level)
            result = judge("duration_outlier", changed)
            assert result.flagged[-1] == (result.value[-1] > result.high[-1])
            if any(found.unit == "ms" for found in watch("job_1", changed, int(runs.at_us[-1]))):
                levels.append(level.value)
        return levels

    assert reporting(1.8) == ["high"]
    assert reporting(2.4) == ["normal", "high"]
    assert reporting(5.0) == ["low", "normal", "high"]
