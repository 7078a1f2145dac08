"""Refuses to delete or move cold storage while it has the only copy of results or of history."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from app.features.backups.result_archive import open_storage
from app.features.backups.stored_results import COLD_FOLDER, stored_name
from app.features.files.references import files_after, require_history
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import ChronosError, Problem
from engine.model.kinds import ValidatedResource
from engine.model.resource import DEPOT, Resource, key_of


async def check_move(node: NodeContext, edited: ValidatedResource) -> None:
    """Raise `Refused` if an edit points cold storage at a location that lacks its files."""
    depot = node.view.resource(key_of(DEPOT, "", edited.name))
    if depot is None:
        return
    if any(depot.body.get(field) != edited.body.get(field) for field in ("place", "connection")):
        await check_removal(node, depot, successors=[edited.body])


async def check_removal(
    node: NodeContext, depot: Resource, successors: Sequence[Mapping[str, Any]] = ()
) -> None:
    """Raise `Refused` if a location has files that no other cold storage has, nor this node.

    Backups do not count, because they lack the moved history and may be deleted in turn.
    """
    results = await asyncio.to_thread(_results_off_the_node, node)
    days = [day for day in node.history.cold_storage.days().values() if day.depot == depot.name]
    needed = results | {piece.name: piece.size for day in days for piece in day.pieces}

    others = [other.body for other in node.view.resources(DEPOT) if other.name != depot.name]
    for location in (*successors, *others):
        if needed:
            # An interrupted copy leaves a shorter file.
            needed = dict(needed.items() - (await _file_sizes(node, location)).items())
    if not needed:
        return

    stored = await _file_sizes(node, depot.body)
    # Disabling a location that cannot be read is how its owner says that it is lost for good.
    if not stored and depot.body.get("enabled", True):
        raise _refusal(
            f"the cold storage {depot.name} cannot be read, and may have the only copy of results "
            "or history",
            "make it available again; if its files are lost for good, set enabled: false first",
        )
    only_copies = needed.keys() & stored
    contents = []
    if result_count := len(only_copies & results.keys()):
        contents.append(counted(result_count, "result"))
    if day_count := sum(any(piece.name in only_copies for piece in day.pieces) for day in days):
        contents.append(f"{counted(day_count, 'day')} of history")
    if contents:
        raise _refusal(
            f"the cold storage {depot.name} has the only copy of {' and '.join(contents)}",
            "to stop filling it, set enabled: false; to move it, copy its files to the new place "
            "first; to give them up, disable it and delete its files first",
        )


def _results_off_the_node(node: NodeContext) -> dict[str, int]:
    """Return the size of each result that this node lacks, by its name in cold storage."""
    require_history(node)
    return {
        stored_name(COLD_FOLDER, file): size
        for file, size in files_after(node.history, 0).items()
        if not node.dispatch.contents.has(file)
    }


async def _file_sizes(node: NodeContext, location: Mapping[str, Any]) -> dict[str, int]:
    """Return the size of each file in a location. One that does not respond has none."""
    with suppress(ChronosError):
        storage = await open_storage(node, location)
        return dict(await asyncio.to_thread(storage.files))
    return {}


def _refusal(message: str, hint: str) -> Refused:
    return Refused("CONFLICT", message, (Problem("place", message, hint),))
