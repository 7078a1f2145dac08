"""What a leader proposes for the redrives that are running."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from engine.core.containment import contained
from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.policy.runs import RunPolicies
from engine.model.job import Concurrency
from engine.model.redrive import Redrive, RedriveState
from engine.state.messages.redrives import BeginRedrive
from engine.state.rules.redrives import BEHIND_US
from engine.state.view import View

AT_ONCE_MAX: Final = 200


def plan_redrives(
    view: View, *, epoch: int, now: Instant, policies: RunPolicies | None = None
) -> list[BeginRedrive]:
    """What may begin now of each running redrive; as in `plan_backfills`."""
    commands = []
    for redrive in view.redrives():
        if redrive.state is not RedriveState.RUNNING or redrive.next_us > now:
            continue
        behind_us = min(now - redrive.next_us, BEHIND_US)
        room = min(AT_ONCE_MAX, 1 + behind_us // max(1, redrive.every_us))
        with contained("redrive", redrive.id):
            if runs := tuple(_runs(view, redrive, room, now, policies)):
                commands.append(BeginRedrive(epoch=epoch, id=redrive.id, runs=runs))
    return commands


def _runs(
    view: View, redrive: Redrive, room: int, now: Instant, policies: RunPolicies | None
) -> Iterator[ExecutionId]:
    """The first runs whose jobs have room; of a job that does not overlap one at a time."""
    full: set[JobId] = set()
    for run, job_id in redrive.runs:
        if not room:
            return
        if job_id in full:
            continue
        job = view.job(job_id)
        if job is not None:
            is_held = view.pause_at(job, now) is not None or (
                policies and any(one.holds(now) for one in policies.denials(job, now, now))
            )
            overlaps = job.spec.concurrency is Concurrency.ALLOW
            if not overlaps or is_held:
                full.add(job_id)
            if is_held or (not overlaps and view.is_busy(job_id)):
                continue
        room -= 1
        yield run
