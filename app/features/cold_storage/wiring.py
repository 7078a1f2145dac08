"""Creates the background task that moves old attempts to cold storage."""

from __future__ import annotations

from app.features.cold_storage.mover import ColdStorageManager
from app.node.context import NodeContext


def mover(node: NodeContext) -> ColdStorageManager:
    return ColdStorageManager(
        node.id,
        node.view,
        node.history,
        leads=lambda: node.epoch() > 0,
        membership=lambda: node.replication.raft.membership,
        clock=node.clock,
        egress=node.egress,
        folder=node.data_dir / "moving",
        allowed=node.config.cluster.backup_folders,
    )
