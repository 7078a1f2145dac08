"""Batches the pings of heartbeat jobs, and responds once the cluster has committed them."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

import structlog
from msgspec import UNSET, structs

from app.writes.gate import Gate
from app.writes.gathering import BATCH_DELAY_S, BATCH_MAX, RequestBatcher
from app.writes.refused import Refused
from engine.core.ids import JobId, job_id_from_ping_key, new_request_id, requested_execution_id
from engine.model.jobs.job import Job
from engine.model.runs.report import AttemptReport
from engine.model.targets.heartbeat import accepts_key, heartbeat_of, key_of
from engine.scheduler.pings import assign_fire_time
from engine.state.messages.pings import Ping, RecordPings, Signal

log = structlog.get_logger(__name__)

PING_ACTOR: Final = "ping"
"""The name under which versions and the audit log show that a ping enabled a job."""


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
        self._job_writes = gate.jobs
        self._view = gate.view
        self._clock = gate.clock
        self._batcher = PingBatcher(self._propose)
        self._jobs: Sequence[Job] = ()
        self._by_key: dict[str, JobId] = {}
        """The heartbeat jobs in `_jobs`, by ping key. It is rebuilt only when a lookup fails."""

    async def find(self, key: str) -> Job | None:
        """Return the job with a ping key, even if it was just created through another node."""
        if job := self._find_locally(key):
            return job
        await self._proposer.barrier()
        return self._find_locally(key)

    def _find_locally(self, key: str) -> Job | None:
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
        sender: str = "",
        at_us: int | None = None,
        report: AttemptReport | None = None,
    ) -> None:
        """Record a ping that arrived at `at_us` or now, and return once it is committed.

        Raises:
            Refused: a node does not support pings yet.
            ChronosError: there is no leader, so the ping must be sent again.
        """
        if not job.enabled and signal in (Signal.SUCCESS, Signal.FAIL):
            await self._resume_if_configured(job)
        ping = Ping(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, new_request_id()),
            signal=signal,
            at_us=self._clock.now_us() if at_us is None else at_us,
            run=run,
            exit_status=exit_status,
            text=text,
            source=source,
            sent_by=str(sender) if sender else "",
            report=report or UNSET,
        )
        await self._batcher.take(ping)

    async def _resume_if_configured(self, job: Job) -> None:
        heartbeat = heartbeat_of(job.spec)
        if heartbeat is None or not heartbeat.resume_on_ping or job.needs_review:
            return
        try:
            await self._job_writes.set_enabled(
                job.id, True, actor=PING_ACTOR, request_id=new_request_id()
            )
        except Refused as refusal:  # for example by a policy; the ping still counts
            log.warning("ping could not enable the job", job_id=job.id, reason=str(refusal))

    async def _propose(self, requests: list[Ping]) -> list[None]:
        pings = await asyncio.to_thread(self._with_fire_times, requests)
        await self._proposer.propose(RecordPings(pings=pings), "", new_request_id())
        return [None] * len(pings)

    def _with_fire_times(self, pings: list[Ping]) -> tuple[Ping, ...]:
        """Return the heartbeat pings, each with the fire time that it reports on."""
        return tuple(map(self._with_fire_time, pings))

    def _with_fire_time(self, ping: Ping) -> Ping:
        job = self._view.job(ping.job_id)
        if self._view.is_busy(ping.job_id):
            ping = self._with_open_run(ping)
        if job is None or ping.signal is Signal.LOG:
            return ping
        return assign_fire_time(self._view, job, ping)

    def _with_open_run(self, ping: Ping) -> Ping:
        """Give a ping the ID of the open run that it belongs to, by Healthchecks' rules.

        Letter case does not matter. If no ID matches, a failure or a success without an ID ends the
        latest run.
        """
        open_ids = [run.run for run in self._view.open_executions(ping.job_id) if run.is_reported]
        if ping.run in open_ids:
            return ping
        matches = [run_id for run_id in open_ids if run_id.lower() == ping.run.lower()]
        ends_any = ping.signal is Signal.FAIL or (ping.signal is Signal.SUCCESS and not ping.run)
        if not matches and ends_any:
            matches = open_ids
        return structs.replace(ping, run=matches[-1]) if matches else ping
