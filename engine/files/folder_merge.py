"""Applies the layers of a working folder in turn.

The state machine records no two changes of the same version of a file, unless both steps have
created the same lock or marker.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable

from engine.files.folder_layers import Entry, Kind, Layer, decode_layer
from engine.model.runs.working_folder import Commits


async def read_state(commits: Commits, read: Callable[[str], Awaitable[bytes]]) -> Layer:
    """Return the result of some commits, given a function that fetches a layer by its hash."""
    if not commits:
        return {}
    data = {digest: await read(digest) for layers in commits for digest in layers}
    decoded = (decode_layer(data[digest]) for layers in commits for digest in layers)
    return await asyncio.to_thread(_merge, decoded)


def _merge(layers: Iterable[Layer]) -> Layer:
    entries: Layer = {}
    for path, change in (each for layer in layers for each in layer.items()):
        if not _takes_effect(entries.get(path), change):
            continue
        if change.kind is Kind.DELETED and not change.code_digest:
            entries.pop(path, None)  # there is nothing left to hide
        else:
            entries[path] = change
    return entries


def _takes_effect(current: Entry | None, change: Entry) -> bool:
    if change.upstream:  # the node has already compared it with the job's own
        return True
    if change.is_only_touched:  # a new time gives way to another step's real change
        return current is not None and current.version == change.version
    # If both have created the same file, the first may have changed since.
    return current is None or current.version == change.replaces
