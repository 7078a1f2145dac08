"""Leases that limit how long each of a node's running commands may continue."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId
from engine.state.command_leases import NODE_LEASE_US

LEASE_S: Final = NODE_LEASE_US / SECOND_US


class CommandLease:
    """A lease that lets a command run for `seconds` after the start, and after each renewal."""

    def __init__(self, seconds: float, grace_s: float):
        self.grace_s = grace_s
        self._seconds = seconds
        self._until = time.monotonic() + seconds
        self.revoked_for = ""

    def end(self) -> float:
        """Return the `time.monotonic()` value at which the command will be terminated."""
        return 0.0 if self.revoked_for else self._until

    def renew(self, confirmed_at: float) -> None:
        """Extend the lease, counting from a value of `time.monotonic()`."""
        self._until = max(self._until, confirmed_at + self._seconds)

    def revoke(self, reason: str) -> None:
        """Revoke the lease, which terminates the command."""
        self.revoked_for = self.revoked_for or reason


class CommandLeases:
    """Thread-safe set of command leases, by run and attempt.

    Args:
        expire: whether leases must be renewed, because another node could take over.
    """

    def __init__(self, *, expire: bool = False):
        self._seconds = LEASE_S if expire else math.inf
        self._leases: dict[tuple[ExecutionId, int], CommandLease] = {}

    def current(self) -> dict[tuple[ExecutionId, int], CommandLease]:
        """Return the leases of the commands that still have running processes."""
        return self._leases.copy()

    @contextmanager
    def hold(
        self, execution: ExecutionId, attempt: int, grace_s: float = 0.0
    ) -> Iterator[CommandLease]:
        """Hold a lease while a command runs."""
        lease = self._leases[execution, attempt] = CommandLease(self._seconds, grace_s)
        try:
            yield lease
        finally:
            del self._leases[execution, attempt]
