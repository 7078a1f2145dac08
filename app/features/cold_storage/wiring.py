"""Creates the background task that moves old attempts to cold storage."""

from __future__ import annotations

from functools import partial

from app.features.backups.storage import Storage
from app.features.cold_storage.depot import Depot
from app.features.cold_storage.mover import ColdStorageManager
from app.node.context import NodeContext
from engine.core.ids import Instant


def mover(node: NodeContext) -> ColdStorageManager:
    manager = ColdStorageManager(
        node.id,
        node.view,
        node.history,
        leads=lambda: node.epoch() > 0,
        membership=lambda: node.replication.raft.membership,
        clock=node.clock,
        egress=node.egress,
        folder=node.data_dir / "moving",
        allowed=node.config.cluster.backup_folders,
        move_files=partial(_move_files, node),
        move_early=partial(_move_early, node),
        rewrite=partial(_rewrite, node),
    )
    node.hooks.make_room.append(manager.make_room)
    return manager


def _rewrite(node: NodeContext, depot: Depot) -> None:
    from app.features.logs.redaction import open_redactions  # most nodes have no cold storage

    # In this order, no erasure before the latest of these redactions is missing.
    redactions = open_redactions(node)
    depot.rewrite(node.view.erased_names(), redactions)


def _move_files(node: NodeContext, storage: Storage, until_us: Instant) -> None:
    from app.features.cold_storage.logs import ColdLogs  # most nodes have no cold storage
    from app.features.cold_storage.results import ColdResults

    if node.dispatch.contents.is_in_use:
        node.get(ColdResults).maintain(storage, until_us)
    node.get(ColdLogs).maintain(storage, until_us)


def _move_early(node: NodeContext, storage: Storage) -> None:
    from app.features.cold_storage.results import ColdResults  # most nodes have no cold storage

    node.get(ColdResults).make_room(storage)
