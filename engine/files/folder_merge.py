"""Applies the layers of a working folder in turn.

The state machine records no two changes of the same version of a file, unless both steps have
created it with the same content, or it is a log, which gets the lines of both.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from typing import NamedTuple

from engine.files.folder_contents import is_log
from engine.files.folder_layers import Entry, Kind, Layer, Part, decode_layer
from engine.model.runs.working_folder import Commits


class _Append(NamedTuple):
    """The parts that an attempt has added to a version of a log."""

    version: str
    parts: tuple[Part, ...]


async def read_state(commits: Commits, read: Callable[[str], Awaitable[bytes]]) -> Layer:
    """Return the result of some commits, given a function that fetches a layer by its hash."""
    if not commits:
        return {}
    data = {digest: await read(digest) for layers in commits for digest in layers}
    decoded = (decode_layer(data[digest]) for layers in commits for digest in layers)
    return await asyncio.to_thread(_merge, decoded)


def _merge(layers: Iterable[Layer]) -> Layer:
    entries: Layer = {}
    appends = defaultdict[str, list[_Append]](list)
    for path, entry in (change for layer in layers for change in layer.items()):
        current = entries.get(path)
        if entry.upstream:  # the node has already compared it with the job's own
            result = entry
        elif entry.replaces == entry.version:  # a new time gives way to another step's real change
            if not (current and current.version == entry.version):
                continue
            result = entry
        elif is_log(path):
            result = _next_log(current, entry, appends[path])
        elif current and current.version != entry.replaces:
            result = current  # both have created the same file, which may have changed since
        else:
            result = entry
        if result.kind is Kind.DELETED and not result.code_digest:  # there is nothing left to hide
            entries.pop(path, None)
        else:
            entries[path] = result
    return entries


def _next_log(current: Entry | None, entry: Entry, appends: list[_Append]) -> Entry:
    """Return a log after a change, and update the `appends` since it was last rewritten."""
    version, parts = (current.version, current.parts) if current else ("", ())
    has_seen = version == entry.replaces
    if entry.is_appended:
        appends.append(_Append(version, entry.added_parts))
        return entry if has_seen else _joined(current, entry, parts + entry.added_parts)

    # The attempt has rewritten, rotated or deleted the log, but only as far as it knew it.
    versions = [append.version for append in appends]
    later = appends[versions.index(entry.replaces) :] if entry.replaces in versions else []
    appends.clear()
    if has_seen or not parts or entry.kind in (Kind.LINK, Kind.FOLDER):
        return entry
    if later:
        unseen = tuple(part for append in later for part in append.parts)
        return _joined(current, entry, entry.parts + unseen)
    return _joined(current, entry, parts + entry.added_parts)  # another has rewritten it too


def _joined(current: Entry | None, entry: Entry, parts: tuple[Part, ...]) -> Entry:
    earlier, size = current or entry, sum(part.size for part in parts)
    joined = Entry(
        kind=Kind.FILE,
        mode=entry.mode or earlier.mode,
        modified_ns=max(earlier.modified_ns, entry.modified_ns),
        size=size,
        digest=hashlib.sha256(f"{earlier.digest} {entry.digest} {size}".encode()).hexdigest(),
        code_digest=entry.code_digest,
        joined=parts,
    )
    return joined.succeeding(current)
