"""Helps to word the problems of a document: quotes a value, and suggests a valid name."""

from __future__ import annotations

import difflib
import re
from collections.abc import Collection, Iterable
from typing import Final
from unicodedata import normalize

TEXT_MAX: Final = 2000
_BETWEEN_WORDS: Final = re.compile(r"[\s_-]+")


def shown(value: object) -> str:
    """Quote a value for an error message, truncated to 60 characters."""
    text = repr(value[:1_000] if isinstance(value, str) else value)
    return text if len(text) <= 60 else text[:57] + "..."


def match_spelling(text: str, names: Collection[str]) -> str:
    """Return the name that a text matches, ignoring case and separators; else the text.

    >>> match_spelling(" Execute-All", ["ignore", "execute_all"])
    'execute_all'
    >>> match_spelling("all", ["ignore", "execute_all"])
    'all'
    """
    if text in names:
        return text
    return {_normalize_spelling(name): name for name in names}.get(_normalize_spelling(text), text)


def _normalize_spelling(text: str) -> str:
    # NFKC also folds the full-width letters that Japanese keyboards produce.
    return _BETWEEN_WORDS.sub("_", normalize("NFKC", text).strip()).casefold()


def one_of(value: object, names: Iterable[str]) -> str:
    """Return a hint that suggests the closest valid name, or else lists all of them."""
    by_spelling = {_normalize_spelling(name): name for name in names}
    close = difflib.get_close_matches(_normalize_spelling(str(value)), by_spelling, n=1)
    return (
        f"did you mean {by_spelling[close[0]]}?"
        if close
        else "one of " + ", ".join(by_spelling.values())
    )
