"""The names that code and result files may have."""

from __future__ import annotations

import re
from fnmatch import fnmatchcase
from typing import Final

IGNORE_FILE: Final = ".chronosignore"
NAME_BYTES_MAX: Final = 1_000
PART_BYTES_MAX: Final = 255
_UNPRINTABLE: Final = re.compile(r"[\x00-\x1f\x7f\ud800-\udfff]")


def name_problem(name: str) -> str:
    """Return why a relative path cannot be recreated safely on another machine, or "".

    >>> name_problem("plots/März 1.png"), name_problem("a/../b")
    ('', 'its path leaves the folder, or has an empty part')
    """
    if _UNPRINTABLE.search(name):
        return "its name has a control character, or is not valid UTF-8"
    parts = name.encode().split(b"/")
    if not {b"", b".", b".."}.isdisjoint(parts):
        return "its path leaves the folder, or has an empty part"
    if len(name.encode()) > NAME_BYTES_MAX or max(map(len, parts)) > PART_BYTES_MAX:
        return "its name is too long"
    return ""


def printable(name: str) -> str:
    """Return a name as it can be stored and shown, even if `name_problem` refuses it."""
    return _UNPRINTABLE.sub("\ufffd", name[:NAME_BYTES_MAX])


def matches_pattern(name: str, pattern: str) -> bool:
    """Return whether a name fits a pattern, in which only `*` and `?` are wildcards.

    >>> matches_pattern("plots/a[1].png", "*[1].png")
    True
    """
    return fnmatchcase(name, pattern.replace("[", "[[]"))
