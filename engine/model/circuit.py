"""The state of a target's circuit breaker, and the reason for it."""

from __future__ import annotations

from enum import StrEnum

from engine.core.ids import Instant
from engine.core.value import Record


class State(StrEnum):
    """State of a circuit breaker. It is half-open while some runs may test the target."""

    CLOSED = "closed"
    OPEN = "open"
    HALF_OPEN = "half-open"


class Circuit(Record, frozen=True, kw_only=True):
    """The circuit breaker of a target. While it is open, no run is sent to the target.

    If `by` is empty, the cluster opened it and retries automatically. Otherwise a user forced it
    until `until_us`: either open, or closed whatever the results.
    """

    target: str
    is_open: bool
    reason: str
    since_us: Instant = 0
    by: str = ""
    until_us: Instant = 0
    is_tried: bool = False
    """Whether some runs may be sent to the target anyway, to test whether it has recovered."""

    @property
    def state(self) -> State:
        """The state of the circuit breaker: closed, open or half-open."""
        if not self.is_open:
            return State.CLOSED
        return State.HALF_OPEN if self.is_tried else State.OPEN
