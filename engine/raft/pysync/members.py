"""Raft membership changes, one voter at a time.

PySyncObj's own implementation is not used, because it does not serialize changes (R6). Here a
membership takes effect when it is appended, and is undone if its entry is truncated. A leader
writes one only after the previous one, and an entry of its own term, are committed. Any two
majorities that can be in use at the same time therefore overlap.
"""

from __future__ import annotations

from collections.abc import Callable, Set
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from engine.raft.hello import Hello
from engine.raft.membership import Membership, MembershipError, StoredMembership, write_membership
from engine.raft.pysync import disk
from engine.raft.pysync.append import Message
from engine.raft.pysync.library import FOLLOWER, MEMBERSHIP, SyncObj, log, now
from engine.raft.reconfiguration import automatic_changes, refusal


class Members(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that takes the voters and learners from the log.

    Attributes:
        stored: the newest membership known to be committed. It has its own file, so it survives
            both compaction and a damaged journal.
        latest: the membership in effect.
        followers: its other voters and learners.
    """

    folder: Path
    stored: StoredMembership
    latest = Membership()
    on_membership: Callable[[Membership], None]
    followers: Set[Any] = frozenset()
    _latest_entry = b""

    @property
    def committed(self) -> Membership:
        return self.stored.membership

    def is_changing_members(self) -> bool:
        """Return whether a leader must wait before it writes a membership."""
        return bool(self.latest != self.committed or self.raftLastApplied < self._SyncObj__noopIDx)

    def change_members(self, change: Callable[[Membership], Membership]) -> None:
        """Append a changed membership if this node leads and no other change is in progress.

        A leader that would be removed hands over instead. Repeat the call until the committed
        membership shows the change.

        Raises:
            MembershipError: the change is not safe.
        """
        if not self._may_change_members():
            return
        wanted = change(self.latest)
        if reason := refusal(self.hello(), wanted, self._responding()):
            raise MembershipError(reason)
        if wanted != self.latest:
            self._append_membership(wanted)

    def _make_automatic_change(self) -> None:
        if not self._may_change_members():
            return
        hellos = self._responding()
        own = hellos[self.selfNode.id]
        for wanted in automatic_changes(own, hellos):
            if not refusal(own, wanted, hellos):
                self._append_membership(wanted)
                return

    def _may_change_members(self) -> bool:
        is_free = self._isLeader() and not self.handing_over and not self.is_tentative
        return bool(is_free and not self.is_changing_members())

    def _responding(self) -> dict[str, Hello]:
        """Return the hellos of this node and of the peers whose links are alive."""
        since = now() - 2 * self.conf.raftMaxTimeout
        own = self.hello()
        peers = {
            node.id: hello
            for node, hello in self.greetings.items()
            if hello is not None and (hello.log_id != own.log_id or own.accepts(hello))
        }
        alive = {address: peers[address] for address in peers if self.heard_at[address] > since}
        return alive | {self.selfNode.id: own}

    def _append_membership(self, wanted: Membership) -> None:
        if self.selfNode.id not in wanted.voters:
            self.transferLeadership()
            return
        entry = MEMBERSHIP + msgspec.json.encode(replace(wanted, version=self.latest.version + 1))
        self.journal.add(entry, self._SyncObj__getCurrentLogIndex() + 1, self.raftCurrentTerm)
        self._configure()
        self._SyncObj__sendAppendEntries()

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        is_vote = message["type"] in ("pre_vote_ok", "response_vote")
        if not is_vote or node in self._SyncObj__otherNodes:
            super()._SyncObj__onMessageReceived(node, message)
        if self.journal.last_membership is not self._latest_entry:
            self._configure()

    def _newer_membership(self, entry: bytes) -> Membership | None:
        """Decode a membership entry, unless it is outdated or precedes a recovery."""
        membership = msgspec.json.decode(entry[1:], type=Membership).after(self.stored.moves)
        is_own = self.committed.log_id in ("", membership.log_id)
        return membership if is_own and membership.version > self.committed.version else None

    def _commit_membership(self, membership: Membership) -> None:
        """Store a committed membership, from this node's log or from a peer."""
        members = (m.name if m.is_voter else f"{m.name} (learner)" for m in membership.members)
        log.info("members of the cluster %s: %s", membership.cluster_id, ", ".join(members))
        self._store_membership(replace(self.stored, membership=membership))

    def _store_membership(self, stored: StoredMembership) -> None:
        stored = replace(stored, membership=stored.membership.after(stored.moves))
        if any(member.id == stored.member_id for member in stored.membership.members):
            stored = replace(stored, is_replacement=False)
        with disk.writing(self.folder):
            write_membership(self.folder, stored)
        self.stored = stored
        self._configure()
        self.on_membership(self.committed)

    def step_down(self) -> None:
        """Stop being a leader or a candidate."""
        if self._SyncObj__raftState != FOLLOWER:
            self.lease_until = 0.0
            self._SyncObj__setState(FOLLOWER)
            self._SyncObj__raftLeader = None

    def _configure(self) -> None:
        """Put the latest membership into effect. The library calls learners read-only nodes."""
        entry = self._latest_entry = self.journal.last_membership
        self.latest = (self._newer_membership(entry) if entry else None) or self.committed
        before, self.followers = self.followers, self.nodes_at(self.latest.addresses)
        self._SyncObj__otherNodes = self.nodes_at(self.latest.voters)
        self._SyncObj__readonlyNodes = self.followers - self._SyncObj__otherNodes
        for node in self.followers - before:
            self._SyncObj__raftNextIndex[node] = self._SyncObj__getCurrentLogIndex() + 1
            self._SyncObj__raftMatchIndex[node] = 0
            self._SyncObj__lastResponseTime[node] = now()
        for node in before - self.followers:
            self._store.cancelTransmisstion(node)
        self.time.set_voters(self.latest.voters)
        self._update_links()

    def nodes_at(self, addresses: set[str]) -> set[Any]:
        """Return the library's nodes for addresses, without this node."""
        return {self._SyncObj__nodeClass(a) for a in sorted(addresses - {self.selfNode.id})}
