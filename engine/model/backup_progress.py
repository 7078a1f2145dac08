"""The recorded progress of a cluster backup."""

from __future__ import annotations

from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.core.value import Record


class UsedLocation(Record, frozen=True, kw_only=True):
    """The location that has a backup's files, and the nodes and hosts that have written to it."""

    url: str
    writers: tuple[str, ...] = ()
    mount_point: str = ""
    """Empty on the disks of the system and of the data directory."""
    has_own_mount: bool = False
    """Whether it is mounted apart from those two, even if that is a bind mount of their disks."""


class BackupProgress(Record, frozen=True, kw_only=True):
    """How much of the cluster a backup contains.

    A `chain` starts with a full copy and continues with incremental ones. `since_us` is the start
    of the oldest chain. `through` is the last log entry in the backup, and `through_us` is its
    time. `point` is the entry of the last state snapshot, and `rows` is the entry up to which the
    history is included.

    `checked_us` is when a snapshot was last restored and verified. `fault` says why nothing has
    been added since. `asked_us` is when a user last requested a snapshot.
    """

    chain: str = ""
    since_us: Instant = 0
    through: int = 0
    through_us: Instant = 0
    point: int = 0
    point_us: Instant = 0
    rows: int = 0
    size: int = 0
    checked_us: Instant = 0
    fault: str = ""
    asked_us: Instant = 0
    location: UsedLocation | UnsetType = UNSET
    """Recorded from log level 6 on."""
    is_location_wrong: bool | UnsetType = UNSET
    """Set if `fault` says that the location is another cluster's, or lacks the backup's files."""
    emptied_us: Instant | UnsetType = UNSET
    """When the location was last found without its earlier backups. Recorded from level 8 on."""
