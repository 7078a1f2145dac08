"""Rules for single dates, start and end dates and holidays, and the days that they mean."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, timedelta
from typing import Final

from engine.timing.fields import MONTH_WORDS
from engine.timing.schedule_grammar.day_rules import month_of, weekday_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import (
    DAY,
    MONTH,
    NUMBER,
    ORDINAL,
    PART,
    TO,
    Rules,
)
from engine.timing.schedule_grammar.terms import (
    UNIT_SECONDS,
    DayPart,
    Delay,
    EndDate,
    Holidays,
    Lifetime,
    SingleDate,
    StartDate,
    Term,
)
from engine.timing.time_ranges import add_months

RULES: Final = Rules()
_YEAR: Final = r"2\d{3}(?!:)"
_DAY_NUMBER: Final = rf"(?:{ORDINAL}|{NUMBER})"
_DAY_OF_YEAR: Final = rf"(?:{MONTH} (?:the )?{_DAY_NUMBER}|{_DAY_NUMBER} (?:of )?{MONTH})"
_EXACT: Final = (
    rf"(?:2\d{{3}}-\d\d-\d\d|\d{{1,2}}[/.]\d{{1,2}}[/.]{_YEAR}|{_DAY_OF_YEAR},? {_YEAR}"
    rf"|today|(?:the )?day after tomorrow|tomorrow|(?:next|this(?: coming)?) {DAY})"
)
_DATE: Final = rf"(?:the )?(?:{_EXACT}|{_DAY_OF_YEAR})"
_PERIOD: Final = rf"(?:{MONTH}(?: {_YEAR})?|{_YEAR}|(?:the|this|next) (?:month|year))"
_RELATIVE_DAYS: Final = {"today": 0, "tomorrow": 1, "day after tomorrow": 2}
_DAYS_AHEAD_MAX: Final = 305
"""A date without a year that is further ahead also occurred in the last two months."""
_COUNTRIES: Final = {
    "us": "US",
    "american": "US",
    "uk": "GB",
    "british": "GB",
    "german": "DE",
    "french": "FR",
    "canadian": "CA",
    "australian": "AU",
    "indian": "IN",
    "japanese": "JP",
    "dutch": "NL",
}
_AMOUNT: Final = r"(an?|half an|\d+(?:\.\d+)?) (second|minute|hour|day|week)s?"


@RULES.add(rf"({_EXACT})")
def _single_date(match: re.Match[str]) -> Term:
    return SingleDate(match[1])


@RULES.add(rf"tonight|this ({PART})")
def _part_of_today(match: re.Match[str]) -> Sequence[Term]:
    return SingleDate("today"), DayPart(match[1] or "night")


@RULES.add(rf"in {_AMOUNT}(?: from now|'? time)?")
@RULES.add(rf"{_AMOUNT} from now")
def _delay(match: re.Match[str]) -> Term:
    count = {"a": 1.0, "an": 1.0, "half an": 0.5}.get(match[1]) or float(match[1])
    return Delay(count * UNIT_SECONDS[match[2]])


@RULES.add(
    r"(?:(?:starting|beginning)(?: on| from| in)?|as of|effective)"
    rf" ({_DATE}|{DAY}|{_PERIOD}|now)"
)
@RULES.add(rf"from ({_DATE}|now|next (?:month|year))(?: on(?:wards?)?(?=,|$))?")
@RULES.add(rf"from ({DAY}|{_PERIOD}) on(?:wards?)?(?=,|$)")
@RULES.add(rf"after ({_DATE})")
def _start(match: re.Match[str]) -> Term:
    return StartDate(match[1], is_excluded="after " in match[0].removesuffix(match[1]))


@RULES.add(
    r"(?:until|through|before|(?:and )?(?:end|stop)(?:s|p?ing)?(?: on| after| at)?)"
    rf" ({_DATE}|{DAY}|(?:the )?end of {_PERIOD})"
)
def _end(match: re.Match[str]) -> Term:
    return EndDate(match[1], is_excluded="before " in match[0])


@RULES.add(rf"(until|before|through) ({MONTH}(?: {_YEAR})?)")
def _end_month(match: re.Match[str]) -> Term:
    if match[1] == "through":
        return EndDate(f"end of {match[2]}")
    return EndDate(match[2], is_excluded=True)


@RULES.add(rf"(?:from )?({_DATE}){TO}({_DATE})")
@RULES.add(rf"between ({_DATE}) and ({_DATE})")
def _start_and_end(match: re.Match[str]) -> Sequence[Term]:
    return StartDate(match[1]), EndDate(match[2])


@RULES.add(rf"(?:in|during) ((?:{MONTH} )?{_YEAR})")
def _within_period(match: re.Match[str]) -> Sequence[Term]:
    return StartDate(match[1]), EndDate(f"end of {match[1]}")


@RULES.add(rf"(?:from )?(20[2-9]\d) through ({_YEAR})")
def _years(match: re.Match[str]) -> Sequence[Term]:
    return StartDate(match[1]), EndDate(f"end of {match[2]}")


@RULES.add(r"for (?:the next )?(\d{1,3}|an?) (day|week|month|year)s?")
@RULES.add(r"for the next (\d{1,3} )?(minute|hour|day|week|month|year)s?")
def _lifetime(match: re.Match[str]) -> Term:
    return Lifetime(1 if match[1] in (None, "a", "an") else int(match[1]), match[2])


@RULES.add(rf"(?:({'|'.join(_COUNTRIES)}) )?(?:(?:public|bank|national|federal) )?holidays?")
def _holidays(match: re.Match[str]) -> Term:
    return Holidays(_COUNTRIES.get(match[1], ""))


def resolve_date(text: str, today: date) -> date:
    """Return the day that a date in words means. Without a year, that is its next occurrence.

    A month or a year means its first day, or after "end of" its last.
    """
    text = text.removeprefix("the ")
    if text in _RELATIVE_DAYS or text == "now":
        return today + timedelta(days=_RELATIVE_DAYS.get(text, 0))
    if weekday := re.search(rf"\b{DAY}", text):
        if weekday[0].endswith("days"):
            plural = weekday[0].title()
            raise UnclearPhrase(
                f'"{plural}" is not a single date. Write "{plural[:-1]}" for one date, or '
                f'"except {plural}" to skip these days',
                example="every day at 9am except Fridays",
            )
        ahead = (weekday_of(weekday[0]) - today.isoweekday()) % 7
        return today + timedelta(days=ahead or (0 if text.startswith("this") else 7))
    numbers = [int(number) for number in re.findall(r"\d+", text)]
    if len(numbers) == 3:
        return _date(*numbers) if "-" in text else _numeric_date(text, *numbers)
    year = numbers.pop() if numbers and numbers[-1] > 999 else 0
    name = re.search(rf"\b{MONTH}", text)
    if not (name and numbers):
        return _period_boundary(text, year, month_of(name[0]) if name else 0, today)
    for candidate in () if year else range(today.year, today.year + 9):
        with suppress(ValueError):
            if (day := date(candidate, month_of(name[0]), numbers[0])) >= today:
                return day
    return _date(year or today.year, month_of(name[0]), numbers[0])


def resolve_upcoming_date(text: str, today: date) -> date:
    """Return the day that a date means, but ask for the year if the date has only just passed."""
    day = resolve_date(text, today)
    has_no_year = re.search(rf"\b{MONTH}", text) and not re.search(_YEAR, text)
    if has_no_year and (day - today).days > _DAYS_AHEAD_MAX:
        raise UnclearPhrase(
            f'"{text}" has passed, and next occurs on {day}; if you mean that day, add the year',
            example=f"on {day} at 9am",
        )
    return day


def _period_boundary(text: str, year: int, month: int, today: date) -> date:
    is_next = "next" in text
    if month:
        first, months = date(year or today.year + (month < today.month), month, 1), 1
    elif text.endswith("month"):
        first, months = add_months(today.replace(day=1), is_next), 1
    else:
        first, months = date(year or today.year + is_next, 1, 1), 12
    return add_months(first, months) - timedelta(days=1) if text.startswith("end") else first


def _numeric_date(text: str, first: int, second: int, year: int) -> date:
    if 1 <= first <= 12 and 1 <= second <= 12 and first != second:
        raise UnclearPhrase(
            f"which day is {text}? Write {first} {MONTH_WORDS[second - 1].title()} {year} or "
            f"{second} {MONTH_WORDS[first - 1].title()} {year}",
            example=f"on {year}-{second:02}-{first:02} at 9am",
        )
    day, month = (first, second) if first > 12 else (second, first)
    return _date(year, month, day)


def _date(year: int, month: int, day: int) -> date:
    try:
        return date(year, month, day)
    except ValueError:
        raise UnclearPhrase(
            f"{year}-{month:02}-{day:02} is not a valid date", example="on 2099-03-31 at 9am"
        ) from None
