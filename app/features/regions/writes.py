"""Resolves conflicts between edits that were made in different regions."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.state.messages.replicas import DecideConflict


class ConflictWrites:
    """Write operations on conflicts, where one region's edit was overruled by another's."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def decide(self, conflict: str, *, actor: str, request_id: str) -> None:
        """Mark a conflict between regions as resolved, accepting the current document.

        Raises:
            Refused: the conflict does not exist.
        """
        await self._proposer.propose(DecideConflict(conflict=conflict), actor, request_id)
