"""Batches the pings of heartbeat jobs, and responds once the cluster has committed them."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from app.writes.gate import Gate
from app.writes.gathering import BATCH_DELAY_S, BATCH_MAX, RequestBatcher
from engine.core.ids import JobId, job_id_from_ping_key, new_request_id, requested_execution_id
from engine.model.jobs.job import Job
from engine.model.targets.heartbeat import accepts_key, key_of
from engine.scheduler.pings import assign_fire_time
from engine.state.messages.pings import Ping, RecordPings, Signal


class PingBatcher(RequestBatcher[Ping, None]):
    """A batcher whose delay counts from the start of the previous batch.

    It writes no more than one log entry per delay, but does not leave a busy node idle while all of
    its callers wait for their responses.
    """

    _next_batch_at = 0.0

    async def _send(self) -> None:
        now = asyncio.get_running_loop().time
        try:
            while self._waiting:
                await asyncio.sleep(min(self._next_batch_at - now(), BATCH_DELAY_S))
                self._next_batch_at = now() + BATCH_DELAY_S
                batch, self._waiting = self._waiting[:BATCH_MAX], self._waiting[BATCH_MAX:]
                await self._process_batch(batch)
        finally:
            self._task = None


class PingWrites:
    """Accepts heartbeat pings on any node, batching thousands into a few Raft log entries."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._clock = gate.clock
        self._batcher = PingBatcher(self._propose)
        self._jobs: Sequence[Job] = ()
        self._by_key: dict[str, JobId] = {}
        """The heartbeat jobs in `_jobs`, by ping key. It is rebuilt only when a lookup fails."""

    def find(self, key: str) -> Job | None:
        """Return the heartbeat job that a ping key (a UUID) belongs to, or None."""
        job = self._lookup(key)
        if job is None and (jobs := self._view.jobs()) is not self._jobs:
            self._by_key = {key_of(job): job.id for job in jobs if job.spec.runs_elsewhere}
            self._jobs = jobs
            job = self._lookup(key)
        return job

    def _lookup(self, key: str) -> Job | None:
        job = self._view.job(self._by_key.get(key) or job_id_from_ping_key(key))
        return job if job and accepts_key(job, key) else None

    async def take(
        self,
        job: Job,
        signal: Signal,
        *,
        run: str = "",
        exit_status: int = 0,
        text: str = "",
        source: str = "",
        at_us: int | None = None,
    ) -> None:
        """Record a ping that arrived at `at_us` or now, and return once it is committed.

        Raises:
            Refused: a node does not support pings yet.
            ChronosError: there is no leader, so the ping must be sent again.
        """
        ping = Ping(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, new_request_id()),
            signal=signal,
            at_us=self._clock.now_us() if at_us is None else at_us,
            run=run,
            exit_status=exit_status,
            text=text,
            source=source,
        )
        await self._batcher.take(ping)

    async def _propose(self, requests: list[Ping]) -> list[None]:
        pings = await asyncio.to_thread(self._with_fire_times, requests)
        await self._proposer.propose(RecordPings(pings=pings), "", new_request_id())
        return [None] * len(pings)

    def _with_fire_times(self, pings: list[Ping]) -> tuple[Ping, ...]:
        """Return the heartbeat pings, each with the fire time that it reports on."""
        return tuple(map(self._with_fire_time, pings))

    def _with_fire_time(self, ping: Ping) -> Ping:
        job = self._view.job(ping.job_id)
        if job is None or ping.signal is Signal.LOG:
            return ping
        return assign_fire_time(self._view, job, ping)
