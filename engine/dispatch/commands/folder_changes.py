"""Describes a layer by fingerprints, with which the state machine finds conflicts."""

from __future__ import annotations

import hashlib
import heapq
from typing import Final

from engine.dispatch.commands.folder_start import FolderStart
from engine.files.folder_contents import folders_above, is_database, is_log, is_marker
from engine.files.folder_layers import Entry, Kind, Layer
from engine.model.runs.working_folder import FolderChanges

NAMES_MAX: Final = 20
_UNIQUE: Final = 0
_ANY_FOLDER: Final = 1


def changes_of(layer: Layer, start: FolderStart, digest: str) -> FolderChanges:
    """Return the changes in an attempt's layer, which is stored under the hash `digest`."""
    replaced, created, content_keys = dict[str, int](), dict[str, int](), dict[str, int]()
    for path, entry in sorted(layer.items()):
        earlier = start.stored.get(path)
        had_file = path in start.code or (earlier and earlier.kind is not Kind.FOLDER)
        has_file = entry.kind in (Kind.FILE, Kind.LINK)
        if entry.is_only_touched:
            continue
        if had_file or (has_file and is_database(path)):
            replaced[path] = _fingerprint(path, entry.replaces)
        elif has_file:
            created[path] = _fingerprint(path, entry.replaces)
            content_keys[path] = _content_key(path, entry)

    # Parallel steps fill one folder together. Two runs have each written the whole of it, such as
    # a day's partition, even if its files have other names.
    for folder in _new_folders([*content_keys], start):
        created[folder], content_keys[folder] = _fingerprint(folder), _ANY_FOLDER

    fingerprints = replaced | created
    sizes = {path: entry.size for path, entry in layer.items()}
    largest = heapq.nlargest(
        NAMES_MAX, fingerprints, key=lambda path: (path in replaced, sizes.get(path, 0))
    )
    return FolderChanges(
        layer=digest,
        size_bytes=sum(sizes.values()),
        replaced=tuple(replaced.values()),
        created={key: content_keys.get(path, _UNIQUE) for path, key in created.items()},
        names={fingerprints[path]: path for path in largest},
    )


def _new_folders(new_files: list[str], start: FolderStart) -> list[str]:
    """Return the folders, with a final `/`, in which new files are the first that were stored."""
    parents = {path.rpartition("/")[0] for path in new_files} - {""}
    provided = (*start.code, *start.stored) if parents else ()
    known = {folder for path in provided for folder in folders_above(path)}
    return sorted(f"{folder}/" for folder in parents - known)


def _content_key(path: str, entry: Entry) -> int:
    """Return a number that equal new files share, if one copy can stand for two.

    Most cannot: two steps that each append the same line, start a counter or claim an item leave
    equal files too.
    """
    is_unused_log = is_log(path) and not entry.size
    has_no_data = entry.kind is Kind.LINK or is_marker(path) or is_unused_log
    return int(entry.version[:12], 16) if has_no_data else _UNIQUE


def _fingerprint(path: str, version: str = "") -> int:
    """Return a number for a version of a path. JSON holds 48 bits exactly."""
    return int.from_bytes(hashlib.sha256(f"{version}/{path}".encode()).digest()[:6])
