"""Revokes login sessions before they expire."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.core.ids import Instant
from engine.state.messages.callers import EndSession


class SessionWrites:
    """Write operation that records a revoked session for the whole cluster."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def end(self, session: str, ends_us: Instant, *, actor: str, request_id: str) -> None:
        """Revoke a session, so that it no longer authenticates. Arguments are as in `EndSession`.

        Raises:
            Refused: a node does not support revoking sessions yet.
        """
        command = EndSession(session=session, ends_us=ends_us)
        await self._proposer.propose(command, actor, request_id)
