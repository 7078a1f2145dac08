"""An anomaly in the words of a colleague."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from engine.core.english import counted
from pages.explore.trend_tiles import amount, change_period, relative_change

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def anomaly_jobs(anomaly: types.Finding) -> str:
    """Name an anomaly's job, and count the others of its group."""
    others = {member["job_id"] for member in anomaly.get("members", ())} - {anomaly["job_id"]}
    return anomaly["job_name"] + (f" and {counted(len(others), 'other job')}" if others else "")


def failing_hour(anomaly: types.Finding) -> str:
    """Return the hour at which a job keeps failing, such as "18:00", or "" for another anomaly.

    The hour must be in the job's present time zone, in which the node counts the runs.
    """
    found = re.match(r"(\d\d:00) to \d\d:00 (\S+):", anomaly["evidence"])
    is_of_one_job = anomaly["detector"] == "failing_hour" and not anomaly.get("members")
    return found[1] if is_of_one_job and found and found[2] == _zone(anomaly) else ""


def _zone(anomaly: types.Finding) -> str:
    return anomaly.get("timezone") or "UTC"


def anomaly_summary(anomaly: types.Finding, trend: types.Trend | None) -> str:
    """Say what has changed. Without a clear change in the trend, stored words do that."""
    if hour := failing_hour(anomaly):
        return f"often fails at {hour} {_zone(anomaly)}"
    is_level = anomaly["detector"] in ("duration_outlier", "lasting_change", "level_shift")
    if not (is_level and trend and trend["before"] and (change := relative_change(trend))):
        is_about_failures = anomaly["signal"] == "failures"  # their evidence is a long sentence
        return anomaly["title"].lower() if is_about_failures else anomaly["evidence"]
    before, now = (amount(value, trend["unit"]) for value in (trend["before"], trend["value"]))
    period = change_period(trend)
    if trend["measure"] == "duration":
        if 0 < change < 1:
            return f"{change:.0%} slower {period}"
        if change < 0:
            return f"{-change:.0%} faster {period}"
        return f"{now} instead of {before} {period}"
    if not trend["value"]:
        return f"{trend['title']} fell to 0 {period.replace('since', 'on')}"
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


def hour_sentence(anomaly: types.Finding, hours: Sequence[types.HourFailures]) -> str:
    """Compare the failures at an anomaly's hour with those at other hours."""
    own = [row for row in hours if f"{row['hour']:02}:00" == failing_hour(anomaly)]
    others = [row for row in hours if row not in own]

    def failures(rows: Sequence[types.HourFailures]) -> str:
        return f"{sum(row['failed'] for row in rows):,} of {sum(row['runs'] for row in rows):,}"

    since = f"{datetime.fromisoformat(anomaly['first_at']):%-d %B}"
    return f"Since {since}, {failures(own)} runs failed then, and {failures(others)} at other hours"
