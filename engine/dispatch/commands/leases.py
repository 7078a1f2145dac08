"""The commands that a node is running, and until when each of them may run."""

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
    """Permission to run a command for `seconds` after the start, and after each renewal."""

    def __init__(self, seconds: float):
        self._seconds = seconds
        self._until = time.monotonic() + seconds
        self.revoked_for = ""

    def end(self) -> float:
        """The value of `time.monotonic()` at which the command is terminated."""
        return 0.0 if self.revoked_for else self._until

    def renew(self, confirmed_at: float) -> None:
        """Extend the lease, counting from a value of `time.monotonic()`."""
        self._until = max(self._until, confirmed_at + self._seconds)

    def revoke(self, reason: str) -> None:
        """Terminate the command."""
        self.revoked_for = self.revoked_for or reason


class CommandLeases:
    """Leases by execution and attempt; safe to use from any thread.

    Args:
        expire: whether leases must be renewed, because another node could take over.
    """

    def __init__(self, *, expire: bool = False):
        self._seconds = LEASE_S if expire else math.inf
        self._leases: dict[tuple[ExecutionId, int], CommandLease] = {}

    def current(self) -> dict[tuple[ExecutionId, int], CommandLease]:
        """The leases of the commands whose processes have not all ended."""
        return self._leases.copy()

    @contextmanager
    def hold(self, execution: ExecutionId, attempt: int) -> Iterator[CommandLease]:
        """Hold a lease while a command runs."""
        lease = self._leases[execution, attempt] = CommandLease(self._seconds)
        try:
            yield lease
        finally:
            del self._leases[execution, attempt]
