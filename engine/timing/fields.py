"""Parses cron expressions into bit sets, exactly as Debian's cron interprets them.

Each field becomes an int with one bit per value. Extensions that Debian lacks (a seconds or year
field, `L`, `W`, `#`) only apply where Debian would refuse the text or ignore part of it. The
schedule reference in the manual lists every difference. Other cron dialects are translated into
this grammar first.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from engine.core.english import CRON_WEEKDAYS
from engine.timing.months import KINDS, kind_shape


@dataclass(frozen=True, slots=True)
class Unit:
    """One field of a cron expression: its name, its range, and the names of its values."""

    name: str
    low: int
    high: int
    words: tuple[str, ...] = ()


MONTH_WORDS: Final = (
    *("jan", "feb", "mar", "apr", "may", "jun"),
    *("jul", "aug", "sep", "oct", "nov", "dec"),
)
WEEKDAY_WORDS: Final = tuple(day[:3] for day in CRON_WEEKDAYS)
SECOND: Final = Unit("second", 0, 59)
MINUTE: Final = Unit("minute", 0, 59)
HOUR: Final = Unit("hour", 0, 23)
DAY: Final = Unit("day of month", 1, 31)
MONTH: Final = Unit("month", 1, 12, MONTH_WORDS)
WEEKDAY: Final = Unit("day of week", 0, 7, WEEKDAY_WORDS)
YEAR: Final = Unit("year", 1970, 2199)
FIELDS: Final = (SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY, YEAR)

DESCRIPTORS: Final = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}

NTH: Final = re.compile(r"([a-z]{3}|\d)#(\d+)")
LAST_WEEKDAY: Final = re.compile(r"(?:(?P<before>[a-z]{3}|\d)l|l(?P<after>[a-z]{3}|\d))")
NEAREST: Final = re.compile(r"(\d{1,2})w")
FROM_END: Final = re.compile(r"l(?:-(\d{1,2}))?")
NEAREST_FROM_END: Final = re.compile(r"l(?:-(\d{1,2}))?w")

DaySelector = Callable[[int, int], int]
"""A function from a month's length and first weekday to the bit set of matching days."""


class FieldError(ValueError):
    """A field of a cron expression is invalid."""

    def __init__(self, unit: Unit, reason: str, hint: str = ""):
        self.unit = unit
        self.reason = reason
        self.hint = hint
        super().__init__(f"{unit.name}: {reason}")


@dataclass(frozen=True, slots=True)
class Fields:
    """A parsed cron expression. Unless noted otherwise, bit n of a set stands for value n.

    Attributes:
        seconds: 0 to 59. In the five-field form, only bit 0 is set.
        minutes: 0 to 59.
        hours: 0 to 23.
        months: bit 0 is January.
        days: one set for each kind of month (see `kind_shape`). Bit 0 is the first day.
        is_fixed: neither the minute nor the hour begins with `*`. This decides how daylight saving
            changes are handled.
        years: the matching years, ascending, or None for all years.
    """

    seconds: int
    minutes: int
    hours: int
    months: int
    days: tuple[int, ...]
    is_fixed: bool
    years: tuple[int, ...] | None = None


def parse_fields(text: str) -> Fields:
    """Parse a cron expression into bit sets.

    Args:
        text: minute, hour, day of month, month and day of week. With six fields, the seconds come
            first. With seven, the year also comes last.

    Raises:
        FieldError: a field is invalid.
        ValueError: the expression does not have five to seven fields.
    """
    parts = text.lower().split()
    if not 5 <= len(parts) <= len(FIELDS):
        raise ValueError(f"has {len(parts)} fields")
    if len(parts) == 5:
        parts.insert(0, "0")
    second, minute, hour, day, month, weekday, *year = parts
    is_either = day[0] != "*" and weekday[0] != "*"
    plain_days, day_picks = _day_of_month(day)
    plain_weekdays, weekday_picks = _day_of_week(weekday)
    days = []
    for kind in range(KINDS):
        length, first = kind_shape(kind)
        by_date, by_weekday = plain_days, plain_weekdays >> first
        for pick in day_picks:
            by_date |= pick(length, first)
        for pick in weekday_picks:
            by_weekday |= pick(length, first)
        both = by_date | by_weekday if is_either else by_date & by_weekday
        days.append(both & (1 << length) - 1)
    return Fields(
        seconds=parse_set(SECOND, second),
        minutes=parse_set(MINUTE, minute),
        hours=parse_set(HOUR, hour),
        months=parse_set(MONTH, month) >> 1,
        days=tuple(days),
        is_fixed=minute[0] != "*" and hour[0] != "*",
        years=tuple(values_of(parse_set(YEAR, year[0]))) if year and year[0] != "*" else None,
    )


def parse_set(unit: Unit, text: str) -> int:
    """Parse a cron field without `L`, `W` or `#` into a set in which bit n means value n.

    Raises:
        FieldError: the field is invalid.
    """
    bits = 0
    for term in text.split(","):
        bits |= _term(unit, term)
    return bits


def values_of(bits: int) -> list[int]:
    """Return the values in a bit set, ascending.

    >>> values_of(0b100101)
    [0, 2, 5]
    """
    return [value for value in range(bits.bit_length()) if bits >> value & 1]


def parse_step(unit: Unit, term: str, text: str) -> int:
    """Parse the step of a cron term, which is the number after the slash.

    Raises:
        FieldError: the step is not a number, or is zero.
    """
    if not (text.isascii() and text.isdigit()):
        reason = f"the step of {term!r} is not a number"
        raise FieldError(unit, reason, f"such as */{text or 5}")
    step = int(text[:9])
    if step == 0:
        raise FieldError(unit, f"the step of {term!r} is zero", "a step of at least 1")
    return step


def _term(unit: Unit, term: str) -> int:
    span, slash, step_text = term.partition("/")
    step = parse_step(unit, term, step_text) if slash else 1
    if span == "*":
        low, high = unit.low, unit.high
    else:
        first, dash, last = span.partition("-")
        low = parse_value(unit, first, term)
        high = parse_value(unit, last, term) if dash else low
        if slash and not dash:
            reason = f"{term!r} has a step but no range, which Debian's cron refuses"
            raise FieldError(unit, reason, f"{first}-{unit.high}/{step}")
        if low > high:
            raise reversed_range_error(unit, span)
    bits = 0
    for value in range(low, high + 1, step):
        bits |= 1 << value
    return bits


def reversed_range_error(unit: Unit, span: str) -> FieldError:
    """Return the error for a range that ends before it starts, with a corrected form."""
    first, _, last = span.partition("-")
    hint = f"{first}-{unit.high},{unit.low}-{last}"
    return FieldError(unit, f"the range {span!r} runs backwards", hint)


def parse_value(unit: Unit, text: str, term: str) -> int:
    """Parse one value of a cron field: a number or a name such as `mon`.

    Raises:
        FieldError: the value is neither, or is out of range. The message quotes the enclosing
            `term`.
    """
    if text.isascii() and text.isdigit():
        value = int(text[:9])
        if unit.low <= value <= unit.high:
            return value
        reason = f"{text} is not within {unit.low} to {unit.high}"
        raise FieldError(unit, reason, f"a number from {unit.low} to {unit.high}")
    if text in unit.words:
        return unit.words.index(text) + unit.low
    in_term = f" in {term!r}" if term != text else ""
    if text == "?":
        raise FieldError(unit, "'?' is not supported by Debian's cron", "'*' for every value")
    if "~" in text:
        hint = "H(15-45), which picks one fixed value for each job"
        raise FieldError(
            unit,
            f"{term!r} is the random-value syntax of cronie and OpenBSD, which is not supported",
            hint,
        )
    names = f", {unit.words[0].upper()}-{unit.words[-1].upper()}" if unit.words else ""
    hint = f"{unit.low}-{unit.high}{names}, *, lists a,b, ranges a-b and steps */n"
    raise FieldError(unit, f"{text!r}{in_term} is not a value" if text else f"empty{in_term}", hint)


def _day_of_month(text: str) -> tuple[int, list[DaySelector]]:
    bits = 0
    picks: list[DaySelector] = []
    for term in text.split(","):
        if match := NEAREST.fullmatch(term):
            picks.append(_nearest_working_day(parse_value(DAY, match[1], term)))
        elif match := NEAREST_FROM_END.fullmatch(term):
            picks.append(_nearest_from_end(int(match[1] or 0), term))
        elif match := FROM_END.fullmatch(term):
            picks.append(_from_end(int(match[1] or 0), term))
        else:
            bits |= _term(DAY, term) >> 1
    return bits, picks


def _day_of_week(text: str) -> tuple[int, list[DaySelector]]:
    """Parse the day-of-week field into bits for six weeks from a Sunday, and `L`/`#` terms."""
    bits = 0
    picks: list[DaySelector] = []
    for term in text.split(","):
        if match := NTH.fullmatch(term):
            picks.append(_nth(parse_value(WEEKDAY, match[1], term) % 7, int(match[2]), term))
        elif match := LAST_WEEKDAY.fullmatch(term):
            value = parse_value(WEEKDAY, match["before"] or match["after"], term)
            picks.append(_last(value % 7))
        else:
            bits |= _term(WEEKDAY, term)
    week = (bits | bits >> 7) & 0b111_1111
    return sum(week << 7 * index for index in range(6)), picks


def _from_end(distance: int, term: str) -> DaySelector:
    if distance > 30:
        raise FieldError(DAY, f"{term!r} is before every month", "L to L-30")
    return lambda length, _: 1 << length - 1 - distance if distance < length else 0


def _working_day(length: int, first: int, day: int) -> int:
    """Return the bit of the weekday nearest to `day` (from 0) that lies in the same month."""
    weekday = (first + day) % 7
    if weekday == 6:
        day += -1 if day > 0 else 2
    elif weekday == 0:
        day += 1 if day < length - 1 else -2
    return 1 << day


def _nearest_from_end(distance: int, term: str) -> DaySelector:
    _from_end(distance, term)
    return lambda length, first: (
        _working_day(length, first, length - 1 - distance) if distance < length else 0
    )


def _nearest_working_day(day: int) -> DaySelector:
    return lambda length, first: _working_day(length, first, day - 1) if day <= length else 0


def _nth(weekday: int, number: int, term: str) -> DaySelector:
    if not 1 <= number <= 5:
        raise FieldError(
            WEEKDAY,
            f"{term!r}: only the first to fifth occurrence of a weekday in a month can be selected",
            "1-5",
        )
    return lambda _, first: 1 << (weekday - first) % 7 + 7 * (number - 1)


def _last(weekday: int) -> DaySelector:
    def pick(length: int, first: int) -> int:
        day = (weekday - first) % 7 + 28
        return 1 << (day if day < length else day - 7)

    return pick
