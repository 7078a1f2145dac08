"""Decides whether an empty backup location is new, or has lost the backup's files."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from msgspec import structs

from app.config.environment import machine_name
from app.features.backups.locations import device_of
from app.features.backups.messages import StorageLocation
from engine.core.ids import Instant
from engine.model.backup_progress import BackupProgress, UsedLocation
from engine.model.resource import Resource

WRITERS_MAX = 32
MOUNTS = Path("/proc/self/mounts")


def describe_location(
    location: StorageLocation, url: str, node: str, data_dir: Path
) -> UsedLocation:
    """Return a location as this node finds it now."""
    writers = node, machine_name()
    if location.is_bucket:
        return UsedLocation(url=url, writers=writers)
    mount = _mount_point(location.path)
    is_on_local_disk = device_of(location.path) in (device_of("/"), device_of(str(data_dir)))
    return UsedLocation(
        url=url,
        writers=writers,
        mount_point="" if is_on_local_disk else mount,
        has_own_mount=mount not in ("/", _mount_point(data_dir)),
    )


def _mount_point(folder: str | Path) -> str:
    listed = set()
    with suppress(OSError):  # only Linux has this list, and `ismount` misses bind mounts
        for line in MOUNTS.read_bytes().splitlines():
            name = re.sub(rb"\\([0-7]{3})", lambda code: bytes([int(code[1], 8)]), line.split()[1])
            listed.add(Path(os.fsdecode(name)))
    path = Path(os.path.realpath(folder))
    return str(
        next(each for each in (path, *path.parents) if each in listed or os.path.ismount(each))
    )


def last_change_us(location: StorageLocation) -> Instant:
    """Return when a directory was last emptied, replaced or removed, or anything beside it was.

    Unmounting changes no directory. The result is 0 for a bucket, or a link that leads nowhere.
    """
    if location.is_bucket:
        return 0
    path = Path(location.path).absolute()
    closest = next(filter(os.path.lexists, (path, *path.parents)))
    try:
        return max(closest.stat().st_mtime_ns, closest.parent.stat().st_mtime_ns) // 1000
    except OSError:
        return 0


def may_be_empty(
    backup: Resource,
    progress: BackupProgress,
    found: UsedLocation,
    *,
    may_be_per_node: bool,
    changed_us: Instant = 0,
) -> bool:
    """Return whether a backup may begin in a location that has none of its files.

    Each node may have its own directory at the same path. A machine that leads for the first time
    may therefore begin, unless the backup is failing or the machine lacks the last leader's mount.
    """
    # Earlier releases did not record the location, so any edit may have changed it.
    is_edited = backup.updated_us > progress.through_us
    used = progress.location or UsedLocation(url="" if is_edited else found.url)
    is_blank_disk = found.mount_point and (
        found.mount_point == used.mount_point or not progress.location
    )
    if used.url != found.url or is_blank_disk:
        return True
    if (used.mount_point and not found.mount_point) or (
        used.has_own_mount and not found.has_own_mount
    ):
        return False
    # A directory that a mount hid would be older, or on another mount.
    is_emptied = changed_us > progress.through_us and not used.mount_point
    is_new_machine = may_be_per_node and set(found.writers).isdisjoint(used.writers)
    if progress.fault:  # the files may have been removed while they were being written
        return is_emptied and bool(progress.location)
    return is_emptied or is_new_machine


def was_written_here(found: UsedLocation, progress: BackupProgress) -> bool:
    """Return whether this node or its machine has written a backup to this location before."""
    used = progress.location
    return bool(used and used.url == found.url and set(used.writers).intersection(found.writers))


def with_earlier_writers(found: UsedLocation, progress: BackupProgress) -> UsedLocation:
    """Return the record of a location to which this node has just written."""
    used = progress.location
    earlier = used.writers if used and used.url == found.url else ()
    writers = tuple(dict.fromkeys(found.writers + earlier))
    return structs.replace(found, writers=writers[:WRITERS_MAX])
