"""Creates the background task that writes backups."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from pathlib import Path

from app.features.backups.pieces import PackedCode
from app.features.backups.result_copier import ResultCopier
from app.features.backups.snapshots import copy_state
from app.features.backups.writer import BackupWriter
from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.references import current_code
from app.features.plugins.wiring import plugin_runner
from app.node.context import NodeContext
from engine.files.store import Area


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
        open_results=partial(ResultCopier, node),
        find_code=partial(_stored_code, node),
    )


async def _stored_code(node: NodeContext) -> dict[PackedCode, Path]:
    """Return all code that this node has, after fetching what current jobs need and it lacks."""
    store = node.dispatch.contents
    if not (store.is_in_use or node.peers.members()):
        return {}
    for content in await asyncio.to_thread(current_code, node.view):
        with suppress(ContentGone):  # the job fails with that cause, and must not stop backups
            await node.get(ContentCopier).fetch(content)
    entries = await asyncio.to_thread(list, store.entries(Area.CODE))
    return {PackedCode(each.id.namespace, each.id.digest): store.path(each.id) for each in entries}
