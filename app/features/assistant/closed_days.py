"""Decides what happens to a drafted job's runs on the days when its calendar is closed."""

from __future__ import annotations

from datetime import date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from app.features.assistant.cron_fields import split_schedule
from engine.core.clock import from_datetime
from engine.core.ids import Instant
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.zones import find_zone

_BUSINESS_DAY_RULES: Final = {"1W": "next", "LW": "previous"}
_CHOICES: Final = (
    "if closed use the next open day",
    "if closed use the previous open day",
    "if closed skip the run",
)
_DAYS_EXAMINED: Final = 12
_WEEKLY_RUNS: Final = 4


def closed_day_rule(timing: Timing, now: Instant) -> str:
    """Return the `on_closed` value that a schedule implies, or "" if the default suits it.

    Raises:
        UnclearPhrase: the job runs less often than weekly, so a skipped run leaves a long gap.
    """
    if _days_of_month(timing) == _BUSINESS_DAY_RULES.keys():
        raise UnclearPhrase(
            "on a holiday, the first business day moves forward and the last one moves back; "
            "create a separate job for each"
        )
    if rule := business_day_rule(timing):
        return rule
    if _is_rarer_than_weekly(timing, now):
        raise UnclearPhrase("what should happen to a run when the calendar is closed?", _CHOICES)
    return ""


def business_day_rule(timing: Timing) -> str:
    """Return the `on_closed` value for a month's first or last business day, or else ""."""
    days = _days_of_month(timing)
    return _BUSINESS_DAY_RULES.get(days.pop(), "") if len(days) == 1 else ""


def _days_of_month(timing: Timing) -> set[str]:
    expressions = split_schedule(timing.text, timing.dialect)
    return {day for expression in expressions for day in expression.day.split(",")}


def _is_rarer_than_weekly(timing: Timing, now: Instant) -> bool:
    """Return whether a recurring schedule never fires on four days within three weeks."""
    zone, parsed = ZoneInfo(find_zone(timing.timezone).name), schedule_of(timing)
    days = list[date]()
    while len(days) < _DAYS_EXAMINED and (fire_us := parsed.next_after(now)) is not None:
        days.append(datetime.fromtimestamp(fire_us / 1e6, zone).date())
        now = from_datetime(datetime.combine(days[-1] + timedelta(days=1), time(), zone)) - 1
    return len(days) > 1 and all(
        last - first > timedelta(weeks=_WEEKLY_RUNS - 1)
        for first, last in zip(days, days[_WEEKLY_RUNS - 1 :], strict=False)
    )
