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
_TENS: Final = ("twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety")
_ORDINALS: Final = (
    *("third", "fourth", "fifth", "sixth", "seventh", "eighth", "ninth", "tenth", "eleventh"),
    *("twelfth", "thirteenth", "fourteenth", "fifteenth", "sixteenth", "seventeenth"),
    *("eighteenth", "nineteenth", "twentieth"),
)
NUMBERS: Final = {
    **{word: str(value) for value, word in enumerate(_ONES)},
    **{word: f"{tens}0" for tens, word in enumerate(_TENS, 2)},
    **{word: f"{position}th" for position, word in enumerate(_ORDINALS, 3)},
    "first": "1st",
    "third": "3rd",
    "thirtieth": "30th",
}
"""The digits for number words. "Second" is missing because it is also a unit of time."""
_LAST_DIGITS: Final = "|".join((*_ONES[1:10], "first", *_ORDINALS[:7]))
_NUMBER: Final = re.compile(rf"\b({'|'.join(_TENS)})[ -]({_LAST_DIGITS})\b|[a-z]+")
_MARKS: Final = str.maketrans({"\u2019": "'", "\u2013": "-", "\u2014": "-", "?": " ", "!": " "})


def normalize_phrase(text: str) -> str:
    """Return text in lower case, without accents, and with numbers written as digits.

    >>> normalize_phrase("Every  Twenty-five minutes!")
    'every 25 minutes'
    """
    flat = unicodedata.normalize("NFKD", text.translate(_MARKS)).casefold()
    flat = "".join(sign for sign in flat if not unicodedata.combining(sign))
    return _NUMBER.sub(_digits, " ".join(flat.split()))


def _digits(match: re.Match[str]) -> str:
    if match[1]:
        return NUMBERS[match[1]][0] + NUMBERS[match[2]]
    return NUMBERS.get(match[0], match[0])
