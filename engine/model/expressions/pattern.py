"""User-supplied regular expressions, matched in linear time.

The engine comes from pydantic-core and never backtracks. Its state grows with the size of the
pattern once repetitions are expanded, so both that size and the input's length are limited.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from pydantic_core import SchemaError, SchemaValidator, core_schema

PATTERN_MAX: Final = 500
TEXT_MAX: Final = 4_096
WEIGHT_MAX: Final = 2_000
_PART: Final = re.compile(
    r"\\[pPxuU]\{[^}]*\}|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{\s*(\d+)\s*(?:,\s*(\d*)\s*)?\}|[()]|.",
    re.DOTALL,
)


class PatternInputTooLong(ValueError):
    """The input is too long to be matched against a pattern."""


class Pattern:
    """A regular expression that matches anywhere in a string, unless anchored by `^` or `$`.

    Raises:
        ValueError: the pattern is invalid or too large.
    """

    def __init__(self, text: str):
        if len(text) > PATTERN_MAX:
            raise ValueError(f"is longer than {PATTERN_MAX} characters")
        if pattern_weight(text) > WEIGHT_MAX:
            raise ValueError(
                f"expands to more than {WEIGHT_MAX:,} parts; use smaller repetition counts"
            )
        schema = core_schema.str_schema(pattern=text, regex_engine="rust-regex")
        try:
            self._validator = SchemaValidator(schema)
        except SchemaError as error:
            raise ValueError(f"is not a supported regular expression: {_reason(error)}") from None

    def is_found_in(self, text: str) -> bool:
        """Return whether the pattern matches anywhere in a string.

        Raises:
            PatternInputTooLong: the string is too long to search.
        """
        if len(text) > TEXT_MAX:
            raise PatternInputTooLong(
                f"is longer than the {TEXT_MAX:,} characters that patterns can search"
            )
        return self._validator.isinstance_python(text)


@lru_cache(4_096)
def pattern(text: str) -> Pattern:
    """Compile a regular expression, caching the result.

    >>> pattern("^https://").is_found_in("https://example.org"), pattern("b$").is_found_in("abc")
    (True, False)
    """
    return Pattern(text)


def group_count(text: str) -> int:
    r"""Return the number of capturing groups in a pattern.

    >>> group_count(r"\((?:a|[(])(\d+)(?P<unit>.)")
    2
    """
    starts = (part.end() for part in _PART.finditer(text) if part[0] == "(")
    return sum(text.startswith(("?P<", "?<"), at) or not text.startswith("?", at) for at in starts)


def pattern_weight(text: str) -> int:
    """Return the number of parts in a pattern once its repetitions are expanded.

    >>> pattern_weight("[a-z]{1,63}")
    63
    >>> pattern_weight("(ab{2}){10}")
    30
    >>> pattern_weight(r"[0-9]{4}-[0-9]{2}")
    7
    """
    sums, last = [0], 0
    for match in _PART.finditer(text):
        if match[0] == "(":
            sums.append(0)
        elif match[0] == ")" and len(sums) > 1:
            last = sums.pop()
            sums[-1] += last
        elif match[1]:
            times = max(int(match[1]), int(match[2] or 0), 1)
            sums[-1] += last * (times - 1)
            last *= times
        else:
            sums[-1], last = sums[-1] + 1, 1
    return sum(sums)


def _reason(error: SchemaError) -> str:
    """Extract the reason from a regex engine error, which is its last line."""
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return lines[-1].removeprefix("error: ").removeprefix("SchemaError: ")[:200]
