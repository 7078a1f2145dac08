"""Creates the background tasks that train models and forecast when batches of runs end."""

from __future__ import annotations

from app.features.forecasts.forecaster import Forecaster
from app.features.forecasts.trainer import Trainer
from app.features.notifications.wiring import alert_feeds
from app.node.context import NodeContext


def trainer(node: NodeContext) -> Trainer:
    interval_us = node.config.analytics.training_us
    task = Trainer(
        node.id,
        node.store,
        node.clock,
        export_dir=node.export_dir,
        interval_us=interval_us,
        refresh_export=node.history.refresh_export,
    )
    node.replication.replica.subscribe(task.on_committed, contain_errors=True)
    return task


def forecaster(node: NodeContext) -> Forecaster:
    task = Forecaster(node.store, node.clock, export_dir=node.export_dir)
    node.get(alert_feeds).forecasts = lambda: task.latest_alerts
    return task
