"""Of workflows of all shapes: the critical path decides, and what is advised is enough."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from analytics.workflows.critical_path import PlannedStep, plan, required_speedup, steps_of
from engine.model.targets.workflow import WorkflowSteps
from tests.kit.graphs import graph

SEEDS = range(60)


def _steps(seed: int) -> dict[str, PlannedStep]:
    found, chance = graph(seed, 25), Random(seed)
    nodes = {
        name: {"type": kind, "condition": chance.choice(["all_success"] * 4 + ["any_success"])}
        for name, kind in found.types.items()
    }
    edges = [f"{source} -> {target}" for source, target in found.edges]
    takes = {name: chance.randint(0, 3_600) * 1_000_000 for name in nodes}
    return steps_of(WorkflowSteps.model_validate({"nodes": nodes, "edges": edges}), takes)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_step_has_exactly_its_spare_time(seed: int) -> None:
    steps = _steps(seed)
    found = plan(steps)
    assert sum(steps[name].takes for name in found.critical) == found.ends
    for name, planned in found.steps.items():
        assert planned.ends - planned.begins == steps[name].takes
        longer = {**steps, name: replace(steps[name], takes=steps[name].takes + planned.spare)}
        assert plan(longer).ends == found.ends, "within it the end does not move"
        assert planned.spare == 0 or name not in found.critical


@pytest.mark.parametrize("seed", SEEDS)
def test_what_is_quickened_as_told_is_done_in_time(seed: int) -> None:
    steps = _steps(seed)
    within = int(plan(steps).ends * Random(seed).uniform(0.2, 1.1))
    told = required_speedup(steps, within)
    assert told.excess == max(0, plan(steps).ends - within)
    for name, takes in told.alone.items():
        assert takes < steps[name].takes
        assert plan({**steps, name: replace(steps[name], takes=takes)}).ends <= within
    if told.share is not None:
        all_of_them = {
            name: one if one.is_fixed else replace(one, takes=int(one.takes * told.share))
            for name, one in steps.items()
        }
        assert plan(all_of_them).ends <= within


def test_what_only_follows_a_failure_is_not_planned() -> None:
    nodes = {name: {"type": "job"} for name in ("load", "mend", "tell", "report", "undo")}
    nodes["undo"]["compensates"] = "load"
    edges = ["load -> mend: failure", "mend -> tell", "load -> report: complete"]
    workflow = WorkflowSteps.model_validate({"nodes": nodes, "edges": edges})
    assert set(steps_of(workflow, {})) == {"load", "report"}
