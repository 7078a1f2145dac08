"""Builds the schedule of a job that runs once."""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta

from engine.timing.fields import MONTH_WORDS
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.clocks import NIGHT_END_HOUR, minute_of_day
from engine.timing.schedule_grammar.dates import resolve_upcoming_date
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    UNIT_SECONDS,
    Comma,
    DayPart,
    Delay,
    Interval,
    MonthDays,
    Months,
    Once,
    SingleDate,
    Time,
    Weekdays,
)


def is_one_time(phrase: Clause) -> bool:
    """Return whether a phrase names a single day, as "tomorrow" and "Monday, January 4" do."""
    terms = [term for term in phrase.terms if not isinstance(term, Comma)]
    has_weekday_and_date = any(
        isinstance(term, Weekdays)
        and not term.is_recurring
        and {*map(type, terms[index + 1 : index + 3])} == {Months, MonthDays}
        for index, term in enumerate(terms)
    )
    return phrase.has(Once, SingleDate, Delay) or (
        has_weekday_and_date and not phrase.has(Interval)
    )


def one_time_schedule(phrase: Clause, now: datetime) -> str:
    """Use the terms that name a single moment, and return `@at` with that moment."""
    phrase.take(Once)
    try:
        moment = _take_moment(phrase, now).astimezone(UTC)
    except OverflowError:
        raise UnclearPhrase("that time is too far in the future", example="in 30 days") from None
    phrase.close()
    if moment <= now:
        local = moment.astimezone(now.tzinfo)
        raise UnclearPhrase(
            f"{local:%Y-%m-%d %H:%M} has passed; choose a time in the future",
            example="tomorrow at 9am",
        )
    return f"@at {moment:%Y-%m-%dT%H:%M:%SZ}"


def _take_moment(phrase: Clause, now: datetime) -> datetime:
    delay = phrase.take(Delay)
    if delay and delay.seconds % UNIT_SECONDS["day"]:
        # "in 3 hours" is elapsed time, even if the clocks change meanwhile.
        return now.astimezone(UTC) + timedelta(seconds=delay.seconds)
    if delay and not phrase.has(Time):
        # "in 2 days" keeps the local time of day.
        return now + timedelta(seconds=delay.seconds)
    day = now.date() + timedelta(seconds=delay.seconds) if delay else _take_day(phrase, now.date())
    at, part = phrase.take(Time), phrase.take(DayPart)
    if at is None:
        phrase.close()
        raise UnclearPhrase("at what time should the job run?", example="tomorrow at 9am")
    hour, minute = divmod(minute_of_day(at.clock, part), 60)
    moment = datetime.combine(day or now.date(), time(hour, minute, at.clock.second), now.tzinfo)
    # "Friday night at 1" is on Saturday. Without a day, a time that has passed is tomorrow's.
    is_after_midnight = part == DayPart("night") and hour < NIGHT_END_HOUR
    is_tomorrow = is_after_midnight or at.clock.hour == 24 if day else moment <= now
    return moment + timedelta(days=is_tomorrow)


def _take_day(phrase: Clause, today: date) -> date | None:
    day = None
    if single := phrase.take(SingleDate):
        day = resolve_upcoming_date(single.date, today)
    elif phrase.has(Months) and phrase.has(MonthDays):
        month = phrase.take(Months, lambda term: len(term.values) == 1)
        number = phrase.take(MonthDays, lambda term: len(term.values) == 1)
        if not (month and number and number.values[0].isdigit()):
            raise UnclearPhrase("on which date should the job run?", example="on 2099-03-31 at 9am")
        name = MONTH_WORDS[min(month.values) - 1]
        day = resolve_upcoming_date(f"{number.values[0]} {name}", today)
    if weekday := phrase.take(Weekdays, lambda term: not term.is_recurring):
        day = day or today + timedelta(days=(min(weekday.values) - today.isoweekday()) % 7)
        if day.isoweekday() % 7 not in weekday.values:
            raise UnclearPhrase(
                f'{day} is a {day:%A}, not "{weekday.text}"; which day do you mean?',
                example="next Monday at 9am",
            )
    return day
