"""Splits text into words, and scores one text against all words of a search query.

Every query word must match. A whole word scores higher than a prefix, and a prefix higher than a
substring. The title has more weight than the body, and only the title allows fuzzy matches (the
word's letters in order).
"""

from __future__ import annotations

import re
from typing import Final

WORDS_MAX: Final = 8
FUZZY_LETTERS_MIN: Final = 3
WHOLE, BEGIN, PART, LETTERS = 8.0, 5.0, 3.0, 0.5
BODY_WEIGHT: Final = 0.4
"""The weight of a word that matches outside the title."""
_SPLIT: Final = re.compile(r"[\W_]+")
_ENDINGS: Final = re.compile(r"(?<=\w{3})(?:ies|ing|ed|es|s|e|y)$")


def tokenize_text(text: str) -> list[str]:
    """Split a text into lower-case words.

    >>> tokenize_text("etl_sales, nightly")
    ['etl', 'sales', 'nightly']
    """
    return [word for word in _SPLIT.split(text.lower()) if word]


STOP_WORDS: Final = frozenset(
    tokenize_text(
        "a all an and any are as at be by can do does everything for from get has have how i in is"
        " it job jobs me my no not of on or our run runs should some something such that the their"
        " them there these they thing things this to was we what when where which who whose why"
        " will with you your"
    )
)
"""Common words that are ignored in a search query, unless it has no others."""


def stem_of(word: str) -> str:
    """Return a word's stem by removing common English endings. It may remove too much.

    >>> {stem_of(word) for word in ("expire", "expired", "expiring", "expiry")}
    {'expir'}
    """
    return _ENDINGS.sub("", word)


def query_words(question: str) -> list[str]:
    """Return the first `WORDS_MAX` words of a search query, in lower case.

    >>> query_words("Pause  job default/nightly-backup")
    ['pause', 'job', 'default', 'nightly', 'backup']
    """
    return tokenize_text(question)[:WORDS_MAX]


def significant_words(question: str) -> list[str]:
    """Return a query's words without stop words, or all of them if only stop words remain.

    >>> significant_words("where is the package"), significant_words("who is it")
    (['package'], ['who', 'is', 'it'])
    """
    words = query_words(question)
    return [word for word in words if word not in STOP_WORDS] or words


def score(words: list[str], title: str, more: str = "") -> float:
    """Score a text against the words of a query. The score is 0 if any word is missing.

    >>> score(["nightly"], "nightly-backup") > score(["backup"], "nightly-backups") > 0
    True
    >>> score(["nightly", "report"], "nightly-backup")
    0.0
    """
    title, more = title.lower(), more.lower()
    total = 0.0
    for word in words:
        word_score = max(_word_score(word, title), BODY_WEIGHT * _word_score(word, more))
        if not word_score and len(word) >= FUZZY_LETTERS_MIN and _is_subsequence(word, title):
            word_score = LETTERS
        if not word_score:
            return 0.0
        total += word_score
    return total / (1 + len(title) / 200) if words else 0.0


def _word_score(word: str, text: str) -> float:
    offset = text.find(word)
    if offset < 0:
        return 0.0
    if offset and text[offset - 1].isalnum():
        return PART
    end = offset + len(word)
    return BEGIN if end < len(text) and text[end].isalnum() else WHOLE


def _is_subsequence(word: str, text: str) -> bool:
    remaining = iter(text)
    return all(letter in remaining for letter in word)
