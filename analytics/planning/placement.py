"""Finds a good plan quickly and repeatably, by placing one task at a time.

It is what the solver has to beat, and the result for a problem that is too large for the solver.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from analytics.planning.problem import TOLERANCE, Floats, Loads, Problem, Task

ROUNDS: Final = 6
STEEPNESS: Final = 12
"""How much more a slot counts at the peak than without load, as an exponent."""


def place(problem: Problem, start: list[int] | None = None) -> list[int]:
    """Improve a plan, which by default places the largest tasks first, and undo needless moves."""
    plan, loads = [*(start or [0] * len(problem.tasks))], problem.loads(start)
    plans = [start] if start else []
    order = sorted(problem.movable, key=lambda index: -_pressure(problem.tasks[index]))
    while len(plans) < ROUNDS and plans[-2:] != [plan, plan]:
        for index in order:
            task = problem.tasks[index]
            if plans:
                task.add_to(loads, plan[index], -1)
            plan[index] = _best_option(problem, task, loads)
            task.add_to(loads, plan[index])
        plans.append([*plan])
    return _with_cheapest_options(problem, min(plans, key=problem.score))


def _with_cheapest_options(problem: Problem, plan: list[int]) -> list[int]:
    """Give each task the cheapest option that raises no peak and exceeds no limit."""
    plan, loads = [*plan], problem.loads(plan)
    capped = Problem(problem.tasks, {**problem.peaks(plan), **problem.limits})
    for index in problem.movable:
        task = problem.tasks[index]
        task.add_to(loads, plan[index], -1)
        plan[index] = _best_option(capped, task, loads)
        task.add_to(loads, plan[index])
    return plan


def _pressure(task: Task) -> float:
    """Return a task's use of resources, divided by the room in which it can move."""
    size = sum(profile.sum() for profile in task.usage.values()) * task.starts.shape[1]
    return float(size / (1 + np.ptp(task.starts[:, 0])))


def _best_option(problem: Problem, task: Task, loads: Loads) -> int:
    excess: Floats = np.zeros(len(task.costs))
    crowding = excess.copy()
    for name, profile in task.usage.items():
        after = loads[name][task.slots(name)] + profile
        if name in problem.limits:
            excess += np.maximum(after - problem.limits[name] - TOLERANCE, 0).sum(axis=(1, 2))
        else:
            weights = np.exp(STEEPNESS * (after / after.max() - 1))
            crowding += (weights * profile).sum(axis=(1, 2)) / profile.sum()
    return int(np.lexsort((task.costs, crowding.round(9), excess.round(9)))[0])
