"""The limits that the state machine enforces for each namespace.

Cluster-wide records are counted together under the namespace "", and a record of several namespaces
under the first of them. Below log format level 5, each limit applies to the whole cluster.

Refusals are hashed into the audit log, so the amounts and subjects of these limits must not change.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from engine.core import limits
from engine.core.limits.limit import Limit
from engine.model.pause import AUTOMATIC_PAUSE, Pause, ScopeKind
from engine.model.runs.backfill import Backfill, BackfillState
from engine.model.runs.redrive import Redrive, RedriveState
from engine.state.event_batches import namespace_of
from engine.state.messages import Rejected
from engine.state.state import State


@dataclass(frozen=True, slots=True, kw_only=True)
class Cap:
    """A limit, and how the state machine measures it.

    Attributes:
        row: returns the limit from the table.
        field: the request field that a refusal names.
        total: returns the amount in the whole cluster, as it is counted below level 5.
        usage: returns the amount in each namespace. It is only called once `total` is high enough.
        by_trigger: returns the amount for each trigger, so that the largest can be named.
        full_at: the share of the maximum from which ordinary requests may be refused.
        shared_message: the refusal below level 5, which is part of the audit log.
    """

    row: Callable[[], Limit]
    field: str
    total: Callable[[State], int]
    usage: Callable[[State], Counter[str]]
    by_trigger: Callable[[State], Mapping[str, int]] = lambda _: {}
    full_at: float = 1.0
    shared_message: str = ""
    shared_hint: str = ""

    @property
    def limit(self) -> Limit:
        """The limit, as the table declares it."""
        return self.row()


class ReachedLimit(NamedTuple):
    """A limit that a namespace has reached. `cause` names what uses most of it, or is empty."""

    namespace: str
    limit: Limit
    cause: str

    def __str__(self) -> str:
        owner = f"the namespace {self.namespace}" if self.namespace else "the cluster"
        text = f"{owner} has reached the limit of {self.limit.amount} for {self.limit.subject}"
        return f"{text}: {self.cause}" if self.cause else text


def reject_over_limit(state: State, cap: Cap, growth: Mapping[str, int]) -> Rejected | None:
    """Return a rejection if a namespace would exceed a limit after growing by the given amount."""
    limit, total = cap.limit, cap.total(state)
    if not state.rules.limits_each_namespace:
        if total + sum(growth.values()) <= limit.maximum:
            return None
        message, hint = cap.shared_message, cap.shared_hint
        return Rejected(code=limit.code, message=message, field=cap.field, hint=hint)
    if total + max(growth.values(), default=0) <= limit.maximum:
        return None
    usage = cap.usage(state)
    for namespace, amount in growth.items():
        if usage[namespace] + amount > limit.maximum:
            message = str(_reached(state, cap, namespace))
            return Rejected(code=limit.code, message=message, field=cap.field, hint=limit.hint)
    return None


def reached_limits(state: State) -> Iterator[ReachedLimit]:
    """Yield each limit at which a namespace's requests are being refused."""
    for cap in CAPS:
        full = cap.limit.maximum * cap.full_at
        if cap.total(state) >= full:
            for namespace, amount in sorted(cap.usage(state).items()):
                if amount >= full:
                    yield _reached(state, cap, namespace)


def _reached(state: State, cap: Cap, namespace: str) -> ReachedLimit:
    triggers = (
        (amount, key.rpartition("/")[2])
        for key, amount in cap.by_trigger(state).items()
        if namespace_of(key) == namespace
    )
    _, name = max(triggers, default=(0, ""))
    cause = name and f"the trigger {namespace}/{name} has the most waiting events"
    return ReachedLimit(namespace, cap.limit, cause)


def surplus_ids(
    state: State, namespace: str, records: Iterable[tuple[str, str, bool]], retained: int
) -> list[str]:
    """Return the oldest finished records that must go to make room for one more in a namespace.

    `records` has the ID and namespace of each record and whether it is finished, oldest first.
    A namespace may have `retained` of them.
    """
    own = [
        (key, is_over)
        for key, owner, is_over in records
        if owner == namespace or not state.rules.limits_each_namespace
    ]
    return [key for key, is_over in own if is_over][: max(0, len(own) - retained + 1)]


def resource_growth(state: State, saved: Iterable[str], deleted: Iterable[str]) -> Counter[str]:
    """Return by how many resources each namespace grows if these keys are saved and deleted."""
    growth, deleted = Counter[str](), set(deleted)
    for key in dict.fromkeys((*saved, *sorted(deleted))):
        growth[namespace_of(key)] += (key not in deleted) - (key in state.resources)
    return growth


def pause_namespace(state: State, pause: Pause) -> str:
    """Return the namespace that a pause counts for."""
    scope = pause.scope
    job = state.jobs.get(scope.value) if scope.kind is ScopeKind.JOB else None
    return job.namespace if job else scope.covered_namespace


def backfill_namespace(state: State, backfill: Backfill) -> str:
    """Return the namespace that a backfill counts for, or "" if its job was deleted."""
    job = state.jobs.get(backfill.job_id)
    return job.namespace if job else ""


def redrive_namespace(redrive: Redrive) -> str:
    """Return the namespace that a redrive counts for."""
    return min(redrive.namespaces, default="")


def manual_pauses(state: State) -> list[Pause]:
    """Return the stored pauses that users created. Automatic pauses are not limited."""
    return [pause for pause in state.pauses.values() if pause.by != AUTOMATIC_PAUSE]


def _running_backfills(state: State) -> list[Backfill]:
    return [item for item in state.backfills.values() if item.state is BackfillState.RUNNING]


def _running_redrives(state: State) -> list[Redrive]:
    return [item for item in state.redrives.values() if item.state is RedriveState.RUNNING]


def _by_namespace(by_trigger: Mapping[str, int]) -> Counter[str]:
    usage = Counter[str]()
    for key, amount in by_trigger.items():
        usage[namespace_of(key)] += amount
    return usage


_EVENTS_FULL_AT: Final = 0.9
"""Events are refused a whole log entry at a time, which is up to a sixteenth of either limit."""
_EVENTS_HINT: Final = (
    "send the events again later, or group them with the trigger's debounce or batch setting"
)
WAITING_EVENT_RUNS: Final = Cap(
    row=lambda: limits.WAITING_EVENT_RUNS,
    field="events",
    total=lambda state: len(state.batches.waiting),
    usage=lambda state: _by_namespace(state.batches.runs_by_trigger),
    by_trigger=lambda state: state.batches.runs_by_trigger,
    full_at=_EVENTS_FULL_AT,
    shared_message="20,000 runs wait to be started by events, which is the most",
    shared_hint=_EVENTS_HINT,
)
WAITING_EVENT_BYTES: Final = Cap(
    row=lambda: limits.WAITING_EVENT_BYTES,
    field="events",
    total=lambda state: state.batches.size,
    usage=lambda state: _by_namespace(state.batches.size_by_trigger),
    by_trigger=lambda state: state.batches.size_by_trigger,
    full_at=_EVENTS_FULL_AT,
    shared_message="events of 64 MiB wait for their runs, which is the most",
    shared_hint=_EVENTS_HINT,
)
RESOURCES: Final = Cap(
    row=lambda: limits.RESOURCES,
    field="name",
    total=lambda state: len(state.resources),
    usage=lambda state: Counter(resource.namespace for resource in state.resources.values()),
    shared_message="there are 10,000 resources, which is the most",
    shared_hint="delete some",
)
PAUSES: Final = Cap(
    row=lambda: limits.PAUSES,
    field="scope",
    total=lambda state: len(manual_pauses(state)),
    usage=lambda state: Counter(
        pause_namespace(state, pause)
        for pause in manual_pauses(state)
        if not pause.has_ended(state.now)
    ),
    shared_message="there are 1000 pauses, which is the most",
    shared_hint="end one",
)
BACKFILLS: Final = Cap(
    row=lambda: limits.BACKFILLS,
    field="from",
    total=lambda state: len(_running_backfills(state)),
    usage=lambda state: Counter(
        backfill_namespace(state, backfill) for backfill in _running_backfills(state)
    ),
    shared_message="100 backfills are running, which is the most",
    shared_hint="wait for a backfill to finish, or cancel one",
)
REDRIVES: Final = Cap(
    row=lambda: limits.REDRIVES,
    field="runs",
    total=lambda state: len(_running_redrives(state)),
    usage=lambda state: Counter(map(redrive_namespace, _running_redrives(state))),
    shared_message="20 redrives are running, which is the most",
    shared_hint="wait for a redrive to finish, or cancel one",
)
REPAIRS: Final = Cap(
    row=lambda: limits.REPAIRS,
    field="jobs",
    total=lambda state: len(state.work.repairs),
    usage=lambda state: Counter(
        repair.namespaces[0] for repair in state.work.repairs.values() if repair.queues
    ),
)
TEMPLATES: Final = Cap(
    row=lambda: limits.TEMPLATES,
    field="name",
    total=lambda state: len(state.templates),
    usage=lambda state: Counter(versions[0].namespace for versions in state.templates.values()),
    shared_message="there are 200 own templates, which is the most",
    shared_hint="withdraw a template that is no longer used",
)
WORKERS: Final = Cap(
    row=lambda: limits.WORKERS,
    field="name",
    total=lambda state: len(state.workers.known),
    usage=lambda state: Counter(worker.namespace for worker in state.workers.known.values()),
    shared_message="there are 10,000 workers, which is the most",
    shared_hint="end some",
)
CAPS: Final = (
    *(WAITING_EVENT_RUNS, WAITING_EVENT_BYTES, RESOURCES, PAUSES),
    *(BACKFILLS, REDRIVES, REPAIRS, TEMPLATES, WORKERS),
)
