"""Escaping for fields in which Kubernetes expands `$(NAME)` and reduces `$$` to `$`."""

from __future__ import annotations

import re
from typing import Final

_COMPLETE: Final = re.compile(r"(?:[^$]+|\$\([^)]*\)|\$[^(])*")
"""Matches text whose Kubernetes `$` expansion does not depend on what follows it."""


def escape_dollars(text: str) -> str:
    """Escape a text so that Kubernetes' `$` expansion leaves it unchanged."""
    return text.replace("$", "$$")


def isolate(template: str, placeholders: re.Pattern[str]) -> str:
    """Escape any `$` or `$(` that the replacement of a placeholder could complete.

    >>> isolate("$(A) $@ $(cat @)", re.compile("@"))
    '$(A) $$@ $$(cat @)'
    """
    parts, start = [], 0
    for placeholder in placeholders.finditer(template):
        complete = _COMPLETE.match(template, start, placeholder.start())
        assert complete is not None  # the pattern matches the empty string
        remainder = template[complete.end() : placeholder.start()]
        parts += [complete[0], escape_dollars(remainder), placeholder[0]]
        start = placeholder.end()
    return "".join([*parts, template[start:]])
