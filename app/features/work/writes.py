"""Starts and cancels repairs."""

from __future__ import annotations

from collections.abc import Iterable

from app.writes.gate import Gate
from engine.model.runs.repair import Repair
from engine.model.runs.work import WorkRecord
from engine.state.messages.repairs import CancelRepair, StartRepair


class RepairWrites:
    """Write operations on repairs."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    def check(self, repair: Repair, *, actor: str) -> None:
        """Refuse a preview unless the caller may start the repair."""
        self._proposer.check(StartRepair(repair=repair), actor)

    async def start(
        self, repair: Repair, known: Iterable[WorkRecord], *, actor: str, request_id: str
    ) -> None:
        """Start a repair, given the work that its items depend on."""
        await self._proposer.propose(
            StartRepair(repair=repair, known=tuple(known)), actor, request_id
        )

    async def cancel(self, identity: str, *, actor: str, request_id: str) -> None:
        """Cancel a repair, so that it starts no more runs."""
        await self._proposer.propose(CancelRepair(id=identity), actor, request_id)
