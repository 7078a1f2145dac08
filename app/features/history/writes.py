"""Asks all nodes to delete or prune history, and waits for this node to do so."""

from __future__ import annotations

import asyncio
from typing import Final

from app.node.services import Services
from engine.state.messages.imports import DeleteHistory, PruneHistory

WAIT_S: Final = 20.0


async def carry_out(
    services: Services, command: DeleteHistory | PruneHistory, actor: str, request_id: str
) -> bool:
    """Propose a request, and return whether this node has finished it in time."""
    result = await services.gate.proposer.propose(command, actor, request_id)
    return await asyncio.to_thread(
        services.context.history.wait_for_request, result["index"], WAIT_S
    )
