"""Phrases that the node, the command line and the console use for changes."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final

NO_SUCCESS: Final = (
    "There is nothing to compare with, because no earlier run in Chronos has succeeded."
)
NAMES_MAX: Final = 4
NAME_CHARS_MAX: Final = 120


def since(compared: Mapping[str, Any]) -> str:
    """Describe the run with which another is compared.

    >>> since({"date": "2026-12-31", "is_last_success": True})
    'since Thu 31 Dec, the last success'
    """
    day = f"{date.fromisoformat(compared['date']):%a %-d %b}"
    return f"since {day}, the last success" if compared["is_last_success"] else f"from {day}"


def listed(phrases: Sequence[str]) -> str:
    """Join phrases as a sentence does.

    >>> listed(["code", "inputs", "machine"])
    'code, inputs and machine'
    """
    return " and ".join(filter(None, (", ".join(phrases[:-1]), *phrases[-1:])))


def quoted(value: object) -> str:
    """Return a user's name or value as one short line in backticks, with no backtick inside."""
    text = " ".join(re.sub(r"[\x00-\x1f\x7f-\x9f]", " ", str(value)).replace("`", "'").split())
    return f"`{text[:NAME_CHARS_MAX]}…`" if len(text) > NAME_CHARS_MAX else f"`{text or ' '}`"


def abridged(phrases: Sequence[str]) -> str:
    """Join the first phrases, and count the others."""
    others = [f"{len(phrases) - NAMES_MAX:,} more"] if len(phrases) > NAMES_MAX else []
    return listed([*phrases[:NAMES_MAX], *others])


def named(noun: str, names: Sequence[str]) -> str:
    """Name one or several of something.

    >>> named("column", ["a"]), named("column", ["a", "b"])
    ('the column `a`', 'the columns `a` and `b`')
    """
    return f"the {noun}{'s' * (len(names) > 1)} {abridged([*map(quoted, names)])}"
