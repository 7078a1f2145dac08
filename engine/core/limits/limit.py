"""The type of a limit, and the error for exceeding one."""

from __future__ import annotations

from enum import StrEnum
from typing import Final, NamedTuple

from engine.core.clock import DAY_US
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem

BYTES: Final = "bytes"
CHARACTERS: Final = "characters"
MICROSECONDS: Final = "microseconds"
KIB: Final = 1 << 10
MIB: Final = 1 << 20


class Scope(StrEnum):
    """The unit for which a limit is counted, which decides who is affected when it is reached."""

    REQUEST = "request"
    DOCUMENT = "document"
    RUN = "run"
    NAMESPACE = "namespace"
    NODE = "node"
    CLUSTER = "cluster"


class Limit(NamedTuple):
    """The largest amount of something that Chronos accepts.

    Attributes:
        maximum: the largest amount that is accepted.
        unit: a plural noun, or `BYTES` or `MICROSECONDS`, which are shown in larger units.
        subject: what is limited. It completes "the limit of 1 MiB for ...".
        scope: what the amount is counted for.
        hint: what to do instead.
        code: the API's error code, or "" if a run fails instead of a request.
    """

    maximum: int
    unit: str
    subject: str
    scope: Scope
    hint: str = ""
    code: str = "VALIDATION_ERROR"

    @property
    def amount(self) -> str:
        """The maximum with its unit, such as "64 KiB", "24h" or "1,000 jobs"."""
        if self.unit == MICROSECONDS:
            days = self.maximum // DAY_US
            return f"{days:,} days" if days > 1 else format_duration(self.maximum)
        for size, unit in ((MIB, "MiB"), (KIB, "KiB")):
            if self.unit == BYTES and self.maximum % size == 0:
                return f"{self.maximum // size:,} {unit}"
        return f"{self.maximum:,} {self.unit}"

    @property
    def reason(self) -> str:
        """The predicate of a sentence about input or work that is over the limit."""
        return f"exceeds the limit of {self.amount} for {self.subject}"

    def problem(self, field: str) -> Problem:
        """Return the validation error for a field that is over the limit."""
        return Problem(field, self.reason, self.hint)

    def check(self, amount: float, field: str) -> None:
        """Raise `LimitExceeded` for a field if its amount is over the limit."""
        if amount > self.maximum:
            raise LimitExceeded(self, field)


class LimitExceeded(InvalidDocument):
    """Input is over a limit. The API responds with the limit's error code."""

    def __init__(self, limit: Limit, field: str):
        self.limit = limit
        super().__init__([limit.problem(field)])
