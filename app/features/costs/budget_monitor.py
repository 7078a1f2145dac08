"""Leader task that raises alerts for cost budgets that are, or will be, nearly spent."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

import duckdb
import structlog

from app.features.notifications.alerts import Alert, open_alerts
from app.features.notifications.rules import rules_of
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.history.readable import Readable
from engine.model.demo import is_demo_resource
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.costs.budgets import BudgetStatus

FIRST_AFTER_S: Final = 10.0
EVALUATION_INTERVAL_S: Final = 300.0
IDLE_FACTOR: Final = 50
"""The monitor sleeps at least this many times as long as an evaluation took."""
log = structlog.get_logger(__name__)


class BudgetMonitor:
    """Periodically evaluates the cost budgets, and keeps their current alerts.

    Args:
        view: the cluster state, with alert rules, prices and budgets.
        history: this node's history.
        clock: the cluster clock.

    Attributes:
        alerts: the alerts for budgets that need attention; None before the first evaluation.
    """

    def __init__(self, view: View, history: Readable, clock: Clock):
        self._view = view
        self._history = history
        self._clock = clock
        self.alerts: Sequence[Alert] | None = None

    async def run(self) -> None:
        """Evaluate the budgets until cancelled, keeping the previous alerts after an error."""
        self.alerts = None
        await asyncio.sleep(FIRST_AFTER_S)
        while True:
            begun = self._clock.monotonic_us()
            try:
                self.alerts = await asyncio.to_thread(self.current_alerts)
            except (ChronosError, duckdb.Error) as error:
                log.warning("budget evaluation failed", error=str(error))
            took_s = (self._clock.monotonic_us() - begun) / SECOND_US
            await asyncio.sleep(max(EVALUATION_INTERVAL_S, IDLE_FACTOR * took_s))

    def current_alerts(self) -> list[Alert]:
        """Return the current alerts for all cost budgets."""
        return [*self._alerts(self._clock.now_us())]

    def _alerts(self, now: Instant) -> Iterator[Alert]:
        rules = [
            rule
            for rule in rules_of(self._view)
            if AlertKind.BUDGET in rule.spec.on
            and not (rule.spec.jobs or rule.spec.tags or rule.spec.namespaces)
        ]
        budgets = self._view.resources("budget")
        if not (rules and budgets):
            return
        # imported here, so that a cluster without budgets does not load the cost model
        from app.features.costs.breakdown import node_cost_source
        from app.features.costs.budgets import BudgetEvaluator

        cost_data = node_cost_source(self._view, self._history)
        if not cost_data.rates:
            return
        evaluator = BudgetEvaluator(cost_data, now)
        for budget in budgets:
            identities = [
                IncidentIdentity(topic=Topic.COST, rule=rule.key, subject=budget.name)
                for rule in rules
                if rule.is_demo or not is_demo_resource(budget)
            ]
            with contained("budget", budget.name) as outcome:
                yield from _budget_alerts(evaluator.evaluate(budget), identities, now)
            if outcome.error is not None:  # its state is unknown, so its incidents stay open
                for identity in identities:
                    yield from open_alerts(self._view, now, identity)


def _budget_alerts(
    standing: BudgetStatus, identities: Sequence[IncidentIdentity], now: Instant
) -> list[Alert]:
    """Return a cost budget's alert for each of its incidents, unless it is within its limit."""
    if standing.state == "kept":
        return []
    verb = "" if standing.state.startswith("will") else "is "
    title = f"The budget {standing.name} {verb}{standing.state}"
    since = standing.period.since
    return [
        Alert(AlertKind.BUDGET, identity, since, now, title, standing.summary)
        for identity in identities
    ]
