"""Transfers jobs and resources to a new owner."""

from __future__ import annotations

from collections.abc import Sequence

from app.writes.gate import Gate
from engine.state.messages.owners import TransferOwnership


class OwnershipWrites:
    """Write operations that change an owner without editing the job or resource."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def transfer(
        self, keys: Sequence[str], owner: str, *, actor: str, request_id: str
    ) -> None:
        """Transfer jobs (by ID) and resources (by key) to an owner who has their permissions.

        Raises:
            Refused: one of them was deleted, or the caller lacks one of their permissions.
        """
        command = TransferOwnership(keys=tuple(keys), owner=owner)
        await self._proposer.propose(command, actor, request_id)
