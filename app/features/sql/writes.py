"""Saves and deletes saved SQL queries."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.model.saved_query import SavedQuery
from engine.state.messages.queries import DeleteQuery, SaveQuery


class SavedQueryWrites:
    """Write operations on saved queries."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def save(
        self, query: SavedQuery, *, if_version: int | None, actor: str, request_id: str
    ) -> None:
        """Save a validated query under its name. `if_version` is as in `SaveQuery`.

        Raises:
            Refused: the stored version is not the expected one, or there are too many queries.
        """
        command = SaveQuery(query=query, if_version=if_version)
        await self._proposer.propose(command, actor, request_id)

    async def delete(
        self, name: str, *, if_version: int | None, actor: str, request_id: str
    ) -> None:
        """Delete a saved query.

        Raises:
            Refused: the query does not exist, or its version is not the expected one.
        """
        command = DeleteQuery(name=name, if_version=if_version)
        await self._proposer.propose(command, actor, request_id)
