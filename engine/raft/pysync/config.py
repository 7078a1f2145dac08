"""A node's Raft configuration: addresses, timeouts and files."""

from __future__ import annotations

import ipaddress
import os
from dataclasses import dataclass
from pathlib import Path

_SECRET_CHARS_MIN = 16
_ROOT_UID = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftConfig:
    """A node's Raft configuration.

    Attributes:
        address: the "host:port" at which other nodes reach this one, unique in the cluster.
        listen: the "host:port" that this node binds; by default, `address`.
        name: the node's ID.
        peers: the addresses of the other nodes in the settings. They are the members until the
            log has its own.
        is_standby: whether the node is only being inspected, and so replaces no cluster.
        data_dir: the directory for the journal and the snapshot.
        secret: the cluster's shared secret; required unless all nodes are on loopback.
        previous_secret: the secret being replaced, still accepted from nodes that use it.
        trusted_uids: without a secret, the local users who may run a peer, besides the node's own
            user and root.
        trusts_everyone: whether every local user may.
        heartbeat_timeout_us: the shortest silence after which a follower stands for election.
        election_timeout_us: the longest silence before a follower stands for election.
        snapshot_interval_us: a snapshot is taken at least this often, if anything changed.
        snapshot_threshold: a snapshot is also taken whenever the log has more entries than this.

    Raises:
        ValueError: an address is not "host:port", the secret is missing or too short, or the
            timeouts are inconsistent.
    """

    address: str
    listen: str = ""
    name: str = ""
    peers: tuple[str, ...] = ()
    is_standby: bool = False
    data_dir: Path
    secret: str = ""
    previous_secret: str = ""
    trusted_uids: tuple[int, ...] = ()
    trusts_everyone: bool = False
    heartbeat_timeout_us: int = 500_000
    election_timeout_us: int = 1_000_000
    snapshot_interval_us: int = 30_000_000
    snapshot_threshold: int = 1000

    def __post_init__(self) -> None:
        addresses = (self.address, *self.peers)
        for address in addresses:
            host, _, port = address.rpartition(":")
            if not host or not port.isdigit():
                raise ValueError(
                    f"the Raft address {address!r} is not valid; write it as host:port"
                )
        if len(set(addresses)) != len(addresses):
            raise ValueError(
                "the Raft peers have a duplicate; list each address once, and not the node's own"
            )
        if not 0 < self.heartbeat_timeout_us < self.election_timeout_us:
            raise ValueError("the Raft election timeout must exceed the heartbeat timeout")
        exposed = self.peers and not all(_loopback(a) for a in addresses)
        if exposed and not self.secret:
            raise ValueError("a Raft secret is required unless all nodes use loopback addresses")
        if self.secret and len(self.secret) < _SECRET_CHARS_MIN:
            raise ValueError(
                f"the Raft secret is too short; use at least {_SECRET_CHARS_MIN} random characters"
            )

    @property
    def secrets(self) -> tuple[str, ...]:
        """The shared secrets that cluster members may use, newest first."""
        return tuple(filter(None, (self.secret, self.previous_secret)))

    @property
    def peer_uids(self) -> frozenset[int] | None:
        """The local users who may run a peer, or None if the user does not matter."""
        if self.secret or self.trusts_everyone:
            return None
        return frozenset({_ROOT_UID, os.geteuid(), *self.trusted_uids})


def _loopback(address: str) -> bool:
    host = address.rpartition(":")[0].strip("[]")
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
