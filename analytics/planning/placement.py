"""Finds a good plan quickly and repeatably, by placing one task at a time.

It is what the solver has to beat, and the result for a problem that is too large for the solver.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from analytics.planning.problem import TOLERANCE, Floats, Loads, Problem, Task

ROUNDS: Final = 6
BISECTIONS: Final = 6
TWO_STARTS_TASKS_MAX: Final = 200
STEEPNESS: Final = 12
"""How much more a slot counts at the peak than without load, as an exponent."""


def place(problem: Problem, start: list[int] | None = None) -> list[int]:
    """Improve a plan, which by default places the largest tasks first, and undo needless moves."""
    if problem.order and not start:
        return min((place(problem, plan) for plan in _ordered_starts(problem)), key=problem.score)
    plan, loads = [*(start or problem.latest_plan())], problem.loads(start)
    plans, order = [start] if start else [], placement_order(problem)
    while len(plans) < ROUNDS and plans[-2:] != [plan, plan]:
        _place_each(problem, order, plan, loads, is_placed=bool(plans))
        plans.append([*plan])
        if problem.order:  # a task can only move into room that its neighbor has left
            order.reverse()
    if problem.order and not problem.limits:
        # The start is tightly packed. At the same peaks, the spread of a later round is safer.
        plans = [min(reversed(plans), key=lambda plan: round(sum(problem.peaks(plan).values()), 6))]
    return _without_needless_moves(problem, min(plans, key=problem.score))


def _ordered_starts(problem: Problem) -> list[list[int]]:
    """Return plans to improve: the best tightly packed one, and the one with the fewest moves.

    Tasks that spread out would leave no room for those after them. Each is therefore placed as
    early as a limit allows, and the lowest limit that all of them fit under is found by bisection.
    """
    latest, order = problem.latest_plan(), placement_order(problem)

    def packed(peaks: dict[str, float]) -> tuple[list[int], list[str]]:
        limited, plan = replace(problem, limits={**peaks, **problem.limits}), [*latest]
        _place_each(limited, order, plan, problem.loads(), is_placed=False)
        return plan, limited.exceeded(plan)

    cheapest = [int(task.costs.argmin()) for task in problem.tasks]
    high = problem.peaks(cheapest)
    fixed = problem.loads()
    low = {name: float(fixed[name].max()) for name in high}
    plans = []
    for _ in range(1 if high.keys() <= problem.limits.keys() else BISECTIONS):
        middle = {name: (low[name] + high[name]) / 2 for name in high}
        plan, exceeded = packed(middle)
        plans.append(plan)
        for name, peak in middle.items():
            (low if name in exceeded else high)[name] = peak
    tries_both = len(order) <= TWO_STARTS_TASKS_MAX and problem.is_valid(cheapest)
    return [min(plans, key=problem.score), *[cheapest] * tries_both]


def _without_needless_moves(problem: Problem, plan: list[int]) -> list[int]:
    """Give each task its cheapest option, if that raises no peak and exceeds no limit."""
    loads, followers = problem.loads(plan), problem.followers()
    limits = {**problem.peaks(plan), **problem.limits}
    order = placement_order(problem) if problem.order else problem.movable
    for index in [*reversed(order), *order] if problem.order else order:
        task = problem.tasks[index]
        task.add_to(loads, plan[index], -1)
        cheapest = int(task.costs.argmin())
        fits = all(
            (loads[name][task.slots(name, cheapest)] + profile).max() <= limits[name] + TOLERANCE
            for name, profile in task.usage.items()
        )
        if fits and cheapest in problem.allowed(index, plan, followers):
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
        allowed = problem.allowed(index, plan, followers)
        is_early = bool(followers[index] or problem.order) and not is_placed
        ranked = _ranked_options(problem, task, loads, is_early=is_early)
        plan[index] = next(option for option in ranked if option in allowed)
        task.add_to(loads, plan[index])


def placement_order(problem: Problem) -> list[int]:
    """Return the movable tasks: chains from their beginning, and then the largest first.

    If they keep their present order, that comes before both.
    """
    ranks = [
        (bool(task.follows), _pressure(task), -index) for index, task in enumerate(problem.tasks)
    ]
    for index, task in reversed([*enumerate(problem.tasks)]):
        for earlier in task.follows:
            ranks[earlier] = max(ranks[earlier], ranks[index])
    order = sorted(problem.movable, key=ranks.__getitem__, reverse=True)
    return sorted(order, key=problem.order.position) if problem.order else order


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
