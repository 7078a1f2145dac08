"""Rules for the wording of programs that describe cron expressions, which names each field."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from engine.timing.schedule_grammar.clocks import minute_of_day
from engine.timing.schedule_grammar.day_rules import month_days, month_of, weekday_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import (
    AND,
    DAY,
    MONTH,
    NUMBER,
    ORDINAL,
    Rules,
    listed_numbers,
    listed_values,
    number_in,
)
from engine.timing.schedule_grammar.terms import ClockValues, Months, Term, Weekdays
from engine.timing.schedule_grammar.time_rules import clock_of

RULES: Final = Rules()


def _item(unit: str, value: str) -> str:
    """Return the pattern for one value of a field, or for a range with an optional step."""
    return rf"(?:every (?:{ORDINAL} )?{unit}(?: from {value} through {value})?|(?:{unit} )?{value})"


def _field(unit: str, value: str) -> str:
    return rf"{_item(unit, value)}(?:{AND}{_item(unit, value)})*"


def _values(
    text: str, unit: str, value: str, value_of: Callable[[str], int], field: range
) -> frozenset[int]:
    values = set[int]()
    for item in re.findall(_item(unit, value), text):
        bounds = [value_of(bound) for bound in re.findall(rf"\b{value}", item)]
        ordinal = re.search(ORDINAL, item)
        step = number_in(ordinal[0]) if ordinal else 1
        first, last = (bounds[0], bounds[-1]) if bounds else (field[0], field[-1])
        if value == DAY and last == 0 < first:  # a range can end on Sunday
            last = 7
        if first > last or step < 1:
            raise UnclearPhrase(
                f'"{item}" is not a valid range', example="every minute from 10 through 20"
            )
        values.update(range(first, last + 1, step))
    return frozenset(values)


@RULES.add(rf"(?=minute {NUMBER},|minute {NUMBER} and|every \S* ?minute from {NUMBER} through)"
           rf"({_field('minute', NUMBER)})")  # fmt: skip
def _minutes(match: re.Match[str]) -> Term:
    return ClockValues("minute", _values(match[1], "minute", NUMBER, int, range(60)))


@RULES.add(rf"(?:past (?=hour|every)|(?=hour {NUMBER}))({_field('hour', NUMBER)})")
def _hours(match: re.Match[str]) -> Term:
    return ClockValues("hour", _values(match[1], "hour", NUMBER, int, range(24)))


_ORDINALS: Final = rf"(?:(?:{ORDINAL}|\d\d?){AND})*{ORDINAL}"
_HOUR_RANGE: Final = r"\d\d:00[ap]m(?: through \d\d:59[ap]m)?"


@RULES.add(rf"(?:past the |(?<=the )|(?<=of ))({_ORDINALS}) hour")
def _numbered_hours(match: re.Match[str]) -> Term:
    return ClockValues("hour", listed_numbers(match[1], range(24)))


@RULES.add(rf"(?<!at )every ({_ORDINALS}) minute(?= past (?:the|every hour(?! from)))")
def _numbered_minutes(match: re.Match[str]) -> Term:
    minutes = listed_numbers(match[1], range(60))
    if len(minutes) == 1 and min(minutes) and 60 % min(minutes) == 0:
        raise UnclearPhrase(
            f'is "{match[0]}" an interval? Write "every {min(minutes)} minutes" or "at minute '
            f'{min(minutes)}"',
            example="every hour at minute 15",
        )
    return ClockValues("minute", minutes)


@RULES.add(rf"(?:starting on the )?(?!1st (?:minute|second))({_ORDINALS}) (minute|second)")
def _numbered_values(match: re.Match[str]) -> Term:
    return ClockValues(match[2], listed_numbers(match[1], range(60)))


@RULES.add(
    r"(?:(?<=minute, )|(?<=minutes, )|(?<=second, )|(?<=seconds, )|(?<=past the hour, ))"
    rf"at ({_HOUR_RANGE}(?:{AND}{_HOUR_RANGE})*)"
)
def _whole_hours(match: re.Match[str]) -> Term:
    def hour_of(text: str) -> int:
        return minute_of_day(clock_of(text)) // 60

    return ClockValues("hour", listed_values(match[1], r"\d\d:\d\d[ap]m", hour_of, range(24)))


@RULES.add(
    r"every ([1-9]|[12]\d|3[01]) days (?:in a|of the) month"
    r"(?:, (?:starting on day (\d\d?)|between day (\d\d?) and (\d\d?)) of the month)?"
)
def _stepped_days(match: re.Match[str]) -> Term:
    first, last = int(match[2] or match[3] or 1), int(match[4] or 31)
    return month_days(range(first, last + 1, int(match[1])))


@RULES.add(rf"every ([2-6]) days of the week(?:, ({DAY}) through ({DAY}))?")
def _stepped_weekdays(match: re.Match[str]) -> Term:
    first, last = (weekday_of(match[2]), weekday_of(match[3])) if match[2] else (0, 6)
    offsets = range(0, (last - first) % 7 + 1, int(match[1]))
    return Weekdays(frozenset((first + offset) % 7 for offset in offsets))


@RULES.add(rf"(?=(?:every (?:{ORDINAL} )?)?day of month)({_field('day of month', NUMBER)})")
def _days_of_month(match: re.Match[str]) -> Term:
    return month_days(_values(match[1], "day of month", NUMBER, int, range(1, 32)))


@RULES.add(rf"(?=(?:{DAY}{AND})*every (?:{ORDINAL} )?day of week)({_field('day of week', DAY)})")
def _days_of_week(match: re.Match[str]) -> Term:
    days = _values(match[1], "day of week", DAY, weekday_of, range(7))
    return Weekdays(frozenset(day % 7 for day in days))


@RULES.add(
    rf"(?<=in )(?=(?:{MONTH}{AND})*every (?:{ORDINAL} month|month from))({_field('month', MONTH)})"
)
def _months(match: re.Match[str]) -> Term:
    return Months(_values(match[1], "month", MONTH, month_of, range(1, 13)))
