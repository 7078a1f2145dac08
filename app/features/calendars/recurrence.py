"""Estimates the work of expanding an iCalendar recurrence rule, before it is expanded."""

from __future__ import annotations

from datetime import MAXYEAR, UTC, date, datetime, timedelta
from typing import Final

import icalendar
import recurring_ical_events

PER_DAY_MAX: Final = 24
_TIMES: Final = ("BYHOUR", "BYMINUTE", "BYSECOND")
_PERIODS_PER_YEAR: Final = {"YEARLY": 1, "MONTHLY": 12, "WEEKLY": 53}
_CYCLE_YEARS: Final = 28
"""Within a century, weekdays and leap years repeat after this many years."""


def rules_of(event: icalendar.Component) -> list[icalendar.vRecur]:
    rules = event.get("RRULE", [])
    return rules if isinstance(rules, list) else [rules]


def per_day(rule: icalendar.vRecur) -> int:
    """Return the maximum number of times that a rule can match in a day."""
    frequency = _frequency(rule)
    if frequency in ("SECONDLY", "MINUTELY"):
        return PER_DAY_MAX + 1
    hours, minutes, seconds = (len(rule.get(name, [0])) for name in _TIMES)
    return (24 if frequency == "HOURLY" else hours) * minutes * seconds


def steps_of(rule: icalendar.vRecur, start: date, last_year: int) -> int:
    """Return how many periods of a rule are examined to expand it through a year."""
    if not _has_filters(rule):
        if "COUNT" in rule and 0 <= rule["COUNT"][0] <= 1_000:
            return int(rule["COUNT"][0])
        last_year = min(last_year, getattr(rule.get("UNTIL", [None])[0], "year", last_year))
    years = max(1, last_year - start.year + 1)
    return years * _PERIODS_PER_YEAR.get(_frequency(rule), 366) * per_day(rule)


def can_match(rule: icalendar.vRecur, start: date, last_year: int) -> bool:
    """Return False for a rule that has no match after its start, through a year.

    The library searches for a match until the year 9999, which takes minutes for a rule such as
    February 30. The rule is therefore tried in equivalent years shortly before that limit.
    """
    if not _has_filters(rule):
        return True
    latest = MAXYEAR - max(1, last_year - start.year + 1)
    year = max(
        (
            year
            for year in range(latest - _CYCLE_YEARS, latest + 1)
            if year % 4 == start.year % 4
            and date(year, 3, 1).weekday() == date(start.year, 3, 1).weekday()
        ),
        default=latest,
    )
    event, probe = icalendar.Event(), icalendar.Calendar()
    probe.add_component(event)
    event.add("RRULE", {name: rule[name] for name in rule.keys() - {"COUNT", "UNTIL"}})
    try:
        shifted = datetime(year, *start.timetuple()[1:6], tzinfo=UTC)
        event.add("DTSTART", shifted)
        later = recurring_ical_events.of(probe).after(shifted + timedelta(seconds=1))
        return next(later, None) is not None
    except ValueError, TypeError, KeyError:
        return True  # the expansion reports an invalid rule


def _frequency(rule: icalendar.vRecur) -> str:
    return str(rule.get("FREQ", [""])[0])


def _has_filters(rule: icalendar.vRecur) -> bool:
    return any(name.startswith("BY") for name in rule)
