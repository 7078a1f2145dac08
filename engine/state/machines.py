"""The rules for a command job with `as_cron`, which belongs to the machine of its worker.

Other jobs treat workers as a pool, and wait until one has a free slot. Such a job needs no slot,
follows its `missed_run_policy` while its machine is away, and has that machine's `@reboot`.
"""

from __future__ import annotations

from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Job, MissedRunPolicy
from engine.model.runs.execution import Execution, Trigger
from engine.state.state import State
from engine.state.worker_registry import Worker, describe_worker
from engine.timing.parse import is_reboot

RESTART_US: Final = 10 * SECOND_US
"""How long a fire time waits for an absent worker in any case, so that a restart loses no run."""
COPIES_MAX: Final = 50
"""How many runs of one job may hang on a machine before its fire times are missed."""


def why_missed(state: State, job: Job, run: Execution, at: Instant) -> str:
    """Return why a run that waits for its machine is missed, or "" if it may still start."""
    spec, policy = job.spec, job.spec.missed_run_policy
    if run.trigger is not Trigger.SCHEDULE or run.started_us or is_reboot(spec.schedule):
        return ""
    runs = [state.executions[key] for key in state.open_by_job[job.id]]
    if sum(other.lease is not None for other in runs) >= COPIES_MAX:
        return f"missed: {COPIES_MAX} earlier runs are still running"
    if any(
        worker.since_us <= run.due_us and not worker.is_silent(at) and worker.serves(spec)
        for worker in state.workers.known.values()
    ):
        return ""
    limit_us = job.max_wait_us or (
        RESTART_US if policy is MissedRunPolicy.IGNORE else spec.catch_up_us
    )
    is_superseded = policy is not MissedRunPolicy.EXECUTE_ALL and any(
        other.trigger is Trigger.SCHEDULE and other.scheduled_us > run.scheduled_us
        for other in runs
    )
    if is_superseded or (limit_us and at - run.due_us > limit_us):
        return f"missed: {describe_worker(spec.labels)} was away (missed_run_policy {policy})"
    return ""


def jobs_due_at_boot(state: State, worker: Worker, earlier: Worker | None) -> tuple[JobId, ...]:
    """Return the `@reboot` jobs that are due when a worker registers in place of `earlier`."""
    if not (machine := worker.machine):
        return ()
    previous = earlier.machine.boot_id if earlier and earlier.machine else machine.previous_boot_id
    if previous in ("", machine.boot_id):
        return ()
    neighbours = [
        other
        for other in state.workers.known.values()
        if other.machine and other.machine.boot_id == machine.boot_id
    ]
    return tuple(
        sorted(
            job.id
            for job in state.jobs.values()
            if job.spec.as_cron and runs_at_start(job, state.now) and job.id not in state.next_us
            if worker.serves(job.spec) and not any(other.serves(job.spec) for other in neighbours)
        )
    )


def runs_at_start(job: Job, now: Instant) -> bool:
    """Return whether a job has the schedule `@reboot`, and that is in effect."""
    spec = job.spec
    return (
        job.enabled
        and is_reboot(spec.schedule)
        and not spec.runs_elsewhere
        and (spec.starts_us is None or spec.starts_us <= now)
        and (spec.ends_us is None or now < spec.ends_us)
    )
