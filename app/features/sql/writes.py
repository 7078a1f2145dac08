"""Saves and deletes saved queries."""

from __future__ import annotations

from app.features.sql.saved_queries import KIND, Query
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.ids import sub_request_id
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.messages.resources import ApplyResources, Draft


class SavedQueryWrites:
    """Write operations on saved queries. They raise `Refused` if the version is not as expected."""

    def __init__(self, gate: Gate):
        self._gate = gate

    async def save(
        self,
        document: Document,
        replaced: Query | None,
        *,
        if_version: int | None,
        actor: str,
        request_id: str,
        comment: str = "",
    ) -> Resource:
        """Create a query, or replace one. A different namespace in the document moves it."""
        old = replaced.resource if replaced else None
        is_moved = old is not None and document["namespace"] != old.namespace
        if old and is_moved:
            draft = Draft(kind=KIND, namespace=old.namespace, name=old.name, body=old.body)
            self._gate.resources.check_unused(old, ApplyResources(save=(draft,)), actor)
        previous_version = 0
        if old and is_moved:
            _check_version(old, if_version)
            if_version = 0  # the resource is new
            previous_version = old.version
        saved = await self._gate.resources.save(
            KINDS[KIND],
            document,
            if_version=if_version,
            actor=actor,
            request_id=request_id,
            own=old.own if old else {"owner": str(actor)},
            comment=comment,
            previous_version=previous_version,
        )
        if old and is_moved:
            # A move needs no `query:delete`, and a plain string skips the permission check.
            await self.delete(old, actor=str(actor), request_id=sub_request_id(request_id, "move"))
        return saved

    async def delete(
        self,
        query: Resource,
        *,
        if_version: int | None = None,
        actor: str,
        request_id: str,
        comment: str = "",
    ) -> None:
        _check_version(query, if_version)
        self._gate.resources.check_unused(query, ApplyResources(delete=(query.key,)), actor)
        await self._gate.resources.delete(
            query, actor=actor, request_id=request_id, comment=comment
        )


def _check_version(query: Resource, expected: int | None) -> None:
    if expected not in (None, query.version):
        reason = f"query {query.name} is at version {query.version}, not {expected}"
        raise Refused("CONFLICT", f"{reason}; reload it and repeat the edit")
