"""The assistant's rule-based phrase parser, its errors and its result."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple, TypeAlias, TypeVar

from engine.core.english import CRON_WEEKDAYS

T = TypeVar("T")
Read: TypeAlias = Callable[[T, re.Match[str]], None]

DAYS: Final = tuple(day[:3] for day in CRON_WEEKDAYS)


class UnclearPhrase(Exception):
    """A phrase is ambiguous or incomplete. The message asks the user for what is missing.

    Args:
        question: what is unclear.
        choices: replies that the user can add to the end of the phrase.
        example: a whole phrase that the grammar accepts, which is added to the question.
    """

    def __init__(self, question: str, choices: tuple[str, ...] = (), *, example: str = ""):
        if example:
            question += f'{"" if question.endswith("?") else "."} For example: "{example}"'
        super().__init__(question)
        self.question = question
        self.choices = choices


class UnknownWords(UnclearPhrase):
    """A phrase contains words that match no parsing rule. A language model may know them."""

    def __init__(
        self,
        question: str,
        remainder: str = "",
        choices: tuple[str, ...] = (),
        *,
        example: str = "",
    ):
        super().__init__(question, choices, example=example)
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
    """The schedule parsed from a phrase. What the phrase does not mention is empty.

    Attributes:
        holidays: the ISO 3166 code of the country whose holidays are skipped, "" if the phrase
            names no country, or None if holidays are not skipped.
        task: the words that describe what the job does.
        notes: how words with more than one meaning were read.
    """

    schedule: str
    timezone: str = ""
    starts_at: str = ""
    ends_at: str = ""
    holidays: str | None = None
    task: str = ""
    notes: tuple[str, ...] = ()
