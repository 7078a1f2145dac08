"""Starts and cancels backfills, which run a job for past fire times."""

from __future__ import annotations

from app.writes.gate import Gate
from app.writes.refused import known_job
from engine.model.runs.backfill import Backfill
from engine.state.messages.backfills import CancelBackfill, StartBackfill


class BackfillWrites:
    """Write operations on backfills."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._policies = gate.policies

    async def start(
        self, backfill: Backfill, *, generation: int, actor: str, request_id: str
    ) -> None:
        """Start a backfill that was planned with the given generation of the job's schedule.

        Raises:
            Refused: the job was deleted or edited, too many backfills are running, or a policy
                currently denies runs of the job.
        """
        command = StartBackfill(backfill=backfill, generation=generation)
        if self._proposer.earlier_result(request_id) is None:
            self._proposer.check(command, actor)
            self._policies.check_run(known_job(self._view, backfill.job_id))
        await self._proposer.propose(command, actor, request_id)

    async def cancel(self, identity: str, *, actor: str, request_id: str) -> None:
        """Cancel a backfill, so that it starts no more runs.

        Raises:
            Refused: the backfill does not exist.
        """
        await self._proposer.propose(CancelBackfill(id=identity), actor, request_id)
