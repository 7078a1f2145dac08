"""Works out on which days a clause runs."""

from __future__ import annotations

from calendar import day_name
from datetime import date
from typing import Final, NamedTuple

from engine.timing.schedule_grammar.clauses import Clause, does_not_fit
from engine.timing.schedule_grammar.parsing import DAYS, UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    Interval,
    MonthDays,
    Months,
    NthWeekdays,
    Term,
    Weekdays,
)

ALL_MONTHS: Final = frozenset(range(1, 13))
ALL_WEEKDAYS: Final = frozenset(range(7))
_ALL_BUT_LAST_DAY: Final = frozenset({*map(str, range(1, 28)), "L-1", "L-2", "L-3"})
_PERIOD_MONTHS: Final = {"month": 1, "quarter": 3, "year": 12}
_DAY_EXAMPLES: Final = {
    "week": "every Monday at 9am",
    "month": "on the 1st of every month at 9am",
    "quarter": "on the first day of every quarter at 9am",
    "year": "every year on March 1 at 9am",
}


class Days(NamedTuple):
    """The days on which a job runs: those that match any of the first three fields, or else all."""

    month_days: frozenset[str] = frozenset()
    weekdays: frozenset[int] = frozenset()
    nth_weekdays: frozenset[str] = frozenset()
    months: frozenset[int] = ALL_MONTHS

    @property
    def is_every_day(self) -> bool:
        """Whether every day of the months is included."""
        return not (self.month_days or self.weekdays or self.nth_weekdays)


def take_days(clause: Clause, start: date | None, *, has_time: bool, is_interval: bool) -> Days:
    """Use the terms about days and months.

    Args:
        clause: the terms.
        start: the first day of the schedule, which is the default day of a week or month.
        has_time: the phrase gives a time of day, so it is expected to give the day too.
        is_interval: the job runs several times a day.
    """
    is_single = any(isinstance(term, Weekdays) and not term.is_recurring for term in clause.terms)
    days = _take_listed_days(clause)
    daily = clause.take(Interval, lambda term: term.unit == "day")
    weekly = clause.take(Interval, lambda term: term.unit == "week")
    for interval in filter(None, (daily, weekly)):
        if interval.count > 1:
            can_step = interval is daily and days.is_every_day
            raise UnclearPhrase(
                f"a schedule that repeats every {interval.count} {interval.unit}s has one run each "
                "time, and no exceptions; when should the job run?",
                (f"every {interval.count} days of the month",) if can_step else (),
                example="every 2 weeks on Monday at 9am",
            )
    if daily and (is_single or days.nth_weekdays or len(days.month_days) == 1):
        raise does_not_fit(daily)
    if weekly and (days.month_days or days.nth_weekdays or (daily and not days.weekdays)):
        raise does_not_fit(weekly)
    if weekly and not days.weekdays:
        _require_default_day("week", start, has_time)
        days = days._replace(weekdays=frozenset({start.isoweekday() % 7 if start else 0}))
    monthly, listed_months = None, days.months
    while period := clause.take(Interval, lambda term: term.unit in _PERIOD_MONTHS):
        if (period.count, period.unit) == (1, "month") and "the month" not in period.text:
            monthly = period
        if days.weekdays or (days.is_every_day and (daily or (is_interval and period.is_scope))):
            if is_single and period.is_scope:
                raise UnclearPhrase(
                    f"in which week of the {period.unit}?",
                    example=f"the first Monday of the {period.unit} at 9am",
                )
            if not period.is_scope or period.unit == "quarter":
                raise does_not_fit(period)
        else:
            days = _within_period(days, period, start, has_time)
    if monthly and days.months != listed_months:  # "quarterly on the 1st of every month"
        raise does_not_fit(monthly)
    return _without_exclusions(clause, days)


def _take_listed_days(clause: Clause) -> Days:
    month_days, nth = clause.take(MonthDays), clause.take(NthWeekdays)
    weekdays, months = clause.take(Weekdays), clause.take(Months)
    if sum(term is not None for term in (month_days, nth, weekdays)) > 1:
        raise UnclearPhrase(
            "should the job run on days of the month, or on days of the week?",
            example="on the 2nd Friday of the month at 9am",
        )
    is_monthly = any(
        isinstance(term, Interval) and term.unit in _PERIOD_MONTHS for term in clause.terms
    )
    # "every second Friday" can mean every two weeks, unless the phrase mentions months.
    if nth and not (nth.is_certain or is_monthly or months):
        day = _describe_nth_weekday(nth.values[0])
        raise UnclearPhrase(
            f"is that {day} of each month?",
            (f"{day} of the month",),
            example="every 2 weeks on Monday at 9am",
        )
    return Days(
        frozenset(month_days.values if month_days else ()),
        weekdays.values if weekdays else frozenset(),
        frozenset(nth.values if nth else ()),
        months.values if months else ALL_MONTHS,
    )


def _describe_nth_weekday(value: str) -> str:
    """Describe a value such as TUE#2 as "the 2nd Tuesday"."""
    day, _, number = value.partition("#")
    ordinal = {"2": "2nd", "3": "3rd"}.get(number, f"{number}th")
    return f"the {ordinal} {day_name[DAYS.index(day.lower()) - 1]}"


def _require_default_day(unit: str, start: date | None, has_time: bool) -> None:
    if has_time and not start:
        raise UnclearPhrase(
            f"on which day of the {unit} should the job run?", example=_DAY_EXAMPLES[unit]
        )


def _within_period(days: Days, period: Interval, start: date | None, has_time: bool) -> Days:
    """Limit days to one month in each period, such as a quarter."""
    length = period.count * _PERIOD_MONTHS[period.unit]
    if length > 12:
        raise UnclearPhrase(
            "a schedule cannot repeat less often than once a year",
            example="every year on March 1 at 9am",
        )
    if 12 % length and not period.is_step:
        raise UnclearPhrase(
            f"every {length} months does not fit into a year evenly; in which months should it "
            "run?",
            example="on the 1st of January, June and November at 9am",
        )
    has_day, has_months = not days.is_every_day, days.months != ALL_MONTHS
    if not has_day:
        _require_default_day(period.unit, start, has_time)
        # No day is named, as in "every quarter", so it is the start date's day or the 1st.
        days = days._replace(month_days=frozenset({str(start.day if start else 1)}))
    if length == 1 or (has_months and period.unit == "year"):
        return days
    if has_months:
        return days._replace(months=_every_nth_month(days.months, length, period))
    if period.unit == "year" and has_day and not period.is_scope:
        raise UnclearPhrase(
            "in which month should the job run?", example="every year on March 1 at 9am"
        )
    # "the last day of each quarter" is in the period's last month, and "the 5th" in its first.
    from_end = {"L" in value for value in days.month_days | days.nth_weekdays}
    if has_day and (period.unit == "quarter" or period.is_scope):
        if len(from_end) > 1:
            raise does_not_fit(period)
        first = length if True in from_end else 1
    else:
        # "every 2 months" counts from the month of the start date, or from January.
        first = (start.month - 1) % length + 1 if start else 1
    return days._replace(months=frozenset(range(first, 13, length)))


def _every_nth_month(months: frozenset[int], step: int, period: Term) -> frozenset[int]:
    first, last = min(months), max(months)
    stepped = frozenset(range(first, last + 1, step))
    is_range = len(months) == last - first + 1
    if len(stepped) < 2 or not (is_range or stepped == months):
        raise does_not_fit(period)
    return stepped


def _without_exclusions(clause: Clause, days: Days) -> Days:
    for kind in (Weekdays, MonthDays, Months):
        while exclusion := clause.take_exclusion(kind):
            remaining = _without(days, exclusion.terms[0])
            if remaining is None:
                raise does_not_fit(exclusion)
            days = remaining
    return days


def _without(days: Days, term: Term) -> Days | None:
    """Return the other days, or None unless the term is a proper subset of the days."""
    if isinstance(term, Months) and term.values < days.months:
        return days._replace(months=days.months - term.values)
    if isinstance(term, Weekdays) and not (days.month_days or days.nth_weekdays):
        weekdays = days.weekdays or ALL_WEEKDAYS
        if term.values == ALL_WEEKDAYS - weekdays:  # "on weekdays, not at weekends"
            return days
        return days._replace(weekdays=weekdays - term.values) if term.values < weekdays else None
    if term == MonthDays(("L",)) and days.is_every_day:
        return days._replace(month_days=_ALL_BUT_LAST_DAY)
    if isinstance(term, MonthDays) and not (days.weekdays or days.nth_weekdays):
        numbers = days.month_days or frozenset(map(str, range(1, 32)))
        if frozenset(term.values) < numbers and all(map(str.isdigit, numbers)):
            return days._replace(month_days=numbers.difference(term.values))
    return None
