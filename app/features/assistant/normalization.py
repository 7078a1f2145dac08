"""Normalizes typed text for parsing: lower case, with digits for spelled-out numbers."""

from __future__ import annotations

import re
import unicodedata
from typing import Final

_ONES: Final = (
    *("zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"),
    *("eleven", "twelve", "thirteen", "fourteen", "fifteen", "sixteen", "seventeen", "eighteen"),
    "nineteen",
)
_TENS: Final = {"twenty": 20, "thirty": 30, "forty": 40, "fifty": 50, "sixty": 60, "ninety": 90}
_ORDINALS: Final = (
    *("first", "third", "fourth", "fifth", "sixth", "seventh", "eighth", "ninth", "tenth"),
    *("eleventh", "twelfth", "thirteenth", "fourteenth", "fifteenth", "sixteenth", "seventeenth"),
    *("eighteenth", "nineteenth", "twentieth"),
)
NUMBERS: Final = {
    **{word: str(value) for value, word in enumerate(_ONES)},
    **{word: str(value) for word, value in _TENS.items()},
    **{
        f"{tens}-{digit_word}": str(value + digit)
        for tens, value in _TENS.items()
        for digit, digit_word in enumerate(_ONES[:10])
        if digit
    },
    "first": "1st",
    **{word: f"{position}th" for position, word in enumerate(_ORDINALS[1:], 3)},
    "third": "3rd",
    "twenty-first": "21st",
    "thirty-first": "31st",
}
_WORD: Final = re.compile(r"[a-z]+(?:-[a-z]+)?")
_SECOND: Final = re.compile(r"\bsecond (?=[a-z])")
"""Matches "second" as an ordinal. The time unit ends a phrase or precedes a digit."""
_MARKS: Final = str.maketrans({"\u2019": "'", "\u2013": "-", "\u2014": "-", "?": " ", "!": " "})


def normalize_phrase(text: str) -> str:
    """Return text in lower case, without accents, and with numbers written as digits.

    >>> normalize_phrase("Every  Twenty-five minutes!")
    'every 25 minutes'
    """
    flat = unicodedata.normalize("NFKD", text.translate(_MARKS)).casefold()
    flat = "".join(sign for sign in flat if not unicodedata.combining(sign))
    flat = _WORD.sub(lambda match: NUMBERS.get(match[0], match[0]), flat)
    return " ".join(_SECOND.sub("2nd ", flat).split())
