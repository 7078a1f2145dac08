"""Requests the training of forecast models."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.state.messages.models import TrainModels


class ModelWrites:
    """Write operations on forecast models."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def train(self, job: Job | None, *, actor: str, request_id: str) -> Instant:
        """Request model training for one job or all jobs, and return since when it is queued.

        Raises:
            Refused: too many training requests are waiting, or the job was deleted.
        """
        command = TrainModels(job_id=job.id if job else "")
        queued_us: Instant = await self._proposer.propose(command, actor, request_id)
        return queued_us
