"""Numbers in English phrases, written in digits or in words."""

from __future__ import annotations

from typing import Final

_SMALL: Final = "one two three four five six seven eight nine ten eleven twelve thirteen fourteen"
_WORDS: Final = {
    **{word: number for number, word in enumerate(_SMALL.split(), 1)},
    "fifteen": 15,
    "twenty": 20,
    "thirty": 30,
    "forty": 40,
    "fifty": 50,
    "sixty": 60,
    "ninety": 90,
    "a hundred": 100,
    "a thousand": 1000,
}
_IMPLIED: Final = {"a": 1, "an": 1, "once": 1, "twice": 2, "half a": 0.5, "half an": 0.5}
NUMBER: Final = rf"(?:\d{{1,3}}(?:,\d{{3}}){{1,3}}|\d{{1,12}}(?:\.\d{{1,6}})?|{'|'.join(_WORDS)})"
AMOUNT: Final = rf"(?:{NUMBER}|half an?|an?)"
"""Pattern for a number before a unit, as in "half an hour"."""


def parse_number(text: str) -> float:
    """Return the value of a match of `AMOUNT`, or of "once" or "twice".

    >>> parse_number("1,500"), parse_number("Twelve")
    (1500.0, 12)
    """
    text = text.lower()
    return _WORDS.get(text) or _IMPLIED.get(text) or float(text.replace(",", ""))


def format_number(number: float) -> str:
    """Format a number without an exponent or trailing zeros."""
    return f"{number:f}".rstrip("0").rstrip(".")
