"""Solves a planning problem as a mixed-integer program, with HiGHS.

There is a binary variable for each option of a task, and a continuous one for each resource's peak.
"""

from __future__ import annotations

import time
from itertools import pairwise
from typing import Any, Final, NamedTuple

import numpy as np
from scipy import sparse
from scipy.optimize import Bounds, LinearConstraint, milp

from analytics.planning.placement import place
from analytics.planning.problem import SLOTS, Floats, Problem, Slots

OPTIONS_MAX: Final = 30_000
"""With more, HiGHS does not get beyond preparing the problem."""
GAP: Final = 0.03
"""A plan whose cost is this close to the bound is not improved further."""
_OPTIMAL, _INFEASIBLE = 0, 2


class Solution(NamedTuple):
    """The best plan found, and a cost that no plan is below: infinite if the limits conflict."""

    plan: list[int]
    bound: float = 0.0


def solve(problem: Problem, seconds: float) -> Solution:
    """Return the best plan that is found in about this time."""
    deadline, plan = time.monotonic() + seconds, place(problem)
    costs = [problem.tasks[index].costs for index in problem.movable]
    if not 0 < (count := sum(map(len, costs))) <= OPTIONS_MAX:
        return Solution(plan)
    names = [*problem.peaks(plan)]
    objective = np.concatenate([*costs, [name not in problem.limits for name in names]])
    is_offered = _offered_options(problem, plan)
    bounds = Bounds(0, [*is_offered, *(problem.limits.get(name, np.inf) for name in names)])
    constraints, bound = _constraints(problem, names), 0.0
    for is_integral in (False, True):  # the relaxation's bound often shows that the plan is good
        left_s = deadline - time.monotonic()
        if left_s <= 0 or problem.score(plan) <= (0, (1 + GAP) * bound):
            break
        result = milp(
            objective,
            integrality=[is_integral] * count + [False] * len(names),
            bounds=bounds,
            constraints=constraints,
            options={"time_limit": left_s, "mip_rel_gap": GAP, "presolve": False},
        )
        if result.status == _INFEASIBLE:
            bound = np.inf
            break
        if result.x is not None and (is_integral or result.status == _OPTIMAL):
            bound = max(bound, result.mip_dual_bound if is_integral else result.fun)
            if problem.is_valid(rounded := _rounded(problem, result.x)):
                plan = min(plan, place(problem, rounded), key=problem.score)
    return Solution(plan, 0.0 if problem.order else bound)  # it has not seen all options


def _offered_options(problem: Problem, plan: list[int]) -> list[int]:
    """Return 1 for each option that the solver may choose. Any choice of these keeps the order."""
    options = [range(len(task.costs)) for task in problem.tasks]
    windows = problem.order.windows(plan) if problem.order else options
    return [
        int(option in windows[index] and option in problem.options(index))
        for index in problem.movable
        for option in options[index]
    ]


def _rounded(problem: Problem, values: Floats) -> list[int]:
    plan = problem.latest_plan()
    for index in problem.movable:
        own, values = np.split(values, [len(problem.tasks[index].costs)])
        plan[index] = int(
            np.clip(own.argmax(), problem.tasks[index].first_option(plan), plan[index])
        )
    return plan


def _constraints(problem: Problem, names: list[str]) -> list[Any]:
    """Return that each task takes one option, in order, and that no load exceeds its peak."""
    tasks, fixed = [problem.tasks[index] for index in problem.movable], problem.loads()
    firsts = np.cumsum([0, *(len(task.costs) for task in tasks)])
    count, width = firsts[-1], firsts[-1] + len(names)
    choices = sparse.csr_array((np.ones(count), np.arange(count), firsts), (len(tasks), width))
    constraints = [LinearConstraint(choices, 1, 1), _order_constraint(problem, firsts, width)]
    fingerprint = np.random.default_rng(0).random(width)
    for peak, name in enumerate(names, count):
        is_start = np.zeros(SLOTS, bool)  # a load only rises when a run starts
        for task in problem.tasks:
            is_start[task.starts % SLOTS] |= name in task.usage
        entries = [(-np.ones(SLOTS), np.arange(SLOTS), np.full(SLOTS, peak))]
        for first, task in zip(firsts, tasks, strict=False):
            if name in task.usage:
                option, _, offset = used = np.nonzero(is_start[slots := task.slots(name)])
                entries.append((task.usage[name][offset], slots[used], first + option))
        values, rows, columns = map(np.concatenate, zip(*entries, strict=True))
        matrix = sparse.csr_array((values, (rows, columns)), (SLOTS, width))
        # Most days are alike. Of equal rows, only that with the highest fixed load matters.
        order = np.argsort(-fixed[name])
        kept = order[np.unique((matrix @ fingerprint)[order], return_index=True)[1]]
        constraints.append(LinearConstraint(matrix[kept], ub=-fixed[name][kept]))
    return constraints


def _order_constraint(problem: Problem, firsts: Slots, width: int) -> LinearConstraint:
    columns = dict(zip(problem.movable, pairwise(firsts), strict=True))
    rows = [
        {earlier: first, index: -np.arange(len(task.costs))}
        for index, task in enumerate(problem.tasks)
        for earlier, first in task.follows.items()
    ]
    matrix, limits = sparse.lil_array((len(rows), width)), np.zeros(len(rows))
    for number, row in enumerate(rows):
        for index, values in row.items():
            if index in columns:
                matrix[number, slice(*columns[index])] = values
            else:
                limits[number] -= values[0]
    return LinearConstraint(matrix.tocsr(), ub=limits)
