"""The typed parts of a question, and the record of which of them a query has used."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import time
from enum import Enum, auto
from typing import Final, NamedTuple

from engine.timing.time_ranges import Span


class UnclearQuestion(Exception):
    """A question cannot be translated. The message says what the user should change."""

    def __init__(self, message: str, choices: tuple[str, ...] = ()):
        super().__init__(message)
        self.choices = choices


class UnsupportedWords(UnclearQuestion):
    """A question has words that the grammar cannot use. A language model may understand them."""


class Kind(Enum):
    """The role of a phrase in a question."""

    COUNT = auto()  # how many
    WHEN = auto()
    WHY = auto()
    WHO = auto()
    YES_NO = auto()  # a leading "did" or "is"
    NOUN = auto()  # jobs, runs, days
    GROUP = auto()  # per day
    FIELD = auto()  # schedule
    OUTCOME = auto()  # failed, late
    RAN = auto()
    CHANGE = auto()  # created, deleted
    SCOPE = auto()  # a job, namespace, tag or node
    PERIOD = auto()  # last week
    CLOCK = auto()  # on Mondays, after 6pm
    NOT = auto()
    EXCEPT = auto()
    ALL = auto()
    ALWAYS = auto()
    BOTH = auto()
    AND = auto()
    OR = auto()
    BUT = auto()
    VERSUS = auto()
    COMBINED = auto()  # overall
    MEASURE = auto()  # duration
    UNIT = auto()  # in seconds
    AGGREGATE = auto()  # average
    RATE = auto()
    TREND = auto()  # got slower
    RANK = auto()  # most
    TOP = auto()  # top, sorted by
    RECENCY = auto()  # last, first
    NUMBER = auto()
    THRESHOLD = auto()  # more than 5 minutes


TIME_KINDS: Final = (Kind.PERIOD, Kind.CLOCK)


class Condition(NamedTuple):
    """A condition in SQL and in English.

    Attributes:
        column: what is tested. Conditions with the same column are alternatives.
        words: the phrase that follows "runs", such as "that failed". Empty if not worth saying.
        adjective: the same as a word before "runs", if there is one.
        is_exception: whether `words` describes the rows that are left out.
        timings: the measures of time that are tested: "duration" or "lateness".
        for_jobs: the same condition for the `jobs` table, if it is about the job itself.
    """

    column: str
    sql: str
    words: str
    adjective: str = ""
    is_exception: bool = False
    timings: frozenset[str] = frozenset()
    for_jobs: Condition | None = None


@dataclass(eq=False)
class Part:
    """One phrase of a question.

    Attributes:
        hours: the start and end of a range of times of day.
        text: the phrase as the user wrote it.
        lead: the function words before it, such as "of" and "the", in lower case.
    """

    kind: Kind
    value: str = ""
    condition: Condition | None = None
    number: float = 0
    unit: str = ""
    span: Span | None = None
    hours: tuple[time, time] | None = None
    text: str = ""
    lead: tuple[str, ...] = ()
    is_used: bool = False

    @property
    def is_plural(self) -> bool:
        return bool(re.search(r"[^u]s\b", self.text.lower()))


class Parts:
    """A question's parts in order. Code that puts a part into the query must `take` it."""

    def __init__(self, parts: list[Part]):
        self.items = parts

    def __iter__(self) -> Iterator[Part]:
        return iter(list(self.items))

    def find(self, *kinds: Kind) -> list[Part]:
        """Return the unused parts of some kinds, without using them."""
        return [part for part in self.items if part.kind in kinds and not part.is_used]

    def take(self, *kinds: Kind) -> list[Part]:
        """Use and return the unused parts of some kinds."""
        found = self.find(*kinds)
        for part in found:
            part.is_used = True
        return found

    def take_one(self, kind: Kind) -> Part | None:
        """Use and return the part of a kind that a question can have only one of."""
        found = self.take(kind)
        for other in found[1:]:
            if (other.value, other.number) != (found[0].value, found[0].number):
                raise conflict(found[0], other)
        return found[0] if found else None

    def after(self, part: Part, *skipped: Kind) -> Part | None:
        """Return the next part that is not of a skipped kind."""
        return _first(self.items[self.items.index(part) + 1 :], skipped)

    def before(self, part: Part, *skipped: Kind) -> Part | None:
        """Return the previous part that is not of a skipped kind."""
        return _first(self.items[: self.items.index(part)][::-1], skipped)

    def between(self, first: Part, second: Part) -> list[Part]:
        return self.items[self.items.index(first) + 1 : self.items.index(second)]

    def precedes(self, first: Part, second: Part) -> bool:
        return self.items.index(first) < self.items.index(second)

    def require_all_used(self) -> None:
        """Raise `UnsupportedWords` if some part has not contributed to the query."""
        if unused := [part for part in self.items if not part.is_used]:
            raise misfit(*unused)


def is_a(part: Part | None, kind: Kind, *values: str) -> bool:
    """Return whether there is a part, and it has this kind and one of these values, if any."""
    return part is not None and part.kind is kind and (not values or part.value in values)


def misfit(*parts: Part) -> UnsupportedWords:
    """Return the error for parts that are known but cannot be used in this question."""
    phrases = ", ".join(dict.fromkeys(f'"{part.text}"' for part in parts))
    return UnsupportedWords(
        f"how does {phrases} relate to the rest of the question? Leave it out, or ask a "
        'simpler question, such as "which jobs failed last week?"'
    )


def conflict(first: Part, second: Part) -> UnclearQuestion:
    """Return the error for two parts that contradict each other."""
    return UnclearQuestion(
        f'do you mean "{first.text}" or "{second.text}"? Ask about one at a time',
        (first.text, second.text),
    )


def literal(text: str) -> str:
    """Quote text as a SQL string literal.

    >>> literal("it's")
    "'it''s'"
    """
    return "'" + text.replace("'", "''") + "'"


def _first(parts: list[Part], skipped: Collection[Kind]) -> Part | None:
    return next((part for part in parts if part.kind not in skipped), None)
