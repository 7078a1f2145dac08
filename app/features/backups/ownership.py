"""Decides whether a cluster may write to a backup or cold storage location.

A location names its owner in a file. `Storage` checks it before every write and deletion.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

import msgspec

from app.config.environment import machine_name
from engine.core.errors import ChronosError
from engine.model.resource import BACKUP, Resource
from engine.raft.membership import Membership

OWNER_FILE: Final = "owner.json"
_CLUSTER_DATA: Final = re.compile(r"(\d{8}T\d{6}Z|days)/")
"""Matches the files of backup chains and the manifests of cold storage."""


class ForeignLocation(ChronosError):
    """Raised instead of changing a location that another cluster owns, or may own."""


class Owner(msgspec.Struct, frozen=True, omit_defaults=True):
    """The content of a location's `OWNER_FILE`.

    A copy of a single node has the same cluster ID. It is recognized by another host name together
    with another inode of its `raft` folder, because a container or a remount changes one of them.
    """

    cluster_id: str = ""
    host: str = ""
    inode: int = 0

    @classmethod
    def of(cls, cluster: Membership, data_dir: Path) -> Owner:
        if len(cluster.voters) != 1 or not cluster.cluster_id:
            return cls(cluster.cluster_id)
        return cls(cluster.cluster_id, machine_name(), (data_dir / "raft").stat().st_ino)

    def is_same(self, other: Owner) -> bool:
        is_elsewhere = self.host != other.host and self.inode != other.inode
        is_copy = is_elsewhere and bool(self.inode and other.inode)
        return self.cluster_id == other.cluster_id and not is_copy


class Claimant(msgspec.Struct, frozen=True):
    """A cluster that wants to write to a location.

    Attributes:
        identity: how it is recorded as the owner.
        command: the `chronosctl cluster` command with which it can take the location over.
        is_inherited: whether the resource is unchanged since before a restore or recovery.
        own_files: the beginnings of the names of files that it remembers having stored.
    """

    cluster: Membership = Membership()
    identity: Owner = Owner()
    command: str = ""
    is_inherited: bool = False
    own_files: tuple[str, ...] = ()

    @classmethod
    def of(
        cls, cluster: Membership, data_dir: Path, resource: Resource, own_files: Iterable[str]
    ) -> Claimant:
        group = "backup" if resource.kind == BACKUP else "cold-storage"
        is_inherited = resource.updated_us < cluster.restored_us
        command = f"{group} take-over {resource.name}"
        return cls(cluster, Owner.of(cluster, data_dir), command, is_inherited, tuple(own_files))

    def check(self, path: str, owner: Owner, list_files: Callable[[], list[str]]) -> None:
        """Refuse a location that is neither this cluster's nor free to claim.

        Older releases record no owner, and neither does a cluster until it has an ID.
        """
        if owner.is_same(self.identity):
            return
        if owner.cluster_id or self.is_inherited or self._has_foreign_data(list_files()):
            name = " on ".join(filter(None, (owner.cluster_id or "ID unknown", owner.host)))
            raise ForeignLocation(
                f"{path} belongs to another cluster ({name}); choose another place, or if this "
                f"cluster replaces that one, run: chronosctl cluster {self.command}"
            )

    def _has_foreign_data(self, names: list[str]) -> bool:
        is_own = not self.cluster.restored_us and any(n.startswith(self.own_files) for n in names)
        return not is_own and any(map(_CLUSTER_DATA.match, names))
