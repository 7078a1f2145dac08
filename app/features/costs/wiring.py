"""Adds costs to the plans of job changes, and creates the task that monitors budgets."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from app.features.costs.budget_monitor import BudgetMonitor
from app.features.notifications.wiring import alert_feeds
from app.node.context import NodeContext
from engine.history.readable import Readable
from engine.model.jobs.job import Document, Job
from engine.state.view import View


def setup(node: NodeContext) -> None:
    node.hooks.estimate_costs = partial(_estimate_costs, node)


def _estimate_costs(
    node: NodeContext, view: View, history: Readable, changes: Sequence[tuple[Job | None, Job]]
) -> list[Document | None]:
    from app.features.costs.inputs import scoped_cost_source  # not at start-up
    from app.features.costs.planned_costs import PlannedJobChange, planned_costs

    planned = [PlannedJobChange(*change) for change in changes]
    return planned_costs(scoped_cost_source(node, view, history), planned, node.clock.now_us())


def budget_monitor(node: NodeContext) -> BudgetMonitor:
    monitor = BudgetMonitor(node.view, node.history, node.clock)
    node.get(alert_feeds).budgets = lambda: monitor.alerts
    return monitor
