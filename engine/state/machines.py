"""The rules for a command job with `as_cron`, which belongs to the machine of its worker.

Other jobs treat workers as a pool, and wait until one has a free slot. Such a job needs no slot,
follows its `missed_run_policy` while its machine is away, and has that machine's `@reboot`.
These are defaults, which a worker's own limit and a job's `max_wait` replace.

A followed crontab line is missed only if its machine was down, as under cron. After an absence of
the nodes or of its worker, its latest fire time runs.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.core.ids import Instant, JobId
from engine.model.adoption import Adoption
from engine.model.jobs.job import Job, MissedRunPolicy
from engine.model.kinds.scaler import ScalerSpec
from engine.model.machine import Machine
from engine.model.resource import SCALER
from engine.model.runs.execution import Execution, Trigger
from engine.state.migrations.behaviors import worker_wait_us
from engine.state.state import State
from engine.state.worker_registry import SILENCE_US, Worker
from engine.timing.parse import is_reboot

RESTART_US: Final = 10 * SECOND_US
"""How long a fire time waits for an absent worker in any case, so that a restart loses no run."""
COPIES_MAX: Final = 50
"""How many runs of one job may hang on a worker whose operator has set no limit."""


def why_missed(state: State, job: Job, run: Execution, at: Instant) -> str:
    """Return why a run that waits for its machine is missed, or "" if it may still start."""
    spec, policy = job.spec, job.spec.missed_run_policy
    if run.trigger is not Trigger.SCHEDULE or run.started_us or is_reboot(spec.schedule):
        return ""
    workers = [
        worker
        for worker in state.workers.known.values()
        if not worker.is_silent(at) and worker.serves(spec)
    ]
    if copies := _copies_at_limit(state, job, workers):
        return f"missed: {copies} earlier runs are still running"
    is_line = runs_after_outage(state, job)
    boots = (worker.machine.booted_us for worker in workers if worker.machine)
    if is_line and any(booted_us > run.scheduled_us for booted_us in boots):
        return "missed: its machine was down"
    if any(worker.since_us <= run.due_us for worker in workers):
        return ""
    max_wait_us = worker_wait_us(job)
    if max_wait_us and autoscalers_of(state, job):  # they count the runs that wait
        return ""
    waits = is_line or policy is not MissedRunPolicy.IGNORE
    limit_us = max_wait_us or (spec.catch_up_us if waits else RESTART_US)
    is_superseded = policy is not MissedRunPolicy.EXECUTE_ALL and any(
        other.trigger is Trigger.SCHEDULE and other.scheduled_us > run.scheduled_us
        for other in (state.executions[key] for key in state.open_by_job[job.id])
    )
    is_late = limit_us and at - run.due_us > limit_us
    if not (is_superseded or is_late):
        return ""
    may_be_excused = state.rules.hands_over_commands or not is_superseded
    if may_be_excused and _spans_restart(state, job, run, at):
        return ""
    if is_line and is_superseded:
        return "missed: its worker was away, and only the latest fire time waits"
    return f"missed: its machine was away (missed_run_policy {policy})"


def runs_after_outage(state: State, job: Job) -> bool:
    """Return whether a job is a followed line, and no user has chosen a policy that catches up."""
    spec = job.spec
    if not (spec.as_cron and spec.missed_run_policy is MissedRunPolicy.IGNORE):
        return False
    adoption = adoption_of(state, job)
    return adoption is not None and adoption.follows and state.rules.runs_lines_after_outages


def _copies_at_limit(state: State, job: Job, workers: list[Worker]) -> int:
    """Return how many of a job's runs are running if its workers may have no more, or else 0.

    If slots limit all of the workers, as in earlier releases, further runs wait instead.
    """
    slots = [each.places for each in workers if not each.machine or each.machine.limits_all]
    if not (unlimited := len(workers) - len(slots)):
        return 0
    copies = sum(state.executions[key].lease is not None for key in state.open_by_job[job.id])
    return copies if copies >= sum(slots) + unlimited * COPIES_MAX else 0


def autoscalers_of(state: State, job: Job) -> list[ScalerSpec]:
    """Return the autoscalers that may start workers for a job."""
    return [
        scaler
        for resource in state.resources.copy().values()
        if resource.kind == SCALER
        and (scaler := ScalerSpec.model_construct(**resource.body)).covers(job, resource.namespace)
    ]


def _spans_restart(state: State, job: Job, run: Execution, at: Instant) -> bool:
    """Return whether a run came due while its worker was stopping, and that is or may be back."""
    recently_stopped = takewhile(
        lambda worker: at - worker.heard_us <= RESTART_US, reversed(state.workers.stopped.values())
    )
    return any(
        (worker.first_since_us or worker.since_us) <= run.due_us
        and not worker.is_silent(at)
        and worker.serves(job.spec)
        for worker in (*state.workers.known.values(), *recently_stopped)
    )


def on_machine(state: State, worker: Worker, machine: Machine, earlier: Worker | None) -> Worker:
    """Return a new worker process with its machine, and note if it is a quick restart."""
    # A process that has left commands does not deregister, and may be away until it is silent.
    was_registered = state.rules.hands_over_commands and worker.name in state.workers.known
    is_same_boot = earlier and earlier.machine and earlier.machine.boot_id == machine.boot_id
    away_us_max = SILENCE_US if was_registered and is_same_boot else RESTART_US
    if earlier and worker.since_us - earlier.heard_us <= away_us_max:
        worker = structs.replace(worker, first_since_us=earlier.first_since_us or earlier.since_us)
    return structs.replace(worker, machine=machine)


def jobs_due_at_boot(state: State, worker: Worker, earlier: Worker | None) -> tuple[JobId, ...]:
    """Return the `@reboot` jobs that are due when a worker registers in place of `earlier`."""
    if not (machine := worker.machine):
        return ()
    previous = earlier.machine.boot_id if earlier and earlier.machine else machine.previous_boot_id
    # Neither a worker's first start nor a restart of its process is a boot of the machine.
    has_booted = previous not in ("", machine.boot_id)
    if not has_booted:
        return ()
    # Another worker on this machine has registered since the boot, and started the jobs it serves.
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


def follows_boots(state: State, job: Job) -> bool:
    """Return whether `@reboot` means a machine's boot. Not all workers can report that."""
    workers = (*state.workers.known.values(), *state.workers.stopped.values())
    return job.spec.has_machine and all(
        worker.machine and worker.machine.boot_id for worker in workers if worker.serves(job.spec)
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


def adoption_of(state: State, job: Job) -> Adoption | None:
    """Return the adopted machine whose crontabs have a job's line, if there is one."""
    for label in job.spec.labels if state.adoptions else ():
        name, _, host = label.partition("=")
        if name == "host" and (adoption := state.adoptions.get(host)):
            return adoption if job.id in adoption.status.jobs else None
    return None
