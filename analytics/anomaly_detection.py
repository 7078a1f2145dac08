"""Finds a job's current anomalies by running the detectors."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from analytics import gaps, shared_failures, table_changes
from analytics.anomaly_events import without_consequences
from analytics.feedback import MISSING_METRIC, is_above, is_same_episode
from analytics.findings import ANALYST, findings, has_ended, overlaps, resolved
from analytics.models.detector import (
    DEFAULT_LOOKBACK_RUNS,
    METRIC_DETECTORS,
    OUTLIER_DETECTOR,
    SUSTAINED_DETECTORS,
    Signal,
    current_name,
    detectors,
    examined_series,
    judge,
    lookback_runs,
)
from analytics.models.goals import goal_of, watches_falls, watches_rises
from analytics.models.metric_habits import HOLD_US
from analytics.models.runs import Runs
from analytics.models.scale import is_negligible, is_reported
from analytics.stale_metrics import DESCRIPTIONS, stale_metrics, unreported_goals
from analytics.stats.change_points import AFTER_MIN
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.model.finding import CERTAIN_SCORE, Finding, FindingState

RUNS_MAX = 500
"""Default number of recent runs shown in an anomaly chart."""

RECENT_US = 7 * 86_400_000_000
"""Anomalies that ended longer ago than this are not reported. They remain visible in charts."""
RERUN_US: Final = 28 * DAY_US
"""A metric is still reported for a day this far back, since a rerun can change it."""

_LOG: Final = logging.getLogger(__name__)
LASTING_CHANGE_DETECTOR: Final = "lasting_change"
LEVEL_RUNS: Final = 16
LEVEL_RATIO: Final = 2.0
"""An outlier within this ratio of a new level is only the step to that level."""
ACCEPTED_US: Final = 14 * 86_400_000_000
"""After a user accepts a new duration level, this much of its history is the new baseline."""
BASELINE_RUNS: Final = 200
"""The oldest runs of a detector's window only show what is normal for the later ones."""
DAILY_PATTERN_US: Final = 2 * DAY_US
"""The start of a window is not reported, because daily peaks are not yet known there."""


def runs_needed() -> int:
    """Return how many recent runs are needed by the detectors that score individual runs."""
    return max(
        [
            DEFAULT_LOOKBACK_RUNS,
            *(lookback_runs(name) for name in detectors.names() if name not in SUSTAINED_DETECTORS),
        ]
    )


def watch(
    job_id: JobId,
    runs: Runs,
    now_us: Instant,
    hours: Runs | None = None,
    known: Sequence[Finding] = (),
    *,
    metrics: Sequence[tuple[Runs, Runs]] = (),
    is_hourly: bool = True,
    replayed_since_us: Instant | None = None,
) -> list[Finding]:
    """Return a job's anomalies of the last seven days, from all detectors.

    Args:
        job_id: the job that the runs belong to.
        runs: the most recent runs, `runs_needed` of them if there are that many.
        now_us: the current time.
        hours: one value for each hour in which the job ran, reaching much further back. Defaults to
            `runs`.
        known: the job's previously reported anomalies, including users' changes to them.
        metrics: the `runs` and `hours` of each of the job's metrics, CPU time and peak memory.
        is_hourly: whether to also look for persistent anomalies, which is only needed once an hour.
        replayed_since_us: when past runs are replayed in steps, the time of this step's first run.
            The step's anomalies are then returned, however old they are and even if they are over.
    """
    found: list[Finding] = []
    for series, by_hour in ((runs, runs if hours is None else hours), *metrics):
        own = [finding for finding in known if finding.metric == series.metric]
        if own or goal_of(series).has_bound or not is_negligible(series):
            accepted = with_accepted_levels(series, own)
            found += _watch_series(
                job_id, accepted, by_hour, own, now_us, is_hourly, replayed_since_us
            )
        if is_reported(series.metric):
            still_open = [finding for finding in own if _is_open(finding)]
            stale = stale_metrics(job_id, runs, series, own)
            found += (
                finding
                for finding in stale
                if _is_current(finding, still_open, now_us, replayed_since_us)
                or _is_known(finding, still_open)
            )
    found += unreported_goals(job_id, runs, {series.metric for series, _ in metrics}, known)
    reported = without_consequences(found, known, runs.goals)
    # Nothing else would end the anomaly of a metric that the job no longer reports.
    latest_us = {series.metric: series.at_us.max(initial=0) for series, _ in metrics}
    successes = runs.only(runs.succeeded).series()[0] if any(old.metric for old in known) else runs
    ceased = {
        old.id: resolved(old, "the metric is no longer reported")
        for old in known
        if old.metric
        and old.detector != MISSING_METRIC
        and _is_open(old)
        and has_ended(successes, max(old.last_us, int(latest_us.get(old.metric, 0))))
    }
    return [*(finding for finding in reported if finding.id not in ceased), *ceased.values()]


def with_accepted_levels(runs: Runs, known: Sequence[Finding]) -> Runs:
    """Return a series with the times at which users resolved one of its anomalies."""
    accepted_us = (
        old.last_us
        for old in known
        if old.metric == runs.metric and not _is_open(old) and old.by != ANALYST
    )
    return replace(runs, accepted_us=tuple(accepted_us))


def _watch_series(
    job_id: JobId,
    runs: Runs,
    hours: Runs,
    known: Sequence[Finding],
    now_us: Instant,
    is_hourly: bool,
    replayed_since_us: Instant | None,
) -> list[Finding]:
    """Return the anomalies of a job's own runs, or of one metric. `known` are those of the same."""
    hours = _since_accepted(hours, known)
    still_open = [finding for finding in known if _is_open(finding)]
    names = [name for name in detectors.names() if name not in SUSTAINED_DETECTORS]
    names = [*SUSTAINED_DETECTORS, *names] if is_hourly else names
    names = [name for name in names if name in METRIC_DETECTORS or not runs.metric]
    reports = [
        _with_stored_id(finding, known)
        for name in names
        for finding in _run_detector(
            job_id, name, hours if name in SUSTAINED_DETECTORS else runs, known
        )
    ]
    if is_reported(runs.metric):
        # The anomaly of a sudden change stays open, so only a gradual one needs this detector.
        sudden = [old for old in [*reports, *known] if old.detector == OUTLIER_DETECTOR]
        reports = [new for new in reports if _is_known(new, known) or not _repeats(new, sudden)]
    # A change that has ended still explains the outliers of its time.
    changes = [
        finding
        for finding in [*reports, *known]
        if finding.detector == LASTING_CHANGE_DETECTOR
        and (not is_reported(finding.metric) or (finding in known and _is_open(finding)))
    ]
    reported = [
        finding
        for finding in reports
        if _is_current(finding, still_open, now_us, replayed_since_us)
        and not any(_is_explained_by(finding, change) for change in changes)
    ]
    undetected = [
        finding
        for finding in still_open
        if current_name(finding.detector) in names and not _is_known(finding, reported)
    ]
    main, main_hours = runs.series()[0], hours.series()[0]
    revised = [old for old in undetected if _was_revised(old, reports, main)]
    return [
        *reported,
        *(resolved(old, "a rerun or a new goal has made its runs normal") for old in revised),
        *_resolve_ended(
            [old for old in undetected if old not in revised], changes, main, main_hours
        ),
    ]


def _was_revised(finding: Finding, reports: Sequence[Finding], runs: Runs) -> bool:
    """Return whether a metric's anomaly is no longer found, although its runs are examined."""
    is_outlier = is_reported(finding.metric) and finding.detector == OUTLIER_DETECTOR
    is_examined = len(runs) < lookback_runs(OUTLIER_DETECTOR) or finding.first_us > _baseline_end(
        runs
    )
    return is_outlier and is_examined and not _is_known(finding, reports)


def _repeats(finding: Finding, sudden: Sequence[Finding]) -> bool:
    """Return whether an anomaly is a level shift that is one of the sudden changes, or its end."""
    return finding.detector == LASTING_CHANGE_DETECTOR and any(
        other.runs >= AFTER_MIN
        and overlaps(finding, replace(other, last_us=other.last_us + RECENT_US))
        for other in sudden
    )


def _run_detector(job_id: JobId, name: str, runs: Runs, known: Sequence[Finding]) -> list[Finding]:
    """Return the anomalies that one detector finds in the series of a job's runs.

    A detector's anomalies cannot overlap. If two would, the one that is still open is reported.
    """
    ended = [old for old in known if current_name(old.detector) == name and not _is_open(old)]
    series = examined_series(name, runs)
    if len(series) == 1:
        return _judge_series(job_id, name, series[0], ended)
    found: list[Finding] = []
    for own in series:
        of_other = [old for old in ended if old.execution_id not in own.ids]
        own_ended = [old for old in ended if old not in of_other]
        found += (
            _starting_after(of_other, new) for new in _judge_series(job_id, name, own, own_ended)
        )
    reported: list[Finding] = []
    for finding in sorted(found, key=_is_open, reverse=True):
        if not _is_known(finding, reported):
            reported.append(finding)
    return reported


def _starting_after(ended: Sequence[Finding], finding: Finding) -> Finding:
    """Return the part of an anomaly that outlasts the ended ones, so that it is recorded as new."""
    ends_us = [old.last_us + 1 for old in ended if old.last_us < finding.last_us]
    return replace(finding, first_us=max([finding.first_us, *ends_us]))


def _judge_series(job_id: JobId, name: str, runs: Runs, ended: Sequence[Finding]) -> list[Finding]:
    """Return the anomalies that one detector finds in the latest runs of one series."""
    detector, lookback = detectors.get(name), lookback_runs(name)
    is_cut_off = len(runs) >= lookback
    if is_cut_off:
        runs = runs.only(slice(-lookback, None))
    since_us = _baseline_end(runs) if is_cut_off and name == OUTLIER_DETECTOR else 0
    try:
        has_bound = name == OUTLIER_DETECTOR and goal_of(runs).has_bound
        if len(runs) < (1 if has_bound else detector.least):
            return []
        found = [*findings(job_id, name, detector, runs, judge(name, runs), ended)]
    except Exception:
        if not detectors.is_added(name):
            raise
        _LOG.exception("the detector %s cannot judge the runs of %s", name, job_id)
        return []
    return [finding for finding in found if finding.last_us >= since_us]


def _baseline_end(runs: Runs) -> Instant:
    """Return the time from which a full window's runs have enough history to be reported."""
    index = int(np.searchsorted(runs.at_us, runs.at_us[0] + DAILY_PATTERN_US))
    if index > len(runs) - 2 * BASELINE_RUNS:  # the job runs too often to see its daily pattern
        index = BASELINE_RUNS
    return int(runs.at_us[max(index, BASELINE_RUNS)])


def _is_open(finding: Finding) -> bool:
    return finding.state is not FindingState.RESOLVED


def _is_known(finding: Finding, others: Sequence[Finding]) -> bool:
    """Return whether any of `others` is the same episode as an anomaly."""
    return any(is_same_episode(other, finding) for other in others)


def _with_stored_id(finding: Finding, known: Sequence[Finding]) -> Finding:
    """Give an anomaly the ID under which a detector of an earlier release reported it, if any."""
    if _is_known(finding, known):
        return finding
    for stored in known:
        if current_name(stored.detector) == finding.detector and overlaps(stored, finding):
            return replace(finding, id=stored.id)
    return finding


def _is_current(
    finding: Finding, still_open: Sequence[Finding], now_us: Instant, since_us: Instant | None
) -> bool:
    """Return whether an anomaly is recent enough to report. `since_us` is set during a replay."""
    is_sustained = finding.detector in SUSTAINED_DETECTORS
    is_followed = _is_open(finding) or _is_known(finding, still_open)
    if since_us is not None:
        # A replay looks for sustained anomalies only once a day.
        return is_followed or finding.last_us >= since_us - (DAY_US if is_sustained else 0)
    is_open_metric = _is_open(finding) and is_reported(finding.metric)
    recent_us = RERUN_US if is_open_metric else RECENT_US
    return finding.last_us >= now_us - recent_us and (is_followed or not is_sustained)


def _since_accepted(hours: Runs, known: Sequence[Finding]) -> Runs:
    """Return the runs since a user last accepted a level shift as the job's new baseline."""
    main = hours.series()[0]
    accepted = [
        finding
        for finding in known
        if finding.detector == LASTING_CHANGE_DETECTOR
        and finding.state is FindingState.RESOLVED
        and finding.by != ANALYST
        and not _is_normal(finding, main.only(main.at_us > finding.last_us), slice(AFTER_MIN))
    ]
    if not accepted:
        return hours
    last = max(accepted, key=lambda finding: finding.last_us)
    return hours.only(hours.at_us >= max(last.first_us, last.last_us - ACCEPTED_US))


def _is_normal(change: Finding, hours: Runs, part: slice) -> bool:
    """Return whether a part of the successful hours is at the level from before a change."""
    durations = hours.duration_ms[hours.succeeded][part]
    return len(durations) > 0 and change.low <= float(np.median(durations)) <= change.high


def _is_explained_by(finding: Finding, change: Finding) -> bool:
    """Return whether an outlier is only the step to a new level, or back from it."""
    if finding.metric and _is_open(change) and finding.first_us > change.first_us + RECENT_US:
        return False  # a later halving is within `LEVEL_RATIO` of the level, but it is news
    # While a speedup lasts, a run at the earlier level is a slow run and not a recovery.
    is_open_speedup = _is_open(change) and change.value < change.low
    levels = [change.value] if is_open_speedup else [change.value, change.high]
    return (
        current_name(finding.detector) != LASTING_CHANGE_DETECTOR
        and finding.signal in (Signal.DURATION, Signal.METRIC)
        and finding.score < CERTAIN_SCORE
        and overlaps(finding, change)
        and any(level / LEVEL_RATIO <= finding.value <= level * LEVEL_RATIO for level in levels)
    )


def _resolve_ended(
    undetected: Sequence[Finding], changes: Sequence[Finding], runs: Runs, hours: Runs
) -> Iterator[Finding]:
    """Resolve the open anomalies that are no longer detected, if they are over or superseded."""
    goal = goal_of(runs)
    for finding in undetected:
        is_watched = watches_rises(goal) if is_above(finding) else watches_falls(goal)
        if finding.signal in (Signal.DURATION, Signal.METRIC) and not is_watched:
            yield resolved(finding, "the job's field metrics calls this good")
        elif finding.detector == LASTING_CHANGE_DETECTOR:
            # The earlier baseline may be older than the history that the detector examines.
            if _is_normal(finding, hours, slice(-LEVEL_RUNS, None)):
                yield resolved(replace(finding, last_us=_end_of(finding, hours)))
        elif any(_is_explained_by(finding, change) for change in changes):
            yield resolved(finding, "part of a lasting change")
        elif _outlasts_window(finding, runs):
            yield replace(finding, last_us=int(runs.at_us[-1]))
        elif has_ended(runs, finding.last_us):
            yield resolved(finding)


def _outlasts_window(finding: Finding, runs: Runs) -> bool:
    """Return whether a metric is still wrong, although its earlier level is no longer examined."""
    if not is_reported(finding.metric) or len(runs) < lookback_runs(OUTLIER_DETECTOR):
        return False
    latest = float(np.median(runs.duration_ms[runs.at_us > runs.at_us[-1] - DAY_US]))
    is_wrong = latest > finding.high if is_above(finding) else latest < finding.low
    return is_wrong and runs.at_us[-1] - HOLD_US < finding.first_us < _baseline_end(runs)


def _end_of(change: Finding, hours: Runs) -> Instant:
    """Return the last unusual hour of a change, which may have continued since it was reported."""
    later = hours.only(hours.succeeded & (hours.at_us > change.last_us))
    is_unusual = (later.duration_ms < change.low) | (later.duration_ms > change.high)
    return int(later.at_us[np.logical_and.accumulate(is_unusual)].max(initial=change.last_us))


def describe_detector(detector: str, metric: str = "") -> tuple[str, str]:
    """Return the title and explanation of a detector, when it examines durations or a metric."""
    if detector in DESCRIPTIONS:
        return DESCRIPTIONS[detector]
    if metric and detector == LASTING_CHANGE_DETECTOR:
        return "Metric change", "The metric has moved far from its earlier level, and stays there."
    if metric:
        return (
            "Metric outlier",
            "The metric is beyond its own variation, or beyond its owner's bound.",
        )
    for module in (shared_failures, gaps, table_changes):
        if detector == module.NAME:
            return module.TITLE, module.EXPLANATION
    detector_class = detectors.get(detector)
    return detector_class.title, detector_class.explanation
