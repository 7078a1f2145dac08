"""The exception hierarchy of Chronos. Expected refusals are return values instead.

ChronosError
├── InvalidDocument      user input is invalid; has one Problem for each error
├── NotReady             no leader is known; retry after a moment
├── OutcomeUnknown       a proposal got no response; retry with the same request ID
├── CorruptData          a data file does not contain what was written to it
└── Incompatible         data or a peer uses a version that this build does not support
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Problem:
    """One validation error in user input: the field's path, the reason and a hint."""

    field: str
    reason: str
    hint: str = ""

    def __str__(self) -> str:
        text = f"{self.field}: {self.reason}" if self.field else self.reason
        return f"{text} ({self.hint})" if self.hint else text


class ChronosError(Exception):
    """Base class of all errors that Chronos raises deliberately."""


class InvalidDocument(ChronosError):
    """A document failed validation. Fix each listed problem and send it again."""

    def __init__(self, problems: Iterable[Problem]):
        self.problems = tuple(problems)
        super().__init__("; ".join(map(str, self.problems)))

    @classmethod
    def raise_if_any(cls, problems: Collection[Problem]) -> None:
        """Raise this error if a validation has found problems."""
        if problems:
            raise cls(problems)


class NotReady(ChronosError):
    """No leader is known, or this node is still catching up. Retry after a moment."""


class OutcomeUnknown(ChronosError):
    """A write may or may not have been committed. Retry it with the same request ID."""


class CorruptData(ChronosError):
    """A data file is corrupt. Quarantine it and rebuild its contents from other nodes."""


class Incompatible(ChronosError):
    """Data or a peer uses a version that this build does not support. Upgrade this node."""
