"""Leader task that advances, promotes or rolls back canaries, and records the reason."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from app.features.canaries.queries import canary_version_runs
from engine.core.clock import Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import JobId
from engine.core.waiting import wait_for_next_poll
from engine.history.readable import Readable
from engine.model.jobs.canary import Canary
from engine.raft.store import Store
from engine.state.messages.canaries import RaiseCanary

POLL_INTERVAL_S: Final = 2.0
log = structlog.get_logger(__name__)


class CanaryController:
    """Evaluates canaries against their rules while this node is the leader.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        history: this node's history, which has the results of runs.
        clock: the cluster clock.
    """

    def __init__(self, node: str, store: Store, history: Readable, clock: Clock):
        self._node = node
        self._store = store
        self._history = history
        self._clock = clock

    async def run(self) -> None:
        """Evaluate all canaries periodically, until cancelled."""
        while True:
            await wait_for_next_poll(POLL_INTERVAL_S)
            try:
                await self.evaluate_canaries()
            except ChronosError as error:
                log.warning("canary evaluation failed; retrying", error=str(error))

    async def evaluate_canaries(self) -> None:
        """Advance, promote or roll back each canary that has enough results for a verdict."""
        for job_id, canary in self._store.view.canaries().items():
            decision = None
            with contained("canary", job_id):
                decision = await asyncio.to_thread(self._evaluate, job_id, canary)
            if decision is None:
                continue
            from app.features.canaries.writes import end_command  # not needed at start-up

            goes_on, reason = decision
            view, now_us = self._store.view, self._store.now_us()
            version, step = canary.version, len(canary.begun_us)
            # The command is refused if a user has already ended this step.
            command = (
                RaiseCanary(job_id=job_id, version=version, step=step, reason=reason)
                if goes_on and not canary.is_last_step
                else end_command(view, job_id, canary, goes_on, reason, now_us)
            )
            await self._store.propose(command, actor=self._node)

    def _evaluate(self, job_id: JobId, canary: Canary) -> tuple[bool, str] | None:
        from analytics.stats.canary import compare, trial_verdict, verdict  # imports NumPy
        from app.features.canaries.trials import trial_obstacle

        view, now_us = self._store.view, self._clock.now_us()
        runs = canary_version_runs(self._history, view, job_id, canary)
        if not canary.rule.trial:
            return verdict(canary, compare(canary, runs), now_us)
        obstacle = trial_obstacle(view, job_id, runs, now_us)
        return (False, obstacle) if obstacle else trial_verdict(canary, runs)
