"""The assistant's rule-based phrase parser, and the schedule parts that it collects."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Final, NamedTuple, TypeAlias, TypeVar

T = TypeVar("T")
Read: TypeAlias = Callable[[T, re.Match[str]], None]

DAYS: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
WORKDAYS: Final = frozenset(range(1, 6))
WEEKEND: Final = frozenset({0, 6})
QUARTERS: Final = frozenset({1, 4, 7, 10})
ENDS_OF_QUARTERS: Final = frozenset({3, 6, 9, 12})


class UnclearPhrase(Exception):
    """A phrase is ambiguous or incomplete. The message asks the user for what is missing."""

    def __init__(self, question: str, choices: tuple[str, ...] = ()):
        super().__init__(question)
        self.question = question
        self.choices = choices


class UnknownWords(UnclearPhrase):
    """A phrase contains words that match no parsing rule. A language model may know them."""

    def __init__(self, question: str, remainder: str = ""):
        super().__init__(question)
        self.remainder = remainder
        """The phrase from its first unknown word on."""


def apply_parsing_rules(
    text: str, marks: str, rules: Iterable[tuple[re.Pattern[str], Read[T]]], result: T
) -> None:
    """Consume a text from left to right, applying the first matching rule at each position.

    Args:
        text: the text, with words separated by single spaces.
        marks: the separator characters to skip between words.
        rules: patterns, each with a handler that records what it matched.
        result: the object in which the handlers record their results.

    Raises:
        UnknownWords: some words match no rule.
    """
    rest, unknown_words, rules = text, list[str](), tuple(rules)
    remainder = ""
    while rest := rest.lstrip(marks):
        for pattern, read in rules:
            if match := pattern.match(rest):
                read(result, match)
                rest = rest[match.end() :]
                break
        else:
            remainder = remainder or rest
            word, _, rest = rest.partition(" ")
            unknown_words.append(word)
    if unknown_words:
        raise UnknownWords(f'what does "{" ".join(unknown_words)}" mean here?', remainder)


class ParsedSchedule(NamedTuple):
    """The schedule parsed from a phrase. `timezone` is empty if the phrase has none."""

    schedule: str
    timezone: str = ""


class Time(NamedTuple):
    """A time of day as the user wrote it.

    `half` is "a" for am or "p" for pm. `is_clear` is set if the time is unambiguous without it.
    """

    hour: int
    minute: int = 0
    half: str = ""
    is_clear: bool = False
    is_bare: bool = False


@dataclass
class ScheduleParts:
    """The parts of a schedule collected while parsing an English phrase.

    `every` is the interval, as a count and a unit. `repeats` is set if a weekday recurs every week.
    `part` is the part of the day. `nth` maps values such as MON#1 to whether they certainly count
    within a month.
    """

    now: datetime
    every: tuple[float, str] | None = None
    repeats: bool = False
    times: list[Time] = field(default_factory=list)
    minute: int | None = None
    part: str = ""
    window: tuple[Time, Time] | None = None
    days: set[int] = field(default_factory=set)
    not_days: set[int] = field(default_factory=set)
    nth: dict[str, bool] = field(default_factory=dict)
    dates: list[str] = field(default_factory=list)
    months: set[int] = field(default_factory=set)
    once: date | None = None
    moment: datetime | None = None
    by_hand: bool = False
    business_hours: bool = False
    zone: str = ""

    def repeat(self, count: float, unit: str) -> None:
        """Set the schedule's interval, or raise `UnclearPhrase` if it has a different one."""
        if self.every not in (None, (count, unit)):
            raise UnclearPhrase(
                "the text describes more than one schedule; create a separate job for each"
            )
        self.every = (count, unit)
