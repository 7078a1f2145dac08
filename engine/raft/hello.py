"""The hellos in which nodes describe their cluster, and the rules that act on them."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

import msgspec

from engine.core.alarms import Alarm, AlarmCode
from engine.raft.membership import JOIN_AGAIN, Membership, Move
from engine.raft.terms import TermStart, have_forked

_KEEP_DATA: Final = "to keep this node's data, stop that cluster and"
_RECOVER: Final = "run chronos recover here"


class Hello(msgspec.Struct, frozen=True, kw_only=True):
    """A node's description of itself. It precedes all other messages on a link.

    Attributes:
        committed: the newest membership that the node knows to be committed.
        latest: the membership in effect on the node, which may not be committed yet.
        peers: its `cluster.raft.peers`, with its own address.
        is_empty: whether its log has no entries.
        is_ready: whether it has all of the cluster's data.
        is_tentative: whether it is a cluster's only voter, but may yet give way to a rival.
        member_id: the ID of its data directory.
        is_replacement: see `StoredMembership`, also for `moves`.
        level: its highest log format level, or 0 if it does not say; see `older_nodes.py`.
    """

    address: str
    name: str
    term: int
    committed: Membership
    latest: Membership
    peers: frozenset[str]
    is_empty: bool
    is_ready: bool
    is_tentative: bool
    has_leader: bool
    member_id: str = ""
    is_replacement: bool = False
    moves: dict[str, Move] = {}
    is_leader: bool = False
    applied_index: int = 0
    term_starts: tuple[TermStart, ...] = ()
    level: int = 0

    @property
    def log_id(self) -> str:
        return self.latest.log_id

    @property
    def cluster(self) -> str:
        """The node's cluster, for use in messages."""
        identifier = self.committed.cluster_id
        return f"the cluster {identifier}" if identifier else "a cluster without an ID"

    @property
    def is_restored(self) -> bool:
        """Whether the node was restored or recovered, and has not led since."""
        return bool(self.committed.former_members)

    @property
    def new_peers(self) -> frozenset[str]:
        """The addresses in the node's settings that its cluster has not acted on."""
        return self.peers.difference(self.committed.known_peers, self.committed.addresses)

    def shares_log(self, other: Hello) -> bool:
        """Return whether the two nodes may replicate to each other."""
        is_enforced = self.committed.is_confirmed or other.committed.is_confirmed
        return self.log_id == other.log_id or not is_enforced

    def is_displaced_in(self, membership: Membership) -> bool:
        """Return whether another data directory has this node's address or its ID."""
        member = membership.at(self.address)
        if member and self.is_replacement:
            return False
        has_other_id = member is not None and member.assigned_id not in ("", self.member_id)
        others = membership.without(self.address).members
        return has_other_id or any(other.id == self.member_id for other in others)

    def is_contradicted_by(self, other: Hello) -> bool:
        """Return whether the other node's log proves that a disk has gone back in time."""
        index = self.applied_index
        if not (other.is_leader and other.term >= self.term):  # which has every committed entry
            index = min(index, other.applied_index)
        is_same_log = self.committed.is_confirmed and self.log_id == other.log_id
        return is_same_log and have_forked(self.term_starts, other.term_starts, index)

    def accepts(self, peer: Hello) -> bool:
        """Return whether this node may exchange votes and entries with a peer."""
        membership = self.latest if peer.address in self.latest.addresses else self.committed
        is_refused = peer.is_displaced_in(membership) or self.is_contradicted_by(peer)
        return self.shares_log(peer) and not is_refused

    def succeeds(self, other: Hello) -> bool:
        """Return whether this node's cluster was restored or recovered from the other's."""
        return other.log_id in self.committed.former_log_ids

    def shares_origin(self, other: Hello) -> bool:
        """Return whether both nodes' clusters were restored or recovered from the same one."""
        return not set(self.committed.former_log_ids).isdisjoint(other.committed.former_log_ids)

    def supersedes(self, other: Hello) -> bool:
        """Return whether this node's cluster is a later restore or recovery of the other's data.

        The other's log may have begun after the backup. A backup of an older release could be of
        any cluster.
        """
        own, theirs = self.committed, other.committed
        if not own.former_log_ids:  # a new region, for example, replaces nothing
            return False
        is_related = "" in own.former_log_ids or theirs.cluster_id in [*own.predecessors][:1]
        is_later = own.restored_us > theirs.restored_us and not other.succeeds(self)
        return self.succeeds(other) or (is_later and (is_related or self.shares_origin(other)))


def should_adopt(own: Hello, peer: Hello) -> bool:
    """Return whether a node should store a peer's committed membership as its own.

    This is how a node that was down, or lost its disk, finds the current members.
    """
    offered = peer.committed
    if offered.voters == {own.address}:
        return False  # no other node could give it the log
    is_newer = offered.version > own.committed.version
    if offered.log_id == own.log_id:
        return is_newer
    if own.address not in offered.addresses:
        return False
    if own.is_empty:
        return peer.succeeds(own) or (is_newer and not own.committed.version)
    return is_newer and own.shares_log(peer)


def find_exclusion(own: Hello, peer: Hello) -> str:
    """Return why a node's data must never be used again, if a peer's hello proves that."""
    if (
        own.latest.voters == {own.address}
        and own.log_id == peer.log_id
        and peer.committed.version >= own.committed.version
        and peer.committed not in (own.committed, own.latest)
    ):
        return f"has run alone from an outdated copy of its data: {JOIN_AGAIN}"
    if peer.is_leader and not own.has_leader and own.is_contradicted_by(peer):
        return (
            f"has applied changes that the leader {peer.name} does not have, because nodes were "
            f"started from older copies of their disks: {_KEEP_DATA} {_RECOVER}; "
            f"otherwise {JOIN_AGAIN}"
        )
    is_replaced = peer.supersedes(own) and peer.address in own.latest.addresses
    if is_replaced and not (peer.is_tentative or own.is_empty):
        return (
            f"has the data of {own.cluster}, which a restore or recovery has replaced with "
            f"{peer.cluster}: {_KEEP_DATA} {_RECOVER}; otherwise {JOIN_AGAIN}"
        )
    return ""


def find_rival(own: Hello, peers: Collection[Hello]) -> str:
    """Return why a tentative node must not lead, or "" if no peer has a better claim."""
    for peer in _foreign(own, peers):
        if own.succeeds(peer):
            is_rival = peer.has_leader and not own.committed.is_recovered
        elif peer.is_tentative and not peer.has_leader:
            is_rival = not own.shares_origin(peer) or peer.address < own.address
        else:
            is_rival = True
        if is_rival:
            return _rival_reason(own, peer, _RECOVER if own.is_restored else "restart this node")
    return ""


def _rival_reason(own: Hello, peer: Hello, remedy: str) -> str:
    return (
        f"has the data of {own.cluster}, but its peer {peer.address} runs {peer.cluster}: "
        f"{_KEEP_DATA} {remedy}; otherwise {JOIN_AGAIN}"
    )


def find_obstacle(own: Hello, peers: Collection[Hello]) -> str:
    """Return why a node must not stand for election and cannot serve, or "".

    The text follows the node's name, and has a remedy after its first colon.
    """
    if own.is_displaced_in(own.committed):
        return f"was replaced by another machine in {own.cluster}: stop it, or {JOIN_AGAIN}"
    if own.address not in own.committed.addresses:
        return f"was removed from {own.cluster}: stop it, or {JOIN_AGAIN}"
    for peer in _foreign(own, peers):
        if own.is_empty and not own.committed.version:
            return (
                f"is waiting to be added to {peer.cluster} at {peer.address}: list it in "
                "cluster.raft.peers on all of that cluster's nodes, or use chronos join"
            )
        is_founder = own.latest.voters == {own.address} and not own.committed.restored_us
        if is_founder and peer.committed.is_confirmed and own.address in peer.committed.addresses:
            return (
                f"has the address of a member of {peer.cluster}, but not that member's data: "
                f"run chronos join --replace, or stop {peer.address} if its cluster is obsolete"
            )
    return ""


def unknown_secret_alarm(own: Hello) -> Alarm:
    """Return the alarm of a restored node. Unauthenticated callers must not be able to stop it."""
    return Alarm(
        AlarmCode.FOREIGN_NODE,
        f"nodes with another Raft secret keep connecting to {own.name}, so the cluster from before "
        "the restore may be running every job a second time: stop its nodes, or restart "
        f"{own.name} with their secret as cluster.raft.previous_secret, which stops them",
        own.address,
    )


def conflict_alarms(own: Hello, peers: Collection[Hello]) -> Iterator[Alarm]:
    """Yield an alarm for each peer that belongs to another cluster or has this node's name."""
    for peer in _foreign(own, peers):
        yield (
            Alarm(
                AlarmCode.FOREIGN_NODE,
                f"{peer.address} belongs to another cluster, and is ignored: it has the data of "
                f"{peer.cluster}, not of {own.cluster}; stop the node that is wrong, or "
                f"{JOIN_AGAIN}",
                peer.address,
            )
        )
    for peer in peers:
        if own.is_contradicted_by(peer):
            yield Alarm(
                AlarmCode.FOREIGN_NODE,
                f"{peer.name} has applied other changes than {own.name}, and is ignored: nodes "
                "were started from older copies of their disks; run chronos recover on the node "
                f"whose data is right, or stop the other and {JOIN_AGAIN}",
                peer.address,
            )
        member = own.latest.find(peer.name)
        is_candidate = peer.is_empty or peer.address in own.latest.addresses
        if is_candidate and member is not None and member.address != peer.address:
            yield (
                Alarm(
                    AlarmCode.DUPLICATE_NODE_ID,
                    f"{peer.address} has the same node ID as {member.address}: give each node its "
                    "own cluster.node_id",
                    peer.address,
                )
            )


def _foreign(own: Hello, peers: Collection[Hello]) -> list[Hello]:
    return [peer for peer in peers if not peer.is_empty and not own.shares_log(peer)]
