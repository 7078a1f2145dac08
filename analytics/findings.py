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
from analytics.models.change import SETTLED_RUNS
from analytics.models.detector import OUTLIER_DETECTOR, Detector, DetectorResult, Signal, detectors
from analytics.models.detectors.failure_spike import WINDOW, FailureSpike
from analytics.models.formatting import format_with_unit
from analytics.models.frequency import is_infrequent
from analytics.models.goals import goal_of
from analytics.models.metric_habits import HOLD_US
from analytics.models.runs import Runs
from analytics.models.scale import is_reported
from analytics.stats.arrays import Bools, Floats
from analytics.stats.windows import streak_lengths
from engine.core.clock import DAY_US, HOUR_US
from engine.core.ids import Instant, JobId, finding_id
from engine.model.finding import CERTAIN_SCORE, Finding, FindingState

Indexes = NDArray[np.int64]

RUNS_TO_RESOLVE: Final = 20
QUIET_US: Final = 5 * DAY_US
"""An episode ends after `RUNS_TO_RESOLVE` normal runs, or with a normal run this much later."""
METRIC_QUIET_US: Final = 2 * DAY_US - HOUR_US
"""The same for a metric, whose episode includes every run until the values have recovered."""
USUAL_RUNS: Final = 56
ALIKE_RUNS_MIN: Final = 5
ALIKE_SHARE: Final = 0.15
"""The usual range is that of the earlier runs whose expected value was within this share."""
UNUSUAL_DISTANCES: Final = 5
"""It leaves out a value that is this many times as far from the median as the average one."""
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
            evidence=_subject(runs.metric, detector.signal) + lasting.summary,
        )
        yield resolved(anomaly) if lasting.is_over else anomaly
    if judged.lasting is not None:
        return
    previous, episodes = -1, _episodes(runs, judged, detector, ended)
    # A weekend without rows does not show that a metric has recovered.
    scored = runs.only(~np.isnan(judged.score)) if is_reported(runs.metric) else runs
    for indexes in episodes:
        first, last = int(indexes[0]), int(indexes[-1])
        worst = _worst_run(judged, indexes)
        if detector is FailureSpike:
            anomaly = _with_failed_runs(finding(first, last, worst), runs, previous, first, last)
        else:
            # The first run of a change may be too close to normal to be flagged on its own.
            onset = first if judged.onsets is None else max(previous + 1, int(judged.onsets[first]))
            anomaly = finding(onset, last, worst)
            evidence = _evidence(anomaly, runs, judged, onset, worst)
            anomaly = replace(anomaly, evidence=evidence, runs=anomaly.runs + first - onset)
        previous = last
        is_lone_failure = detector is FailureSpike and anomaly.runs == 1
        if not _is_confirmed(name, runs, judged, indexes) or is_lone_failure:
            continue
        # The days after one that a rerun has damaged ran before it, so they are no recovery.
        was_rerun = runs.is_replaced is not None and runs.is_replaced[last]
        if is_reported(runs.metric) and judged.flagged[last + 1 : last + 2].any():
            yield resolved(anomaly, "followed by another anomaly")
        elif was_rerun or not has_ended(scored, int(runs.at_us[last])):
            yield anomaly
        elif is_reported(runs.metric) and _has_become_usual(anomaly, runs, last):
            yield resolved(anomaly, "the new level is now the usual one")
        else:
            yield resolved(anomaly)


def _worst_run(judged: DetectorResult, indexes: Indexes) -> int:
    """Return the run with the highest score, and of equal ones the furthest from its range."""
    beyond = np.fmax(judged.low - judged.value, judged.value - judged.high)[indexes]
    order = np.lexsort(
        (-np.nan_to_num(beyond) * (judged.onsets is not None), -judged.score[indexes])
    )
    return int(indexes[order[0]])


def _has_become_usual(anomaly: Finding, runs: Runs, last: int) -> bool:
    """Return whether a metric's anomaly ended because it was old, and not because it recovered."""
    is_old = runs.at_us[last + 1] - anomaly.first_us > HOLD_US
    return bool(is_old and not anomaly.low <= runs.duration_ms[last + 1] <= anomaly.high)


def resolved(finding: Finding, note: str = "back to normal") -> Finding:
    """Return an anomaly as it is once detection has ended it."""
    return replace(finding, state=FindingState.RESOLVED, by=ANALYST, note=note)


def overlaps(finding: Finding, other: Finding) -> bool:
    """Return whether two anomalies overlap in time."""
    return other.first_us <= finding.last_us and finding.first_us <= other.last_us


def has_ended(runs: Runs, last_us: Instant) -> bool:
    """Return whether the runs after an episode's last flagged run, all normal, have ended it."""
    later_us = runs.at_us[runs.at_us > last_us]
    return len(later_us) >= RUNS_TO_RESOLVE or bool((later_us >= last_us + _quiet_us(runs)).any())


def _quiet_us(runs: Runs) -> int:
    return METRIC_QUIET_US if is_reported(runs.metric) else QUIET_US


def _episodes(
    runs: Runs, judged: DetectorResult, detector: type[Detector], ended: Sequence[Finding]
) -> list[Indexes]:
    """Group the indexes of the flagged runs into episodes."""
    indexes = np.flatnonzero(judged.flagged)
    if not len(indexes):
        return []
    is_scored = ~np.isnan(judged.score) | (not is_reported(runs.metric))
    scored_us = np.maximum.accumulate(np.where(is_scored, runs.at_us, 0))
    quiet_us = scored_us[indexes[1:] - 1] - runs.at_us[indexes[:-1]]
    normal_runs = np.diff(np.cumsum(is_scored)[indexes]) - 1
    is_new = (normal_runs >= RUNS_TO_RESOLVE) | (quiet_us >= _quiet_us(runs))
    if judged.onsets is not None:  # a further change during one that lasts
        onsets = judged.onsets[indexes]
        is_further = (onsets[1:] == indexes[1:]) & (onsets[:-1] < indexes[:-1])
        is_new |= is_further & (np.diff(indexes) == 1)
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
        if is_reported(runs.metric):
            is_alike = _continues_accepted_level(ended, runs, judged, after)
        if judged.onsets is not None and ended.by != ANALYST:
            # Resolving accepts a level, but neither an empty result nor a broken bound.
            is_wrong = goal_of(runs).has_bound | (bool(runs.metric) & (judged.value == 0))
            is_alike &= ~(is_wrong & (judged.score >= CERTAIN_SCORE))
        continues = (is_unusual & is_alike) | np.isnan(judged.score)
    is_new = is_unusual[after:] & ~np.logical_and.accumulate(continues[after:])
    return after + int(np.argmax(is_new)) if is_new.any() else len(runs)


def _continues_accepted_level(
    ended: Finding, runs: Runs, judged: DetectorResult, after: int
) -> Bools:
    """Return the runs that are like a metric's resolved anomaly, if a user accepted its level."""
    onset = after - 1 if judged.onsets is None else int(judged.onsets[after - 1])
    lasted = max(after - onset, int(streak_lengths(judged.flagged)[after - 1]))
    is_accepted = ended.by != ANALYST and lasted >= SETTLED_RUNS
    sizes = np.abs(runs.duration_ms), abs(ended.value)
    return np.asarray(is_accepted & (np.maximum(*sizes) <= WORSE_FACTOR * np.minimum(*sizes)))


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


def _evidence(anomaly: Finding, runs: Runs, judged: DetectorResult, first: int, worst: int) -> str:
    """Describe an anomaly by its worst value, and by the values that were observed before it.

    The description has no count, because it is stored and would fall behind the list of runs while
    the episode grows.
    """
    goal, unit = goal_of(runs), anomaly.unit
    words = (
        f"{_subject(runs.metric, Signal(anomaly.signal))}{format_with_unit(anomaly.value, unit)}"
    )
    if anomaly.detector == OUTLIER_DETECTOR:
        is_low = goal.at_least is not None and anomaly.value < goal.at_least
        is_high = goal.at_most is not None and anomaly.value > goal.at_most
        if (bound := goal.at_least if is_low else goal.at_most if is_high else None) is not None:
            value, limit = (format_with_unit(number, unit) for number in (anomaly.value, bound))
            if value == limit:  # they differ by less than is usually shown
                value, limit = f"{anomaly.value:.10g}", f"{bound:.10g}"
            side = "least" if is_low else "most"
            return f"{_subject(runs.metric, Signal.DURATION)}{value}, should be at {side} {limit}"
        return f"{words}, {usual_words(_alike_values(judged, first, worst), unit)}"
    return f"{words}, {usual_words(np.array([anomaly.low, anomaly.high]), unit)}"


def _alike_values(judged: DetectorResult, first: int, worst: int) -> Floats:
    """Return the normal values before an episode, of runs like its worst one, such as weekdays."""
    expected = judged.expected[worst]
    is_normal = ~judged.flagged & ~np.isnan(judged.value) & ((judged.value != 0) | (expected == 0))
    earlier = np.flatnonzero(is_normal[:first])[-USUAL_RUNS:]
    distances = np.nan_to_num(np.abs(judged.expected[earlier] - expected), nan=np.inf)
    count = max(ALIKE_RUNS_MIN, int((distances <= ALIKE_SHARE * abs(expected)).sum()))
    alike = judged.value[earlier[np.argsort(distances, kind="stable")[:count]]]
    if not len(alike):
        return np.array([expected])
    # A holiday raised no alarm, but it is not usual either.
    apart = np.abs(alike - np.median(alike))
    return np.asarray(alike[apart <= UNUSUAL_DISTANCES * np.mean(apart)])


def usual_words(values: Floats, unit: str) -> str:
    """Describe the range of some values.

    >>> usual_words(np.array([0.91, 0.9]), "number"), usual_words(np.zeros(3), "number")
    ('usual is 0.9 to 0.91', 'usual is 0')
    """
    edges = (format_with_unit(float(edge), unit) for edge in (values.min(), values.max()))
    return f"usual is {' to '.join(dict.fromkeys(edges))}"


def _subject(metric: str, signal: Signal) -> str:
    """Return the words with which the evidence names its measure, if it is about one."""
    return f"{metric_title(metric)}: " if metric or signal is Signal.DURATION else ""


def _json_safe(value: float) -> float:
    """Round a number for JSON, replacing NaN and infinity with 0."""
    if 0 < abs(value) < 1e-3:  # a tiny metric must not become a zero
        return float(f"{value:.6g}")
    return round(float(value), 6) if math.isfinite(value) else 0.0
