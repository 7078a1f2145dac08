"""The tasks that a node runs while it is the leader."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from app.node.dispatch import Dispatch
from app.node.replication import Replication
from engine.core.supervisor import Work, spawn
from engine.dispatch.guards.coordinator import TargetCoordinator
from engine.dispatch.watchdog import Watchdog
from engine.history.queries.ran_ahead import TimeResetHistory
from engine.scheduler.events import EventRuns
from engine.scheduler.leases import LeaseMonitor
from engine.scheduler.loop import Scheduler
from engine.scheduler.time_correction import LogTimeCorrector


class LeaderWork:
    """Runs the scheduler, the engine's other leader tasks, and the leader services of features.

    Args:
        scheduler: plans runs. It returns when the epoch is over, which ends all other tasks.
        start_services: starts the leader services of features.
    """

    def __init__(
        self,
        replication: Replication,
        dispatch: Dispatch,
        scheduler: Scheduler,
        start_services: Callable[[], list[asyncio.Task[None]]],
    ):
        node, store, clock = replication.id, replication.store, replication.clock
        epoch, level = replication.epoch, replication.level
        self._scheduler = scheduler
        self._worker = worker = dispatch.worker
        self._start_services = start_services
        self._watchdog = Watchdog(node, store, worker, dispatch.outbox, level)
        resets = TimeResetHistory(replication.history)
        self._time_corrector = LogTimeCorrector(node, store, clock, resets, level)
        event_runs = EventRuns(node, store, epoch)
        replication.replica.subscribe(event_runs.take, contain_errors=True)
        targets = TargetCoordinator(node, store, worker.guards, epoch=epoch, level=level)
        self._engine_tasks: dict[str, Work] = {
            "events": event_runs.run,
            "leases": LeaseMonitor(node, store, clock, level=level, ask=dispatch.feed.ask).run,
            "target-guards": targets.run,
        }

    async def run(self, epoch: int) -> None:
        """Run until cancelled. Attempts that are still queued then are left to the next leader."""
        tasks = [spawn(name, work) for name, work in self._engine_tasks.items()]
        tasks += self._start_services()
        tasks.append(spawn("watchdog", partial(self._watchdog.run, epoch)))
        tasks.append(spawn("time-keeper", partial(self._time_corrector.run, epoch)))
        try:
            # A restart keeps the epoch, so attempts in flight stay valid and are not sent again.
            schedule = partial(self._scheduler.run, epoch)
            await spawn("scheduler", schedule, may_return=True, is_urgent=True)
        finally:
            self._worker.forget()
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
