"""Decides whether an empty backup location is new, or has lost the backup's files."""

from __future__ import annotations

import os
from pathlib import Path

from msgspec import structs

from app.config.environment import machine_name
from app.features.backups.messages import StorageLocation
from engine.core.ids import Instant
from engine.model.backup_progress import BackupProgress, UsedLocation
from engine.model.resource import Resource

WRITERS_MAX = 32


def describe_location(
    location: StorageLocation, url: str, node: str, data_dir: Path
) -> UsedLocation:
    """Return a location as this node finds it now."""
    mount = "" if location.is_bucket else _mount_point(location.path)
    is_local = mount in ("/", _mount_point(data_dir))
    writers = node, machine_name()
    return UsedLocation(url=url, writers=writers, mount_point="" if is_local else mount)


def _mount_point(folder: str | Path) -> str:
    path = Path(os.path.realpath(folder))
    return str(next(filter(os.path.ismount, (path, *path.parents))))


def last_change_us(location: StorageLocation) -> Instant:
    """Return when a directory, or else the closest one above it, last gained or lost an entry.

    Unmounting changes no directory. The result is 0 for a bucket, or a link that leads nowhere.
    """
    if location.is_bucket:
        return 0
    path = Path(location.path).absolute()
    try:
        return next(filter(os.path.lexists, (path, *path.parents))).stat().st_mtime_ns // 1000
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
    is_new_machine = may_be_per_node and set(found.writers).isdisjoint(used.writers)
    if progress.fault:  # the files may have been removed while they were being written
        return is_emptied and bool(progress.location) and not used.mount_point
    return (is_emptied or is_new_machine) and not is_unmounted


def with_earlier_writers(found: UsedLocation, progress: BackupProgress) -> UsedLocation:
    """Return the record of a location to which this node has just written."""
    used = progress.location
    earlier = used.writers if used and used.url == found.url else ()
    writers = tuple(dict.fromkeys(found.writers + earlier))
    return structs.replace(found, writers=writers[:WRITERS_MAX])
