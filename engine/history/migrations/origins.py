"""Reads the origins of job versions from the comments that releases up to 0.1.4 stored."""

from __future__ import annotations

import re
from typing import Final, cast

from engine.model.jobs.origin import (
    MONTH_S,
    Measure,
    OriginKind,
    PredictedPeak,
    PredictedSaving,
    VersionOrigin,
)

COMMENT_PATTERNS: Final = {
    OriginKind.KEPT_TRIAL: r"advice: (?P<note>kept after a trial.*)",
    OriginKind.RECOMMENDATION: r"advice: (?P<note>.*)",
    OriginKind.TRIAL: r"trial: (?P<note>.*)",
    OriginKind.BULK_EDIT: r"bulk (?P<batch>[a-z]+_[0-9a-f]{12}): (?P<note>.*)",
    OriginKind.PLAN: r"balance (?P<batch>plan_[0-9a-f]{12}): (?P<note>.*)",
    OriginKind.BALANCE: r"balance (?P<batch>bal_[0-9a-f]{12}): (?P<note>.*)",
    OriginKind.IMPORT: r"imported again.*",
}
"""The first pattern that matches decides. They are valid in Python and in DuckDB."""
_SAVING: Final = re.compile(
    r" \(predicted saving in (?:30 days|([1-9]\d*) s): "
    r"(-?\d+) failed runs, (-?\d+) ms, (-?\d+) retries\)$"
)
_PEAK: Final = re.compile(r"predicted peak of (jobs|cpu|memory): (\d+\.\d+)")


def origin_from_comment(comment: str) -> VersionOrigin:
    """Return the origin of a version that was stored without one."""
    for kind, pattern in COMMENT_PATTERNS.items():
        if match := re.fullmatch(pattern, comment, re.DOTALL):
            parts = match.groupdict()
            return _with_prediction(kind, parts.get("batch", ""), parts.get("note", ""))
    return VersionOrigin()


def _with_prediction(kind: OriginKind, batch: str, note: str) -> VersionOrigin:
    if kind is OriginKind.PLAN and (match := _PEAK.fullmatch(note)):
        peak = PredictedPeak(measure=cast(Measure, match[1]), value=float(match[2]))
        return VersionOrigin(kind=kind, batch=batch, peak=peak)
    if kind in (OriginKind.RECOMMENDATION, OriginKind.TRIAL) and (match := _SAVING.search(note)):
        period_s, failures, time_ms, retries = map(int, match.groups(MONTH_S))
        saving = PredictedSaving(
            period_s=period_s, failures=failures, time_ms=time_ms, retries=retries
        )
        return VersionOrigin(kind=kind, note=note[: match.start()], saving=saving)
    return VersionOrigin(kind=kind, batch=batch, note=note)
