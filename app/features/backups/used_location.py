"""Decides whether an empty backup location is new, or has lost the backup's files."""

from __future__ import annotations

import os
from pathlib import Path

from msgspec import structs

from app.config.environment import machine_name
from app.features.backups.locations import device_of
from app.features.backups.messages import StorageLocation
from engine.core.ids import Instant
from engine.model.backup_progress import BackupProgress, UsedLocation
from engine.model.resource import Resource

WRITERS_MAX = 32


def describe_location(
    location: StorageLocation, url: str, node: str, data_dir: Path
) -> UsedLocation:
    """Return a location as this node finds it now."""
    local_disks = device_of("/"), device_of(str(data_dir))
    is_mounted = not location.is_bucket and device_of(location.path) not in local_disks
    path = Path(os.path.realpath(location.path))
    mount = str(next(filter(os.path.ismount, (path, *path.parents)))) if is_mounted else ""
    return UsedLocation(url=url, writers=(node, machine_name()), mount_point=mount)


def last_change_us(location: StorageLocation) -> Instant:
    """Return when an entry of a directory was last added or removed, or 0 if it is missing."""
    try:
        return 0 if location.is_bucket else os.stat(location.path).st_mtime_ns // 1000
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
    is_unmounted = used.mount_point and not found.mount_point
    is_emptied = changed_us > progress.through_us  # a directory that a mount hid would be older
    is_new_machine = set(found.writers).isdisjoint(used.writers)
    is_expected = is_emptied or (may_be_per_node and is_new_machine)
    return is_expected and not (is_unmounted or progress.fault)


def with_earlier_writers(found: UsedLocation, progress: BackupProgress) -> UsedLocation:
    """Return the record of a location to which this node has just written."""
    used = progress.location
    earlier = used.writers if used and used.url == found.url else ()
    writers = tuple(dict.fromkeys(found.writers + earlier))
    return structs.replace(found, writers=writers[:WRITERS_MAX])
