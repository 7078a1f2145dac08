"""Rules for times of day, daily periods and minutes of the hour."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import (
    AND,
    MONTH,
    NUMBER,
    ORDINAL,
    PART,
    TO,
    Rules,
    listed_numbers,
    listed_values,
)
from engine.timing.schedule_grammar.terms import (
    And,
    BusinessHours,
    Clock,
    ClockValues,
    Comma,
    DayPart,
    EndIncluded,
    Interval,
    Term,
    Time,
    WindowEnd,
    WindowStart,
)

RULES: Final = Rules()
_HALF: Final = rf"(?: ?[ap]m\b| (?:in the|at) {PART}\b| noon\b| midnight\b)"
_MILITARY: Final = r"(?:(?<=at )|(?!20[2-5]\d)|(?=2030|2045))[012]\d[0-5]\d(?![\d-]\d-)"
_CLOCK: Final = (
    rf"(?:noon|midnight|\d{{1,2}}(?:(?::\d\d){{1,2}}(?: oclock| hours?\b)?| oclock){_HALF}?"
    rf"|\d{{1,2}}{_HALF}|{_MILITARY}(?: hours?\b)?)"
)
"""A time that cannot be anything else, unlike the bare number in "at 9"."""
_ANY: Final = rf"(?:{_CLOCK}|{NUMBER}(?! {MONTH}| of\b| past\b))"
_HALVES: Final = {
    "am": "am",
    "morning": "am",
    "midnight": "am",
    "night": "night",
    "pm": "pm",
    "afternoon": "pm",
    "evening": "pm",
    "noon": "pm",
}
_AMOUNT: Final = r"(?:(?:a )?(?:half(?: an hour)?|quarter)|\d{1,2})"
_NUMBERS: Final = rf"{NUMBER}(?:(?:{TO}|{AND}){NUMBER})*"
_THE_HOUR: Final = r"(?:(?:top|start|beginning) of )?(?:(?:the|every) )?hour"


def clock_of(text: str) -> Clock:
    """Parse a time of day such as "noon", "9am", "14:30" or "0900"."""
    if text in ("noon", "midnight"):
        return Clock(12, half=_HALVES[text])
    if re.match(r"\d{4}", text):
        return Clock(int(text[:2]), int(text[2:4]), half="24")
    hour, *rest = map(int, re.findall(r"\d+", text))
    last_word = re.split(r"[\d ]", text)[-1]
    if last_word in ("noon", "midnight") and hour not in (0, 12):
        raise UnclearPhrase(f"{text} is not a valid time of day", example="every day at 9:30pm")
    half = _HALVES.get(last_word, "24" if text[0] == "0" or hour > 12 else "")
    minute, second = [*rest, 0, 0][:2]
    return Clock(hour, minute, second, half, is_bare=not rest)


@RULES.add(rf"((?<=at ){_ANY}(?:{AND}{_ANY})*)")
@RULES.add(rf"(?:for |every (?=noon|midnight))?((?:{_ANY}{AND})*{_CLOCK})")
def _times(match: re.Match[str]) -> Sequence[Term]:
    pieces = re.split(f"({AND})", match[1])
    clocks = [clock_of(text) for text in pieces[::2]]
    for index in reversed(range(len(clocks) - 1)):  # "9 and 11 am"
        clock, following = clocks[index : index + 2]
        is_shared = following.half in ("am", "pm") and clock.hour % 12 < following.hour % 12
        if is_shared and not clock.half:
            clocks[index] = clock._replace(half=following.half)
    if any(clock.hour > 12 for clock in clocks):
        clocks = [clock._replace(half=clock.half or "24") for clock in clocks]
    terms: list[Term] = [Time(clocks[0], text=pieces[0])]
    for separator, text, clock in zip(pieces[1::2], pieces[2::2], clocks[1:], strict=True):
        terms += [And() if "and" in separator else Comma(), Time(clock, text=text)]
    return terms


@RULES.add(r"(?:(?<=at )|(?<=daily ))(1[3-9]|2[0-3]) hours?")
def _hour_with_unit(match: re.Match[str]) -> Term:
    return Time(clock_of(match[1]))


@RULES.add(rf"({_AMOUNT})(?: minutes?)? (past|after) ({_ANY})")
@RULES.add(rf"((?:a )?quarter|\d{{1,2}} minutes?|(?<=at )(?:5|10|20|25)) (to|before) ({_ANY})")
def _time_in_words(match: re.Match[str]) -> Term:
    return Time(clock_of(match[3])._replace(shift=_minutes_from_hour(match[1], match[2])))


def _minutes_from_hour(amount: str, direction: str) -> int:
    count = 30 if "half" in amount else 15 if "quarter" in amount else int(amount.split()[0])
    if count > 59:
        raise UnclearPhrase(
            f"{count} is not a valid minute of the hour", example="every hour at minute 15"
        )
    return -count if direction in ("to", "before") else count


@RULES.add(rf"between (?:the )?(?:hours (?:of )?)?({_ANY})(?: and |{TO})({_ANY})")
@RULES.add(rf"(?:(?:starting |beginning )?from |starting at |hours (?:of )?)?({_ANY}){TO}({_ANY})")
def _window(match: re.Match[str]) -> Sequence[Term]:
    return WindowStart(clock_of(match[1])), WindowEnd(clock_of(match[2]))


@RULES.add(rf"(?:(?:starting|beginning)(?: at| from)?|from) ({_ANY})(?: onwards?)?")
def _window_start(match: re.Match[str]) -> Term:
    return WindowStart(clock_of(match[1]))


@RULES.add(rf"(?:until|through|(?:and )?(?:end|stop|finish)(?:s|p?ing)? at) ({_ANY})")
def _window_end(match: re.Match[str]) -> Term:
    return WindowEnd(clock_of(match[1]))


@RULES.add(r"(\d{1,2})([ap]m) hour")
def _whole_hour(match: re.Match[str]) -> Sequence[Term]:
    hour = int(match[1])
    return WindowStart(Clock(hour, half=match[2])), WindowEnd(Clock(hour, 59, half=match[2]))


@RULES.add(rf"(every )?({PART})(s?)|(?:a )?nightly(?: basis)?")
def _day_part(match: re.Match[str]) -> Sequence[Term]:
    is_daily = match[1] or not match[2]
    return [*([Interval(1, "day")] if is_daily else []), DayPart(match[2] or "night")]


@RULES.add(
    rf"(?:every (?=half|quarter))?({_AMOUNT}(?:(?: minutes?)?(?:{AND}| through ){_AMOUNT})*)"
    r"(?: minutes?)? "
    rf"(?:(past|after|to|before|into) {_THE_HOUR}|(past|after)(?! \d)|(to)(?=,|$))"
)
def _past_the_hour(match: re.Match[str]) -> Term:
    direction = match[2] or match[3] or match[4]
    if match[4] and not re.search("quarter|minute", match[0]):
        raise UnclearPhrase(
            f'what should follow "{match[0]}"?', example="every day at quarter to 8pm"
        )
    minutes = listed_values(
        match[1], _AMOUNT, lambda amount: _minutes_from_hour(amount, "past"), range(60)
    )
    sign = -1 if direction in ("to", "before") else 1
    return ClockValues("minute", frozenset(sign * minute % 60 for minute in minutes))


_STARTING: Final = r"(?:(?:starting|beginning) (?:at |from |on )?(?:the )?|from |between )?"


@RULES.add(rf"{_STARTING}(minute|second)s? {_NUMBERS}(?: (?:past|of|after) the (?:hour|minute))?")
@RULES.add(
    rf"(?:starting at )?\d{{1,2}}(?:{AND}\d{{1,2}})* (second)s? (?:past|after) (?:the|every) minute"
)
@RULES.add(rf"(?:starting at |starting from )\d{{1,2}} (minute)s? (?:past|after)(?: {_THE_HOUR})?")
@RULES.add(
    rf"{_STARTING}(?!1st (?:minute|second)){ORDINAL}"
    rf"(?:(?:{TO}|{AND})(?:the )?{ORDINAL})* (minute|second)s?"
)
@RULES.add(r"\d{1,2} (minute|second) mark")
def _minutes_or_seconds(match: re.Match[str]) -> Term:
    text = re.sub(r"^.*?(?=between )", "", match[0])
    return ClockValues(match[1], listed_numbers(text, range(60)))


@RULES.add(rf"{_STARTING}(?:xx)?:\d\d(?:(?:{AND}|{TO})(?:xx)?:\d\d)*(?: past(?: the hour)?)?")
def _minutes_after_colon(match: re.Match[str]) -> Term:
    return ClockValues("minute", listed_numbers(re.sub("(?:xx)?:", "", match[0]), range(60)))


@RULES.add(rf"(?:every hour|hourly),? at (\d\d?(?:{AND}\d\d?)*)( minutes?)?(?![\w:])(?= on |,|$)")
def _hourly_at(match: re.Match[str]) -> Sequence[Term]:
    minutes = listed_numbers(match[1], range(60))
    if not match[2] and all(minute < 24 and minute % 5 for minute in minutes):
        raise UnclearPhrase(
            f'is {match[1]} a minute of the hour? If so, write "minute {match[1]}"',
            example="every hour at minute 15",
        )
    return Interval(1, "hour"), ClockValues("minute", minutes)


@RULES.add(r"(?:every )?(even|odd)(?:[ -]numbered)? (minute|hour)s?")
def _even_or_odd(match: re.Match[str]) -> Term:
    stop = 24 if match[2] == "hour" else 60
    return ClockValues(match[2], frozenset(range(match[1] == "odd", stop, 2)))


@RULES.add(r"(?:first|1st) (\d{1,2}) minutes")
def _first_minutes(match: re.Match[str]) -> Term:
    return ClockValues("minute", frozenset(range(int(match[1]))))


RULES.constant(
    r"(?<=on the )hour|(?:starting|beginning) on the hour"
    r"|(?:top|start|beginning) of (?:the |every )?hour",
    ClockValues("minute", frozenset({0})),
)
RULES.constant(
    r"(?<=the )half hour|bottom of (?:the|every) hour", ClockValues("minute", frozenset({30}))
)
RULES.constant(
    r"(?<=on the )hour and (?:on )?(?:the )?half(?: hour)?",
    ClockValues("minute", frozenset({0, 30})),
)
RULES.constant(r"(?<=of )(?:the|an) hour", Interval(1, "hour"))
RULES.constant(
    r"(?:start|beginning) of (?:the|every) minute",
    Interval(1, "minute"),
    ClockValues("second", frozenset({0})),
)
RULES.constant(
    r"(?:start|beginning) of (?:the|every) day", Interval(1, "day"), Time(Clock(0, half="24"))
)
RULES.constant(
    r"(?:within )?(?:normal |regular )?(?:business|office|work(?:ing)?) hours", BusinessHours()
)
RULES.constant(
    r"all day(?: long)?|24/7|a?round the clock|(?<=of the )day(?=,|$)|throughout the day",
    WindowStart(Clock(0, half="24")),
    WindowEnd(Clock(23, 59, half="24")),
)
RULES.constant(r"inclusive|including the end time", EndIncluded(is_included=True))
RULES.constant(r"exclusive|excluding the end time", EndIncluded(is_included=False))
