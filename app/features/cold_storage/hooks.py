"""Lets a node read the results in cold storage, and keeps them from being abandoned.

Nothing is imported before it is used.
"""

from __future__ import annotations

from collections.abc import Sequence

from app.node.context import NodeContext
from engine.files.whereabouts import ContentArchive
from engine.model.kinds import ValidatedResource
from engine.model.resource import DEPOT, Resource


def setup(node: NodeContext) -> None:
    def archives() -> list[ContentArchive]:
        if not (depots := node.view.resources(DEPOT)):
            return []
        from app.features.backups.result_archive import ResultArchive

        return [ResultArchive(node, depot) for depot in depots]

    async def check_edits(documents: Sequence[ValidatedResource]) -> None:
        for document in documents:
            if document.kind == DEPOT:
                from app.features.cold_storage.only_copies import check_move

                await check_move(node, document)

    async def check_deletion(resource: Resource) -> None:
        if resource.kind == DEPOT:
            from app.features.cold_storage.only_copies import check_removal

            await check_removal(node, resource)

    node.hooks.content_archives.insert(0, archives)  # a backup is only the last resort
    node.hooks.resource_checks.append(check_edits)
    node.hooks.deletion_checks.append(check_deletion)
