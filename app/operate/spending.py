"""The leader's look at budgets: now and then it says which are nearly spent, or will be."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from typing import Final

import duckdb
import structlog

from app.notify.alerts import OF_COSTS, Alert, open_alerts
from app.notify.rules import rules_of
from app.workbench.budgets import BudgetEvaluator, Standing
from app.workbench.costs import seen_by_node
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.history.readable import Readable
from engine.model.incident import AlertKind
from engine.state.view import View

FIRST_AFTER_S: Final = 10.0
LOOK_S: Final = 300.0
REST: Final = 50
"""It rests so many times as long as a look took."""
log = structlog.get_logger(__name__)


class Spending:
    """See the module.

    Args:
        view: where rules, rates and budgets are known.
        history: of this node.
        clock: the cluster's time.

    Attributes:
        alerts: the budgets that somebody should look at; None before the first look.
    """

    def __init__(self, view: View, history: Readable, clock: Clock):
        self._view = view
        self._history = history
        self._clock = clock
        self.alerts: Sequence[Alert] | None = None

    async def run(self) -> None:
        """Look until cancelled; where that fails, what was said before stands."""
        self.alerts = None
        await asyncio.sleep(FIRST_AFTER_S)
        while True:
            begun = self._clock.monotonic_us()
            try:
                self.alerts = await asyncio.to_thread(self.look)
            except (ChronosError, duckdb.Error) as error:
                log.warning("nobody looked at the budgets", error=str(error))
            took_s = (self._clock.monotonic_us() - begun) / SECOND_US
            await asyncio.sleep(max(LOOK_S, REST * took_s))

    def look(self) -> list[Alert]:
        """What is to be said of the budgets now."""
        return [*self._alerts(self._clock.now_us())]

    def _alerts(self, now: Instant) -> Iterator[Alert]:
        rules = [
            rule
            for rule in rules_of(self._view)
            if AlertKind.BUDGET in rule.spec.on and not (rule.spec.jobs or rule.spec.tags)
        ]
        seen = seen_by_node(self._view, self._history)
        budgets = self._view.resources("budget")
        if not (rules and budgets and seen.rates):
            return
        evaluator = BudgetEvaluator(seen, now)
        for budget in budgets:
            keys = [f"budget:{rule.key}:{OF_COSTS}{budget.name}" for rule in rules]
            with contained("budget", budget.name) as outcome:
                yield from _budget_alerts(evaluator.evaluate(budget), keys, now)
            if outcome.error is not None:  # its state is unknown, so its incidents stay open
                alerts = open_alerts(self._view, now, AlertKind.BUDGET)
                yield from (alert for alert in alerts if alert.key in keys)


def _budget_alerts(standing: Standing, keys: Sequence[str], now: Instant) -> list[Alert]:
    """One alert per key, unless the budget is within its limit."""
    if standing.state == "kept":
        return []
    verb = "" if standing.state.startswith("will") else "is "
    title = f"The budget {standing.name} {verb}{standing.state}"
    since = standing.period.since
    return [Alert(AlertKind.BUDGET, key, since, now, title, standing.words) for key in keys]
