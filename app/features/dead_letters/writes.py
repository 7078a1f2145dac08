"""Starts and cancels redrives, which rerun permanently failed runs."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.model.runs.redrive import Redrive
from engine.state.messages.redrives import CancelRedrive, StartRedrive


class RedriveWrites:
    """Write operations on redrives (reruns of dead letters)."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def start(self, redrive: Redrive, *, actor: str, request_id: str) -> None:
        """Start a redrive, which reruns failed runs.

        Raises:
            Refused: too many redrives are running, or the caller may not run one of the jobs.
        """
        await self._proposer.propose(StartRedrive(redrive=redrive), actor, request_id)

    async def cancel(self, identity: str, *, actor: str, request_id: str) -> None:
        """Cancel a redrive, so that it starts no more runs.

        Raises:
            Refused: the redrive does not exist.
        """
        await self._proposer.propose(CancelRedrive(id=identity), actor, request_id)
