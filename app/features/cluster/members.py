"""Adds and removes the nodes of a running cluster."""

from __future__ import annotations

import asyncio
import contextlib
from functools import partial
from typing import Final

import msgspec

from app.auth.audit_events import AccessEvent
from app.node.context import NodeContext
from app.node.leadership_transfer import running_on
from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import NotReady, Problem
from engine.raft.membership import Member, Membership, MembershipError, new_identifier
from engine.raft.reconfiguration import NO_IDENTITY, quorum_refusal
from engine.state.node_leases import is_command

PATH: Final = "/internal/members"
RETRY_S: Final = 0.1
CONFIRM_POLLS: Final = 30
TIMEOUT_S: Final = 20.0
DRAIN_S: Final = 5.0
"""How long one request to remove a node waits for its attempts."""


class MemberChange(msgspec.Struct, frozen=True):
    """A request to add a node at an address or, without an address, to remove it."""

    node: str
    address: str = ""
    replace: bool = False
    actor: str = ""
    member_id: str = ""
    drains: bool = False
    awaits_third: bool = False
    promotes: bool = False


class MemberChanges:
    """Changes the members on any node, by way of the leader. Every request can be repeated."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._raft = node.replication.raft

    async def add(
        self, name: str, address: str, *, replace: bool = False, awaits_third: bool = False
    ) -> Membership:
        """Add a learner. With `replace`, first remove dead members with its name or address."""
        member_id = new_identifier()
        return await self._complete(
            MemberChange(name, address, replace, member_id=member_id, awaits_third=awaits_third)
        )

    async def promote(self, member: Member | None) -> None:
        """Let a learner that is waiting for a third node vote without one."""
        if member and member.awaits_third:
            await self._complete(MemberChange(member.name, member.address, promotes=True))

    async def remove(self, node: str, *, actor: str, must_drain: bool = False) -> Membership:
        """Remove the member with this Raft address, after briefly awaiting its attempts.

        Raises:
            Refused: too few other nodes have its files or, with `must_drain`, it has handed over
                but is still finishing attempts.
        """
        if self._raft.membership.voters == {node}:  # a learner must take over
            for learner in self._raft.membership.members:
                await self.promote(learner)
        for check in self._node.hooks.removal_checks:
            await check(node)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(DRAIN_S):
                return await self._complete(MemberChange(node, actor=actor, drains=True))
        member = self._raft.membership.find(node)
        if must_drain and member and (runs := running_on(self._node.view, member.name)):
            reason = f"{member.name} is still finishing {counted(len(runs), 'run')}"
            hint = "repeat the request, or cancel those runs"
            raise Refused("CONFLICT", reason, (Problem("drain", reason, hint),))
        return await self._complete(MemberChange(node, actor=actor))

    async def _complete(self, change: MemberChange) -> Membership:
        """Repeat `step` on whichever node leads, and return the membership that has the change.

        Raises:
            Refused: the change is not safe.
            NotReady: it was not committed in time.
        """
        if not self._raft.membership.version:
            raise Refused("CONFLICT", NO_IDENTITY)
        leader, document = self._node.leader, msgspec.to_builtins(change)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(TIMEOUT_S):
                # A node that has removed itself may not reach the leader any more.
                while change.address or self._raft.membership.find(change.node):
                    with contextlib.suppress(NotReady):
                        if leader.is_here:
                            done = await self.step(change)
                        else:
                            done = await leader.request("POST", PATH, document)
                        if done is not None:
                            return msgspec.convert(done, Membership)
                    await asyncio.sleep(RETRY_S)
                return self._raft.membership
        raise NotReady(
            "the change of members was not committed in time; see chronosctl cluster status, "
            "and run chronos recover if a majority of the nodes is lost"
        )

    async def step(self, change: MemberChange) -> Membership | None:
        """Take the next step of a change on the leader; return the membership once it is done."""
        if not self._raft.lease_valid():
            return None
        membership = self._raft.membership
        try:
            if self._next(change, membership) == membership:
                return membership
            if not change.address and (member := membership.find(change.node)):
                if self._is_connected(member) and self._is_busy(member) and change.drains:
                    return None
                await self._confirm_quorum(membership.without(member.address).voters)
            await asyncio.wrap_future(self._raft.change_members(partial(self._next, change)))
        except MembershipError as error:
            raise Refused("CONFLICT", str(error)) from None
        if change.actor and (removed := membership.find(change.node)):
            event = AccessEvent("remove_node", change.actor, target=removed.name)
            self._node.replication.attempts.note(event)
        return None

    def _next(self, change: MemberChange, membership: Membership) -> Membership:
        """Return the membership after the next step of a change."""
        member = membership.find(change.node) or membership.find(change.address)
        if not change.address:
            return membership.without(member.address) if member else membership
        if change.promotes:
            if not (member and member.awaits_third):
                return membership
            is_voter = self._is_connected(member)  # otherwise it becomes one when it is back
            return membership.with_member(
                msgspec.structs.replace(member, is_voter=is_voter, awaits_third=False)
            )
        newcomer = Member(
            change.address,
            change.node,
            is_voter=False,
            is_static=False,
            assigned_id=change.member_id,
            awaits_third=change.awaits_third,
        )
        if member is None:
            return membership.with_member(newcomer)
        if member == newcomer:
            return membership
        if (
            msgspec.structs.replace(
                member, assigned_id=change.member_id, awaits_third=change.awaits_third
            )
            == newcomer
        ):
            return membership.with_member(newcomer)  # an interrupted join is repeated
        taken = f"the cluster already has the node {member.name} at {member.address}"
        if member.name == self._node.id or self._is_connected(member):
            raise MembershipError(f"{taken}, which is running; choose another name and address")
        if not change.replace:
            raise MembershipError(f"{taken}; if it is lost, join with --replace")
        return membership.without(member.address)

    async def _confirm_quorum(self, voters: set[str]) -> None:
        """Require a majority of these nodes to store a new entry, since one may just have died."""
        await self._node.gate.proposer.barrier()
        index = self._node.view.applied_index
        for _ in range(CONFIRM_POLLS):
            status = self._raft.status()
            if status.role != "leader":
                raise NotReady("the leader has changed")
            peers = [peer for peer in status.peers if peer.address in voters]
            behind = [peer.name for peer in peers if (peer.match_index or 0) < index]
            if not behind or 2 * len(behind) < len(voters):
                return
            await asyncio.sleep(RETRY_S)
        raise MembershipError(quorum_refusal(behind))

    def _is_connected(self, member: Member) -> bool:
        peers = self._raft.status().peers
        return any(peer.connected and peer.address == member.address for peer in peers)

    def _is_busy(self, member: Member) -> bool:
        """Return whether a follower has attempts. Refuse commands, which would be terminated."""
        runs = running_on(self._node.view, member.name)
        count = sum(is_command(job) for job in map(self._node.view.sent_by, runs) if job)
        if count:
            raise MembershipError(
                f"{member.name} is still running {counted(count, 'command')}; it starts no new "
                "ones, so try again later, or cancel those runs"
            )
        return bool(runs)
