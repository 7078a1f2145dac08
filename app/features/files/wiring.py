"""Connects the store to writes, commands and disk space. Nothing is imported before it is used."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from app.node.context import NodeContext
    from engine.dispatch.protocols.command import ClusterFiles
    from engine.logs.eviction import FindProtected
    from engine.model.jobs.code import Code


def setup(node: NodeContext) -> None:
    async def store_code(code: Code, namespace: str, source: str) -> None:
        from app.features.files.copier import ContentCopier

        await node.get(ContentCopier).store_code(code, namespace, source)

    def cluster_files() -> ClusterFiles:
        from app.features.files.node_files import NodeFiles

        return node.get(NodeFiles)

    def make_room(find_protected: FindProtected) -> None:
        logs, contents = node.dispatch.logs, node.dispatch.contents
        if contents.is_in_use:
            from app.features.files.eviction import deletable_content
            from app.node.disk_space import delete_oldest_content

            delete_oldest_content(logs, contents, deletable_content(node), find_protected)

    node.hooks.store_code = store_code
    node.hooks.cluster_files = cluster_files
    node.hooks.make_room = make_room
