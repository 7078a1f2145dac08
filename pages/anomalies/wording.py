"""An anomaly in the words of a colleague."""

from __future__ import annotations

from typing import TYPE_CHECKING

from engine.core.english import counted
from pages.explore.trend_tiles import amount, change_period, relative_change

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def anomaly_jobs(anomaly: types.Finding) -> str:
    """Name an anomaly's job, and count the others of its group."""
    others = {member["job_id"] for member in anomaly.get("members", ())} - {anomaly["job_id"]}
    return anomaly["job_name"] + (f" and {counted(len(others), 'other job')}" if others else "")


def anomaly_summary(anomaly: types.Finding, trend: types.Trend | None) -> str:
    """Say what has changed. Without a clear change in the trend, stored words do that."""
    is_level = anomaly["detector"] in ("duration_outlier", "lasting_change", "level_shift")
    if not (is_level and trend and trend["before"] and (change := relative_change(trend))):
        is_about_failures = anomaly["signal"] == "failures"  # their evidence is a long sentence
        return anomaly["title"].lower() if is_about_failures else anomaly["evidence"]
    before, now = (amount(value, trend["unit"]) for value in (trend["before"], trend["value"]))
    period = change_period(trend)
    if trend["measure"] == "duration":
        if 0 < change < 1:
            return f"{change:.0%} slower {period}"
        return f"{now} instead of {before} {period}"
    if not trend["value"]:
        return f"{trend['title']} at zero {period}"
    return f"{trend['title']} {'rose' if change > 0 else 'fell'} from {before} to {now} {period}"


def anomaly_title(anomaly: types.Finding, trend: types.Trend | None) -> str:
    """Return an anomaly's job and its change."""
    return f"{anomaly_jobs(anomaly)}: {anomaly_summary(anomaly, trend)}"


def usual_sentence(trend: types.Trend | None) -> str:
    """Say what a measure was before its anomaly, or return "" if that is unknown."""
    if not (trend and trend["usual"]):
        return ""
    ends = dict.fromkeys(amount(value, trend["unit"]) for value in trend["usual"])
    return f"It is usually {' to '.join(ends)}"
