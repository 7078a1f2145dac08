"""The Raft status that a node reports about itself and its peers."""

from __future__ import annotations

from typing import Literal

from engine.core.alarms import Alarm
from engine.core.value import Record
from engine.raft.pysync.library import LEADER, ROLES, now
from engine.raft.pysync.replica import Replica

Role = Literal["leader", "follower", "candidate"]


class PeerStatus(Record, frozen=True, kw_only=True):
    """A Raft peer's status as seen by this node. Only the leader knows `match_index`.

    `clock_offset_us` is how far the peer's clock is ahead of the cluster time; None if unknown.
    """

    address: str
    connected: bool
    match_index: int | None
    clock_offset_us: int | None
    name: str = ""
    is_voter: bool = True
    awaits_third: bool = False


class RaftStatus(Record, frozen=True, kw_only=True):
    """A node's Raft status at the end of its last tick. Log indexes start at 1.

    Attributes:
        slow_disk: whether the most recent flushes were all slow.
        flush_s: the duration of the last flush, in seconds.
        snapshot_fault: why the last snapshot could not be written; empty if it succeeded.
        rejoining: whether the node lost its Raft state and must not vote yet.
        unheard: the peers that must report their term before the node can rejoin.
        silence_s: the seconds since the last message from the leader; 0 on the leader.
        strangers: nodes that recently claimed to be members but are not in this node's peer list.
        conflicts: alarms about nodes of other clusters, and about duplicate names.
        obstacle: why the node takes no part in a cluster, if it does not; see `find_obstacle`.
        has_caught_up: whether this process has once applied all that a leader had committed.
        stalled_s: the seconds for which entries have been waiting, with none committed.
    """

    role: Role
    leader: str | None
    term: int
    commit_index: int
    applied_index: int
    last_log_index: int
    log_entries: int
    peers: tuple[PeerStatus, ...]
    clock_offset_us: int
    fsyncs: int
    lease_valid: bool
    slow_disk: bool
    flush_s: float
    snapshot_fault: str
    rejoining: bool
    unheard: tuple[str, ...]
    strangers: tuple[str, ...]
    silence_s: float = 0.0
    conflicts: tuple[Alarm, ...] = ()
    obstacle: str = ""
    has_caught_up: bool = True
    stalled_s: float = 0.0
    is_voter: bool = True


def observe(replica: Replica) -> RaftStatus:
    """Return a replica's current Raft status. Call this only in the tick thread."""
    state = replica._SyncObj__raftState  # the library has no thread-safe status
    match = replica._SyncObj__raftMatchIndex  # as above
    leader = replica.recent_leader()
    members = {member.address: member for member in replica.latest.members}
    own = members.get(replica.selfNode.id)
    peers = tuple(
        PeerStatus(
            address=node.id,
            connected=replica.isNodeConnected(node),
            match_index=match.get(node) if state == LEADER else None,
            clock_offset_us=replica.time.offset_us(node.id),
            name=members[node.id].name,
            is_voter=members[node.id].is_voter,
            awaits_third=members[node.id].awaits_third,
        )
        for node in sorted(replica.followers, key=str)
    )
    return RaftStatus(
        role=ROLES[state],  # type: ignore[arg-type]  # the table's values are the roles
        leader=None if leader is None else leader.id,
        term=replica.raftCurrentTerm,
        commit_index=replica.raftCommitIndex,
        applied_index=replica.raftLastApplied,
        last_log_index=replica.journal[-1][1],
        log_entries=len(replica.journal),
        peers=peers,
        clock_offset_us=replica.time.offset_us(replica.selfNode.id) or 0,
        fsyncs=replica.journal.fsyncs,
        lease_valid=replica.lease_ok(),
        slow_disk=replica.journal.flushes.slow,
        flush_s=replica.journal.flushes.last_s,
        snapshot_fault=replica.snapshot_error,
        rejoining=replica.rejoining,
        unheard=tuple(replica.pending_peers),
        conflicts=replica.conflicts,
        obstacle=replica.obstacle,
        has_caught_up=replica.has_caught_up,
        stalled_s=now() - replica.progress_at,
        is_voter=own is not None and own.is_voter,
        strangers=tuple(replica.unknown_nodes()),
        silence_s=0.0 if state == LEADER else max(0.0, now() - replica._last_contact),
    )
