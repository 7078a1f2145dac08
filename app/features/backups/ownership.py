"""Decides whether a cluster may write to a backup or cold storage location.

A location names its owner in a file. `Storage` checks it before every write and deletion.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import msgspec

from engine.core.errors import ChronosError
from engine.model.resource import BACKUP, Resource
from engine.raft.membership import Membership

OWNER_FILE: Final = "owner.json"
FOREIGN: Final = "belongs to another cluster"


class ForeignLocation(ChronosError):
    """Raised instead of changing a location that another cluster owns, or may own."""


class Claimant(msgspec.Struct, frozen=True):
    """A cluster that wants to write to a location.

    Attributes:
        command: the `chronosctl cluster` command with which it can take the location over.
        is_inherited: whether the resource is unchanged since before a restore or recovery.
        has_written: whether the cluster has a record of data that the resource has stored.
    """

    cluster: Membership = Membership()
    command: str = ""
    is_inherited: bool = False
    has_written: bool = False

    @classmethod
    def of(cls, cluster: Membership, resource: Resource, *, has_written: bool = False) -> Claimant:
        group = "backup" if resource.kind == BACKUP else "cold-storage"
        is_inherited = resource.updated_us < cluster.restored_us
        return cls(cluster, f"{group} take-over {resource.name}", is_inherited, has_written)

    def check(self, path: str, owner: str, has_data: Callable[[], bool]) -> None:
        """Refuse a location that is neither this cluster's nor free to claim.

        Older releases record no owner, and neither does a cluster until it has an ID.
        """
        if owner == self.cluster.cluster_id:
            return
        is_upgraded = self.has_written and not self.cluster.restored_us
        if owner or self.is_inherited or (not is_upgraded and has_data()):
            raise ForeignLocation(
                f"{path} {FOREIGN} ({owner or 'ID unknown'}); choose another place, or if this "
                f"cluster replaces that one, run: chronosctl cluster {self.command}"
            )
