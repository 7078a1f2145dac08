"""Finds a good plan quickly and repeatably, by placing one task at a time.

It is what the solver has to beat, and the result for a problem that is too large for the solver.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from analytics.planning.problem import TOLERANCE, Floats, Loads, Problem, Task, last_option

ROUNDS: Final = 6
STEEPNESS: Final = 12
"""How much more a slot counts at the peak than without load, as an exponent."""


def place(problem: Problem, start: list[int] | None = None) -> list[int]:
    """Improve a plan, which by default places the largest tasks first, and undo needless moves."""
    plan, loads = [*(start or problem.latest_plan())], problem.loads(start)
    plans, order = [start] if start else [], _order(problem)
    while len(plans) < ROUNDS and plans[-2:] != [plan, plan]:
        _place_each(problem, order, plan, loads, is_placed=bool(plans))
        plans.append([*plan])
    return _without_needless_moves(problem, min(plans, key=problem.score))


def _without_needless_moves(problem: Problem, plan: list[int]) -> list[int]:
    """Give each task its cheapest option, if that raises no peak and exceeds no limit."""
    loads, followers = problem.loads(plan), problem.followers()
    limits = {**problem.peaks(plan), **problem.limits}
    for index in problem.movable:
        task = problem.tasks[index]
        task.add_to(loads, plan[index], -1)
        cheapest = int(task.costs.argmin())
        fits = all(
            (loads[name][task.slots(name, cheapest)] + profile).max() <= limits[name] + TOLERANCE
            for name, profile in task.usage.items()
        )
        if fits and task.first_option(plan) <= cheapest <= last_option(followers[index], plan):
            plan[index] = cheapest
        task.add_to(loads, plan[index])
    return plan


def _place_each(
    problem: Problem, order: list[int], plan: list[int], loads: Loads, *, is_placed: bool
) -> None:
    """Give tasks their best option in turn. Unless `is_placed`, they are not in `loads` yet."""
    followers = problem.followers()
    for index in order:
        task = problem.tasks[index]
        if is_placed:
            task.add_to(loads, plan[index], -1)
        allowed = range(task.first_option(plan), last_option(followers[index], plan) + 1)
        ranked = _ranked_options(
            problem, task, loads, is_early=bool(followers[index]) and not is_placed
        )
        plan[index] = next(option for option in ranked if option in allowed)
        task.add_to(loads, plan[index])


def _order(problem: Problem) -> list[int]:
    """Return the movable tasks: chains from their beginning, and then the largest first."""
    ranks = [
        (bool(task.follows), _pressure(task), -index) for index, task in enumerate(problem.tasks)
    ]
    for index, task in reversed([*enumerate(problem.tasks)]):
        for earlier in task.follows:
            ranks[earlier] = max(ranks[earlier], ranks[index])
    return sorted(problem.movable, key=ranks.__getitem__, reverse=True)


def _pressure(task: Task) -> float:
    """Return a task's use of resources, divided by the room in which it can move."""
    size = sum(profile.sum() for profile in task.usage.values()) * task.starts.shape[1]
    return float(size / (1 + np.ptp(task.starts[:, 0])))


def _ranked_options(problem: Problem, task: Task, loads: Loads, *, is_early: bool) -> list[int]:
    """Return a task's options, the best first. Of equal ones, that is the cheapest or earliest."""
    excess: Floats = np.zeros(len(task.costs))
    crowding = excess.copy()
    for name, profile in task.usage.items():
        after = loads[name][task.slots(name)] + profile
        if name in problem.limits:
            excess += np.maximum(after - problem.limits[name] - TOLERANCE, 0).sum(axis=(1, 2))
        else:
            weights = np.exp(STEEPNESS * (after / after.max() - 1))
            crowding += (weights * profile).sum(axis=(1, 2)) / profile.sum()
    ties = task.starts[:, 0] if is_early else task.costs
    return [*map(int, np.lexsort((ties, crowding.round(9), excess.round(9))))]
