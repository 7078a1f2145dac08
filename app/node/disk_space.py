"""Reports what fills a node's disk, and makes room on it when the node cannot run."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final

import structlog
from pydantic import ByteSize

from app.config.node import Config
from engine.core.clock import SystemClock
from engine.logs.eviction import delete_oldest
from engine.logs.space import NOTHING, Disk, Space
from engine.logs.store import FOLDER, LogFile, LogId, LogStore
from engine.raft.pysync.bootstrap import replay_log
from engine.raft.replica import Replica
from engine.state.rules.audit import HOLD
from engine.state.view import View

log = structlog.get_logger(__name__)

LOW_SHARE, LOW_MAX = 0.1, Space(10 << 30, 50_000)
"""A disk is almost full if less than this is free."""
COUNTED_FILES_MAX: Final = 2_000
"""How many files of one folder an alarm measures."""
ARCHIVING_ROOM: Final = Space(2 << 20, 8)
ARCHIVED_AT_START_MAX: Final = 20_000


def describe_low_disk(data_dir: Path) -> str:
    """Return what is free on a disk that is almost full and what takes its space, or else ""."""
    try:
        disk = Disk.of(data_dir)
        shortage = disk.share(LOW_SHARE, LOW_MAX).minus(disk.free)
        if shortage == NOTHING:
            return ""
        parts = [(_measure(path), path.name) for path in data_dir.iterdir()]
    except OSError:
        return ""  # failing writes have alarms of their own
    if shortage.files:
        free = f"{disk.free.files:,} of {disk.total.files:,} inodes"
        parts.sort(key=lambda part: part[0].files, reverse=True)
    else:
        free = f"{_readable(disk.free.size)} of {_readable(disk.total.size)}"
        parts.sort(reverse=True)
    largest = ", ".join(
        f"{name} ({'over ' if space.files == COUNTED_FILES_MAX else ''}"
        f"{f'{space.files:,} inodes' if shortage.files else _readable(space.size)})"
        for space, name in parts[:3]
    )
    return f"{free} are free, and the largest parts of its data directory are {largest}"


def _measure(path: Path) -> Space:
    sizes = [*islice(_sizes_below(path), COUNTED_FILES_MAX)]
    return Space(sum(sizes), len(sizes))


def _sizes_below(path: Path | os.DirEntry[str]) -> Iterator[int]:
    with suppress(OSError):
        yield path.stat().st_size
        if path.is_dir() and not path.is_symlink():
            with os.scandir(path) as entries:
                for entry in entries:
                    yield from _sizes_below(entry)


def _readable(size: int) -> str:
    return ByteSize(size).human_readable(separator=" ")


def open_logs(view: View, files: Sequence[LogFile]) -> set[LogId]:
    """Return those of some logs whose attempts have not ended."""
    return {file.id for file in files if is_open_log(view, file.id)}


def is_open_log(view: View, log_id: LogId) -> bool:
    run = view.execution(log_id.execution_id)
    return run is not None and run.attempt == log_id.attempt


def archive_logs(store: LogStore, view: View, most: int | None = None) -> None:
    """Archive loose logs, which saves space. If that needs room first, a few old ones make it."""
    try:
        if not (store.disk().has_space(reserve_left=0.1) or view.resources(HOLD)):
            _delete_oldest(store, view, ARCHIVING_ROOM.minus(store.disk().free))
        store.archive_loose(most)
    except OSError as error:
        log.warning("logs could not be archived", error=str(error))


def free_full_disk(store: LogStore, view: View) -> None:
    """Delete logs for a node that cannot write. Only a running one can tell which are held."""
    if not store.is_in_use or store.has_space():
        return
    archive_logs(store, view, ARCHIVED_AT_START_MAX)
    if store.has_space():
        return
    if view.resources(HOLD):
        log.error("the disk is full, and no logs are deleted because of legal holds")
        return
    _delete_oldest(store, view, store.shortage())


def _delete_oldest(store: LogStore, view: View, shortage: Space) -> None:
    if count := delete_oldest(store, shortage, partial(open_logs, view)).deleted:
        log.warning("oldest logs deleted for lack of space", count=count)


def free_full_disk_at_start(config: Config) -> None:
    """Make room for a node that is about to start, without writing anything else."""
    data_dir = config.cluster.data_dir
    store = LogStore(data_dir / FOLDER, SystemClock(), disk_bytes_max=config.history.logs.disk_max)
    with suppress(OSError):  # the start then reports what is wrong with the disk
        if store.is_in_use and not store.has_space():
            replica = Replica(watermark=lambda: 1 << 62, on_gap=lambda *_: None)
            replay_log(data_dir / "raft", replica)
            free_full_disk(store, replica.view)
