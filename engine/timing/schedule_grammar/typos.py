"""Corrects misspelled schedule words, but never a word that exists in English."""

from __future__ import annotations

import re
from functools import cache
from string import ascii_lowercase
from typing import Final

_TARGETS: Final = """
    monday tuesday wednesday thursday friday saturday sunday weekday weekend
    mondays tuesdays wednesdays thursdays fridays saturdays sundays weekdays weekends
    january february august september october november december
    minute minutes second seconds hours month months every everyday
    hourly daily nightly weekly monthly quarterly yearly annually
    morning afternoon evening midnight tomorrow between except business through quarter
"""
_COMMON: Final = {
    "evry": "every",
    "evey": "every",
    "weekdy": "weekday",
    "wkday": "weekday",
    "wkdays": "weekdays",
    "wkend": "weekend",
    "wkends": "weekends",
    "pls": "please",
    "plz": "please",
    "thx": "thanks",
    "wensday": "wednesday",
    "wendsday": "wednesday",
    "untill": "until",
    "tommorow": "tomorrow",
    "huor": "hour",
    "nite": "night",
    "midnite": "midnight",
}
_REAL_WORDS: Final = """
    afternoons augusta bushiness busyness evenings excerpt horus minuet minuets minuses minuted
    minuter minutest moaning mooning mornings moths mourning mouths nighty quarters quartet sundae
    sundaes sundas sundry thorough though tomorrows trough weakly frida
"""
"""English words and names that are one edit away from a schedule word."""
_SHORTEST_TYPO: Final = 5
_SHORTEST_WITH_WRONG_LETTER: Final = 6
_WORD: Final = re.compile(r"(?<![\w/.])[a-z]+(?![\w/]|\.\w)")


def correct_typos(text: str) -> str:
    """Correct the schedule words in a lower-case text that have one wrong or misplaced letter."""
    return _WORD.sub(lambda match: _corrections().get(match[0], match[0]), text)


@cache
def _corrections() -> dict[str, str]:
    targets = _TARGETS.split()
    meanings = dict[str, list[str]]()
    for target in targets:
        for typo in _typos_of(target).difference(targets, _REAL_WORDS.split()):
            meanings.setdefault(typo, []).append(target)
    return _COMMON | {
        typo: max(words, key=len)
        for typo, words in meanings.items()
        if len(typo) >= _SHORTEST_TYPO and len({word.rstrip("s") for word in words}) == 1
    }


def _typos_of(word: str) -> set[str]:
    """Return the strings that are one edit away from a word and have its first letter."""
    typos = set[str]()
    for index in range(1, len(word) + 1):
        head, tail = word[:index], word[index:]
        typos |= {head + tail[1:], head + tail[1:2] + tail[:1] + tail[2:]}
        typos |= {head + letter + tail for letter in ascii_lowercase}
        if len(word) >= _SHORTEST_WITH_WRONG_LETTER:
            typos |= {head + letter + tail[1:] for letter in ascii_lowercase}
    return typos
