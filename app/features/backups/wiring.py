"""Creates the background task that writes backups."""

from __future__ import annotations

from functools import partial

from app.features.backups.snapshots import copy_state
from app.features.backups.writer import BackupWriter
from app.features.plugins.wiring import plugin_runner
from app.node.context import NodeContext


def backup_writer(node: NodeContext) -> BackupWriter:
    return BackupWriter(
        node.id,
        node.store,
        node.history,
        node.replication.replica.tail,
        epoch=node.epoch,
        membership=lambda: node.replication.raft.membership,
        clock=node.clock,
        egress=node.egress,
        copy_state=partial(copy_state, node.replication.raft),
        modules=node.get(plugin_runner).files,
        folder=node.data_dir / "copying",
        allowed=node.config.cluster.backup_folders,
    )
