"""Resets the Raft log's time when an operator reports that it is wrong."""

from __future__ import annotations

from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.scheduler.time_correction import BEHIND_US
from engine.state.messages.time import SetTimeBack


class LogClock:
    """Write operations on the Raft log's time."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._store = gate.store
        self._clock = gate.clock

    async def set_back(self, *, actor: str, request_id: str) -> float:
        """Set the Raft log's time back to the cluster's time; return how many seconds it was ahead.

        The leader does this automatically once it is sure. This method is for an operator who
        already knows.

        Raises:
            Refused: the log's time is not ahead.
        """
        await self._store.ready()
        now = self._clock.now_us()
        if self._store.view.now_us - now <= BEHIND_US:
            raise Refused(
                "CONFLICT",
                "schedules already follow the cluster's clocks, so there is nothing to set back",
            )
        command = SetTimeBack(epoch=self._store.view.epoch, to_us=now)
        ahead_us: int = await self._proposer.propose(command, actor, request_id)
        return ahead_us / 1e6
