"""Dismisses and restores recommendations."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.core.ids import JobId
from engine.state.messages.jobs import DismissRecommendation


class AdviceWrites:
    """Write operations on recommendations. Applying one is a job edit in `Jobs`."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def dismiss(
        self, job_id: JobId, key: str, *, is_dismissed: bool, actor: str, request_id: str
    ) -> None:
        """Hide a job's recommendation, or show it again.

        Raises:
            Refused: the job does not exist.
        """
        command = DismissRecommendation(id=job_id, key=key, is_dismissed=is_dismissed)
        await self._proposer.propose(command, actor, request_id)
