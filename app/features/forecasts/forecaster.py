"""Leader task that periodically forecasts whether watched batches will miss their deadline.

The subprocess that simulates them exists only while an alert rule watches a batch in progress.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import msgspec
import structlog

from app.features.notifications.alerts import Alert, open_alerts
from app.features.notifications.rules import rules_of
from app.node.worker_process import WorkerProcess
from app.node.worker_tasks import BatchEnd
from engine.core.clock import Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.model.incident import AlertKind
from engine.raft.store import Store

WORKER_FUNCTION: Final = "app.features.forecasts.forecast_worker:foresee"
FIRST_AFTER_S: Final = 5.0
FORECAST_INTERVAL_S: Final = 180.0
TIMEOUT_S: Final = 120.0
log = structlog.get_logger(__name__)


class Forecaster:
    """Keeps the current alerts for batches that are forecast to be late.

    Args:
        store: the cluster state, with alert rules, jobs and open runs.
        clock: the cluster clock.
        export_dir: the directory of the history's exported segments.

    Attributes:
        latest_alerts: alerts for batches that are late or probably will be; None before the first
            forecast.
    """

    def __init__(self, store: Store, clock: Clock, *, export_dir: Path):
        self._store = store
        self._clock = clock
        self._export_dir = export_dir
        self.latest_alerts: Sequence[Alert] | None = None

    async def run(self) -> None:
        """Update the forecasts until cancelled, keeping the previous ones after an error."""
        self.latest_alerts = None
        await asyncio.sleep(FIRST_AFTER_S)
        while True:
            try:
                async with asyncio.timeout(TIMEOUT_S):
                    self.latest_alerts = await self.forecast_alerts()
            except (ChronosError, OSError, ValueError, msgspec.MsgspecError) as error:
                log.warning("batch forecast failed", error=str(error) or type(error).__name__)
            await asyncio.sleep(FORECAST_INTERVAL_S)

    async def forecast_alerts(self) -> list[Alert]:
        """Forecast the batches of runs that have a deadline, and return alerts for late ones."""
        view, now = self._store.view, self._clock.now_us()
        rules = await asyncio.to_thread(rules_of, view)
        if not any(AlertKind.FORECAST in rule.spec.on for rule in rules):
            return []
        from app.features.forecasts.batches import active_batches, batch_identity, forecast_alert

        batches, alerts = await asyncio.to_thread(active_batches, view, rules, now)
        while batches:  # an error may end the process, so the remaining batches get a new one
            async with WorkerProcess(WORKER_FUNCTION, BatchEnd, self._export_dir) as worker:
                while batches:
                    item = batches.pop(0)
                    with contained("forecast", item.batch.key) as outcome:
                        async for ends in worker.request(item.batch):
                            alerts += [
                                alert for end in ends if (alert := forecast_alert(view, item, end))
                            ]
                    if outcome.error is not None:
                        identity = batch_identity(item.rule, item.batch.by_us)
                        alerts += open_alerts(view, now, identity)
                        break
        return alerts
