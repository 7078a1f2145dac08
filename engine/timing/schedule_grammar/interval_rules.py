"""Rules for how often a job runs, and for the words that connect terms."""

from __future__ import annotations

import re
from collections.abc import Sequence
from fractions import Fraction
from typing import Final

from engine.timing.parse import MANUALLY, REBOOT
from engine.timing.schedule_grammar.day_rules import weekday_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import DAY, ORDINAL, Rules, number_in
from engine.timing.schedule_grammar.terms import (
    CLOCK_UNITS,
    UNIT_SECONDS,
    And,
    Descriptor,
    Frequency,
    Interval,
    Not,
    Once,
    OneJob,
    Or,
    Term,
    Weekdays,
)

RULES: Final = Rules()
_UNIT: Final = r"(second|minute|hour|day|week|month|quarter|year)s?"
_EVERY: Final = r"(?:(?:once|1 time) (?:in )?)?every"
_COUNT: Final = r"\d+(?:\.\d+)?"
_ADVERBS: Final = {
    "minutely": "minute",
    "hourly": "hour",
    "daily": "day",
    "weekly": "week",
    "monthly": "month",
    "quarterly": "quarter",
    "yearly": "year",
    "annually": "year",
    "annual": "year",
}
_ADVERB: Final = "|".join(_ADVERBS)
_TIMES: Final = {"once": 1, "twice": 2, "thrice": 3}


def interval_of(count: Fraction, unit: str) -> Interval:
    """Return an interval in the largest unit that divides it, such as 2 hours for 120 minutes."""
    if count <= 0:
        raise UnclearPhrase(
            "the interval must be longer than zero; how often should the job run?",
            example="every 5 minutes",
        )
    if unit in CLOCK_UNITS or (unit == "day" and count.denominator > 1):
        seconds = count * UNIT_SECONDS[unit]
        for name in reversed(CLOCK_UNITS):
            if seconds % UNIT_SECONDS[name] == 0:
                return Interval(seconds // UNIT_SECONDS[name], name)
        raise UnclearPhrase(
            f"every {float(count):g} {unit}s is not a whole number of seconds",
            example="every 90 seconds",
        )
    if count.denominator > 1:
        raise UnclearPhrase(
            f"a schedule cannot repeat every {float(count):g} {unit}s", example="every 3 months"
        )
    equivalents = {(7, "day"): (1, "week"), (12, "month"): (1, "year")}
    return Interval(*equivalents.get((int(count), unit), (int(count), unit)))


@RULES.add(r"(?<=of )(?:(?:the|every|a) )?(?:calendar )?(month|quarter|year)")
@RULES.add(r"(?<=in )(?:the|a) (month|quarter|year)")
def _scope(match: re.Match[str]) -> Term:
    return Interval(1, match[1], is_scope=True)


@RULES.add(rf"{_EVERY} (?:({_COUNT}|other|alternate|full|whole|calendar) )?{_UNIT}")
@RULES.add(rf"(?:with )?(?:an? )?intervals? of ({_COUNT}) {_UNIT}")
@RULES.add(rf"(?:an? )?({_COUNT}) {_UNIT} intervals?")
@RULES.add(rf"once (?:per|in) ({_COUNT}) {_UNIT}")
def _interval(match: re.Match[str]) -> Term:
    words = {"other": "2", "alternate": "2", "full": "1", "whole": "1", "calendar": "1"}
    return interval_of(Fraction(words.get(match[1], match[1]) or 1), match[2])


@RULES.add(rf"{_EVERY} (?!1st|(?:1[5-9]|[23]\d).. day of (?:the|every) month)({ORDINAL}) {_UNIT}")
def _ordinal_interval(match: re.Match[str]) -> Term:
    count, unit = number_in(match[1]), match[2]
    if 1 < count < {"second": 60, "minute": 60, "hour": 24, "month": 12}.get(unit, 0):
        return Interval(count, unit, is_step=True)
    return interval_of(Fraction(count), unit)


@RULES.add(rf"{_EVERY} (\d+ )?(hour|minute)s?(?: and)? (\d+) (minute|second)s?(?! past| after)")
def _compound_interval(match: re.Match[str]) -> Term:
    seconds = int(match[1] or 1) * UNIT_SECONDS[match[2]] + int(match[3]) * UNIT_SECONDS[match[4]]
    return interval_of(Fraction(seconds), "second")


@RULES.add(rf"{_EVERY} (\d+ )?(?:(hour|minute)s? and a half|and a half (hour|minute)s?)")
def _and_a_half(match: re.Match[str]) -> Term:
    return interval_of(int(match[1] or 1) + Fraction(1, 2), match[2] or match[3])


@RULES.add(rf"(?:an? )?({_ADVERB})(?: basis)?")
def _adverb(match: re.Match[str]) -> Term:
    return Interval(1, _ADVERBS[match[1]])


@RULES.add(
    r"(once|twice|thrice|(\d+) times?)"
    rf"(?:(?: an?| per| every| in an?)? (?:{_UNIT})|/{_UNIT}|[ -]({_ADVERB}))"
)
def _frequency(match: re.Match[str]) -> Term:
    return Frequency(
        _TIMES.get(match[1]) or int(match[2]), match[3] or match[4] or _ADVERBS[match[5]]
    )


@RULES.add(r"([1-6]) days? (?:a|per) week")
def _days_a_week(match: re.Match[str]) -> Term:
    return Frequency(int(match[1]), "week")


@RULES.add(r"bi-?(?:week|month)ly")
def _twice_or_every_other(match: re.Match[str]) -> Term:
    raise UnclearPhrase(
        f'"{match[0]}" has two meanings; on which days should the job run?',
        example="every 2 weeks on Tuesday at 10am",
    )


@RULES.add(rf"(?:every other|alternate) ({DAY})")
def _every_other_weekday(match: re.Match[str]) -> Sequence[Term]:
    return Interval(2, "week"), Weekdays(frozenset({weekday_of(match[1])}))


RULES.constant(r"fortnightly|every fortnight", Interval(2, "week"))
RULES.constant(rf"{_EVERY} (?:half(?: an)?|1/2) hour|half hourly", Interval(30, "minute"))
RULES.constant(rf"{_EVERY} quarter(?: of an)? hour|quarter hourly", Interval(15, "minute"))
RULES.constant(rf"{_EVERY} half(?: a)? minute", Interval(30, "second"))
RULES.constant(rf"{_EVERY} half(?: a)? day", Interval(12, "hour"))
RULES.constant(
    rf"{_EVERY} half(?: a)? year|half[ -]yearly|(?:semi|bi)[ -]?annual(?:ly)?", Interval(6, "month")
)
RULES.constant(
    r"(?:all(?: 7)? days|every day)(?: of (?:the )?week)?|7 days (?:a|per) week", Interval(1, "day")
)
RULES.constant(r"manually|by hand|on demand|on request", Descriptor(MANUALLY))
RULES.constant(
    r"(?:at|on|after|upon) (?:every )?(?:system |server )?(?:start-?up|start up|(?:re)?boot)",
    Descriptor(REBOOT),
)
RULES.constant(r"(?:just |exactly )?(?:once|1[ -]time)(?: only)?|1-off", Once())
RULES.constant(r"(?:all )?(?:in|as) 1 job", OneJob())
RULES.constant(r"and(?: then)?(?: again)?", And())
RULES.constant(r"n?or", Or())
RULES.constant(
    r"(?:but |and )?(?:except(?: for)?|excluding|exclude|not|never|skip(?:ping)?"
    r"|other than|outside(?: of)?|apart from|with the exception of"
    r"|(?:do not|don't) run|unless it(?: is|'s)(?: an?)?)|but",
    Not(),
)
