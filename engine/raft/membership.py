"""A cluster's identity and members, and the file in which a node stores them."""

from __future__ import annotations

import secrets
from collections.abc import Collection
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from engine.core.clock import SystemClock
from engine.core.errors import ChronosError, CorruptData
from engine.core.files import fsync_file, write_atomically

FILE: Final = "membership.json"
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
    """

    address: str
    name: str = ""
    is_voter: bool = True
    is_static: bool = True


class Membership(msgspec.Struct, frozen=True, kw_only=True):
    """One version of a cluster's configuration. Each change is a log entry with the next version.

    Attributes:
        version: 0 while the members come from the settings, because the log has none yet.
        cluster_id: identifies the cluster to users, backups and cold storage.
        predecessors: the clusters that this one was restored or recovered from, and when they
            diverged. "" stands for one of an older release.
        restored_us: when it was restored or recovered, or 0. Older resources are inherited.
        requires_login: whether `chronos init` turned on logins. Backups lack that setting.
        sealed_secret: the Raft secret that it generated, encrypted with the cluster's keyring. A
            restored node needs it to recognize the old ones.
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
    requires_login: bool = False
    sealed_secret: str = ""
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
    """

    membership: Membership = Membership()
    address: str = ""
    exclusion: str = ""
    inode: int = 0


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
    folder: Path, node: Member, peers: Collection[str], *, is_standby: bool = False
) -> StoredMembership:
    """Return the membership with which a node starts. A node without peers founds a cluster.

    Raises:
        MembershipError: the data directory must not be started in this way. It is unchanged.
    """
    stored = read_membership(folder)
    membership = stored.membership
    if not membership.version and peers:
        members = (node, *(Member(peer, peer) for peer in peers))
        return replace(stored, membership=Membership(members=members), address=node.address)
    has_moved = stored.address not in ("", node.address)
    if membership.voters - {stored.address} and (has_moved or is_standby):
        attempt = f"at {node.address}" if has_moved else "on standby"
        raise MembershipError(
            f"{folder.parent} belongs to the node {stored.address} of the cluster "
            f"{membership.cluster_id}, which has other nodes, so it cannot be started {attempt}. "
            "Start it as before, or give a new node an empty data directory. If the other nodes "
            "are lost, run chronos recover."
        )
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    inode = folder.stat().st_ino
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
    inode = inode if has_moved else stored.inode or inode
    opened = replace(stored, membership=membership, address=node.address, inode=inode)
    if opened != stored:
        write_membership(folder, opened)
    return opened
