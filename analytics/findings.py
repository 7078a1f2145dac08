"""Turns the runs that a detector flagged as unusual into anomalies.

Flagged runs that are close together form one episode.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.charts.units import metric_title
from analytics.models.detector import Detector, DetectorResult, Signal, detectors
from analytics.models.detectors.failure_spike import WINDOW, FailureSpike, streak_lengths
from analytics.models.formatting import format_with_unit
from analytics.models.frequency import is_infrequent
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId, finding_id
from engine.model.finding import Finding, FindingState

Indexes = NDArray[np.int64]

RUNS_TO_RESOLVE: Final = 20
QUIET_US: Final = 5 * DAY_US
"""An episode ends after `RUNS_TO_RESOLVE` normal runs, or with a normal run this much later."""
LONE_SCORE_MIN: Final = 1.5
"""The score that a single flagged run needs if it is a gap, or if an extension flagged it."""
FREQUENT_MIN: Final = 5
"""Minimum number of too-frequent runs needed to report an anomaly."""
WORSE_FACTOR: Final = 2
"""A run with this multiple of a resolved anomaly's score no longer continues that anomaly."""

ANALYST = "analyst"


def findings(
    job_id: JobId,
    name: str,
    detector: type[Detector],
    runs: Runs,
    judged: DetectorResult,
    ended: Sequence[Finding] = (),
) -> Iterator[Finding]:
    """Yield the anomaly episodes of one job that are worth reporting, oldest first.

    Args:
        job_id: the job that the runs belong to.
        name: the detector's registered name.
        detector: the detector class.
        runs: the job's runs, oldest first.
        judged: the detector's result for these runs.
        ended: the detector's resolved anomalies, which later runs do not join.
    """

    def finding(first: int, last: int, worst: int) -> Finding:
        return Finding(
            id=finding_id(
                job_id, f"{name}:{runs.metric}" if runs.metric else name, str(runs.ids[first])
            ),
            job_id=job_id,
            detector=name,
            signal=(Signal.METRIC if runs.metric else detector.signal).value,
            metric=runs.metric,
            first_us=int(runs.at_us[first]),
            last_us=int(runs.at_us[last]),
            runs=int(judged.flagged[first : last + 1].sum()),
            score=round(min(float(judged.score[worst]), 1e6), 3),
            value=_json_safe(judged.value[worst]),
            low=_json_safe(judged.low[worst]),
            high=_json_safe(judged.high[worst]),
            unit=judged.unit,
            execution_id=str(runs.ids[worst]),
            evidence="",
        )

    for lasting in judged.lasting or ():
        anomaly = replace(
            finding(lasting.first, lasting.last, lasting.last),
            first_us=lasting.since_us,
            runs=int((runs.at_us[: lasting.last + 1] >= lasting.since_us).sum()),
            execution_id=str(
                runs.ids[lasting.last if lasting.example is None else lasting.example]
            ),
            evidence=_subject(runs.metric) + lasting.summary,
        )
        yield resolved(anomaly) if lasting.is_over else anomaly
    previous = -1
    for indexes in _episodes(runs, judged, detector, ended) if judged.lasting is None else ():
        first, last = int(indexes[0]), int(indexes[-1])
        anomaly = finding(first, last, int(indexes[np.argmax(judged.score[indexes])]))
        if detector is FailureSpike:
            anomaly = _with_failed_runs(anomaly, runs, previous, first, last)
        else:
            anomaly = _with_evidence(anomaly)
        previous = last
        is_lone_failure = detector is FailureSpike and anomaly.runs == 1
        if _is_confirmed(name, runs, judged, indexes) and not is_lone_failure:
            yield resolved(anomaly) if has_ended(runs, int(runs.at_us[last])) else anomaly


def resolved(finding: Finding, note: str = "back to normal") -> Finding:
    """Return an anomaly as it is once detection has ended it."""
    return replace(finding, state=FindingState.RESOLVED, by=ANALYST, note=note)


def overlaps(finding: Finding, other: Finding) -> bool:
    """Return whether two anomalies overlap in time."""
    return other.first_us <= finding.last_us and finding.first_us <= other.last_us


def has_ended(runs: Runs, last_us: Instant) -> bool:
    """Return whether the runs after an episode's last flagged run, all normal, have ended it."""
    later_us = runs.at_us[runs.at_us > last_us]
    return len(later_us) >= RUNS_TO_RESOLVE or bool((later_us >= last_us + QUIET_US).any())


def _episodes(
    runs: Runs, judged: DetectorResult, detector: type[Detector], ended: Sequence[Finding]
) -> list[Indexes]:
    """Group the indexes of the flagged runs into episodes."""
    indexes = np.flatnonzero(judged.flagged)
    if not len(indexes):
        return []
    quiet_us = runs.at_us[indexes[1:] - 1] - runs.at_us[indexes[:-1]]
    is_new = (np.diff(indexes) > RUNS_TO_RESOLVE) | (quiet_us >= QUIET_US)
    starts = {0, *(np.flatnonzero(is_new) + 1)}
    if detector.signal is Signal.DURATION:
        # Only the first change of side counts, or an erratic job would get an anomaly for each run.
        is_slow = (judged.value > judged.high)[indexes]
        for start, end in pairwise([*sorted(starts), len(indexes)]):
            starts.add(start + np.argmax(is_slow[start:end] != is_slow[start]))
    if runs.metric:  # a drop to zero needs its own alert, even during a smaller anomaly
        is_zero = judged.value[indexes] == 0
        for start, end in pairwise([*sorted(starts), len(indexes)]):
            starts.add(start + np.argmax(is_zero[start:end]))
    for anomaly in ended:
        if anomaly.last_us >= runs.at_us[0]:
            starts.add(np.searchsorted(indexes, _next_incident(anomaly, runs, judged, detector)))
    return [episode for episode in np.split(indexes, sorted(starts)) if len(episode)]


def _next_incident(
    ended: Finding, runs: Runs, judged: DetectorResult, detector: type[Detector]
) -> int:
    """Return the index of the first unusual run that does not continue a resolved anomaly's streak.

    The result is `len(runs)` if there is none.
    """
    after = int(np.searchsorted(runs.at_us, ended.last_us, side="right"))
    if detector is FailureSpike:
        is_unusual = continues = runs.failed
    else:
        is_unusual, is_above = judged.flagged, judged.value > judged.high
        is_alike = (is_above == is_above[after - 1]) & (judged.score < WORSE_FACTOR * ended.score)
        if judged.unit == "ms":  # this score is logarithmic, so it hides large ratios
            ratio = (1 + judged.value) / (1 + ended.value)
            is_alike &= np.where(is_above, ratio, 1 / ratio) < WORSE_FACTOR
        continues = (is_unusual & is_alike) | np.isnan(judged.score)
    is_new = is_unusual[after:] & ~np.logical_and.accumulate(continues[after:])
    return after + int(np.argmax(is_new)) if is_new.any() else len(runs)


def _is_confirmed(name: str, runs: Runs, judged: DetectorResult, indexes: Indexes) -> bool:
    """Return whether an episode is more than a stray flag."""
    first = int(indexes[0])
    is_clear = len(indexes) > 1 or bool(judged.score[first] >= LONE_SCORE_MIN)
    if detectors.get(name).signal is not Signal.CADENCE:
        return is_clear or not detectors.is_added(name)
    is_wide = judged.value[indexes] > judged.high[indexes]
    is_regular = judged.high[first] < 2 * judged.expected[first]
    if is_wide[0] and is_regular and is_infrequent(runs):
        return True  # a single missed run
    return is_clear and (bool(is_wide.any()) or len(indexes) >= FREQUENT_MIN)


def _with_failed_runs(
    anomaly: Finding, runs: Runs, previous: int, first: int, last: int
) -> Finding:
    """Return a failure anomaly that reaches from its first failed run to its last.

    Args:
        anomaly: the anomaly of the flagged runs. The failures began before those.
        runs: the job's runs.
        previous: the index of the previous episode's last flagged run, or -1.
        first: the index of this episode's first flagged run.
        last: the index of its last one.
    """
    streak = int(streak_lengths(runs.failed)[first])
    is_streak = streak > 1 and runs.failed[: first + 1 - streak][streak - WINDOW :].sum() < streak
    start = max(previous + 1, first + 1 - (streak if is_streak else WINDOW))
    failed = start + np.flatnonzero(runs.failed[start : last + 1])
    begin, end = int(failed[0]), int(failed[-1])
    count = end + 1 - begin
    evidence = f"{len(failed)} of {count} runs failed"
    if len(failed) == count:
        evidence = f"{count} consecutive failures"
    if begin:
        evidence += f"; {runs.failed[:begin].sum()} of the {begin} runs before failed"
    return replace(
        anomaly,
        first_us=int(runs.at_us[begin]),
        last_us=int(runs.at_us[end]),
        runs=len(failed),
        execution_id=str(runs.ids[end]),
        evidence=evidence,
    )


def _with_evidence(anomaly: Finding) -> Finding:
    """Describe an anomaly by its worst value and that run's range.

    The description has no count, because it is stored and would fall behind the list of runs while
    the episode grows.
    """
    value, low, high = (
        format_with_unit(number, anomaly.unit)
        for number in (anomaly.value, anomaly.low, anomaly.high)
    )
    usual = f"{low} to {high}" if anomaly.low or not anomaly.metric else f"up to {high}"
    return replace(anomaly, evidence=f"{_subject(anomaly.metric)}{value}, usual is {usual}")


def _subject(metric: str) -> str:
    """Return the words with which the evidence names its metric. Durations need none."""
    return f"{metric_title(metric)}: " if metric else ""


def _json_safe(value: float) -> float:
    """Round a number for JSON, replacing NaN and infinity with 0."""
    if 0 < abs(value) < 1e-3:  # a tiny metric must not become a zero
        return float(f"{value:.6g}")
    return round(float(value), 6) if math.isfinite(value) else 0.0
