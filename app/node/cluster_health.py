"""The cluster's health record: the alarms of all nodes, members and workers, each once.

Every node computes it from its own alarms, the replicated state and the reports of its peers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Final

from app.node import health
from app.node.catch_up import CatchUp
from app.node.member_alarms import DelayedAlarms, member_alarms, merge_alarms, unresolved_alarms
from app.node.replication import Replication
from app.node.standby import StandbyGate
from app.node.task_monitor import NodeReport, TaskMonitor, task_alarms
from engine.core.alarms import Alarm, AlarmCode
from engine.core.certificates import Expiry
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet

HELD: Final = Alarm(AlarmCode.NODE_HELD, "this node is held: it runs no job until it is released")
_LEADER_CODES: Final = frozenset(AlarmCode) - {AlarmCode.FEATURE_FAILED, AlarmCode.OTHER}
"""Feature alarms that only the leader reports, because a follower's may date from when it led."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterHealth:
    """Computes the health record, and this node's report to its peers. Any thread may read it."""

    node: Replication
    tasks: TaskMonitor
    catch_up: CatchUp
    standby: StandbyGate
    delayed: DelayedAlarms
    certificate_expiry: Callable[[], Expiry | None]
    feature_alarms: Callable[[NamespaceSet], Iterator[Alarm]]
    run_alarms: health.RunAlarmCache = field(default_factory=health.RunAlarmCache)

    def alarms(self, namespaces: NamespaceSet = EVERYWHERE) -> list[Alarm]:
        """Return the alarms that a reader of these namespaces may see."""
        node, reports = self.node, self.tasks.reports
        view, now_us = node.view, node.clock.now_us()
        runs = self.run_alarms.get(view, node.clock, node.config, namespaces)
        own = [
            *([HELD] if self.standby.is_held else []),
            *health.raft_alarms(node.raft, node.id),
            *self._local_alarms(),
            *self.tasks.alarms(),
            *health.peer_clock_alarms(node.raft.status(), view),
            *health.time_alarm(now_us, view.now_us),
            *runs,
            *node.settings.alarms,
            *health.suspension_alarms(view),
            *health.limit_alarms(view),
            *health.upgrade_alarms(view),
            *health.calendar_alarms(view, namespaces, now_us),
            *self._feature_alarms(namespaces),
        ]
        unresolved = unresolved_alarms(view, self.tasks.unknown_nodes(), self.delayed.since_us)
        found = merge_alarms(
            own,
            self.delayed.raised,
            *(_reported_alarms(peer, report, namespaces) for peer, report in reports.items()),
            unresolved if namespaces.is_everywhere else (),  # their text is not filtered
        )
        return [alarm for alarm in found if not alarm.namespace or alarm.namespace in namespaces]

    def probe_alarms(self) -> list[Alarm]:
        """Return those of this node's alarms that `/health` shows without a login."""
        node, expiry = self.node, self.certificate_expiry()
        return [
            *self.catch_up.alarms(),
            *(expiry.alarms(node.id, node.clock.now_us()) if expiry else ()),
            *node.keyring.alarms(node.id),  # without the encryption key, no password works
        ]

    def fallback_alarms(self) -> list[Alarm]:
        """Return the alarms whose cause may keep the leader from sending them."""
        no_leader = (alarm for alarm in self.delayed.raised if alarm.code == AlarmCode.NO_LEADER)
        return [*self.tasks.alarms(), *no_leader]

    def observe(self) -> None:
        """Record the problems that a restart also causes. Called after each poll of the peers."""
        node, raft = self.node, self.node.raft.status()
        found = list(health.raft_alarms(node.raft, node.id))
        if not raft.obstacle:  # a removed node has no members
            found += member_alarms(raft, node.view, node.id, self.tasks.silent_nodes())
        self.delayed.update(found, node.clock.monotonic_us())

    def shared_alarms(self) -> tuple[Alarm, ...]:
        """Return this node's alarms for its report."""
        node, lasting = self.node, self.delayed.raised
        if node.raft.error:  # it has stopped observing
            lasting = list(health.raft_alarms(node.raft, node.id))
        elif node.raft.status().leader is None:  # it is cut off, and would blame all others
            lasting = [alarm for alarm in lasting if alarm.code != AlarmCode.NODE_UNREACHABLE]
        return (*lasting, *self._local_alarms())

    def shared_feature_alarms(self) -> tuple[Alarm, ...]:
        """Return the alarms of this node's features for its report."""
        omitted = {AlarmCode.FAULT_INJECTED} if self.node.epoch() else _LEADER_CODES
        return tuple(a for a in self._feature_alarms(EVERYWHERE) if a.code not in omitted)

    def _local_alarms(self) -> Iterator[Alarm]:
        node = self.node
        yield from health.storage_alarms(node.raft, node.history, node.feed.lost, node.id)
        yield from health.memory_alarms()
        yield from self.probe_alarms()

    def _feature_alarms(self, namespaces: NamespaceSet) -> Iterator[Alarm]:
        if namespaces.is_everywhere:
            yield from self.node.history.cold_storage.alarms()
        yield from self.feature_alarms(namespaces)


def _reported_alarms(node_id: str, report: NodeReport, namespaces: NamespaceSet) -> Iterator[Alarm]:
    yield from task_alarms({node_id: report.failing_tasks})
    yield from report.alarms
    yield from (a for a in report.feature_alarms if a.namespace or namespaces.is_everywhere)
