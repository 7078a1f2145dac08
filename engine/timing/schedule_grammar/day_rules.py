"""Rules for days of the week, days of the month and months."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from engine.timing.fields import MONTH_WORDS
from engine.timing.schedule_grammar.parsing import DAYS, UnclearPhrase
from engine.timing.schedule_grammar.patterns import (
    AND,
    DAY,
    MONTH,
    NUMBER,
    ORDINAL,
    PART,
    TO,
    Rules,
    listed_numbers,
    listed_values,
    number_in,
)
from engine.timing.schedule_grammar.terms import (
    DayPart,
    Interval,
    MonthDays,
    Months,
    NthWeekdays,
    Term,
    Weekdays,
)

RULES: Final = Rules()
WORKDAYS: Final = frozenset(range(1, 6))
WEEKEND: Final = frozenset({0, 6})
_JOIN: Final = rf"(?:{TO}|{AND}|/| )"
_WORKDAY: Final = r"(?:week|work(?:ing)? ?|business )day"
_DAY_GROUP: Final = rf"(?:{DAY}|{_WORKDAY}s?|weekends?(?: days?)?)"
_NTH: Final = rf"(?:{ORDINAL}|last|final)"
_DATES: Final = (
    rf"(?:{ORDINAL}|{NUMBER})(?:(?:{TO}|{AND})(?:the )?(?:{ORDINAL}|{NUMBER})(?! {MONTH}))*"
)
_FIXED_HOLIDAYS: Final = {
    r"new year'?s(?: day)?": (1, 1),
    r"new year'?s eve": (12, 31),
    r"christmas(?: day)?": (12, 25),
    r"christmas eve": (12, 24),
    r"valentine'?s day": (2, 14),
    r"halloween": (10, 31),
}


def weekday_of(name: str) -> int:
    """Return the number of a day of the week, where Sunday is 0."""
    return DAYS.index(name[:3])


def month_of(name: str) -> int:
    """Return the number of a month, where January is 1."""
    return MONTH_WORDS.index(name[:3]) + 1


def month_days(days: frozenset[int] | range) -> MonthDays:
    """Return the term for numbered days of the month."""
    if not days or not all(1 <= day <= 31 for day in days):
        raise UnclearPhrase(
            "the day of the month must be between 1 and 31", example="on the 15th at 9am"
        )
    return MonthDays(tuple(map(str, sorted(days))))


@RULES.add(
    rf"(?:(?:once )?every |all |from )?({_DAY_GROUP}(?:{_JOIN}{_DAY_GROUP})*)"
    r"(?: inclusive)?(?: only)?(?: of (?:the|every) week)?"
)
@RULES.add(rf"(between {DAY} and {DAY})(?: inclusive)?")
def _weekdays(match: re.Match[str]) -> Term:
    text = match[1]
    if re.search(rf"(?:{_WORKDAY}s?|weekends?){TO}|{TO}(?:{_WORKDAY}|weekend)", text):
        raise UnclearPhrase(f'which days does "{text}" include?', example="Monday to Friday at 9am")
    days = listed_values(text, rf"\b{DAY}", weekday_of, range(7))
    days |= WORKDAYS if re.search(_WORKDAY, text) else frozenset()
    days |= WEEKEND if "weekend" in text else frozenset()
    is_recurring = len(days) > 1 or re.search(r"every|all |only|days\b", match[0]) is not None
    return Weekdays(days, is_recurring)


@RULES.add(rf"({DAY}) ({PART})s")
def _weekday_parts(match: re.Match[str]) -> Sequence[Term]:
    return Weekdays(frozenset({weekday_of(match[1])})), DayPart(match[2])


@RULES.add(rf"(every )?({_NTH}(?:{AND}(?:the )?{_NTH})*) ({DAY}(?: and {DAY}(?= of| in))?)")
def _nth_weekdays(match: re.Match[str]) -> Term:
    positions = re.findall(_NTH, match[2])
    if any(nth[0].isdigit() and not 1 <= number_in(nth) <= 5 for nth in positions):
        raise UnclearPhrase(
            f'a month has no "{match[2]} {match[3]}"; which days do you mean?',
            example="on the last Friday of the month at 9am",
        )
    values = tuple(
        f"{day[:3].upper()}#{number_in(nth)}" if nth[0].isdigit() else f"{day[:3].upper()}L"
        for day in re.findall(DAY, match[3])
        for nth in positions
    )
    is_certain = not match[1] or len(positions) > 1 or positions[0] in ("1st", "last", "final")
    return NthWeekdays(values, is_certain)


@RULES.add(
    rf"(?:every |(?:from|between)(?: the)? )?{ORDINAL}(?:(?:{TO}|{AND})(?:the )?{ORDINAL}"
    rf"(?! {DAY}| to last| {_WORKDAY}))*(?: (?:calendar )?days?)?"
)
@RULES.add(rf"(?:from |between )?(?:days?(?: of (?:the )?month)?|dates?) {_DATES}")
@RULES.add(rf"(?:between |from )?{_DATES}(?= of (?:the|every) month| (?:of )?{MONTH})")
@RULES.add(rf"(?<=the )(?:{NUMBER}{AND})+{ORDINAL}")
@RULES.add(rf"every {NUMBER}(?= (?:of )?{MONTH})")
def _days_of_month(match: re.Match[str]) -> Term:
    return month_days(listed_numbers(re.sub(r"^.*?(?=between )", "", match[0]), range(1, 32)))


@RULES.add(
    rf"(?:from (?:the )?|(?![2-5][a-z]+ to last))(?:days? )?({_DATES}){TO}"
    r"(?:the )?(?:last(?: day)?|end(?= of))"
)
def _days_until_last(match: re.Match[str]) -> Term:
    return month_days(listed_numbers(f"{match[1]} to 31", range(1, 32)))


@RULES.add(rf"(?:every )?({MONTH}) (?:the )?({_DATES})")
def _month_and_days(match: re.Match[str]) -> Sequence[Term]:
    days = month_days(listed_numbers(match[2], range(1, 32)))
    return Months(frozenset({month_of(match[1])})), days


@RULES.add(
    rf"(?:every |from |months? of )?(?!may(?! ?[,/-]| (?:and|to|through|until)\b)(?<!in may)"
    rf"(?<!of may)(?<!\d may)(?<!th may)(?<!st may)(?<!nd may)(?<!rd may)(?<!pt may))"
    rf"({MONTH}(?:{_JOIN}{MONTH}(?! {ORDINAL}| {NUMBER}))*)(?: inclusive)?(?: only)?"
)
@RULES.add(rf"(between {MONTH} and {MONTH})(?: inclusive)?")
def _months(match: re.Match[str]) -> Term:
    return Months(listed_values(match[1], rf"\b{MONTH}", month_of, range(1, 13)))


@RULES.add(rf"(?:every )?(1st|last|final|1st and (?:the )?last) {_WORKDAY}")
def _first_or_last_workday(match: re.Match[str]) -> Term:
    names = re.findall("1st|last|final", match[1])
    return MonthDays(tuple("1W" if name == "1st" else "LW" for name in names))


@RULES.add(rf"(?:every )?(?!1st){ORDINAL}(?: to last| last)? {_WORKDAY}")
def _nth_workday(match: re.Match[str]) -> Term:
    raise UnclearPhrase(
        f'a schedule cannot count business days, as in "{match[0]}"; use the first or last '
        'business day, or a date as in "the weekday nearest the 3rd"',
        example="on the last business day of the month at 9am",
    )


@RULES.add(rf"(?:nearest |closest )?{_WORKDAY} (?:nearest |closest )?(?:to )?(?<=st |to )"
           rf"(?:the |day )?({ORDINAL}|{NUMBER})")  # fmt: skip
def _nearest_workday(match: re.Match[str]) -> Term:
    if not re.search("nearest|closest", match[0]):
        raise UnclearPhrase(
            f'which days does "{match[0]}" include?', example="Monday to Friday at 9am"
        )
    return MonthDays((f"{number_in(match[1])}W",))


@RULES.add(r"(2nd|3rd|4th|5th|next|penultimate)(?: to)?(?:[ -]last|(?<=penultimate)) day")
def _nth_last_day(match: re.Match[str]) -> Term:
    return MonthDays((f"L-{number_in(match[1]) - 1 if match[1][0].isdigit() else 1}",))


@RULES.add(r"(?:(\d{1,2}) days?|day) before the (?:last day|end(?= of))")
def _before_last_day(match: re.Match[str]) -> Term:
    return MonthDays((f"L-{match[1] or 1}",))


@RULES.add(r"(1st|last) (\d{1,2}) days(?= of)")
def _first_or_last_days(match: re.Match[str]) -> Term:
    count = int(match[2])
    first_days = month_days(range(1, count + 1))
    if match[1] == "1st":
        return first_days
    return MonthDays((*(f"L-{distance}" for distance in range(count - 1, 0, -1)), "L"))


@RULES.add(r"(?:every )?(month|quarter|year) end")
def _period_end(match: re.Match[str]) -> Sequence[Term]:
    return MonthDays(("L",)), Interval(1, match[1], is_scope=True)


@RULES.add(r"(?:every )?(even|odd)(?:[ -]numbered)? (day|date|month)s?")
def _even_or_odd(match: re.Match[str]) -> Term:
    first = 1 if match[1] == "odd" else 2
    if match[2] == "month":
        return Months(frozenset(range(first, 13, 2)))
    return month_days(range(first, 32, 2))


_OF_PERIOD: Final = rf"(?= of (?:the |every |a )?(?:month|quarter|year|{MONTH}))"
RULES.constant(
    rf"(?:every )?(?:last|final) (?:calendar )?day|(?:end|last){_OF_PERIOD}"
    r"|(?:(?<=and the )|(?<=st and )|(?<=th and ))last(?= at |,|$)",
    MonthDays(("L",)),
)
RULES.constant(rf"(?:start|beginning){_OF_PERIOD}", MonthDays(("1",)))
RULES.constant(r"(?:every )?weeknights?", Weekdays(WORKDAYS), DayPart("night"))
RULES.constant(r"work(?:ing)? week|(?<=during the )week", Weekdays(WORKDAYS))
for _name, (_month, _day) in _FIXED_HOLIDAYS.items():
    RULES.constant(
        rf"(?:every |(?<=on )){_name}", Months(frozenset({_month})), MonthDays((str(_day),))
    )
