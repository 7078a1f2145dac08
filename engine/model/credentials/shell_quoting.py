"""Decides whether the single quotes around a word keep every shell from expanding it."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_TOKEN: Final = re.compile(
    r"""(?P<single_quoted>'[^']*+'?)|"(?:[^"\\]|\\.)*+"?|\\.|(?<!\S)#[^\n]*+"""
    r"|(?P<here_document><<(?!<))|<<<|(?P<separator>[\n;|&])"
    r"|(?P<second_shell>(?<![^\s;|&(/])(?:ssh|eval|watch|parallel)(?=\s))",
    re.DOTALL,
)
"""Matches what changes the meaning of a quote. A second shell gets its words without quotes."""


@lru_cache(maxsize=1)  # it is called for each candidate of a command in turn
def literal_starts(command: str) -> frozenset[int]:
    """Return where the single-quoted texts begin in which a dollar sign is certainly literal.

    >>> literal_starts("a '$b'"), literal_starts('''a "'$b'"; ssh db a '$b' ''')
    (frozenset({3}), frozenset())
    """
    starts, has_second_shell = set(), False
    for token in _TOKEN.finditer(command):
        match token.lastgroup:
            case "single_quoted" if not has_second_shell:
                starts.add(token.start() + 1)
            case "second_shell":
                has_second_shell = True
            case "separator":
                has_second_shell = False
            case "here_document":  # quotes mean nothing in it
                break
    return frozenset(starts)
