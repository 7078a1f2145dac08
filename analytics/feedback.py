"""Applies users' feedback to detected anomalies, and measures how many were false positives.

The leader passes every detected anomaly through `apply_feedback` before recording it. This module
therefore imports none of the detectors.
"""

from __future__ import annotations

from calendar import monthrange
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, tzinfo
from typing import Final, Literal, get_args

from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.core.ids import Instant, finding_id
from engine.model.finding import CERTAIN_SCORE, Feedback, Finding, FindingState, Recurrence
from engine.model.runs.report import BUILT_IN_METRICS

AnomalyType = Literal["slowdown", "speedup", "failures", "irregular", "outlier", "metric", "table"]
Harm = Literal["high", "medium", "low"]
HARMS: Final = get_args(Harm)

MARGINS: Final = {Feedback.FALSE_POSITIVE: 1.1, Feedback.EXPECTED: 1.5}
"""The factor by which a value must exceed the one with feedback to count as more extreme."""
RUNS_FACTOR: Final = 2
"""An anomaly with more than this many times the runs of a false positive is more extreme."""
TIME_TOLERANCE: Final = timedelta(hours=1)
PERIODS: Final = {
    Recurrence.DAILY: timedelta(days=1),
    Recurrence.WEEKLY: timedelta(days=7),
    Recurrence.MONTHLY: timedelta(days=28),
}
"""The shortest time between two occurrences."""
FAILING_HOUR: Final = "failing_hour"
LEVEL_DETECTORS: Final = ("lasting_change", "level_shift")
MISSING_METRIC: Final = "metric_missing"
STUCK_METRIC: Final = "metric_stuck"
STALE_DETECTORS: Final = (MISSING_METRIC, STUCK_METRIC)
HARMLESS_RUNS_MAX: Final = 2
RECOVERY_LAG_US: Final = 2 * HOUR_US
"""A slowdown or speedup includes up to two normal hours, because the third confirms its end."""


def anomaly_type(finding: Finding) -> AnomalyType:
    """Return what is unusual in an anomaly, whichever detector found it."""
    if finding.metric:
        return "metric"
    if finding.detector in LEVEL_DETECTORS:
        return "slowdown" if is_above(finding) else "speedup"
    if finding.signal == "failures":
        return "failures"
    if finding.signal == "table":
        return "table"
    return "irregular" if finding.signal == "cadence" else "outlier"


def harm(finding: Finding) -> Harm:
    """Return how much an anomaly is likely to cost. `anomalies.sql` has the same rule.

    Failures, empty results and changed tables have lost work. A run or two that only needed more
    time or memory than usual still did theirs, unless they broke their owner's bound.
    """
    if finding.signal in ("failures", "table") or (finding.metric and finding.value == 0):
        return "high"
    is_cost = finding.signal != "cadence" and finding.metric in ("", *BUILT_IN_METRICS)
    is_brief = not is_sustained(finding) and finding.runs <= HARMLESS_RUNS_MAX
    is_slow = finding.value > finding.high and finding.score < CERTAIN_SCORE
    return "low" if is_cost and is_brief and is_slow else "medium"


def is_sustained(finding: Finding) -> bool:
    """Return whether an anomaly is a lasting condition, and not an event that could repeat."""
    return finding.detector in (FAILING_HOUR, *LEVEL_DETECTORS)


def can_repeat(finding: Finding) -> bool:
    """Return whether an anomaly can be marked as repeating. A slowdown can, once it has ended."""
    has_ended = finding.state is FindingState.RESOLVED
    return not is_sustained(finding) or (has_ended and finding.detector != FAILING_HOUR)


def apply_feedback(detected: Finding, stored: Sequence[Finding], zone: tzinfo) -> Finding | None:
    """Return the anomaly to record for a detected one, or None if feedback suppresses it.

    Args:
        detected: an anomaly as a detector reports it.
        stored: the recorded anomalies of the same job.
        zone: the job's time zone.
    """
    judged = [finding for finding in stored if finding.feedback is not None]
    if not judged:
        return detected
    episodes = [finding for finding in stored if is_same_episode(finding, detected)]
    if not episodes:
        return None if any(_covers(finding, detected, zone) for finding in judged) else detected
    if not any(finding.feedback for finding in episodes):
        return detected
    # Recorded as it is, the report would be merged into the anomaly with feedback and ignored.
    latest = max(episodes, key=lambda finding: finding.last_us)
    if latest.feedback is None:
        return replace(detected, id=latest.id, first_us=latest.first_us)
    if detected.last_us <= latest.last_us or is_sustained(latest):
        return None
    rest = replace(
        detected,
        id=finding_id(detected.job_id, detected.detector, latest.id),
        first_us=detected.last_us,
        runs=1,
    )
    if latest.repeats is None and not _is_more_extreme(rest, latest):
        return None
    return None if any(_covers(finding, rest, zone) for finding in judged) else rest


def is_same_episode(stored: Finding, detected: Finding) -> bool:
    """Return whether a detected anomaly is a recorded one, as the state machine decides it."""
    return stored.id == detected.id or (
        stored.detector == detected.detector
        and stored.metric == detected.metric
        and stored.first_us <= detected.last_us
        and detected.first_us <= stored.last_us
    )


def _covers(judged: Finding, detected: Finding, zone: tzinfo) -> bool:
    """Return whether the feedback on one anomaly also applies to another of the same job."""
    if judged.metric != detected.metric:
        return False
    if judged.detector in STALE_DETECTORS or detected.detector in STALE_DETECTORS:
        is_false = judged.feedback is Feedback.FALSE_POSITIVE
        is_same = judged.detector == detected.detector
        return is_same and (is_false or _recurs(judged, detected.first_us, zone))
    if "table" in (judged.signal, detected.signal):
        # Feedback on one column says nothing about another.
        is_same = judged.evidence == detected.evidence
        is_false = judged.feedback is Feedback.FALSE_POSITIVE
        return is_same and (is_false or _recurs(judged, detected.first_us, zone))
    if judged.repeats is not None and judged.signal in ("duration", "mixed", "metric"):
        return _is_repetition(detected, judged, zone)
    if _kind(judged) != _kind(detected) or _is_more_extreme(detected, judged):
        return False
    if judged.detector == FAILING_HOUR:
        return _local(judged.first_us, zone).hour == _local(detected.first_us, zone).hour
    is_next_run = 0 < detected.first_us - judged.last_us <= DAY_US + HOUR_US
    if is_next_run and (judged.metric or min(judged.score, detected.score) >= CERTAIN_SCORE):
        return True  # the same streak, which resolving alone would not have accepted
    if judged.feedback is Feedback.FALSE_POSITIVE:
        return is_sustained(judged) or detected.runs <= RUNS_FACTOR * judged.runs
    return all(_recurs(judged, at_us, zone) for at_us in (detected.first_us, detected.last_us))


def _is_repetition(detected: Finding, expected: Finding, zone: tzinfo) -> bool:
    """Return whether an anomaly repeats an expected event that changed a job's durations.

    The same peak can be an outlier in one month, and a slowdown in the next. Some detectors of
    earlier releases reported scores, which cannot be compared with a duration.
    """
    if detected.unit != "ms" and detected.unit != expected.unit:
        return False
    if detected.unit == expected.unit and _is_more_extreme(detected, expected):
        return False
    first_us, last_us = detected.first_us, detected.last_us
    if is_sustained(detected):
        if last_us - first_us > expected.last_us - expected.first_us + DAY_US // 2:
            return False  # it may have lasted from one repetition into the next
        last_us = max(first_us, last_us - RECOVERY_LAG_US)
    return _recurs(expected, first_us, zone) and _recurs(expected, last_us, zone)


def _kind(finding: Finding) -> tuple[AnomalyType, str, bool]:
    """Return what two anomalies must have in common for their values to be comparable."""
    return anomaly_type(finding), finding.unit, is_sustained(finding)


def is_above(finding: Finding) -> bool:
    """Return whether an anomaly's value is too high, rather than too low."""
    if (
        finding.metric or finding.score >= CERTAIN_SCORE
    ) and not finding.low < finding.value < finding.high:
        return finding.value >= finding.high
    # The nearer edge of the expected range, on a log scale, also fits an anomaly that has ended.
    return finding.value**2 >= finding.low * finding.high


def _is_more_extreme(detected: Finding, judged: Finding) -> bool:
    assert judged.feedback is not None
    if is_above(detected) != is_above(judged):
        return True
    margin = MARGINS[judged.feedback]
    if is_above(judged):
        return detected.value > judged.value * margin
    return detected.value < judged.value / margin


def _recurs(expected: Finding, at_us: Instant, zone: tzinfo) -> bool:
    """Return whether a time falls within a repetition of an expected event."""
    if expected.repeats is None:
        return False
    first, last, at = (_local(us, zone) for us in (expected.first_us, expected.last_us, at_us))
    windows = [(first, last - first)]
    if last - first + 2 * TIME_TOLERANCE >= PERIODS[expected.repeats]:
        # The anomaly joins several occurrences. The time between them is not part of the event.
        windows = [(first, timedelta()), (last, timedelta())]
    return any(
        begin - TIME_TOLERANCE <= at <= begin + length + TIME_TOLERANCE
        for start, length in windows
        for begin in _occurrences_around(start, expected.repeats, at)
    )


def _occurrences_around(start: datetime, repeats: Recurrence, at: datetime) -> list[datetime]:
    """Return the repetitions of `start` that are nearest to `at`, on both sides."""
    if repeats is not Recurrence.MONTHLY:
        period = PERIODS[repeats]
        before = start + (at - start) // period * period
        return [before, before + period]
    is_month_end = start.day == monthrange(start.year, start.month)[1]
    occurrences = []
    for offset in (-1, 0, 1):
        year, months = divmod(12 * at.year + at.month - 1 + offset, 12)
        days = monthrange(year, months + 1)[1]
        day = days if is_month_end else min(start.day, days)
        occurrences.append(start.replace(year=year, month=months + 1, day=day))
    return occurrences


def _local(at_us: Instant, zone: tzinfo) -> datetime:
    """Return the wall-clock time, so that a repetition keeps its hour across daylight saving."""
    return datetime.fromtimestamp(at_us // SECOND_US, zone).replace(tzinfo=None)


@dataclass(frozen=True, slots=True)
class FeedbackCounts:
    """How many anomalies were reported, and how users judged them."""

    reported: int
    false_positives: int
    expected: int

    @property
    def precision(self) -> float | None:
        """The fraction of anomalies that are not marked as false positives, if there are any."""
        return 1 - self.false_positives / self.reported if self.reported else None


def count_feedback(findings: Iterable[Finding]) -> FeedbackCounts:
    """Count anomalies by their feedback."""
    counts = Counter(finding.feedback for finding in findings)
    return FeedbackCounts(
        counts.total(), counts[Feedback.FALSE_POSITIVE], counts[Feedback.EXPECTED]
    )
