"""Approves policy exceptions, which requires a person other than the requester."""

from __future__ import annotations

from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.errors import Problem
from engine.guard.caller import ANONYMOUS, responsible_user
from engine.model.kinds.exception import APPROVED_BY, exception_requesters
from engine.model.resource import Resource
from engine.state.messages.resources import ApplyResources, Draft


class ExceptionWrites:
    """Write operations on policy exceptions, other than editing their documents."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view

    async def approve(self, resource: Resource, *, actor: str, request_id: str) -> None:
        """Approve a policy exception, so that it applies until it expires.

        Without authentication, users cannot be told apart, so a second person is not required.

        Raises:
            Refused: the caller requested the exception, or it was edited in the meantime.
        """
        askers = {responsible_user(self._view, name) for name in exception_requesters(resource)}
        if actor != ANONYMOUS and askers & {responsible_user(self._view, actor), ""}:
            reason = f"{actor} requested or owns this exception"
            hint = "ask another user who has exception:approve to approve it"
            if "" in askers:
                reason = (
                    "the API key that requested this exception was deleted, so its owner is unknown"
                )
                hint = "delete the exception and create it again"
            message = "the requester of a policy exception may not approve it"
            raise Refused("FORBIDDEN", message, (Problem(APPROVED_BY, reason, hint),))
        if resource.body.get(APPROVED_BY):
            return
        draft = Draft(
            kind=resource.kind,
            namespace=resource.namespace,
            name=resource.name,
            body=resource.body | {APPROVED_BY: str(actor)},
            refs=resource.refs,
            if_version=resource.version,
        )
        await self._proposer.propose(ApplyResources(save=(draft,)), actor, request_id)
