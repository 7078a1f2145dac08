"""Concurrency slots that runs share: semaphore permits and namespace concurrency quotas.

A run takes all of its slots or none when it starts, and releases them when it ends. It keeps them
between attempts, unless it has to wait for its target. A run that finds no free slot joins a queue,
and new runs never overtake a queue.

A workflow run holds its slots while it waits for its steps. It therefore takes no slot of its
namespace, and lends each of its permits to one step at a time. Deadlock detection finds the cycles
that remain possible.

These functions only read the state; the state machine's rules update it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from itertools import islice
from operator import itemgetter
from typing import Final, NamedTuple

from msgspec import UNSET, Struct, structs

from engine.core.clock import MINUTE_US
from engine.core.ids import ExecutionId, Instant
from engine.model.jobs.job import Job
from engine.model.kinds.namespace import PER_MINUTE, RUNNING
from engine.model.resource import key_of
from engine.model.runs.execution import Execution
from engine.state.state import State

UNBOUNDED: Final = 1 << 60
QUEUE_SCAN_MAX: Final = 1_000
"""Maximum number of queued runs that are examined to find one that can start."""
_NAMESPACE: Final = key_of("namespace", "", "")
_SEMAPHORE: Final = "semaphore/"
_LOAN: Final = "loan/"
"""A permit that a workflow run lends has the key `loan/RUN/semaphore/NAMESPACE/NAME`."""


class Capacity(Struct, frozen=True, gc=False):
    """The slots that a run needs, and what it has to wait for (empty if it can start now).

    `from_us` is set if the namespace's per-minute quota delays the run to a later minute.
    """

    slots: tuple[str, ...]
    shortage: str = ""
    from_us: Instant = 0


def is_bounded(state: State, job: Job) -> bool:
    """Return whether a semaphore or quota may delay a job's runs. Fast, as every run calls it."""
    return bool(job.spec.semaphores) or job.spec.namespace in state.shares.quotas


def required_slots(state: State, job: Job) -> tuple[str, ...]:
    """Return the slots that a job's run needs: its semaphores, then any namespace slot."""
    semaphores, namespace = job.spec.semaphores, job.spec.namespace
    slots = tuple(_SEMAPHORE + name for name in semaphores) if semaphores else ()
    if RUNNING in state.shares.quotas.get(namespace, ()) and takes_slot(state, job):
        return (*slots, _NAMESPACE + namespace)
    return slots


def takes_slot(state: State, job: Job) -> bool:
    """Return whether a job's runs count against the concurrency quota of its namespace."""
    return not state.rules.lends_slots_to_steps or not job.spec.is_workflow


def is_slot(key: str) -> bool:
    """Return whether a key identifies a namespace's concurrency slots rather than permits."""
    return key.startswith(_NAMESPACE)


def with_loans(state: State, execution: Execution, slots: tuple[str, ...]) -> tuple[str, ...]:
    """Return a step's concurrency slots, borrowing the permits that its workflow holds.

    A loan key replaces each semaphore permit that an enclosing workflow holds.
    """
    if execution.part is None or not state.rules.lends_slots_to_steps:
        return slots
    loans = {
        _semaphore_key(key): f"{_LOAN}{run.id}/{_semaphore_key(key)}"
        for run in reversed(state.lineage(execution)[1:])  # the innermost holder lends
        for key in run.permits
        if not is_slot(key)
    }
    return tuple(loans.get(key, key) for key in slots)


def _semaphore_key(key: str) -> str:
    """Return the semaphore's key for a permit that a workflow lends to its steps.

    Any other key is returned unchanged.
    """
    return key.split("/", 2)[2] if key.startswith(_LOAN) else key


def queue_keys(slots: tuple[str, ...]) -> tuple[str, ...]:
    """Return the queues that a run joins: its semaphores' or, without any, its namespace's.

    A run that waits for a semaphore therefore does not hold up the rest of its namespace.
    """
    return tuple(key for key in slots if not is_slot(key)) or slots


def slot_count(state: State, key: str) -> int:
    """Return the number of concurrency slots of a semaphore, lent permit or namespace."""
    if key.startswith(_NAMESPACE):
        quotas = state.shares.quotas.get(key.removeprefix(_NAMESPACE), {})
        return quotas.get(RUNNING, UNBOUNDED)
    if key.startswith(_LOAN):
        return 1
    semaphore = state.resources.get(key)
    return semaphore.body.get("permits", 1) if semaphore else UNBOUNDED


def _free_slots(state: State, key: str) -> int:
    return slot_count(state, key) - len(state.shares.holders.get(key, ()))


def exhausted(state: State, execution: Execution) -> list[str]:
    """Return the semaphores that a queued run needs and whose permits are all taken."""
    held = (key for key in execution.permits if key in state.shares.holders)
    return [key for key in held if not is_slot(key) and _free_slots(state, key) <= 0]


def first_unavailable_slot(
    state: State,
    slots: tuple[str, ...],
    *,
    in_line: bool = False,
    leaving: Collection[ExecutionId] = (),
) -> str:
    """Return the key of the first slot that is not free for a run, or "" if all are.

    Args:
        state: the current state.
        slots: the slots that the run needs.
        in_line: whether the run is already queued for them. A new run cannot overtake the queue.
        leaving: the runs that this run replaces, whose slots count as free.
    """
    shares = state.shares
    for key in slots:
        line = () if in_line else shares.lines.get(key, ())
        free = _free_slots(state, key) - len(line)
        for run_id in leaving:
            free += (run_id in shares.holders.get(key, ())) + (run_id in line)
        if free <= 0:
            return key
    return ""


def weight_of(state: State, namespace: str) -> float:
    """Return a namespace's fair-share weight relative to others. The default is 1."""
    described = state.resources.get(_NAMESPACE + namespace)
    return described.body.get("weight", 1.0) if described else 1.0


def earliest_quota_start(state: State, namespace: str, at: Instant) -> Instant:
    """Return when a namespace's quota allows one more run: now, or the first free minute."""
    most = state.shares.quotas.get(namespace, {}).get(PER_MINUTE)
    if most is None:
        return at
    now = at - at % MINUTE_US
    minute, count = state.shares.minutes.get(namespace, (now, 0))
    if minute < now:
        return at
    return max(at, minute) if count < most else minute + MINUTE_US


def capacity_for(
    state: State, job: Job, at: Instant, leaving: Collection[ExecutionId] = ()
) -> Capacity:
    """Check whether a new run of a job can start, if the runs in `leaving` end for it."""
    slots, from_us = required_slots(state, job), earliest_quota_start(state, job.spec.namespace, at)
    if from_us > at:
        most = state.shares.quotas[job.namespace][PER_MINUTE]
        lacks = f"a minute with room: namespace {job.namespace} begins {most:,} runs in each"
        return Capacity(slots, lacks, from_us)
    key = first_unavailable_slot(state, slots, leaving=leaving)
    return Capacity(slots, describe_slot(state, key) if key else "")


def apply_rate_quota(state: State, run: Execution) -> Execution:
    """Return a new run, delayed if its namespace has used up this minute's quota."""
    room = capacity_for(state, state.job_of(run), state.now) if state.shares.quotas else None
    if room is None or not room.from_us:
        return run
    return structs.replace(
        run, due_us=max(run.due_us, room.from_us), waited=room.shortage, in_queue=UNSET
    )


def acquire_slots(state: State, job: Job, waiting: Execution, running: Execution) -> Execution:
    """Return the run started with its concurrency slots, or queued if they are not free.

    If the run is already queued for them, return `waiting` itself.
    """
    own_slots = required_slots(state, job)
    slots = with_loans(state, waiting, own_slots)
    in_line = waiting.is_waiting_for_permits and queue_keys(slots) == queue_keys(waiting.permits)
    key = first_unavailable_slot(state, slots, in_line=in_line)
    if not key:
        return structs.replace(running, permits=slots)
    if in_line:
        return waiting
    if slots != own_slots and not first_unavailable_slot(
        state, own_slots
    ):  # the loan is in use, but another permit is free
        return structs.replace(running, permits=own_slots)
    waited = describe_slot(state, key)
    if waiting.has_yielded:  # `due_us` was the end of its wait for the target
        waiting = structs.replace(waiting, due_us=min(waiting.due_us, state.now))
    due_us = waiting.due_us or waiting.scheduled_us
    return structs.replace(
        waiting, due_us=due_us, permits=slots, waited=waited, wants=(), awaits=""
    )


def describe_slot(state: State, key: str) -> str:
    """Return a description of the semaphore or namespace slot that a run waits for."""
    if not is_slot(key):
        return f"the semaphore {_semaphore_key(key).removeprefix(_SEMAPHORE)}"
    namespace = key.removeprefix(_NAMESPACE)
    return f"one of the {slot_count(state, key):,} runs that namespace {namespace} may have at once"


def startable_queued_runs(state: State, most: int) -> list[Execution]:
    """Return the runs queued for slots that can start now, in the order they were queued.

    A semaphore's last free permit is reserved for the first run in its queue. Otherwise a run that
    needs several semaphores would never find them all free at once.
    """
    shares = state.shares
    candidates: dict[ExecutionId, int] = {}
    for key, line in shares.lines.items():
        free = _free_slots(state, key)
        if free > 0:
            able = (
                item
                for item in islice(line.items(), QUEUE_SCAN_MAX)
                if not first_unavailable_slot(state, _needed_slots(state, item[0]), in_line=True)
            )
            candidates.update(islice(able, min(free, most)))
    taken = Counter[str]()
    begins: dict[ExecutionId, Execution] = {}
    for identity, _ in sorted(candidates.items(), key=itemgetter(1)):
        slots = _needed_slots(state, identity)
        if all(_is_available_to(state, key, identity, taken[key], begins) for key in slots):
            taken.update(slots)
            begins[identity] = state.executions[identity]
            if len(begins) == most:
                break
    return list(begins.values())


class SemaphoreUsage(NamedTuple):
    """A semaphore's usage: its permits, and the first few runs that hold or wait for one."""

    permits: int
    taken: int
    waiting: int
    holders: tuple[Execution, ...]
    line: tuple[Execution, ...]


def semaphore_usage(state: State, key: str, most: int) -> SemaphoreUsage:
    """Return a semaphore's usage, with up to `most` holders and `most` waiting runs."""
    holders, line = (having.get(key, {}) for having in (state.shares.holders, state.shares.lines))
    first, next_ones = (
        tuple(state.executions[run_id] for run_id in islice(having, most))
        for having in (holders, line)
    )
    return SemaphoreUsage(slot_count(state, key), len(holders), len(line), first, next_ones)


def begun_this_minute(state: State, namespace: str) -> int:
    """Return how many runs a namespace with a per-minute quota has started this minute."""
    minute, count = state.shares.minutes.get(namespace, (0, 0))
    now = state.now - state.now % MINUTE_US
    if minute > now:  # this minute is full, and later ones are being filled
        return state.shares.quotas[namespace][PER_MINUTE]
    return count if minute == now else 0


def _needed_slots(state: State, identity: ExecutionId) -> tuple[str, ...]:
    execution = state.executions[identity]
    return with_loans(state, execution, required_slots(state, state.job_of(execution)))


def _is_available_to(
    state: State, key: str, identity: ExecutionId, taken: int, begins: Collection[ExecutionId]
) -> bool:
    remaining = _free_slots(state, key) - taken
    if remaining == 1 and not is_slot(key):
        first = next(iter(state.shares.lines.get(key, ())), identity)
        return first == identity or first in begins or _waits_for_workflow(state, first)
    return remaining > 0


def _waits_for_workflow(state: State, identity: ExecutionId) -> bool:
    """Return whether a queued run needs a permit that a workflow run holds.

    No other permit is reserved for such a run, because the workflow's steps may need that one.
    """
    keys = exhausted(state, state.executions[identity]) if state.flows else ()
    return any(holder in state.flows for key in keys for holder in state.shares.holders[key])
