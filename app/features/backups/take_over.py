"""Makes this cluster the owner of a backup or cold storage location."""

from __future__ import annotations

import asyncio

from app.features.backups.locations import LocationResolver
from app.features.backups.ownership import Owner
from app.features.backups.storage import Storage
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.errors import ChronosError
from engine.model.kinds.storage_location import Placed
from engine.model.resource import Resource


async def take_over(node: NodeContext, resource: Resource, actor: str, request_id: str) -> None:
    """Record this cluster as the owner of a resource's location, which stops the former owner.

    Raises:
        Refused: the node is on standby, the cluster has no ID, or the location is not writable.
    """
    cluster, folder = node.replication.raft.membership, node.data_dir / "moving"
    if node.is_standby():
        raise Refused("CONFLICT", "a standby node writes to no storage location: release it first")
    if not cluster.cluster_id:
        raise Refused("CONFLICT", "this cluster has no ID yet: upgrade and start all of its nodes")
    locations = LocationResolver(node.id, node.egress, node.config.cluster.backup_folders)
    try:
        location = await locations.find(Placed.model_construct(None, **resource.body))
        folder.mkdir(exist_ok=True)
        owner = Owner.of(cluster, node.data_dir)
        await asyncio.to_thread(lambda: Storage(location, folder).set_owner(owner))
    except ChronosError as error:
        raise Refused("CONFLICT", f"the location cannot be taken over: {error}") from error
    # The new version is audited, and makes every node try the location again at once.
    await node.gate.resources.save_internal_data(
        resource, resource.own, actor=actor, request_id=request_id, comment="took over the location"
    )
