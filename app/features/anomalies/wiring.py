"""Creates the background task that detects anomalies."""

from __future__ import annotations

from app.features.anomalies.analyst import AnomalyMonitor
from app.node.context import NodeContext


def anomaly_monitor(node: NodeContext) -> AnomalyMonitor:
    monitor = AnomalyMonitor(
        node.id,
        node.store,
        node.clock,
        export_dir=node.export_dir,
        interval_us=node.config.analytics.interval_us,
        wait_for_export=node.history.wait_for_export,
        wait_for_deletion=node.history.wait_for_request,
    )
    node.replication.replica.subscribe(monitor.on_committed, contain_errors=True)
    return monitor
