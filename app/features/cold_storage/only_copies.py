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
    day_by_file = {
        piece.name: day.day
        for day in node.history.cold_storage.days().values()
        if day.depot == depot.name
        for piece in day.pieces
    }
    needed = results | day_by_file.keys()

    others = [other.body for other in node.view.resources(DEPOT) if other.name != depot.name]
    for location in (*successors, *others):
        if needed:
            needed -= await _file_names(node, location)
    if not needed:
        return

    stored = await _file_names(node, depot.body)
    # Disabling a location that cannot be read is how its owner says that it is lost for good.
    if not stored and depot.body.get("enabled", True):
        raise _refusal(
            f"the cold storage {depot.name} cannot be read, and may have the only copy of results "
            "or history",
            "make it available again; if its files are lost for good, set enabled: false first",
        )
    only_copies = needed & stored
    days = {day_by_file[name] for name in only_copies - results}
    contents = []
    if result_count := len(only_copies & results):
        contents.append(counted(result_count, "result"))
    if days:
        contents.append(f"{counted(len(days), 'day')} of history")
    if contents:
        raise _refusal(
            f"the cold storage {depot.name} has the only copy of {' and '.join(contents)}",
            "to stop filling it, set enabled: false; to move it, copy its files to the new place "
            "first; to give them up, disable it and delete its files first",
        )


def _results_off_the_node(node: NodeContext) -> set[str]:
    """Return the names that cold storage would have for the results that this node lacks."""
    require_history(node)
    store = node.dispatch.contents
    lacking = [file for file in files_after(node.history, 0) if not store.has(file)]
    return {stored_name(COLD_FOLDER, file) for file in lacking}


async def _file_names(node: NodeContext, location: Mapping[str, Any]) -> set[str]:
    """Return the names of a location's files. One that does not respond has none."""
    with suppress(ChronosError):
        storage = await open_storage(node, location)
        return {name for name, _ in await asyncio.to_thread(storage.files)}
    return set()


def _refusal(message: str, hint: str) -> Refused:
    return Refused("CONFLICT", message, (Problem("place", message, hint),))
