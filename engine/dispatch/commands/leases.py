"""Leases that limit how long each of a node's running commands may continue."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId
from engine.dispatch.commands.shim import CANCELLED_LEASE
from engine.state.node_leases import NODE_LEASE_US

LEASE_S: Final = NODE_LEASE_US / SECOND_US


class CommandLease:
    """A lease that lets a command run for `LEASE_S` after the start, and after each renewal."""

    def __init__(self, expires: Callable[[], bool], grace_s: float):
        self.grace_s = grace_s
        self._expires = expires
        self._until = time.monotonic() + LEASE_S
        self.revoked_for = ""
        self._is_cancelled = False

    def end(self) -> float:
        """Return the `time.monotonic()` value at which the command will be terminated."""
        if self.revoked_for:
            return CANCELLED_LEASE if self._is_cancelled else 0.0
        return self._until if self._expires() else math.inf

    def renew(self, confirmed_at: float) -> None:
        """Extend the lease, counting from a value of `time.monotonic()`."""
        self._until = max(self._until, confirmed_at + LEASE_S)

    def revoke(self, reason: str, *, is_cancelled: bool = False) -> None:
        """Revoke the lease, which terminates the command. Unless cancelled, its run goes on."""
        self._is_cancelled |= is_cancelled
        self.revoked_for = self.revoked_for or reason


class CommandLeases:
    """Thread-safe set of command leases, by run and attempt.

    Args:
        expire: returns whether leases must be renewed, because another node could take over.
    """

    def __init__(self, *, expire: Callable[[], bool] = lambda: False):
        self._expire = expire
        self._leases: dict[tuple[ExecutionId, int], CommandLease] = {}

    def current(self) -> dict[tuple[ExecutionId, int], CommandLease]:
        """Return the leases of the commands that still have running processes."""
        return self._leases.copy()

    @contextmanager
    def hold(
        self, execution: ExecutionId, attempt: int, grace_s: float = 0.0
    ) -> Iterator[CommandLease]:
        """Hold a lease while a command runs."""
        lease = self._leases[execution, attempt] = CommandLease(self._expire, grace_s)
        try:
            yield lease
        finally:
            del self._leases[execution, attempt]
