"""Creates the background task that monitors budgets."""

from __future__ import annotations

from app.features.costs.budget_monitor import BudgetMonitor
from app.features.notifications.wiring import alert_feeds
from app.node.context import NodeContext


def budget_monitor(node: NodeContext) -> BudgetMonitor:
    monitor = BudgetMonitor(node.view, node.history, node.clock)
    node.get(alert_feeds).budgets = lambda: monitor.alerts
    return monitor
