"""What a leader decides from the log and the history alone."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import structlog

from app.auth.owners import Owners
from app.features.access.owner_monitor import OwnerMonitor
from app.features.anomalies.analyst import AnomalyMonitor
from app.features.canaries.controller import CanaryController
from app.features.costs.budget_monitor import BudgetMonitor
from app.features.forecasts.forecaster import Forecaster
from app.features.forecasts.trainer import Trainer
from app.features.jobs.finished_jobs import FinishedJobCleaner
from app.features.notifications.external_heartbeat import ExternalHeartbeat
from app.features.notifications.mentions import MentionNotifier
from app.features.notifications.notifier import Notifier
from app.features.subscriptions.deliveries import SubscriptionManager
from app.node.dispatch import Sending
from app.node.leader_work import LeaderWork
from app.node.replication import Replicated
from app.node.services import NodeControl
from engine.core.extras import missing_extra
from engine.core.supervisor import Work
from engine.dispatch.guards.coordinator import TargetCoordinator
from engine.dispatch.watchdog import Watchdog
from engine.history.queries.ran_ahead import TimeResetHistory
from engine.history.queries.recent_failures import recent_failures
from engine.scheduler.events import EventRuns
from engine.scheduler.leases import LeaseMonitor
from engine.scheduler.loop import Scheduler
from engine.scheduler.time_correction import LogTimeCorrector

log = structlog.get_logger(__name__)

Beside = dict[str, Work]
"""What runs beside the scheduler while a node leads, by name."""


class Planning:
    """See the module.

    Args:
        base: the log and its history.
        sending: what brings attempts to their targets.
        control: the node as a whole, once it is put together.
        owners: the permissions of owners, likewise.

    Attributes:
        subscribers: take each batch of facts, beside the scheduler.
    """

    def __init__(
        self,
        base: Replicated,
        sending: Sending,
        control: Callable[[], NodeControl],
        owners: Callable[[], Owners],
    ):
        config, node, store, clock = base.config, base.id, base.store, base.clock
        self._base, self._sending = base, sending
        self.scheduler = Scheduler(
            node,
            store,
            clock,
            tick_us=config.scheduler.tick_interval_us,
            level=base.level,
            on_planned=sending.feed.expect,
            is_sending=lambda: sending.worker.is_sending,
        )
        analyst = AnomalyMonitor(
            node,
            store,
            clock,
            export_dir=base.export_dir,
            interval_us=config.analytics.interval_us,
        )
        trainer = Trainer(
            node,
            store,
            clock,
            export_dir=base.export_dir,
            interval_us=config.analytics.training_us,
        )
        forecaster = Forecaster(store, clock, export_dir=base.export_dir)
        spending = BudgetMonitor(base.view, base.history, clock)
        notifier = Notifier(
            node,
            store,
            clock,
            epoch=base.epoch,
            level=base.level,
            alarms=lambda: control().status()["alarms"],
            send=sending.sender.send,
            tallies=base.queries.tallies,
            foreseen=lambda: forecaster.foreseen,
            spent=lambda: spending.alerts,
            past_failures=partial(recent_failures, base.history),
        )
        targets = TargetCoordinator(
            node, store, sending.worker.guards, epoch=base.epoch, level=base.level
        )
        leases = LeaseMonitor(node, store, clock, level=base.level, ask=sending.feed.ask)
        event_runs = EventRuns(node, store, base.epoch)
        deliveries = SubscriptionManager(
            node,
            store,
            base.history,
            base.keyring,
            epoch=base.epoch,
            clock=store.log_time,
            make_worker=sending.courier,
        )
        self._beside: Beside = {
            "events": event_runs.run,
            "subscriptions": deliveries.run,
            "leases": leases.run,
            "canaries": CanaryController(node, store, base.history, clock).run,
            "finished-jobs": FinishedJobCleaner(node, store).run,
            "owners": OwnerMonitor(node, store, clock, owners, base.epoch).run,
            "notifier": notifier.run,
            "mentions": MentionNotifier(
                node, store, clock, sending.sender, config.notifications.console_url
            ).run,
            "forecaster": forecaster.run,
            "budgets": spending.run,
            "target-guards": targets.run,
        }
        if config.notifications.watcher_url:
            watcher = ExternalHeartbeat(
                config.notifications.watcher_url,
                lambda: control().ailment() is None,
                sending.egress.route(),
            )
            self._beside["external-watcher"] = watcher.run
        self.subscribers = (analyst, trainer, notifier, event_runs)
        lacking = missing_extra("analytics")
        if lacking is not None and config.analytics.enabled:
            log.warning("this node finds no anomalies and trains no models", reason=lacking)
        if lacking is None and config.analytics.enabled:
            self._beside |= {"analyst": analyst.run, "trainer": trainer.run}

    def work(self, beside: Beside) -> LeaderWork:
        """All that this node does while it leads.

        Args:
            beside: what other parts of the node do then.
        """
        base, worker = self._base, self._sending.worker
        watchdog = Watchdog(base.id, base.store, worker, self._sending.outbox, base.level)
        keeper = LogTimeCorrector(
            base.id, base.store, base.clock, TimeResetHistory(base.history), base.level
        )
        return LeaderWork(self.scheduler, watchdog, keeper, worker, self._beside | beside)
