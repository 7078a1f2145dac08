"""The planning problem: each task takes one of its options, and uses resources while it runs.

Time is a cycle of `SLOTS` slots, which is one week of minutes. A plan has the index of each task's
option. Its cost is that of the options, plus the peak of each resource that has no limit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Protocol

import numpy as np
from numpy.typing import NDArray

SLOTS: Final = 7 * 1440
TOLERANCE: Final = 1e-6
Floats = NDArray[np.float64]
Slots = NDArray[np.int64]
Loads = defaultdict[str, Floats]


@dataclass(frozen=True, slots=True)
class Task:
    """A job with its options. One that cannot move has only one.

    Attributes:
        starts: a row for each option, with the slots in which the job's runs then start.
        costs: the cost of each option.
        usage: how much of each resource a run uses in each slot after its start.
        follows: for the index of an earlier task, and each of that task's options, the first option
            that this task may then take. Options are ordered by time.
    """

    starts: Slots
    costs: Floats
    usage: Mapping[str, Floats]
    follows: Mapping[int, Slots] = field(default_factory=dict)

    def first_option(self, plan: Sequence[int]) -> int:
        return max((int(first[plan[index]]) for index, first in self.follows.items()), default=0)

    def slots(self, resource: str, options: int | slice = slice(None)) -> Slots:
        """Return the slots in which a resource is used, by option, run and time since its start."""
        return (self.starts[options][..., None] + np.arange(len(self.usage[resource]))) % SLOTS

    def add_to(self, loads: Loads, option: int, factor: int = 1) -> None:
        for resource, profile in self.usage.items():
            slots = self.slots(resource, option)
            np.add.at(loads[resource], slots.ravel(), np.tile(factor * profile, len(slots)))


class TaskOrder(Protocol):
    """Limits that tasks set to each other's options, in either direction."""

    def position(self, index: int) -> int:
        """Return a number that is lower for a task that comes earlier."""

    def allowed(self, index: int, plan: Sequence[int]) -> range:
        """Return the options that a task may take while the others keep theirs."""

    def windows(self, plan: Sequence[int]) -> list[range]:
        """Return options around a valid plan from which all tasks may choose independently."""


@dataclass(frozen=True, slots=True)
class Problem:
    """Tasks, and the limits of some of their resources.

    Attributes:
        offsets: what is added to the loads.
        last_options: if given, the last option that each task may take.
    """

    tasks: Sequence[Task]
    limits: Mapping[str, float] = field(default_factory=dict)
    offsets: Mapping[str, Floats] = field(default_factory=dict)
    order: TaskOrder | None = None
    last_options: Sequence[int] = ()

    def options(self, index: int) -> range:
        """Return the options that a task may take, apart from the other tasks."""
        count = self.last_options[index] + 1 if self.last_options else len(self.tasks[index].costs)
        return range(count)

    @property
    def movable(self) -> list[int]:
        """The indexes of the tasks that have a choice."""
        return [index for index, task in enumerate(self.tasks) if len(task.costs) > 1]

    def followers(self) -> dict[int, dict[int, Slots]]:
        """Return the inverse of the tasks' `follows`."""
        found: dict[int, dict[int, Slots]] = defaultdict(dict)
        for index, task in enumerate(self.tasks):
            for earlier, first in task.follows.items():
                found[earlier][index] = first
        return found

    def latest_plan(self) -> list[int]:
        """Return each task's last option that leaves its followers one, or -1 if none does."""
        plan = [self.options(index)[-1] for index in range(len(self.tasks))]
        followers = self.followers()
        previous = None
        while plan != previous and min(plan, default=0) >= 0:
            previous = [*plan]
            for index in reversed(range(len(plan))):
                plan[index] = min(plan[index], self.allowed(index, plan, followers).stop - 1)
                if plan[index] < 0:  # the others cannot be judged against it
                    break
        return plan

    def earliest_plan(self, valid: Sequence[int]) -> list[int]:
        """Return each task's first option, by moving those of a valid plan as far as they go."""
        plan, followers, movable = [*valid], self.followers(), self.movable
        previous = None
        while plan != previous:
            previous = [*plan]
            for index in movable:
                plan[index] = min(plan[index], self.allowed(index, plan, followers).start)
        return plan

    def allowed(
        self, index: int, plan: Sequence[int], followers: Mapping[int, Mapping[int, Slots]]
    ) -> range:
        """Return the options that a task may take while the others keep theirs."""
        task, own = self.tasks[index], self.options(index)
        ordered = self.order.allowed(index, plan) if self.order else own
        stops = (int((first <= plan[later]).sum()) for later, first in followers[index].items())
        first = max(ordered.start, task.first_option(plan))
        return range(first, min(own.stop, ordered.stop, *stops))

    def is_valid(self, plan: Sequence[int]) -> bool:
        """Return whether a plan keeps the tasks in their order."""
        followers = self.followers()
        return all(plan[index] in self.allowed(index, plan, followers) for index in self.movable)

    def loads(self, plan: Sequence[int] | None = None) -> Loads:
        """Return the use of each resource by slot. Without a plan, only fixed tasks count."""
        loads: Loads = defaultdict(lambda: np.zeros(SLOTS))
        loads.update({name: offset.copy() for name, offset in self.offsets.items()})
        for index, task in enumerate(self.tasks):
            if plan or len(task.costs) == 1:
                task.add_to(loads, plan[index] if plan else 0)
        return loads

    def peaks(self, plan: Sequence[int]) -> dict[str, float]:
        return {name: float(load.max()) for name, load in self.loads(plan).items()}

    def exceeded(self, plan: Sequence[int]) -> list[str]:
        """Return the resources whose limits a plan exceeds."""
        peaks = self.peaks(plan)
        return [name for name in self.limits if peaks.get(name, 0) > self.limits[name] + TOLERANCE]

    def score(self, plan: Sequence[int]) -> tuple[int, float]:
        """Return how many limits a plan exceeds, and its cost."""
        peaks = sum(peak for name, peak in self.peaks(plan).items() if name not in self.limits)
        costs = sum(task.costs[option] for task, option in zip(self.tasks, plan, strict=True))
        return len(self.exceeded(plan)), peaks + costs
