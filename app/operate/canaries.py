"""What a leader does about canaries: it raises and ends them as their rules say, and tells why."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from analytics.stats.canary import compare, verdict
from engine.core.clock import Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import JobId
from engine.history.canaries import tried_runs
from engine.history.readable import Readable
from engine.model.canary import Canary
from engine.raft.store import Store
from engine.state.messages.canaries import EndCanary, RaiseCanary

LOOK_S: Final = 2.0
log = structlog.get_logger(__name__)


class CanaryKeeper:
    """Looks while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
        history: this node's, which has how the runs went.
        clock: the cluster's time.
    """

    def __init__(self, node: str, store: Store, history: Readable, clock: Clock):
        self._node = node
        self._store = store
        self._history = history
        self._clock = clock

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        while True:
            await asyncio.sleep(LOOK_S)
            try:
                await self.look()
            except ChronosError as error:
                log.warning("canaries not judged, tried again", error=str(error))

    async def look(self) -> None:
        """Go on with what has shown enough, or back."""
        for job_id, canary in self._store.view.canaries().items():
            found = None
            with contained("canary", job_id):
                found = await asyncio.to_thread(self._judged, job_id, canary)
            if found is None:
                continue
            goes_on, reason = found
            version, step = canary.version, len(canary.begun_us)
            # Refused where a person was quicker: this step is over.
            command = (
                RaiseCanary(job_id=job_id, version=version, step=step, reason=reason)
                if goes_on and not canary.is_last_step
                else EndCanary(job_id=job_id, version=version, is_promoted=goes_on, reason=reason)
            )
            await self._store.propose(command, actor=self._node)

    def _judged(self, job_id: JobId, canary: Canary) -> tuple[bool, str] | None:
        found = compare(canary, tried_runs(self._history, job_id, canary))
        return verdict(canary, found, self._clock.now_us())
