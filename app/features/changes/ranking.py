"""Orders changes by how likely each is to have caused a failure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from copy import copy
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final

from app.features.changes.schemas import Aspect, ChangedLine, RunChange
from engine.model.runs.stack import Stack, StackFrame

IN_ERROR: Final = 4
"""The weight that a change gains if the error names it, or if it is in a line that failed."""
NEAR_ERROR: Final = 2
"""The weight that it gains if it appears in the code or the log that led to the error."""
_WORD: Final = re.compile(r"\w{2,}")
_COMMON_WORDS: Final = frozenset(
    {"and", "as", "be", "by", "def", "else", "error", "file", "for", "from", "has", "if", "import"}
    | {"in", "int", "is", "it", "last", "len", "line", "module", "no", "none", "not", "object"}
    | {"of", "on", "open", "or", "print", "py", "return", "self", "str", "the", "to", "with"}
)
"""These occur in most programs and errors, so they connect nothing."""


class Weight(IntEnum):
    """How often a kind of change breaks a run, if the error gives no hint."""

    HARMLESS = 0
    SYMPTOM = 1
    """A sign of trouble, which usually has another change as its cause."""
    DAMAGE = 2
    """Data that is not as it used to be."""
    CAUSE = 3
    """A difference in what ran, with what, or where."""


@dataclass(frozen=True, slots=True)
class Change:
    """A difference from earlier runs.

    Attributes:
        names: the names and values by which an error would mention it.
        evidence: the weight that it gains for another reason than its names.
    """

    aspect: Aspect
    text: str
    weight: float
    names: Collection[str] = ()
    evidence: int = 0
    diff: str = ""
    lines: Sequence[ChangedLine] = ()
    new_columns: Sequence[str] = ()


@dataclass(slots=True)
class Findings:
    """The result of a comparison so far. `unchanged` and `not_compared` are phrases."""

    changes: list[Change] = field(default_factory=list)
    unchanged: list[str] = field(default_factory=list)
    not_compared: list[str] = field(default_factory=list)

    def add(self, changes: Iterable[Change], *, otherwise: str = "") -> None:
        """Add changes. If there are none, `otherwise` names what is unchanged."""
        found = [*changes]
        self.changes += found
        if otherwise and not found:
            self.unchanged.append(otherwise)


class Failure:
    """What is known about why a run failed. It is empty for a run that did not."""

    def __init__(self, error: str = "", log_lines: Iterable[str] = (), stack: Stack | None = None):
        exceptions = stack.exceptions if stack else ()
        self.frames: list[StackFrame] = [frame for each in exceptions for frame in each.frames]
        self.text = "\n".join((error, *log_lines))
        self._in_error = words_of(error, *(each.message for each in exceptions))
        # A traceback quotes every function on its way, so only its innermost line counts.
        innermost = [each.frames[-1] for each in exceptions if each.frames]
        nearby = (
            text for frame in innermost for text in (frame.failing_line, " ".join(frame.calls))
        )
        self._nearby = words_of(*(nearby if innermost else (self.text,)))

    def without_locations(self) -> Failure:
        """Return the failure for comparing another job, whose files may have the same names."""
        other = copy(self)
        other.frames, other.text = [], ""
        return other

    def evidence_for(self, change: Change) -> int:
        """Return the weight that a change gains from this failure."""
        words = words_of(*change.names)
        if words & self._in_error:
            return IN_ERROR
        return max(change.evidence, NEAR_ERROR if words & self._nearby else 0)


def words_of(*texts: str) -> set[str]:
    """Return the distinctive words of some texts, in lower case."""
    return {*_WORD.findall(" ".join(texts).lower())} - _COMMON_WORDS


def ranked(changes: Iterable[Change], failure: Failure) -> list[RunChange]:
    """Return changes in the order of their likelihood. Equal ones keep their order."""
    weighed = [(change, failure.evidence_for(change)) for change in changes]
    weighed.sort(key=lambda pair: -(pair[0].weight + pair[1]))
    return [
        {
            "aspect": change.aspect,
            "text": change.text,
            "is_suspect": evidence > 0,
            "diff": change.diff,
            "lines": [*change.lines],
            "new_columns": [*change.new_columns],
        }
        for change, evidence in weighed
    ]
