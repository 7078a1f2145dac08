"""Places that runs share: permits of semaphores, and what a namespace may run at once.

A run takes all of its places or none when it begins, and gives them back when it is over; it keeps
them between two attempts, unless it has to wait for its target. A run that finds none gets in line,
and no new run passes a line.

A workflow run waits for its steps while it holds its places. It therefore takes no slot of its
namespace, and lends each of its permits to one step at a time. `deadlocks.py` finds the cycles
that remain possible.

`engine/state/rules/shares.py` writes what is asked here.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from itertools import islice
from operator import itemgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, Instant
from engine.model.execution import Execution
from engine.model.job import Job
from engine.model.kinds.namespace import PER_MINUTE, RUNNING
from engine.model.resource import key_of

if TYPE_CHECKING:
    from engine.state.state import State

MINUTE_US: Final = 60 * SECOND_US
UNBOUNDED: Final = 1 << 60
LOOK_MAX: Final = 1_000
"""So many of a line are looked at for one that can begin."""
_NAMESPACE: Final = key_of("namespace", "", "")
_SEMAPHORE: Final = "semaphore/"
_LOAN: Final = "loan/"
"""A permit that a workflow run lends has the key `loan/RUN/semaphore/NAMESPACE/NAME`."""


@dataclass(slots=True)
class Shares:
    """Places are known by the key of their resource, such as `semaphore/default/db-load`.

    `quotas` are those of each namespace that has any, `holders` the runs that have a place, and
    `lines` those that wait for one, each with the entry by which it got in line. `minutes` has the
    latest minute in which a namespace begins runs, and how many.
    """

    quotas: dict[str, dict[str, int]] = field(default_factory=dict)
    holders: dict[str, dict[ExecutionId, None]] = field(default_factory=dict)
    lines: dict[str, dict[ExecutionId, int]] = field(default_factory=dict)
    minutes: dict[str, tuple[Instant, int]] = field(default_factory=dict)


class Room(NamedTuple):
    """The places that a run needs, and what it has to wait for; nothing where it can begin now.

    `from_us` is the minute in which its namespace may begin it, where that is a later one.
    """

    places: tuple[str, ...]
    lacks: str = ""
    from_us: Instant = 0


def is_bounded(state: State, job: Job) -> bool:
    """Whether anything may keep a run of a job waiting; asked for each run, so it is quick."""
    return bool(job.spec.semaphores or state.shares.quotas)


def places_for(state: State, job: Job) -> tuple[str, ...]:
    """What a run of a job needs: its semaphores, then a place of its namespace if that has some."""
    places = tuple(_SEMAPHORE + name for name in job.spec.semaphores)
    if RUNNING in state.shares.quotas.get(job.namespace, ()) and takes_slot(state, job):
        return (*places, _NAMESPACE + job.namespace)
    return places


def takes_slot(state: State, job: Job) -> bool:
    """Whether a run of a job counts against the concurrency quota of its namespace."""
    return state.level < 4 or not job.spec.is_workflow


def is_slot(key: str) -> bool:
    """Whether a key is that of a namespace's concurrency slots, as opposed to permits."""
    return key.startswith(_NAMESPACE)


def with_loans(state: State, execution: Execution, places: tuple[str, ...]) -> tuple[str, ...]:
    """The places, with a loan instead of each permit that an enclosing workflow run holds."""
    if execution.part is None or state.level < 4:
        return places
    loans = {
        _lent(key): f"{_LOAN}{run.id}/{_lent(key)}"
        for run in reversed(state.lineage(execution)[1:])  # the innermost holder lends
        for key in run.permits
        if not is_slot(key)
    }
    return tuple(loans.get(key, key) for key in places)


def _lent(key: str) -> str:
    """The key of the semaphore behind a loan. Any other key is returned unchanged."""
    return key.split("/", 2)[2] if key.startswith(_LOAN) else key


def lines_at(places: tuple[str, ...]) -> tuple[str, ...]:
    """Where a run waits that needs these: for its semaphores; without any, for its namespace.

    So who waits for a semaphore keeps nobody else of its namespace waiting.
    """
    return tuple(key for key in places if not is_slot(key)) or places


def places_at(state: State, key: str) -> int:
    """How many places there are."""
    if key.startswith(_NAMESPACE):
        quotas = state.shares.quotas.get(key.removeprefix(_NAMESPACE), {})
        return quotas.get(RUNNING, UNBOUNDED)
    if key.startswith(_LOAN):
        return 1
    semaphore = state.resources.get(key)
    return semaphore.body.get("permits", 1) if semaphore else UNBOUNDED


def _free(state: State, key: str) -> int:
    return places_at(state, key) - len(state.shares.holders.get(key, ()))


def exhausted(state: State, execution: Execution) -> list[str]:
    """The semaphores that a queued run needs and whose permits are all held by other runs."""
    held = (key for key in execution.permits if key in state.shares.holders)
    return [key for key in held if not is_slot(key) and _free(state, key) <= 0]


def lacking(
    state: State,
    places: tuple[str, ...],
    *,
    in_line: bool = False,
    leaving: Collection[ExecutionId] = (),
) -> str:
    """The first place that is not free for a run; empty where all are.

    Args:
        state: as it is.
        places: what the run needs.
        in_line: whether it waits for them already; who comes anew passes nobody.
        leaving: runs that end for it.
    """
    shares = state.shares
    for key in places:
        free = _free(state, key)
        if leaving:
            free += sum(one in shares.holders.get(key, ()) for one in leaving)
        line = shares.lines.get(key, ())
        before = 0 if in_line else len(line) - sum(one in line for one in leaving)
        if free <= before:
            return key
    return ""


def weight_of(state: State, namespace: str) -> float:
    """The share that a namespace has beside others, each of which has 1."""
    described = state.resources.get(_NAMESPACE + namespace)
    return described.body.get("weight", 1.0) if described else 1.0


def minute_for(state: State, namespace: str, at: Instant) -> Instant:
    """When a namespace may begin one run more: now, or in the first minute that has room."""
    most = state.shares.quotas.get(namespace, {}).get(PER_MINUTE)
    if most is None:
        return at
    now = at - at % MINUTE_US
    minute, count = state.shares.minutes.get(namespace, (now, 0))
    if minute < now:
        return at
    return max(at, minute) if count < most else minute + MINUTE_US


def room_for(state: State, job: Job, at: Instant, leaving: Collection[ExecutionId] = ()) -> Room:
    """Whether a new run of a job can begin; `leaving` end for it."""
    places, from_us = places_for(state, job), minute_for(state, job.namespace, at)
    if from_us > at:
        most = state.shares.quotas[job.namespace][PER_MINUTE]
        lacks = f"a minute with room: namespace {job.namespace} begins {most:,} runs in each"
        return Room(places, lacks, from_us)
    key = lacking(state, places, leaving=leaving)
    return Room(places, place_words(state, key) if key else "")


def place_words(state: State, key: str) -> str:
    """What a run waits for."""
    if not is_slot(key):
        return f"the semaphore {_lent(key).removeprefix(_SEMAPHORE)}"
    namespace = key.removeprefix(_NAMESPACE)
    return f"one of the {places_at(state, key):,} runs that namespace {namespace} may have at once"


def next_in_line(state: State, most: int) -> list[Execution]:
    """Those that wait for places and can begin now, in the order in which they got in line.

    The last free permit of a semaphore is kept for whoever is first there: one that needs several
    would never find them free together.
    """
    shares = state.shares
    found: dict[ExecutionId, int] = {}
    for key, line in shares.lines.items():
        free = _free(state, key)
        if free > 0:
            able = (
                item
                for item in islice(line.items(), LOOK_MAX)
                if not lacking(state, _wanted(state, item[0]), in_line=True)
            )
            found.update(islice(able, min(free, most)))
    taken = Counter[str]()
    begins: dict[ExecutionId, Execution] = {}
    for identity, _ in sorted(found.items(), key=itemgetter(1)):
        places = _wanted(state, identity)
        if all(_is_left(state, key, identity, taken[key], begins) for key in places):
            taken.update(places)
            begins[identity] = state.executions[identity]
            if len(begins) == most:
                break
    return list(begins.values())


class Use(NamedTuple):
    """A semaphore as it is used: its permits, and the first few that have one, and that wait."""

    permits: int
    taken: int
    waiting: int
    holders: tuple[Execution, ...]
    line: tuple[Execution, ...]


def use_of(state: State, key: str, most: int) -> Use:
    """Who has a permit of a semaphore and who waits for one, `most` of each."""
    holders, line = (having.get(key, {}) for having in (state.shares.holders, state.shares.lines))
    first, next_ones = (
        tuple(state.executions[one] for one in islice(having, most)) for having in (holders, line)
    )
    return Use(places_at(state, key), len(holders), len(line), first, next_ones)


def begun_this_minute(state: State, namespace: str) -> int:
    """How many runs a namespace has begun in this minute, where it has a quota of them."""
    minute, count = state.shares.minutes.get(namespace, (0, 0))
    now = state.now - state.now % MINUTE_US
    if minute > now:  # later ones are being filled
        return state.shares.quotas[namespace][PER_MINUTE]
    return count if minute == now else 0


def _wanted(state: State, identity: ExecutionId) -> tuple[str, ...]:
    execution = state.executions[identity]
    return with_loans(state, execution, places_for(state, state.job_of(execution)))


def _is_left(
    state: State, key: str, identity: ExecutionId, taken: int, begins: Collection[ExecutionId]
) -> bool:
    left = _free(state, key) - taken
    if left == 1 and not is_slot(key):
        first = next(iter(state.shares.lines.get(key, ())), identity)
        return first == identity or first in begins or _waits_for_workflow(state, first)
    return left > 0


def _waits_for_workflow(state: State, identity: ExecutionId) -> bool:
    """Whether a queued run needs a permit that a workflow run holds.

    No other permit is reserved for such a run, because the workflow's steps may need that one.
    """
    keys = exhausted(state, state.executions[identity]) if state.flows else ()
    return any(holder in state.flows for key in keys for holder in state.shares.holders[key])
