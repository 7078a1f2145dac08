"""Advances, promotes and rolls back canary rollouts of new job versions."""

from __future__ import annotations

from collections.abc import Callable

from app.writes.gate import Gate
from app.writes.refused import Refused, known_job
from engine.core.ids import Instant, JobId
from engine.model.jobs.canary import Canary
from engine.model.jobs.job import Job
from engine.state.messages.canaries import EndCanary, RaiseCanary
from engine.state.view import View


def end_command(
    view: View, job_id: JobId, canary: Canary, is_promoted: bool, reason: str, now_us: Instant
) -> EndCanary:
    """Return the command that ends a canary. A trial's pending run moves to the remaining time."""
    handover = None
    if canary.rule.trial and (job := view.job(job_id)):
        remaining = job if is_promoted else view.requested_version(job)
        handover = view.handover(job_id, remaining.spec, now_us)
    return EndCanary(
        job_id=job_id,
        version=canary.version,
        is_promoted=is_promoted,
        reason=reason,
        handover=handover,
    )


class CanaryWrites:
    """Write operations on canary rollouts. A rollout starts with a job edit in `Jobs`."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._now_us = gate.store.now_us

    async def end(
        self, ref: str, *, is_promoted: bool, reason: str, actor: str, request_id: str
    ) -> Job:
        """End a canary rollout by promoting the new version or rolling back to the previous one.

        Raises:
            Refused: the job does not exist, or has no canary rollout.
        """

        def end(job: Job, canary: Canary) -> EndCanary:
            return end_command(self._view, job.id, canary, is_promoted, reason, self._now_us())

        return await self._propose(ref, end, actor, request_id)

    async def go_on(self, ref: str, *, reason: str, actor: str, request_id: str) -> Job:
        """Advance a canary rollout, giving the new version its next share of the runs.

        Raises:
            Refused: the job does not exist or has no canary rollout, or the next step would be all
                runs.
        """

        def go_on(job: Job, canary: Canary) -> RaiseCanary:
            step = len(canary.begun_us)
            return RaiseCanary(job_id=job.id, version=canary.version, step=step, reason=reason)

        return await self._propose(ref, go_on, actor, request_id)

    async def _propose(
        self,
        ref: str,
        command: Callable[[Job, Canary], EndCanary | RaiseCanary],
        actor: str,
        request_id: str,
    ) -> Job:
        job = known_job(self._view, ref)
        if self._proposer.earlier_result(request_id) is None:
            canary = self._view.canary(job.id)
            if canary is None:
                raise Refused("CONFLICT", f"{job.name} has no canary rollout in progress")
            await self._proposer.decide(lambda: command(job, canary), actor, request_id)
        return self._view.job(job.id) or job
