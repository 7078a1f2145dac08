"""Collects what a check observes, and decides its status. Nothing else can pass a check."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from typing import Final, NamedTuple

import structlog

log = structlog.get_logger(__name__)

NAMES_SHOWN: Final = 5


class Outcome(IntEnum):
    """The result of a check. A control has the highest outcome of its checks."""

    PASSED = 0
    MANUAL = 1
    """Chronos cannot observe it."""
    UNKNOWN = 2
    """Chronos could observe it, but there was nothing to check or the check raised an error."""
    FAILED = 3

    @property
    def status(self) -> str:
        """The status in the API and in reports."""
        return "unknown" if self is Outcome.MANUAL else self.name.lower()


class Verdict(NamedTuple):
    """The outcome of a check, and its evidence as sentences."""

    outcome: Outcome
    evidence: tuple[str, ...]


class Findings:
    """The observations of one check. Each is a sentence, optionally with the names it concerns."""

    def __init__(self) -> None:
        self._found: defaultdict[tuple[Outcome, str], set[str]] = defaultdict(set)
        self._has_logged = False

    def passed(self, text: str, *names: str) -> None:
        """Record what was verified. It is reported only if nothing else was found."""
        self._found[Outcome.PASSED, text].update(names)

    def manual(self, text: str, *names: str) -> None:
        """Record something that needs manual evidence."""
        self._found[Outcome.MANUAL, text].update(names)

    def unknown(self, text: str, *names: str) -> None:
        """Record why something could not be checked."""
        self._found[Outcome.UNKNOWN, text].update(names)

    def failed(self, text: str, *names: str) -> None:
        """Record a violation."""
        self._found[Outcome.FAILED, text].update(names)

    @contextmanager
    def checking(self, subject: str) -> Iterator[None]:
        """Record an error as `unknown`, so that the remaining subjects are still checked."""
        try:
            yield
        except Exception as error:
            if not self._has_logged:
                self._has_logged = True
                log.exception("compliance check failed", subject=subject)
            # The message of an error can quote a job's request, so only the log has it.
            self.unknown(f"Not checked because of {type(error).__name__} (see the log)", subject)

    def verdict(self) -> Verdict:
        """The highest outcome and its evidence; `unknown` if nothing was recorded."""
        if not self._found:
            return Verdict(Outcome.UNKNOWN, ("There was nothing to check.",))
        found = sorted(self._found.items(), key=lambda item: -item[0][0])
        worst = found[0][0][0]
        evidence = (
            f"{text}: {listed(names)}." if names else f"{text}."
            for (outcome, text), names in found
            if outcome is not Outcome.PASSED or worst is Outcome.PASSED
        )
        return Verdict(worst, tuple(evidence))


def listed(names: Iterable[str]) -> str:
    """The first few names in alphabetical order.

    >>> listed("gfedcba"), listed([])
    ('a, b, c, d, e and 2 more', 'none')
    """
    found = sorted(names)
    rest = len(found) - NAMES_SHOWN
    return (", ".join(found[:NAMES_SHOWN]) or "none") + (f" and {rest:,} more" if rest > 0 else "")
