"""Reduces the anomalies that one event caused in a job's measures to the one that leads.

A load that wrote nothing also has no bytes, ends early and is run again. Its rows say the most.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from analytics.charts.units import metric_title
from analytics.feedback import STUCK_METRIC, is_above, is_same_episode, is_sustained
from analytics.findings import overlaps, resolved
from analytics.models.detector import Signal
from analytics.models.goals import DURATION
from analytics.models.scale import is_reported
from engine.core.clock import DAY_US, WEEK_US
from engine.model.finding import CERTAIN_SCORE, Finding, FindingState
from engine.model.jobs.job import MetricGoal

NAMED_MAX: Final = 5


def without_consequences(
    found: Sequence[Finding], known: Sequence[Finding], goals: Sequence[MetricGoal]
) -> list[Finding]:
    """Return the anomalies to record. Each names the other measures that it stands for.

    An owner who has set a bound for a measure gets a separate anomaly when that is broken.
    """
    bounded = {"" if goal.name == DURATION else goal.name for goal in goals if goal.has_bound}

    def breaks_bound(finding: Finding) -> bool:
        return finding.metric in bounded and finding.score >= CERTAIN_SCORE

    reported = [new for new in found if any(is_same_episode(old, new) for old in known)]
    consequences: list[Finding] = []
    for finding in sorted((new for new in found if new not in reported), key=_most_telling_first):
        is_consequence = any(_follows_from(finding, other) for other in (*reported, *known))
        is_consequence &= not breaks_bound(finding)
        (consequences if is_consequence else reported).append(finding)
    leads = []
    for finding in sorted(reported, key=found.index):
        # A metric can take two runs to be confirmed, when the duration was reported at the first.
        causes = (other for other in reported if is_reported(other.metric))
        is_replaced = finding.state is not FindingState.RESOLVED and not finding.metric
        is_replaced &= not breaks_bound(finding)
        if is_replaced and (cause := next((c for c in causes if _follows_from(finding, c)), None)):
            leads.append(resolved(finding, f"part of the anomaly of {cause.metric}"))
        else:
            leads.append(_naming(finding, consequences))
    return leads


def _most_telling_first(finding: Finding) -> tuple[int, bool, bool, bool, float]:
    """Order reported metrics before the job's own runs, and those before CPU time and memory."""
    rank = 0 if is_reported(finding.metric) else 2 if finding.metric else 1
    is_stuck = finding.detector == STUCK_METRIC
    return rank, is_stuck, not finding.is_data_loss, finding.value != 0, -finding.score


def _follows_from(finding: Finding, other: Finding) -> bool:
    """Return whether an anomaly would only repeat that of another of the job's measures."""
    if other.metric == finding.metric:
        return _is_stuck_at_wrong_value(finding, other)
    if is_reported(other.metric) and not is_reported(finding.metric):
        is_rerun = finding.signal == Signal.CADENCE and finding.value < finding.low
        is_cost = finding.signal in (Signal.DURATION, Signal.METRIC)
        begins_with_it = abs(finding.first_us - other.first_us) < DAY_US
        ends_with_it = finding.last_us <= other.last_us + DAY_US
        return (is_rerun or is_cost) and begins_with_it and ends_with_it
    if is_reported(finding.metric):
        # A drop to zero is too important to hide behind anything but another one.
        is_related = is_reported(other.metric) and (finding.value != 0 or other.value == 0)
    else:  # CPU time and memory grow with the duration
        is_related = bool(finding.metric) and other.signal in (Signal.DURATION, Signal.METRIC)
        is_related = is_related and is_above(other)
    if not is_related or not overlaps(finding, other):
        return False
    if is_sustained(other):
        return finding.first_us <= other.first_us + WEEK_US
    if is_reported(finding.metric) and finding.first_us > other.first_us + 2 * DAY_US:
        return False  # an anomaly that has lasted for days does not explain a new one
    return not is_sustained(finding) and finding.last_us <= other.last_us


def _is_stuck_at_wrong_value(finding: Finding, other: Finding) -> bool:
    return (
        finding.detector == STUCK_METRIC
        and other.detector != STUCK_METRIC
        and overlaps(finding, other)
    )


def _naming(finding: Finding, consequences: Sequence[Finding]) -> Finding:
    """Add to a metric's anomaly the names of the other measures that it stands for."""
    names = {
        metric_title(other.metric) if other.metric else "the duration"
        for other in consequences
        if other.signal != Signal.CADENCE
        and other.metric != finding.metric
        and _follows_from(other, finding)
    }
    if not (finding.metric and names):
        return finding
    evidence = f"{finding.evidence}; also {', '.join(sorted(names)[:NAMED_MAX])}"
    return replace(finding, evidence=evidence)
