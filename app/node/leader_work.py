"""Runs a leader's tasks: the scheduler, the attempt watchdog and background tasks."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial

from engine.core.supervisor import Work, spawn
from engine.dispatch.watchdog import Watchdog
from engine.dispatch.worker import Worker
from engine.scheduler.loop import Scheduler
from engine.scheduler.time_correction import LogTimeCorrector


class LeaderWork:
    """The tasks that `Leadership` runs while this node is the leader.

    Args:
        scheduler: plans runs. It returns when the epoch is over, which ends all other tasks.
        watchdog: monitors the attempts in progress.
        keeper: maintains the time of the Raft log.
        worker: dispatches the attempts.
        beside: further tasks that run while this node is the leader, by name.
    """

    def __init__(
        self,
        scheduler: Scheduler,
        watchdog: Watchdog,
        keeper: LogTimeCorrector,
        worker: Worker,
        beside: Mapping[str, Work],
    ):
        self._scheduler = scheduler
        self._watchdog = watchdog
        self._time_keeper = keeper
        self._worker = worker
        self._background_tasks = beside

    async def run(self, epoch: int) -> None:
        """Run the leader's tasks until cancelled, leaving unsent attempts to the next leader."""
        tasks = [spawn(name, work) for name, work in self._background_tasks.items()]
        tasks.append(spawn("watchdog", partial(self._watchdog.run, epoch)))
        tasks.append(spawn("time-keeper", partial(self._time_keeper.run, epoch)))
        try:
            # A restart keeps the epoch, so attempts in flight stay valid and are not sent again.
            schedule = partial(self._scheduler.run, epoch)
            await spawn("scheduler", schedule, may_return=True, is_urgent=True)
        finally:
            self._worker.forget()
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
