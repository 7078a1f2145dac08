"""The replicated records of registered workers, and of the runs that wait for one."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final

from msgspec import UNSET, UnsetType

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record
from engine.guard.namespace_set import NamespaceSet
from engine.model.jobs.job import JobSpec
from engine.model.machine import Machine
from engine.state.levels import Rules

PIN: Final = "name:"
"""Prefix of the label that pins a broadcast entry. Users' labels cannot contain a colon."""
SILENCE_US: Final = 30 * SECOND_US
"""How long a worker may be out of contact before it loses its runs."""


class Worker(Record, frozen=True, kw_only=True):
    """A registered worker.

    Attributes:
        session: identifies the worker's process.
        by: the caller that registered it.
        places: the number of commands that it runs at once.
        turn: the number of its latest claim.
        given: the runs assigned by that claim, in case the response was lost.
        is_lost: it was out of contact for too long, and lost the runs that other workers can run.
        namespaces: the namespaces whose jobs its API key may run.
        others: if set, the key may run jobs of all namespaces except `namespaces`.
        is_borrowed: its name was reserved for another key's stopped worker when it registered.
            That worker gets the name back if it returns before the reservation expires.
        first_since_us: after quick restarts, when the first of its processes registered.
    """

    name: str
    session: str
    labels: tuple[str, ...] = ()
    by: str = ""
    version: str = ""
    places: int = 1
    since_us: Instant = 0
    heard_us: Instant = 0
    turn: int = 0
    given: tuple[ExecutionId, ...] = ()
    is_lost: bool = False
    namespaces: tuple[str, ...] = ()
    others: bool = True
    is_borrowed: bool = False
    machine: Machine | UnsetType = UNSET
    first_since_us: Instant | UnsetType = UNSET

    @property
    def scope(self) -> NamespaceSet:
        """The namespaces whose jobs the worker may run, as of its registration or latest claim."""
        return NamespaceSet(frozenset(self.namespaces), self.others)

    @property
    def namespace(self) -> str:
        """The namespace whose limit the worker counts for, or "" if it serves the whole cluster."""
        return "" if self.others else min(self.namespaces, default="")

    @property
    def all_labels(self) -> frozenset[str]:
        """The worker's labels, plus the label that pins runs of `every_worker` steps to it."""
        return frozenset((*self.labels, PIN + self.name))

    def serves(self, spec: JobSpec) -> bool:
        """Return whether a job's runs can go to this worker."""
        labels = spec.labels
        return bool(labels) and spec.namespace in self.scope and self.all_labels.issuperset(labels)

    def can_take_over(self, spec: JobSpec, rules: Rules) -> bool:
        """Return whether this worker is a reason to take a job's run from an unresponsive one."""
        is_in_scope = spec.namespace in self.scope or not rules.reassigns_runs_by_namespace
        return is_in_scope and set(spec.labels).issubset(self.labels)

    def is_silent(self, at: Instant) -> bool:
        """Return whether the worker has been out of contact for too long."""
        return at - self.heard_us > SILENCE_US


@dataclass(slots=True)
class Workers:
    """The registered workers by name, and the runs that are waiting for one.

    `waiting` holds the runs by their required labels, then by namespace and job. `turns` has each
    namespace's next turn on a virtual clock that only advances with turns, and `turn` is the
    clock's current value. `stopped` has the workers that stopped cleanly and whose names are
    reserved, oldest first.
    """

    known: dict[str, Worker] = field(default_factory=dict)
    waiting: dict[str, dict[str, dict[JobId, dict[ExecutionId, None]]]] = field(
        default_factory=dict
    )
    turns: dict[str, float] = field(default_factory=dict)
    turn: float = 0.0
    stopped: dict[str, Worker] = field(default_factory=dict)


def describe_worker(labels: Collection[str]) -> str:
    """Describe the worker that a run with these labels is waiting for.

    >>> describe_worker(("host=db1", "region=eu"))
    'a worker with host=db1, region=eu'
    """
    return f"a worker with {', '.join(labels)}"
