"""Regular expressions that several rules share, and the registry of the rules."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from engine.timing.schedule_grammar.terms import Term

DAY: Final = (
    r"(?:sun(?:days?)?|mon(?:days?)?|tue(?:sdays?|s)?|wed(?:nesdays?|s)?|thu(?:rsdays?|rs?)?"
    r"|fri(?:days?)?|sat(?:urdays?)?)\b"
)
MONTH: Final = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sep(?:tember|t)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)\b"
)
ORDINAL: Final = r"\d{1,2}(?:st|nd|rd|th)\b"
TO: Final = r"(?: ?- ?| to | through | until )"
AND: Final = r"(?:,? and |, ?)"
PART: Final = r"(?:morning|afternoon|evening|night)"
NUMBER: Final = (
    rf"\d{{1,2}}(?![\w:]|[./]\d| (?:oclock|noon|midnight|in the {PART}|at night|times)\b"
    r"| (?:second|minute|hour|day|week|month)s?\b(?! of))"
)
"""A number that is not the start of a time or a duration."""

_PREPOSITIONS: Final = r"(?:(?:but only|only|at|on|in|of|during|the) ){0,4}?"
_WORD_END: Final = r"(?![\w'/+-]|[.:]\w)"

type Reader = Callable[[re.Match[str]], Term | Sequence[Term]]


class Rule(NamedTuple):
    """A pattern, and the function that turns its match into terms."""

    pattern: re.Pattern[str]
    read: Reader


def compile_rule(pattern: str, read: Reader) -> Rule:
    """Return a rule that matches whole words, together with the prepositions before them."""
    return Rule(re.compile(rf"{_PREPOSITIONS}(?:{pattern}){_WORD_END}"), read)


class Rules(list[Rule]):
    """The rules of one module."""

    def add(self, pattern: str) -> Callable[[Reader], Reader]:
        """Register the decorated function as the reader of the words that match a pattern."""

        def register(read: Reader) -> Reader:
            self.append(compile_rule(pattern, read))
            return read

        return register

    def constant(self, pattern: str, *terms: Term) -> None:
        """Register words that always mean the same terms."""
        self.append(compile_rule(pattern, lambda _: terms))


def listed_values(
    text: str, item: str, value_of: Callable[[str], int], cycle: range
) -> frozenset[int]:
    """Return the values in a list of items and ranges. A range may wrap around the cycle."""
    if text.startswith("between "):
        text = text.replace(" and ", " to ", 1)
    values = set[int]()
    for match in re.finditer(rf"({item})(?:{TO}(?:the |day |minute )?({item}))?", text):
        first, last = value_of(match[1]), value_of(match[2] or match[1])
        if first <= last:
            values.update(range(first, last + 1))
        else:
            values.update([first, *range(first, cycle.stop), *range(cycle.start, last + 1)])
    return frozenset(values)


def listed_numbers(text: str, cycle: range) -> frozenset[int]:
    """Return the numbers in a list such as "1st, 5th to 7th"."""
    return listed_values(text, r"\d+(?:st|nd|rd|th)?", number_in, cycle)


def number_in(text: str) -> int:
    """Return the value of a number or an ordinal."""
    return int(text.rstrip("stndrh"))
