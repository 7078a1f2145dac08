"""Lets a node read the results in cold storage. Nothing is imported before it is used."""

from __future__ import annotations

from app.node.context import NodeContext
from engine.files.whereabouts import ContentArchive
from engine.model.resource import DEPOT


def setup(node: NodeContext) -> None:
    def archives() -> list[ContentArchive]:
        if not (depots := node.view.resources(DEPOT)):
            return []
        from app.features.backups.result_archive import ResultArchive

        return [ResultArchive(node, depot) for depot in depots]

    node.hooks.content_archives.insert(0, archives)  # a backup is only the last resort
