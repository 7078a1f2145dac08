"""Refuses to delete or move cold storage while it has the only copy of results, logs or history."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import batched
from typing import Any

from app.features.backups.result_archive import open_storage
from app.features.backups.stored_results import COLD_FOLDER, stored_name
from app.features.cold_storage.logs import logs_among
from app.features.files.references import files_after, require_history
from app.features.logs.recorded_runs import known_runs
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import ChronosError, Problem
from engine.history.retention.cold_cache import Day
from engine.logs.store import PAGE_LOGS
from engine.model.kinds import ValidatedResource
from engine.model.resource import DEPOT, Resource, key_of

type _FileSizes = dict[str, int]
"""Sizes in bytes, by the names of the files in cold storage."""


async def check_move(node: NodeContext, edited: ValidatedResource) -> None:
    """Raise `Refused` if an edit points cold storage at a location that lacks its files."""
    depot = node.view.resource(key_of(DEPOT, "", edited.name))
    if depot is None:
        return
    if any(depot.body.get(field) != edited.body.get(field) for field in ("place", "connection")):
        await check_removal(node, depot, successor=edited.body)


async def check_removal(
    node: NodeContext, depot: Resource, successor: Mapping[str, Any] | None = None
) -> None:
    """Raise `Refused` if a location has files that no other cold storage has, nor this node.

    Backups do not count, because they lack the moved history and may be deleted in turn.
    """
    stored: _FileSizes = {}
    with suppress(ChronosError):
        stored = await _file_sizes(node, depot.body)
    results = await asyncio.to_thread(_results_off_the_node, node)
    logs = await asyncio.to_thread(_logs_of_known_runs, node, stored)
    days = [day for day in node.history.cold_storage.days().values() if day.depot == depot.name]
    pieces = {piece.name: piece.size for day in days for piece in day.pieces}

    alternatives = {"the new location": successor} if successor else {}
    for other in node.view.resources(DEPOT):
        if other.name != depot.name:
            alternatives[f"the cold storage {other.name}"] = other.body
    missing, read_errors = await _missing_from(node, alternatives, results | logs | pieces)
    if not missing:
        return

    # Disabling a location that cannot be read is how its owner says that it is lost for good.
    if not stored and depot.body.get("enabled", True):
        raise _refusal(
            f"the cold storage {depot.name} cannot be read, and may have the only copy of results, "
            "logs or history",
            "make it available again; if its files are lost for good, set enabled: false first",
        )
    contents = _describe(missing.keys() & stored, results, logs, days)
    if contents and read_errors:
        raise _refusal(
            f"the cold storage {depot.name} may have the only copy of {contents}, because "
            + "; ".join(read_errors),
            "check the place and the connection of what cannot be read, and try again",
        )
    if contents:
        raise _refusal(
            f"the cold storage {depot.name} has the only copy of {contents}",
            "to stop filling it, set enabled: false; to move it, copy its files to the new place "
            "first; to give them up, disable it and delete its files first",
        )


async def _missing_from(
    node: NodeContext, locations: Mapping[str, Mapping[str, Any]], files: _FileSizes
) -> tuple[_FileSizes, list[str]]:
    """Return the files that none of some locations has, and an error for each unreadable one."""
    missing, read_errors = files, []
    for label, location in locations.items():
        if not missing:
            break
        try:
            copies = await _file_sizes(node, location)
        except ChronosError as error:
            read_errors.append(f"{label} cannot be read: {error}")
        else:  # an interrupted copy leaves a shorter file
            missing = dict(missing.items() - copies.items())
    return missing, read_errors


def _describe(names: set[str], results: _FileSizes, logs: _FileSizes, days: Sequence[Day]) -> str:
    """Return what some files contain, such as "2 logs and 1 day of history", or "" for none."""
    contents = []
    if result_count := len(names & results.keys()):
        contents.append(counted(result_count, "result"))
    if log_count := len(names & logs.keys()):
        contents.append(counted(log_count, "log"))
    if day_count := sum(any(piece.name in names for piece in day.pieces) for day in days):
        contents.append(f"{counted(day_count, 'day')} of history")
    return " and ".join(contents)


def _logs_of_known_runs(node: NodeContext, stored: _FileSizes) -> _FileSizes:
    """Return the logs among a location's files, except those whose runs have been deleted.

    The nodes do not record which logs have moved, so only the location itself can list them.
    """
    sizes = {}
    for page in batched(logs_among(stored), PAGE_LOGS, strict=False):
        known = known_runs(node, (log for _, log in page))
        sizes.update({name: stored[name] for name, log in page if log.execution_id in known})
    return sizes


def _results_off_the_node(node: NodeContext) -> _FileSizes:
    """Return the size of each result that this node lacks, by its name in cold storage."""
    require_history(node)
    return {
        stored_name(COLD_FOLDER, file): size
        for file, size in files_after(node.history, 0).items()
        if not node.dispatch.contents.has(file)
    }


async def _file_sizes(node: NodeContext, location: Mapping[str, Any]) -> _FileSizes:
    """Return the size of each file in a location, or raise `ChronosError`."""
    storage = await open_storage(node, location)
    return dict(await asyncio.to_thread(storage.files))


def _refusal(message: str, hint: str) -> Refused:
    return Refused("CONFLICT", message, (Problem("place", message, hint),))
