"""The alarms about logs that are lost for lack of space, or through damage."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import HOUR_US
from engine.core.english import counted
from engine.guard.namespace_set import NamespaceSet

DROPPED_ALARM_US: Final = HOUR_US
"""How long an alarm lasts after a worker's latest report of deleted logs."""


class LogAlarms:
    """The state of this node's logs, and of those on which workers have reported.

    Attributes:
        is_blocked_by_holds: whether legal holds keep this node from making room.
    """

    def __init__(self, node: NodeContext):
        self._node = node
        self.is_blocked_by_holds = False
        self._dropped: dict[str, tuple[int, int]] = {}
        """By worker, the number of deleted logs and the monotonic time of the latest report."""

    def note_dropped(self, worker: str, count: int) -> None:
        total = self._recently_dropped().get(worker, 0) + count
        self._dropped = self._dropped | {worker: (total, self._node.clock.monotonic_us())}

    def _recently_dropped(self) -> dict[str, int]:
        since_us = self._node.clock.monotonic_us() - DROPPED_ALARM_US
        return {name: count for name, (count, at_us) in self._dropped.items() if at_us > since_us}

    def alarms(self) -> Iterator[Alarm]:
        store = self._node.dispatch.logs
        if store.is_in_use and (damaged := store.archive.quarantined).exists():
            yield Alarm(
                AlarmCode.FILE_QUARANTINED,
                f"a damaged file was quarantined on {self._node.id}, and its logs are restored "
                f"from peers: {damaged}",
                str(damaged),
            )
        if self.is_blocked_by_holds:
            yield Alarm(
                AlarmCode.LOGS_HELD,
                f"legal holds leave no room for new logs on {self._node.id}: enlarge its disk, "
                "raise history.logs.disk_max, or move logs to cold storage",
                self._node.id,
            )
        for worker, count in self._recently_dropped().items():
            yield Alarm(
                AlarmCode.LOGS_DROPPED,
                f"the worker {worker} lost all or part of {counted(count, 'log')} for lack of "
                "space: make room on its disk, and on those of the nodes",
                worker,
            )


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    return node.get(LogAlarms).alarms()
