"""Detects targets that may have disappeared without closing their connections."""

from __future__ import annotations

from typing import Final

from engine.core.clock import Clock
from engine.core.ids import Instant

TRACKED_TARGETS_MAX: Final = 10_000


class SilentTargets:
    """Tracks targets that sent no responses at all while a run was waiting for one.

    With HTTP/2, many runs share a connection, and libcurl would keep using a dead one. A target
    that responded to other runs in the meantime is only slow.

    Args:
        clock: the node's clock.
        kept_us: how long a connection may be idle before it is closed, in microseconds.
    """

    def __init__(self, clock: Clock, kept_us: int):
        self._clock = clock
        self._idle_timeout_us = kept_us
        self._last_response_us: dict[str, Instant] = {}
        self._suspect_until: dict[str, Instant] = {}

    def record_response(self, target: str) -> None:
        """Record that a target, given as `host:port`, has responded."""
        self._note(self._last_response_us, target, 0)

    def responded_us(self, target: str) -> int:
        """Return the monotonic time of a target's last response, or 0 if none is known."""
        return self._last_response_us.get(target, 0)

    def record_wait(self, target: str, waited_us: int) -> None:
        """Record that a run waited `waited_us` microseconds for a target without a response."""
        if self.responded_us(target) < self._clock.monotonic_us() - waited_us:
            self._note(self._suspect_until, target, self._idle_timeout_us)

    def has(self, target: str) -> bool:
        """Return whether the existing connections to a target may be dead."""
        until_us = self._suspect_until.get(target)
        return until_us is not None and self._clock.monotonic_us() < until_us

    def _note(self, times: dict[str, Instant], target: str, ahead_us: int) -> None:
        if len(times) >= TRACKED_TARGETS_MAX:
            times.clear()
        times[target] = self._clock.monotonic_us() + ahead_us
