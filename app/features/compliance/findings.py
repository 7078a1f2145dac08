"""Collects the observations of a compliance check and derives its outcome from them.

This is the only way for a check to pass.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from typing import Final, Literal, NamedTuple

import structlog

log = structlog.get_logger(__name__)

NAMES_SHOWN: Final = 5


class CheckOutcome(IntEnum):
    """The result of a compliance check. A control has the worst outcome of its checks."""

    PASSED = 0
    MANUAL = 1
    """Chronos cannot observe the requirement, so a person has to supply evidence."""
    UNKNOWN = 2
    """The requirement is observable, but there was nothing to check or the check raised."""
    FAILED = 3

    @property
    def status(self) -> Literal["passed", "failed", "unknown"]:
        """The name of this outcome in the API and in reports."""
        if self is CheckOutcome.PASSED:
            return "passed"
        return "failed" if self is CheckOutcome.FAILED else "unknown"


class Verdict(NamedTuple):
    """The outcome of a compliance check, and its evidence as sentences."""

    outcome: CheckOutcome
    evidence: tuple[str, ...]


class Findings:
    """The observations of one compliance check.

    Each observation is a sentence, optionally with the names that it concerns.
    """

    def __init__(self) -> None:
        self._names_by_finding: defaultdict[tuple[CheckOutcome, str], set[str]] = defaultdict(set)
        self._has_logged = False

    def passed(self, text: str, *names: str) -> None:
        """Record a verified requirement. It is reported only if the whole check passes."""
        self._names_by_finding[CheckOutcome.PASSED, text].update(names)

    def manual(self, text: str, *names: str) -> None:
        """Record a requirement that needs manual evidence."""
        self._names_by_finding[CheckOutcome.MANUAL, text].update(names)

    def unknown(self, text: str, *names: str) -> None:
        """Record why a requirement could not be checked."""
        self._names_by_finding[CheckOutcome.UNKNOWN, text].update(names)

    def failed(self, text: str, *names: str) -> None:
        """Record a violated requirement."""
        self._names_by_finding[CheckOutcome.FAILED, text].update(names)

    @contextmanager
    def checking(self, subject: str) -> Iterator[None]:
        """Catch any error and record `subject` as `unknown`, so that the check can continue."""
        try:
            yield
        except Exception as error:
            if not self._has_logged:
                self._has_logged = True
                log.exception("compliance check failed", subject=subject)
            # An error message can quote a job's request, so it is only written to the log.
            self.unknown(f"Not checked because of {type(error).__name__} (see the log)", subject)

    def verdict(self) -> Verdict:
        """Return the worst recorded outcome and its evidence, or `unknown` if there is none."""
        if not self._names_by_finding:
            return Verdict(CheckOutcome.UNKNOWN, ("There was nothing to check.",))
        observations = sorted(self._names_by_finding.items(), key=lambda item: -item[0][0])
        worst = observations[0][0][0]
        evidence = (
            f"{text}: {listed(names)}." if names else f"{text}."
            for (outcome, text), names in observations
            if outcome is not CheckOutcome.PASSED or worst is CheckOutcome.PASSED
        )
        return Verdict(worst, tuple(evidence))


def listed(names: Iterable[str]) -> str:
    """Format the first few names in alphabetical order, followed by a count of the rest.

    >>> listed("gfedcba"), listed([])
    ('a, b, c, d, e and 2 more', 'none')
    """
    sorted_names = sorted(names)
    omitted = len(sorted_names) - NAMES_SHOWN
    return (", ".join(sorted_names[:NAMES_SHOWN]) or "none") + (
        f" and {omitted:,} more" if omitted > 0 else ""
    )
