"""A step behind a `true` or `false` edge runs only if its condition lets it."""

import pytest

from app.node.health import upgrade_alarms
from engine.model.runs.execution import Status
from engine.state.messages.cluster import Barrier
from tests.engine.state.machine import Machine
from tests.kit.engine.workflows import HTTP, names

GUARDED = "prep -> drop, no -> drop: true"
REVIEWED = "no -> publish: true, no -> review: false, review -> publish"


def workflow(edges, join="all_success", level=8):
    """Steps called `yes...` and `no...` are conditions. The last step has the given join."""
    machine, edges, nodes = Machine(level), edges.split(", "), {}
    for name in (name for edge in edges for name in edge.partition(":")[0].split(" -> ")):
        result = {"yes": "true", "no": "false"}.get(name.rstrip("2"))
        nodes[name] = {"type": "condition", "config": {"expression": result}} if result else HTTP
    machine.workflow(nodes | {name: nodes[name] | {"condition": join}}, *edges)
    return machine


def sent(machine):
    assert machine.run().status is Status.SUCCESS
    return " ".join(sorted(names(machine)))


@pytest.mark.parametrize(
    ("edges", "steps"),
    [
        (GUARDED, "prep"),
        ("prep -> drop, yes -> drop: true", "drop prep"),
        ("prep -> drop, yes -> drop: false", "prep"),
        (f"{GUARDED}, drop -> vacuum", "prep"),
        (f"prep -> no, {GUARDED}", "prep"),
        (f"no -> prep, {GUARDED}", "prep"),
        (f"no -> warn: false, {GUARDED}", "prep warn"),
        ("yes -> drop: true, no -> drop: true", ""),
        ("yes -> drop: true, yes2 -> drop: true", "drop"),
        ("no -> yes: true, yes -> drop: true, prep -> drop", "prep"),
        (f"yes -> a: true, yes -> b: false, a -> prep, b -> prep, prep -> no, {GUARDED}", "a prep"),
    ],
)
def test_a_condition_guards_its_step_whatever_else_leads_there(edges, steps):
    assert sent(workflow(edges)) == steps


@pytest.mark.parametrize(
    ("edges", "steps"),
    [
        ("yes -> a: true, yes -> b: false, a -> end, b -> end", "a end"),
        ("no -> a: true, a -> end, prep -> end", "end prep"),
        (REVIEWED, "publish review"),
        (REVIEWED.replace("no", "yes"), "publish"),
        (f"{REVIEWED}, prep -> publish", "prep publish review"),
        ("no -> end: true, no -> yes: false, yes -> end: true", "end"),
        ("yes -> end: true, yes -> no: false, no -> end: true", "end"),
        ("no -> end: true, no -> no2: false, no2 -> end: true, prep -> end", "prep"),
    ],
)
def test_the_branches_of_a_condition_merge(edges, steps):
    assert sent(workflow(edges)) == steps


@pytest.mark.parametrize(
    ("edges", "join", "steps"),
    [
        (GUARDED, "all_complete", "prep"),
        ("no -> drop: true", "all_complete", ""),
        ("no -> drop: true", "any_complete", ""),
        ("yes -> drop: true", "all_complete", "drop"),
        (REVIEWED, "all_complete", "publish review"),
        ("no -> drop: true, yes -> drop: true", "any_success", "drop"),
    ],
)
def test_only_a_step_that_waits_for_any_edge_can_start_by_another(edges, join, steps):
    assert sent(workflow(edges, join)) == steps


def test_a_cleanup_after_a_failed_review_still_runs():
    machine = workflow(REVIEWED.replace("review", "bad"), "all_complete")
    machine.answer = lambda name, _run: None if name.endswith("bad") else "ok"
    assert machine.run().status is Status.FAILED
    assert names(machine) == ["bad", "publish"]


def test_an_old_log_replays_without_the_guard():
    assert sent(workflow(GUARDED, level=7)) == "drop prep"


@pytest.mark.parametrize(
    ("edges", "join", "alarms"),
    [
        (GUARDED, "all_success", 1),
        ("no -> drop: true", "any_complete", 1),
        (GUARDED, "any_success", 0),
        ("prep -> no, no -> drop: true", "all_success", 0),
        (REVIEWED, "all_success", 0),
    ],
)
def test_the_upgrade_names_the_workflows_that_it_changes(edges, join, alarms):
    machine = workflow(edges, join, level=7)
    machine.level = 8
    machine.do(Barrier())
    assert ["skipped" in alarm.message for alarm in upgrade_alarms(machine.view)] == [True] * alarms


ALERTED = "a -> bad, bad -> c, a -> alert: failure, bad -> alert: failure, c -> alert: failure"
MIRRORED = "bad -> mirror: failure, bad -> load, mirror -> load"
RESTORED = "backup -> bad, backup -> restore, bad -> restore: failure"


@pytest.mark.parametrize(
    ("edges", "join", "if_it_fails", "if_it_succeeds"),
    [
        (ALERTED, "all_success", "a alert bad", "a bad c"),
        (ALERTED, "all_complete", "a alert bad", "a bad c"),
        (ALERTED, "any_complete", "a alert bad", "a bad c"),
        (MIRRORED, "all_success", "bad load mirror", "bad load"),
        ("bad -> m: failure, bad -> t, t -> z, m -> z", "all_success", "bad m z", "bad t z"),
        ("bad -> b, b -> end, bad -> end: failure", "all_success", "bad end", "b bad end"),
        (RESTORED, "all_success", "backup bad restore", "backup bad"),
        # The report is no fallback, because it also follows a success.
        ("bad -> r: complete, r -> z, bad -> z", "all_success", "bad r", "bad r z"),
        (f"bad2 -> load, {MIRRORED}", "all_success", "bad bad2 mirror", "bad bad2 load"),
    ],
)
def test_a_failure_edge_is_a_branch(edges, join, if_it_fails, if_it_succeeds):
    machine = workflow(edges, join)
    machine.answer = lambda _name, _run: "ok"
    assert sent(machine) == if_it_succeeds
    machine = workflow(edges, join)
    machine.answer = lambda name, _run: None if "bad" in name else "ok"
    machine.run()
    assert " ".join(sorted({*names(machine)})) == if_it_fails


@pytest.mark.parametrize(
    ("edges", "alarms"), [(MIRRORED, 1), (RESTORED, 1), ("a -> b: failure, a -> c", 0)]
)
def test_the_upgrade_names_the_workflows_whose_failure_edges_change(edges, alarms):
    machine = workflow(edges, level=7)
    machine.level = 8
    machine.do(Barrier())
    assert len([*upgrade_alarms(machine.view)]) == alarms


@pytest.mark.parametrize("level", [7, 8])
def test_the_handler_of_a_stored_workflow_still_makes_up_for_the_failure(level):
    machine = workflow("bad -> notify: failure", level=7)
    machine.answer = lambda name, _run: None if "bad" in name else "ok"
    machine.level = level
    assert machine.run().status is Status.SUCCESS
    assert {*names(machine)} == {"bad", "notify"}
