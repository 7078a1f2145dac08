"""Registers the check of a backup's location, which is imported when a backup is first saved."""

from __future__ import annotations

from collections.abc import Sequence

from app.node.context import NodeContext
from engine.model.kinds import ValidatedResource
from engine.model.resource import BACKUP


def setup(node: NodeContext) -> None:
    async def check_locations(documents: Sequence[ValidatedResource]) -> None:
        for backup in (document for document in documents if document.kind == BACKUP):
            from app.features.backups.location_check import warn_about_location  # not at start-up

            await warn_about_location(node, backup, documents)

    node.hooks.resource_checks.append(check_locations)
