"""The limits that the state machine enforces for each namespace.

Cluster-wide records are counted together under the namespace "". Below log format level 5, each
limit applies to the whole cluster.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from engine.core import limits
from engine.core.limits.limit import Limit
from engine.state.messages import Rejected
from engine.state.state import State


@dataclass(slots=True, kw_only=True)
class Cap:
    """A limit, and how the state machine measures it.

    Attributes:
        field: the request field that a refusal names.
        total: returns the amount in the whole cluster, as it is counted below level 5.
        usage: returns the amount in each namespace. It is only called once `total` is high enough.
        shared_message: the refusal below level 5, which is part of the audit log.
    """

    limit: Limit
    field: str
    total: Callable[[State], int]
    usage: Callable[[State], Counter[str]]
    shared_message: str
    shared_hint: str


def reject_over_limit(
    state: State, cap: Cap, growth: Mapping[str, int], level: int
) -> Rejected | None:
    """Return a rejection if a namespace would exceed a limit after growing by the given amount."""
    limit, total = cap.limit, cap.total(state)
    if level < 5:
        if total + sum(growth.values()) <= limit.maximum:
            return None
        message, hint = cap.shared_message, cap.shared_hint
        return Rejected(code=limit.code, message=message, field=cap.field, hint=hint)
    if total + max(growth.values(), default=0) <= limit.maximum:
        return None
    usage = cap.usage(state)
    for namespace, amount in growth.items():
        if usage[namespace] + amount > limit.maximum:
            message = f"this {limit.reason}, in {_scope_name(namespace)}"
            return Rejected(code=limit.code, message=message, field=cap.field, hint=limit.hint)
    return None


def _scope_name(namespace: str) -> str:
    return f"the namespace {namespace}" if namespace else "the cluster-wide scope"


def resource_growth(state: State, saved: Iterable[str], deleted: Iterable[str]) -> Counter[str]:
    """Return by how many resources each namespace grows if these keys are saved and deleted."""
    growth, deleted = Counter[str](), set(deleted)
    for key in dict.fromkeys((*saved, *sorted(deleted))):
        growth[key.split("/")[1]] += (key not in deleted) - (key in state.resources)
    return growth


RESOURCES: Final = Cap(
    limit=limits.RESOURCES,
    field="name",
    total=lambda state: len(state.resources),
    usage=lambda state: Counter(resource.namespace for resource in state.resources.values()),
    shared_message="there are 10,000 resources, which is the most",
    shared_hint="delete some",
)
