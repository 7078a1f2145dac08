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
from engine.dispatch.worker import Worker
from engine.history.queries.ran_ahead import TimeResetHistory
from engine.scheduler.events import EventRuns
from engine.scheduler.leases import LeaseMonitor
from engine.scheduler.loop import Scheduler
from engine.scheduler.time_correction import LogTimeCorrector


class LeaderWork:
    """Runs the scheduler, the engine's other leader tasks, and the leader services of features.

    Args:
        scheduler: plans runs. It returns when the epoch is over, which ends all other tasks.
        engine_tasks: the engine's other leader tasks, by name.
        start_services: starts the leader services of features.
    """

    def __init__(
        self,
        scheduler: Scheduler,
        watchdog: Watchdog,
        time_corrector: LogTimeCorrector,
        worker: Worker,
        engine_tasks: dict[str, Work],
        start_services: Callable[[], list[asyncio.Task[None]]] = list,
    ):
        self._scheduler = scheduler
        self._watchdog = watchdog
        self._time_corrector = time_corrector
        self._worker = worker
        self._engine_tasks = engine_tasks
        self._start_services = start_services

    @classmethod
    def for_node(
        cls,
        replication: Replication,
        dispatch: Dispatch,
        scheduler: Scheduler,
        start_services: Callable[[], list[asyncio.Task[None]]],
    ) -> LeaderWork:
        """Create the engine's leader tasks from the components of a node."""
        node, store, clock = replication.id, replication.store, replication.clock
        epoch = replication.epoch
        worker = dispatch.worker
        watchdog = Watchdog(node, store, worker, dispatch.outbox)
        resets = TimeResetHistory(replication.history)
        time_corrector = LogTimeCorrector(node, store, clock, resets)
        event_runs = EventRuns(node, store, epoch)
        replication.replica.subscribe(event_runs.on_committed, contain_errors=True)
        targets = TargetCoordinator(node, store, worker.guards, epoch=epoch)
        engine_tasks: dict[str, Work] = {
            "events": event_runs.run,
            "leases": LeaseMonitor(
                node, store, clock, poll_targets=dispatch.feed.poll_accepted
            ).run,
            "target-guards": targets.run,
        }
        return cls(scheduler, watchdog, time_corrector, worker, engine_tasks, start_services)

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
