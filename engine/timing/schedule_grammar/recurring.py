"""Builds a recurring schedule from the terms of a phrase."""

from __future__ import annotations

from calendar import day_name
from dataclasses import replace
from datetime import date
from fractions import Fraction
from typing import NamedTuple

from engine.core import limits
from engine.timing.schedule_grammar.clauses import (
    SEVERAL_SCHEDULES,
    Clause,
    does_not_fit,
    split_alternatives,
)
from engine.timing.schedule_grammar.clocks import NIGHT_END_HOUR
from engine.timing.schedule_grammar.day_rules import WEEKEND, WORKDAYS
from engine.timing.schedule_grammar.days import Days, take_days
from engine.timing.schedule_grammar.expressions import cron_expressions
from engine.timing.schedule_grammar.interval_rules import interval_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    CLOCK_UNITS,
    DAY_STEP_MAX,
    UNIT_SECONDS,
    BusinessHours,
    Clock,
    ClockValues,
    Comma,
    DayPart,
    EndIncluded,
    Excluded,
    Frequency,
    Interval,
    MonthDays,
    Months,
    NthWeekdays,
    OneJob,
    Term,
    Time,
    Weekdays,
    WindowEnd,
    WindowStart,
)
from engine.timing.schedule_grammar.times_of_day import TimesOfDay, take_times_of_day
from engine.timing.union import SEPARATOR


class _Pattern(NamedTuple):
    days: Days
    times: TimesOfDay


def recurring_schedule(phrase: Clause, start: date | None) -> str:
    """Use all remaining terms of a phrase, and return the schedule that they describe."""
    is_one_job = phrase.take(OneJob) is not None
    frequency = phrase.take(Frequency)
    implied = _implied_by(frequency, phrase) if frequency else []
    terms = [term for term in phrase.terms if not isinstance(term, Comma)]
    if plain := _plain_interval([*terms, *implied], start):
        return plain
    if any(isinstance(term, Weekdays) and term.is_recurring for term in terms):
        phrase.terms = [  # "every weekday at 9am and Saturday at 9am"
            replace(term, is_recurring=True) if isinstance(term, Weekdays) else term
            for term in phrase.terms
        ]
    patterns = list[_Pattern]()
    for clause in split_alternatives(phrase.terms, is_one_job=is_one_job):
        clause.terms += [term for term in implied if term not in clause.terms]
        parts = _split_outside_business_hours(clause)
        is_one_job |= len(parts) > 1 and not patterns
        for part in parts:
            _add(patterns, _pattern_of(part, start))
    all_days, all_times = ({*column} for column in zip(*patterns, strict=True))
    if len(all_days) > 1 and len(all_times) > 1 and not is_one_job:
        raise UnclearPhrase(f"{SEVERAL_SCHEDULES}, or run them all in one job?", ("in one job",))
    if frequency and _runs_per(frequency.unit, patterns) != frequency.count:
        raise UnclearPhrase(
            f'at which times should it run, so that it runs "{frequency.text}"?',
            example="twice a day at 9am and 5pm",
        )
    expressions = [text for pattern in patterns for text in cron_expressions(*pattern)]
    if len(expressions) > limits.SCHEDULES.maximum:
        raise UnclearPhrase(SEVERAL_SCHEDULES, example="every weekday at 9am and 5pm")
    return f"{SEPARATOR} ".join(expressions)


def _plain_interval(terms: list[Term], start: date | None) -> str:
    """Return `@every` for a phrase that is only an interval which cron cannot express."""
    match terms:
        case [Interval(count, unit, is_step=False)] if unit in CLOCK_UNITS:
            if (24 if unit == "hour" else 60) % count:
                return f"@every {count * UNIT_SECONDS[unit]}s"
        case [Interval(count, "day")] if count > DAY_STEP_MAX and not start:
            return f"@every {count}d"
    return ""


def _split_outside_business_hours(clause: Clause) -> list[Clause]:
    """Return a clause for workdays and one for weekends, if an interval avoids business hours."""
    is_interval = clause.has(Interval) and all(
        isinstance(term, Excluded | ClockValues | EndIncluded | Months)
        or (isinstance(term, Interval) and term.unit in CLOCK_UNITS)
        for term in clause.terms
    )
    if not (is_interval and (outside := clause.take_exclusion(BusinessHours))):
        return [clause]
    hours = WindowStart(Clock(9, half="24")), WindowEnd(Clock(17, half="24"))
    all_day = [term for term in clause.terms if not isinstance(term, EndIncluded)]
    return [
        Clause([*clause.terms, Weekdays(WORKDAYS), replace(outside, terms=hours)]),
        Clause([*all_day, Weekdays(WEEKEND)]),
    ]


def _pattern_of(clause: Clause, start: date | None) -> _Pattern:
    if whole_day := clause.take(Interval, lambda term: term == Interval(24, "hour")):
        # "every 24 hours" means daily, and needs a time of day.
        if not clause.has(Time):
            raise UnclearPhrase(
                "at what time of day should the job run?", example="every day at 9am"
            )
        clause.terms.append(Interval(1, "day", text=whole_day.text))
    if clause.has(BusinessHours) and not clause.has(Weekdays):
        clause.terms.append(Weekdays(WORKDAYS))
    _require_recurrence(clause, start)
    is_night = any(
        term == DayPart("night")
        or (isinstance(term, Time) and (term.clock.half == "night" or term.clock.hour == 24))
        for term in clause.terms
    )
    times = take_times_of_day(clause)
    is_interval = bool(times and times.is_interval)
    days = take_days(clause, start, has_time=times is not None, is_interval=is_interval)
    clause.close()
    # "Friday night at 1" could run on Friday or on Saturday.
    if is_night and times and not days.is_every_day and min(times.minutes) < NIGHT_END_HOUR * 60:
        raise UnclearPhrase(
            "a time after midnight is on the next day; name the day on which the job runs, with a "
            'time in am or pm, and without "night"',
            example=_next_day_example(days, times),
        )
    return _Pattern(days, times or TimesOfDay(frozenset({0})))


def _next_day_example(days: Days, times: TimesOfDay) -> str:
    """Return a phrase for a run after midnight, with the user's days and time if it has one."""
    if len(times.minutes) > 1:
        return "hourly from 10pm to 11pm on Fridays and from 0:00 to 2am on Saturdays, in one job"
    hour, minute = divmod(min(times.minutes), 60)
    # The day after cron's day 0, which is Sunday, is Python's day 0.
    names = " and ".join(day_name[day] for day in sorted(days.weekdays))
    return f"{f'every {names}' if names else 'on the 2nd'} at {hour or 12}:{minute:02}am"


def _require_recurrence(clause: Clause, start: date | None) -> None:
    """Ask if it is unclear that the job repeats, as in "on Friday at 5pm"."""
    if clause.has(Interval, ClockValues, MonthDays, NthWeekdays, BusinessHours):
        return
    first = clause.terms[0] if clause.terms else None
    # Chronos's own descriptions begin with a time such as "09:00", and always repeat.
    is_described = isinstance(first, Time) and len(first.text) == 5 and first.text[2] == ":"
    weekdays = next((term for term in clause.terms if isinstance(term, Weekdays)), None)
    if weekdays:
        if not (weekdays.is_recurring or is_described or clause.has(Months)):
            raise UnclearPhrase("should it run every week, or only once?", ("every week", "once"))
    elif start or not clause.has(Time):
        raise UnclearPhrase(
            "how often should the job run?", ("every day", "every weekday", "every week")
        )
    elif isinstance(first, Excluded) or (clause.has(Months) and not isinstance(first, Time)):
        raise UnclearPhrase("on which days should the job run?", ("every day",))


def _add(patterns: list[_Pattern], new: _Pattern) -> None:
    """Add an alternative, merged with an earlier one if one expression can hold both."""
    for index, old in enumerate(patterns):
        if merged := _merged(old, new):
            if merged in (old, new):
                raise UnclearPhrase(
                    "one part of the schedule includes another; which one applies?",
                    example="every weekday at 9am and 5pm",
                )
            del patterns[index]
            _add(patterns, merged)
            return
    patterns.append(new)


def _merged(old: _Pattern, new: _Pattern) -> _Pattern | None:
    # Two patterns fit into one cron expression only if they differ in a single respect: the
    # minutes, the seconds, the months or the days.
    days, times = old
    both = times._replace(extra_runs=times.extra_runs | new.times.extra_runs)
    if days == new.days and times.seconds == new.times.seconds:
        return _Pattern(days, both._replace(minutes=times.minutes | new.times.minutes))
    if days == new.days and times.minutes == new.times.minutes:
        return _Pattern(days, both._replace(seconds=times.seconds | new.times.seconds))
    if times != new.times:
        return None
    if days._replace(months=new.days.months) == new.days:
        return _Pattern(days._replace(months=days.months | new.days.months), times)
    if days.months != new.days.months:
        return None
    if days.is_every_day or new.days.is_every_day:
        return old if days.is_every_day else new
    either = Days(
        days.month_days | new.days.month_days,
        days.weekdays | new.days.weekdays,
        days.nth_weekdays | new.days.nth_weekdays,
        days.months,
    )
    return _Pattern(either, times)


def _implied_by(frequency: Frequency, phrase: Clause) -> list[Term]:
    """Return the interval that a frequency stands for. Unlisted runs are spaced evenly."""
    count, unit = frequency.count, frequency.unit
    listed: dict[str, tuple[type[Term], ...]] = {
        "minute": (ClockValues,),
        "hour": (ClockValues,),
        "day": (Time, DayPart),
        "week": (Weekdays,),
        "month": (MonthDays, NthWeekdays),
        "year": (Months,),
    }
    # In "twice a day at 9am and 5pm", the phrase lists the runs itself.
    if count == 1 or phrase.has(*listed.get(unit, ())):
        return [Interval(1, unit, text=frequency.text)]
    if count and unit in ("minute", "hour", "day") and UNIT_SECONDS[unit] % count == 0:
        # "4 times a day" means every 6 hours.
        spaced = interval_of(Fraction(UNIT_SECONDS[unit] // count), "second")
        return [Interval(spaced.count, spaced.unit, text=frequency.text)]
    if count and unit == "year" and 12 % count == 0:
        return [Interval(12 // count, "month", text=frequency.text)]
    # Weeks and months cannot be divided evenly into days.
    if unit in ("week", "month"):
        raise UnclearPhrase(
            f"on which days of the {unit} should the job run?",
            example="every Monday and Thursday at 9am"
            if unit == "week"
            else "on the 1st and 15th at 9am",
        )
    raise does_not_fit(frequency)


def _runs_per(unit: str, patterns: list[_Pattern]) -> float:
    """Count the runs in a unit of time in which the job runs at all."""
    total = 0.0
    for days, times in patterns:
        in_day = len(times.seconds) * len(times.minutes) + len(times.extra_runs)
        in_month = in_day * (len(days.month_days) + len(days.nth_weekdays))
        first_hour = min(times.minutes) // 60
        total += {
            "minute": len(times.seconds),
            "hour": len(times.seconds) * sum(at // 60 == first_hour for at in times.minutes),
            "week": in_day * len(days.weekdays),
            "month": in_month,
            "quarter": in_month * len(days.months) / 4,
            "year": in_month * len(days.months),
            "day": in_day,
        }.get(unit, 1)
    return total
