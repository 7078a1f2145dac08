"""A cluster's identity and members, and the file in which a node stores them."""

from __future__ import annotations

import hashlib
import secrets
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Final, Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from engine.core.clock import SystemClock
from engine.core.errors import ChronosError, CorruptData
from engine.core.files import fsync_file, write_atomically

FILE: Final = "membership.json"
THIRD_NODE: Final = "add a third node, or repeat its chronos join with --voter"
JOIN_AGAIN: Final = "join it again with chronos join --replace, or with an empty data directory"
CONFIRMED_VERSION: Final = 2
"""The first version that is written after every member has stored the cluster's identity."""


class MembershipError(ChronosError):
    """A change of members, or a start with this data directory, would be unsafe."""


class Member(msgspec.Struct, frozen=True):
    """One node of a cluster.

    Attributes:
        address: the Raft address at which the other nodes reach it.
        name: its node ID.
        is_voter: False for a learner, which receives the log but is not part of the quorum.
        is_static: whether it came from `cluster.raft.peers`, and so leaves when that list omits it.
        assigned_id: the ID of its data directory. A founding member, or one of an earlier release,
            has none here until it moves, because its ID is derived from its address.
        awaits_third: whether it stays a learner of a sole voter until three members are ready.
    """

    address: str
    name: str = ""
    is_voter: bool = True
    is_static: bool = True
    assigned_id: str = ""
    awaits_third: bool = False

    @property
    def id(self) -> str:
        return self.assigned_id or hashlib.sha256(self.address.encode()).hexdigest()[:16]


class Move(NamedTuple):
    """A member's new address. Of two moves, the one with the higher number is the later."""

    number: int
    address: str


class Membership(msgspec.Struct, frozen=True, kw_only=True):
    """One version of a cluster's configuration. Each change is a log entry with the next version.

    Attributes:
        version: 0 while the members come from the settings, because the log has none yet.
        cluster_id: identifies the cluster to users, backups and cold storage.
        predecessors: the clusters that this one was restored or recovered from, and when they
            diverged. "" stands for one of an older release.
        restored_us: when it was restored or recovered, or 0. Older resources are inherited.
        is_recovered: whether `chronos recover` created it. It never gives way to its predecessor.
        requires_login: whether `chronos init` turned on logins. Backups lack that setting.
        sealed_secret: the current Raft secret, encrypted with the cluster's keyring. A
            restored node needs it to recognize the old ones.
        rotation: the step that every member must take next, while that secret is being replaced.
        sealed_next_secret: its replacement, until every member accepts it.
        log_id: nodes replicate only to nodes with the same value. It changes with the cluster's
            ID, and when a single node changes its address, because that node may be a copy.
        former_log_ids: the logs that this one continues; "" stands for one of an older release.
        former_members: the members of those logs, until this log's first leader has checked that
            they have no leader.
        known_peers: the addresses in `cluster.raft.peers` that the cluster has already acted on.
    """

    version: int = 0
    members: tuple[Member, ...] = ()
    cluster_id: str = ""
    predecessors: dict[str, int] = {}
    restored_us: int = 0
    is_recovered: bool = False
    requires_login: bool = False
    sealed_secret: str = ""
    rotation: Literal["", "accept", "use", "forget"] = ""
    sealed_next_secret: str = ""
    log_id: str = ""
    former_log_ids: tuple[str, ...] = ()
    former_members: tuple[str, ...] = ()
    known_peers: tuple[str, ...] = ()

    @property
    def is_confirmed(self) -> bool:
        """Whether every member has the identity, so that a node without it is a stranger."""
        return self.version >= CONFIRMED_VERSION

    @property
    def addresses(self) -> set[str]:
        return {member.address for member in self.members}

    @property
    def voters(self) -> set[str]:
        return {member.address for member in self.members if member.is_voter}

    def find(self, node: str) -> Member | None:
        """Return the member with this name or address."""
        return next((m for m in self.members if node in (m.name, m.address)), None)

    def at(self, address: str) -> Member | None:
        return next((member for member in self.members if member.address == address), None)

    def after(self, moves: Mapping[str, Move]) -> Membership:
        """Return the membership with its members' present addresses, unless two would share one."""
        if not moves:
            return self
        members = tuple(
            # The other nodes' lists of peers may still have the old address.
            replace(member, address=move.address, assigned_id=member.id, is_static=False)
            if (move := moves.get(member.id))
            else member
            for member in self.members
        )
        moved = replace(self, members=members)
        return moved if len(moved.addresses) == len(members) else self

    def without(self, address: str) -> Membership:
        return replace(self, members=tuple(m for m in self.members if m.address != address))

    def with_member(self, member: Member) -> Membership:
        """Return the membership with a member added, or replacing the one at its address."""
        return replace(self, members=(*self.without(member.address).members, member))

    def successor(self) -> Membership:
        """Return the identity of a new cluster that continues this one's data.

        Its only member is the node that starts with it.
        """
        now_us = SystemClock().now_us()
        return Membership(
            version=CONFIRMED_VERSION,
            cluster_id=new_identifier(),
            predecessors={self.cluster_id: now_us, **self.predecessors},
            restored_us=now_us,
            log_id=new_identifier(),
            requires_login=self.requires_login,
            sealed_secret=self.sealed_secret,
            former_log_ids=(self.log_id, *self.former_log_ids),
            former_members=tuple(sorted(self.addresses.union(self.former_members))),
        )


class StoredMembership(msgspec.Struct, frozen=True):
    """The newest membership that a node knows to be committed.

    Attributes:
        address: the node that owns the data directory; "" until a restored one is started.
        exclusion: why this data must not be used again, except through a recovery.
        inode: that of the node's `raft` folder when it got this address. It differs in a copy.
        assigned_id: the ID of this data directory; see `Member.assigned_id`.
        is_replacement: whether it began empty at a member's address, and the committed membership
            does not have its ID yet.
        moves: the latest known move of each member, by ID. Moves spread through hellos, because
            there is no leader to commit them when a majority has moved.
    """

    membership: Membership = Membership()
    address: str = ""
    exclusion: str = ""
    inode: int = 0
    assigned_id: str = ""
    is_replacement: bool = False
    moves: dict[str, Move] = {}

    @classmethod
    def of(cls, membership: Membership, address: str) -> StoredMembership:
        """Return the record of a node that has just been added."""
        member = membership.at(address)
        return cls(membership, address, assigned_id=member.assigned_id if member else "")

    @property
    def member_id(self) -> str:
        return Member(self.address, assigned_id=self.assigned_id).id


def new_identifier() -> str:
    return secrets.token_hex(8)


def read_membership(folder: Path) -> StoredMembership:
    """Read the membership in a node's `raft` folder. Its version is 0 if there is none.

    Raises:
        CorruptData: the file is damaged.
    """
    path = folder / FILE
    try:
        return msgspec.json.decode(path.read_bytes(), type=StoredMembership)
    except FileNotFoundError:
        return StoredMembership()
    except msgspec.DecodeError as error:
        raise CorruptData(
            f"{path} is damaged ({error}); join the cluster again with an empty data directory, "
            "or delete the file if this is the only node"
        ) from error


def write_membership(folder: Path, stored: StoredMembership) -> None:
    """Durably replace the membership in a node's `raft` folder."""
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    text = msgspec.json.format(msgspec.json.encode(stored))
    write_atomically(folder / FILE, text, fsync=True, private=True)
    fsync_file(folder)


def open_membership(
    folder: Path,
    node: Member,
    peers: Collection[str],
    *,
    is_standby: bool = False,
    is_listening: Callable[[str], bool] = lambda _: False,
) -> StoredMembership:
    """Return the membership with which a node starts. A node without peers founds a cluster.

    Raises:
        MembershipError: the data directory must not be started in this way. It is unchanged.
    """
    stored = read_membership(folder)
    membership = stored.membership
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    inode = folder.stat().st_ino
    if not membership.version and peers:
        members = (node, *(Member(peer, peer) for peer in peers))
        return replace(
            stored, membership=Membership(members=members), address=node.address, inode=inode
        )
    has_moved = stored.address not in ("", node.address)
    if membership.voters - {stored.address} and (has_moved or is_standby):
        may_move = (
            not is_standby and stored.inode in (0, inode) and not is_listening(stored.address)
        )
        if may_move and (moved := _moved(stored, node.address)):
            write_membership(folder, moved)
            return moved
        attempt = f"at {node.address}" if has_moved else "on standby"
        raise MembershipError(
            f"{folder.parent} belongs to the node {stored.address} of the cluster "
            f"{membership.cluster_id}, which has other nodes, so it cannot be started {attempt}. "
            "A member can move only with its original directory, to a free address, while nothing "
            "listens at its old one. "
            "Start it as before, or give a new node an empty data directory. If the other nodes "
            "are lost, run chronos recover."
        )
    if not membership.version:
        membership = replace(
            membership.successor(), predecessors={}, former_log_ids=(), restored_us=0
        )
    elif has_moved and stored.inode not in (0, inode):
        membership = membership.successor()
    elif has_moved:
        membership = replace(membership, log_id=new_identifier())
    if stored.address != node.address:
        # An older backup names no members, and at a new address a restored node may meet others.
        former = membership.former_members or ((node.address,) if membership.restored_us else ())
        membership = replace(membership, members=(node,), former_members=former)
        stored = replace(stored, assigned_id="", is_replacement=False, moves={})
    inode = inode if has_moved else stored.inode or inode
    opened = replace(stored, membership=membership, address=node.address, inode=inode)
    if opened != stored:
        write_membership(folder, opened)
    return opened


def _moved(stored: StoredMembership, address: str) -> StoredMembership | None:
    """Return a member's record at a new address, or None if that is taken or it is no member."""
    member_id, last = stored.member_id, stored.moves.get(stored.member_id)
    moves = stored.moves | {member_id: Move(last.number + 1 if last else 1, address)}
    membership = stored.membership.after(moves)
    member = membership.at(address)
    if member is None or member.id != member_id:
        return None
    return replace(
        stored, membership=membership, address=address, assigned_id=member_id, moves=moves
    )
