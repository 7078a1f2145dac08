"""A job's `dependencies`: the other jobs that it waits for."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from enum import StrEnum
from typing import Any, Final

from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.core.graphs import reachable
from engine.core.value import Value

TIMEOUT_US: Final = 24 * 3600 * SECOND_US
FIELD: Final = "dependencies"
DEPENDENCY_ALIASES: Final = ("depends_on", "dependsOn")
"""Aliases of the `dependencies` field that other systems use."""
OPTIONS: Final = ("wait_for_repair", "every_fire_time", "wait_for_previous")


class Condition(StrEnum):
    """The outcome that the runs of a job's dependencies must have before the job starts.

    A skipped fire time is not waited for, and counts as neither successful nor complete.
    """

    ALL_SUCCESS = "all_success"
    ALL_COMPLETE = "all_complete"
    ANY_SUCCESS = "any_success"
    ANY_COMPLETE = "any_complete"


class Dependencies(Value, frozen=True, kw_only=True):
    """The jobs, as `namespace/name`, that a job waits for until `condition` holds.

    It waits for at most `timeout_us` microseconds.

    Attributes:
        wait_for_repair: whether a run waits, instead of being skipped, if the condition fails.
        every_fire_time: whether all upstream work since the job's previous fire time counts.
        wait_for_previous: whether the job's own previous fire time must have succeeded.
        reads_outputs: whether the job has an expression over `run.upstream`.
    """

    depends_on: tuple[str, ...]
    condition: Condition = Condition.ALL_SUCCESS
    timeout_us: int = TIMEOUT_US
    wait_for_repair: bool = False
    every_fire_time: bool = False
    wait_for_previous: bool = False
    reads_outputs: bool = False

    @property
    def options(self) -> list[str]:
        """The names of the options that are turned on."""
        return [name for name in OPTIONS if getattr(self, name)]


def dependencies_document(
    dependencies: Dependencies | None, namespace: str
) -> dict[str, Any] | None:
    """Return a job's dependencies for the API, omitting the job's own namespace from names."""
    if dependencies is None:
        return None
    return {
        "depends_on": [name.removeprefix(f"{namespace}/") for name in dependencies.depends_on],
        "condition": str(dependencies.condition),
        "timeout": format_duration(dependencies.timeout_us),
        **dict.fromkeys(dependencies.options, True),
    }


def sort_by_dependencies(waits: Mapping[str, Collection[str]]) -> tuple[list[str], list[str]]:
    """Sort jobs after the jobs that they wait for, and return them with one cycle, if any.

    Jobs that are in a cycle, or that depend on one, come last.

    >>> sort_by_dependencies({"report": ["extract", "else"], "extract": []})
    (['extract', 'report'], [])
    >>> sort_by_dependencies({"a": ["b"], "b": ["c"], "c": ["b"], "d": []})
    (['d', 'a', 'b', 'c'], ['b', 'c', 'b'])

    Args:
        waits: the jobs that each job waits for. Names that are not keys are ignored.
    """
    unmet = {
        name: {dependency for dependency in upstream if dependency in waits}
        for name, upstream in waits.items()
    }
    users = defaultdict(list)
    for name, upstream in unmet.items():
        for dependency in upstream:
            users[dependency].append(name)
    ordered = [name for name, upstream in unmet.items() if not upstream]
    for name in ordered:  # the list grows during the loop
        for user in users[name]:
            unmet[user].discard(name)
            if not unmet[user]:
                ordered.append(user)
    blocked = [name for name, upstream in unmet.items() if upstream]
    if not blocked:
        return ordered, []
    seen: dict[str, None] = {}
    current = blocked[0]
    while current not in seen:
        seen[current] = None
        current = min(unmet[current])
    path = [*seen, current]
    return ordered + blocked, path[path.index(current) :]


def find_dependency_cycle(
    waits: Mapping[str, Collection[str]], existing: Callable[[str], Collection[str]]
) -> list[str]:
    """Return a dependency cycle that these dependencies would create, or an empty list.

    Args:
        waits: the jobs that each new or edited job will wait for.
        existing: returns the existing dependencies of any other job.
    """

    def upstream(name: str) -> Collection[str]:
        return waits[name] if name in waits else existing(name)

    return sort_by_dependencies({name: upstream(name) for name in reachable(waits, upstream)})[1]


def cycle_message(circle: Sequence[str]) -> str:
    """Return the error message for a dependency cycle."""
    return f"these would wait for each other for ever: {' -> '.join(circle)}"
