"""The alarm that results are filling a node's disk. Runs fail only once it is full."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import DAY_US
from engine.core.english import file_size
from engine.files.store import Area
from engine.guard.namespace_set import NamespaceSet
from engine.logs.space import HEADROOM_MAX, HEADROOM_SHARE, RESERVE_MAX, RESERVE_SHARE, Disk
from engine.model.resource import DEPOT

NOTICE_US: Final = 7 * DAY_US
"""The alarm comes at least this long before the disk is full, if results grow steadily."""


def room_for_results(node: NodeContext, disk: Disk) -> int:
    """Return how many more bytes can be stored. Logs count as free, because they give way."""
    logs = node.dispatch.logs
    log_bytes = logs.used().size if logs.is_in_use else 0
    return max(0, disk.free.size + log_bytes - disk.share(RESERVE_SHARE, RESERVE_MAX).size)


class SpaceAlarm:
    """Compares the room on this node's disk with the size and the growth of its results."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._recent_bytes = 0

    def measure_growth(self) -> None:
        """Note how much the node has stored within the period of notice. It blocks."""
        self._store.used()  # the first call reads every folder, which an alarm must not wait for
        since_us = self._node.dispatch.logs.clock.now_us() - NOTICE_US
        entries = self._store.entries(Area.FILES)
        self._recent_bytes = sum(entry.size for entry in entries if entry.used_us >= since_us)

    def alarms(self) -> Iterator[Alarm]:
        node, disk, used = self._node, Disk.of(self._node.data_dir), self._store.used().size
        # A disk that other files have filled has an alarm of its own.
        wanted = min(disk.share(HEADROOM_SHARE, HEADROOM_MAX).size, used)
        if node.view.resources(DEPOT):
            wanted //= 2  # results move to cold storage before this, unless that is failing
            remedy = "check that cold storage works, or enlarge the disk"
        else:
            wanted = max(wanted, self._recent_bytes)
            remedy = "set up cold storage, enlarge the disk, or limit the retention of results"
        if disk.free.size >= wanted + RESERVE_MAX.size:
            return
        if (room := room_for_results(node, disk)) < wanted:
            yield Alarm(
                AlarmCode.RESULTS_FILLING_DISK,
                f"results are filling the disk of {node.id}: they take {file_size(used)}, and "
                f"runs will fail after another {file_size(room)}; {remedy}",
                node.id,
            )


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    if node.dispatch.contents.is_in_use:
        yield from node.get(SpaceAlarm).alarms()
