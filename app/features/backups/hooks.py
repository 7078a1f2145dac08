"""Connects backups to the saving of resources and to reading results. Imports wait for use."""

from __future__ import annotations

from collections.abc import Sequence

from app.node.context import NodeContext
from engine.files.whereabouts import ContentArchive
from engine.model.kinds import ValidatedResource
from engine.model.resource import BACKUP, Resource


def setup(node: NodeContext) -> None:
    async def check_locations(documents: Sequence[ValidatedResource]) -> None:
        for backup in (document for document in documents if document.kind == BACKUP):
            from app.features.backups.location_check import warn_about_location  # not at start-up

            await warn_about_location(node, backup, documents)

    def archives() -> list[ContentArchive]:
        written = [each for each in node.view.resources(BACKUP) if _is_written(node, each)]
        if not written:
            return []
        from app.features.backups.result_archive import ResultArchive

        return [ResultArchive(node, backup) for backup in written]

    node.hooks.resource_checks.append(check_locations)
    node.hooks.content_archives.append(archives)


def _is_written(node: NodeContext, backup: Resource) -> bool:
    return bool(backup.body.get("enabled", True) and node.view.backup_progress(backup.name).chain)
