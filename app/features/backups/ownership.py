"""Decides whether a cluster may write to a backup or cold storage location.

A location names its owner in a file. `Storage` checks it before every write and deletion.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Final

import msgspec

from engine.core.errors import ChronosError
from engine.model.resource import BACKUP, Resource
from engine.raft.membership import Membership

OWNER_FILE: Final = "owner.json"
FOREIGN: Final = "belongs to another cluster"
_CLUSTER_DATA: Final = re.compile(r"(\d{8}T\d{6}Z|days)/")
"""Matches the files of backup chains and the manifests of cold storage."""


class ForeignLocation(ChronosError):
    """Raised instead of changing a location that another cluster owns, or may own."""


class Claimant(msgspec.Struct, frozen=True):
    """A cluster that wants to write to a location.

    Attributes:
        command: the `chronosctl cluster` command with which it can take the location over.
        is_inherited: whether the resource is unchanged since before a restore or recovery.
        own_files: the beginnings of the names of files that it remembers having stored.
    """

    cluster: Membership = Membership()
    command: str = ""
    is_inherited: bool = False
    own_files: tuple[str, ...] = ()

    @classmethod
    def of(cls, cluster: Membership, resource: Resource, own_files: Iterable[str]) -> Claimant:
        group = "backup" if resource.kind == BACKUP else "cold-storage"
        is_inherited = resource.updated_us < cluster.restored_us
        return cls(cluster, f"{group} take-over {resource.name}", is_inherited, tuple(own_files))

    def check(self, path: str, owner: str, list_files: Callable[[], list[str]]) -> None:
        """Refuse a location that is neither this cluster's nor free to claim.

        Older releases record no owner, and neither does a cluster until it has an ID.
        """
        if owner == self.cluster.cluster_id:
            return
        if owner or self.is_inherited or self._has_foreign_data(list_files()):
            raise ForeignLocation(
                f"{path} {FOREIGN} ({owner or 'ID unknown'}); choose another place, or if this "
                f"cluster replaces that one, run: chronosctl cluster {self.command}"
            )

    def _has_foreign_data(self, names: list[str]) -> bool:
        is_own = not self.cluster.restored_us and any(n.startswith(self.own_files) for n in names)
        return not is_own and any(map(_CLUSTER_DATA.match, names))
