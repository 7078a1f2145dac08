"""Writes the numbers, times and units of a phrase in one way, so that rules can be simple."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from engine.timing.schedule_grammar.normalization import normalize_phrase
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import DAY, MONTH
from engine.timing.schedule_grammar.typos import correct_typos

_UNITS: Final = {"s": "second", "m": "minute", "h": "hour", "d": "day", "w": "week", "y": "year"}
_SHORT_UNIT: Final = r"(secs?|mins?|hrs?|wks?|yrs?)"
_CAPITAL_M: Final = re.compile(r"\b\d+ ?M\b(?! ?[-/] ?[A-Za-z])")
_AFTER_ORDINAL: Final = (
    rf"{DAY}|{MONTH}|(?:minute|hour|day|week|month|year|weekday|business|working|last)\b"
    r"|to last|and (?:the )?(?:\d+(?:st|nd|rd|th)|last)|of (?:the |every )?month"
)


def _clock(match: re.Match[str]) -> str:
    return f"{match[1]}:{int(match[2] or match[3]):02}"


def _iso_time(match: re.Match[str]) -> str:
    return f" {match[1]}{' utc' if match[2] else ''}"


_REWRITES: Final[tuple[tuple[str, str | Callable[[re.Match[str]], str]], ...]] = (
    (r"&|(?<= )\+(?= )|\b(?:as well as|and also|plus)\b", " and "),
    (r"(?<!\w)@ ?(?=\d|noon|midnight)", "at "),
    (r"\b(?:each and every|each|every single)\b", "every"),
    (r"(?<=\d )minuets?\b", "minutes"),
    (r"\bevery ?day\b", "every day"),
    (r"\b(?:thru|through to|up to and including)\b", "through"),
    (r"\b(?:up until|till?)\b", "until"),
    (r"\bmid-?day\b", "noon"),
    (r"\bmid[ -]night\b", "midnight"),
    (r"\bweek[ -](day|end|night)", r"week\1"),
    (r"\b(day|month)-of-(?:the-)?(month|week)\b", r"\1 of \2"),
    (r"\b(half|quarter|month|year|\d+)-(?=hour|minute|second|end\b|past\b|to\b)", r"\1 "),
    (r"-to-last\b|\bto the last(?= day)", " to last"),
    (r" ?o['’ ]?clock\b", " oclock"),
    (r"(?<=\d) ?([ap])(?:\.? ?m\b\.?)", r"\1m"),
    (r"(?<=\d)([ap])\b", r"\1m"),
    (r"\b(\d{1,2})h([0-5]\d)\b", r"\1:\2"),
    (rf"(?:(?<=\d)|\b){_SHORT_UNIT}\b", lambda match: f" {_UNITS[match[1][0]]}"),
    (r"\b(\d+) ?([smhdw])\b(?![-/][a-z])", lambda match: f"{match[1]} {_UNITS[match[2]]}"),
    (r"(?<=\d)(?=(?:second|minute|hour|day|week|month)s?\b)", " "),
    (r" +", " "),
    (r"(?<![\d.])(\d{1,2})\.([0-5]\d)(?!\d|\.\d| (?:second|minute|hour|day))", r"\1:\2"),
    (r"(?<![\d:])(\d{1,2}) ?([0-5]\d)(?=[ap]m\b)(?<!\b1[0-2](?=[ap]m))", r"\1:\2"),
    (r"(?<=\bat )(\d{1,2}) (?:oh? (\d)|([1-5]\d))\b(?![:\d])", _clock),
    (r"(?<=\d{4}-\d\d-\d\d)t(\d\d:\d\d(?::\d\d)?)(z?)", _iso_time),
    (r"(?<=the )([23])0[ -]second\b(?! mark)", r"\g<1>2nd"),
    (r"\b([23])0[ -]second(?= of (?:the|every) month)", r"\g<1>2nd"),
    (rf"(?<!\d )\bsecond(?= (?:{_AFTER_ORDINAL}))|(?<=\bthe )second\b(?! \d)", "2nd"),
    (r"\b(\d+)x\b", r"\1 times"),
    (r"\b(?:m-f|m - f)\b", "mon-fri"),
    (r"\bmwf\b", "mon, wed, fri"),
    (r"(?<=day)'s\b(?= at\b|,|$)", "s"),
    (rf"\b({DAY}|{MONTH})\.", r"\1"),
    (r" ,", ","),
)


def standard_spelling(phrase: str) -> str:
    """Return a phrase in the spelling that the rules expect.

    >>> standard_spelling("Each second Tuseday @ six thirty p.m.")
    'every 2nd tuesday at 6:30pm'
    """
    if match := _CAPITAL_M.search(phrase):
        raise UnclearPhrase(
            f'is "{match[0]}" minutes or months? Write the unit in full', example="every 4 months"
        )
    text = correct_typos(normalize_phrase(phrase))
    for pattern, replacement in _REWRITES:
        text = re.sub(pattern, replacement, text)
    return text.strip()
