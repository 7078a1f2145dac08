"""The errors and the result of the phrase parsers."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.english import CRON_WEEKDAYS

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
