"""Backup monitoring: a metric that the leader exports, and alarms on every node."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.features.backups.recovery_key import public_key_of
from app.node.context import NodeContext
from app.node.datadir import KEYS
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import MINUTE_US, SECOND_US, rfc3339
from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet
from engine.model.backup_progress import BackupProgress
from engine.model.resource import BACKUP, Resource
from engine.state.view import View

STALLED_US: Final = 300 * SECOND_US
"""Time without progress after which a backup counts as stalled.

A working backup advances every minute, except while it copies a large state or history.
"""
FIRST_COPY_US: Final = 3_600 * SECOND_US


def enabled_backups(view: View) -> Iterator[tuple[str, BackupProgress]]:
    """Yield the name and progress of each enabled backup."""
    for backup in view.resources(BACKUP):
        if backup.body.get("enabled", True):
            yield backup.name, view.backup_progress(backup.name)


def backup_error(view: View, backup: Resource, now_us: Instant, uptime_s: float) -> str:
    """Return an enabled backup's error, which may be that it has stopped advancing."""
    archived = view.backup_progress(backup.name)
    idle_us = min(now_us - max(archived.through_us, backup.updated_us), uptime_s * SECOND_US)
    if archived.fault or idle_us <= (STALLED_US if archived.through else FIRST_COPY_US):
        return archived.fault
    return (
        f"delayed: nothing was copied for {idle_us // MINUTE_US:.0f} minutes; check the leader's "
        "load and the storage"
    )


def backup_alarms(view: View, now_us: Instant, uptime_s: float) -> Iterator[Alarm]:
    """Yield an alarm for each backup that fails, or that hangs without an error.

    A node that has just started gives the leader time to catch up.
    """
    for backup in view.resources(BACKUP):
        if not backup.body.get("enabled", True):
            continue
        if error := backup_error(view, backup, now_us, uptime_s):
            # Every user reads alarms, and other errors may quote the storage's response.
            is_location_wrong = view.backup_progress(backup.name).is_location_wrong
            advice = (
                "see chronosctl cluster backup status for the error and the last successful backup"
            )
            yield (
                Alarm(
                    AlarmCode.BACKUP_FAILING,
                    f"backup {backup.name} is failing: recent changes cannot be restored; "
                    f"{error if is_location_wrong else advice}",
                    backup.name,
                )
            )


def lost_backup_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm for each emptied location, until a user requests a backup."""
    for name, progress in enabled_backups(view):
        if progress.emptied_us and progress.emptied_us > progress.asked_us:
            yield Alarm(
                AlarmCode.BACKUPS_LOST,
                f"the earlier files of backup {name} are gone: it cannot restore any time before "
                f"{rfc3339(progress.emptied_us)}; find out why, and then run chronosctl cluster "
                f"backup run {name}",
                name,
            )


class BackupMetrics(Collector):
    """Prometheus collector for the progress of backups.

    Args:
        view: the cluster state.
        leads: returns whether this node is the leader.
    """

    def __init__(self, view: View, leads: Callable[[], bool]):
        self._view = view
        self._leads = leads

    def collect(self) -> Iterator[Metric]:
        """Yield the restorable and verified times of each enabled backup, on the leader only."""
        through = GaugeMetricFamily(
            "chronos_backup_through_timestamp_seconds",
            "Latest point in time that can be restored from the backup.",
            labels=("backup",),
        )
        verified = GaugeMetricFamily(
            "chronos_backup_verified_timestamp_seconds",
            "When a test restore from the backup last succeeded.",
            labels=("backup",),
        )
        for name, archived in enabled_backups(self._view) if self._leads() else ():
            through.add_metric((name,), archived.through_us / SECOND_US)
            verified.add_metric((name,), archived.checked_us / SECOND_US)
        yield from (through, verified)

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, so that registration does not query the node before it starts."""
        return iter(())


def collector(node: NodeContext) -> BackupMetrics:
    return BackupMetrics(node.view, node.is_leader)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    if not node.is_standby():
        yield from backup_alarms(node.view, node.clock.now_us(), node.control.uptime_s())
        yield from lost_backup_alarms(node.view)
        yield from _recovery_key_alarms(node)


def _recovery_key_alarms(node: NodeContext) -> Iterator[Alarm]:
    """Yield an alarm for each backup from which the cluster's secrets could not be restored."""
    for backup in node.view.resources(BACKUP):
        lacks_key = backup.body.get("enabled", True) and not public_key_of(backup)
        if lacks_key and (node.data_dir / KEYS).exists():
            yield Alarm(
                AlarmCode.RECOVERY_KEY_MISSING,
                f"backup {backup.name} cannot restore secrets and passwords: it has no recovery "
                f"key; run chronosctl cluster backup recovery-key {backup.name}",
                backup.name,
            )
