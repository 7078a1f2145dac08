"""A linearizability checker for histories of concurrent operations.

A history is linearizable if each operation can be assigned a moment between its call and its
response such that a sequential object, run in that order, gives the observed responses. The search
is Wing and Gong's algorithm with Lowe's memoization: it picks an operation that no pending one
precedes, backtracks when no response fits, and never revisits the same set of completed operations
with the same state. Operations with a known response are tried first. Of identical requests with
unknown responses, only the earliest is tried.

An operation without a response may take effect at any later time, or never. Keys are independent,
so each is checked separately.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from math import inf
from typing import Any


class _Unknown:
    def __repr__(self) -> str:
        return "unknown"


UNKNOWN: Any = _Unknown()
"""Marks a response that never arrived."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Operation:
    """A client's request for a key and its response. Times are seconds on one clock.

    `answered_at` is infinity if `answer` is UNKNOWN.
    """

    key: str
    asked: Hashable
    answer: Hashable
    asked_at: float
    answered_at: float
    client: str = ""

    def __str__(self) -> str:
        until = "never" if self.answered_at == inf else f"{self.answered_at:.3f}"
        return f"{self.client} {self.asked_at:.3f}-{until}: {self.asked} -> {self.answer}"


Object = Callable[[Hashable, Hashable], tuple[Hashable, Hashable]]
"""The sequential model. It maps a state and a request to the next state and a response."""


def unlinearizable(
    history: Iterable[Operation], object_: Object, initial: Hashable = None
) -> dict[str, list[Operation]]:
    """Find the keys whose operations are not linearizable.

    Returns:
        For each such key, the shortest failing prefix of its history, ordered by response time. Its
        last operation is the one that cannot be explained.
    """
    keys: dict[str, list[Operation]] = defaultdict(list)
    for operation in history:
        keys[operation.key].append(operation)
    return {
        key: _shortest(operations, object_, initial)
        for key, operations in sorted(keys.items())
        if not is_linearizable(operations, object_, initial)
    }


def _shortest(operations: list[Operation], object_: Object, initial: Hashable) -> list[Operation]:
    """Return the shortest failing prefix. Operations still pending at its end are unknown."""
    for end in sorted(operation.answered_at for operation in operations):
        part = [
            operation
            if operation.answered_at <= end
            else Operation(
                key=operation.key,
                asked=operation.asked,
                answer=UNKNOWN,
                asked_at=operation.asked_at,
                answered_at=inf,
                client=operation.client,
            )
            for operation in operations
            if operation.asked_at <= end
        ]
        if not is_linearizable(part, object_, initial):
            return sorted(part, key=lambda operation: operation.answered_at)
    return operations


def is_linearizable(
    operations: Sequence[Operation], object_: Object, initial: Hashable = None
) -> bool:
    """Return whether the operations on one key are linearizable."""
    order = sorted(operations, key=lambda operation: operation.asked_at)
    required = sum(
        1 << index for index, operation in enumerate(order) if operation.answer is not UNKNOWN
    )
    seen: set[tuple[int, Hashable]] = set()
    waiting: list[tuple[int, Hashable]] = [(0, initial)]
    while waiting:
        done, state = waiting.pop()
        if done & required == required:
            return True
        if (done, state) in seen:
            continue
        seen.add((done, state))
        later: list[tuple[int, Hashable]] = []
        for index in reversed(_next(order, done)):
            following, response = object_(state, order[index].asked)
            observed = order[index].answer
            after = (done | 1 << index, following)
            if observed is UNKNOWN and following != state:  # otherwise it has no effect
                waiting.append(after)
            elif response == observed:
                later.append(after)
        waiting += later  # try known responses first, to guess the least
    return False


def _next(order: Sequence[Operation], done: int) -> list[int]:
    """Return the indexes of the operations called before any pending one had returned."""
    candidates: list[int] = []
    first_answer = inf
    alike: set[Hashable] = set()
    for index, operation in enumerate(order):
        if done >> index & 1:
            continue
        if operation.asked_at > first_answer:
            break
        if operation.answer is UNKNOWN:
            if operation.asked in alike:  # the earlier identical request is equivalent
                continue
            alike.add(operation.asked)
        candidates.append(index)
        first_answer = min(first_answer, operation.answered_at)
    return candidates
