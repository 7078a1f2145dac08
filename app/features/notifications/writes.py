"""Acknowledges, snoozes and resolves incidents."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.state.messages.incidents import AnswerIncident, SnoozeIncident


class IncidentWrites:
    """Write operations on incidents."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def acknowledge_or_resolve(
        self, identity: str, note: str, *, is_over: bool, actor: str, request_id: str
    ) -> None:
        """Acknowledge an incident, or resolve it if `is_over` is true.

        Raises:
            Refused: the incident does not exist.
        """
        command = AnswerIncident(id=identity, is_over=is_over, note=note)
        await self._proposer.propose(command, actor, request_id)

    async def snooze(self, identity: str, duration_us: int, *, actor: str, request_id: str) -> None:
        """Snooze an incident, or end its snooze if the duration is 0.

        Raises:
            Refused: the incident does not exist, or is resolved.
        """
        command = SnoozeIncident(id=identity, duration_us=duration_us)
        await self._proposer.propose(command, actor, request_id)
