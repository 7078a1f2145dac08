"""Tests for the Dead letters page: filtering by target and starting redrives."""

from __future__ import annotations

import pytest

from engine.core.clock import rfc3339
from engine.model.runs.execution import AttemptOutcome
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import buttons, press, texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

PAGE = "dead_letters.dead_letters"


def fail_run(pages: Pages, node: ServedNode, namespace: str, host: str) -> str:
    """Create a job with one dead letter, and return the ID of that run."""
    job = {
        "name": host,
        "namespace": namespace,
        "schedule": "@yearly",
        "retry_policy": {"max_attempts": 1},
        "webhook": {"url": f"https://{host}.example/run"},
    }
    run = pages.client.jobs.trigger(pages.client.jobs.create(job)["id"])["id"]
    node.door.begin(run)
    node.door.finish(run, AttemptOutcome.FAILED)
    assert node.door.history.wait_for(node.door.store.view.applied_index, 60)
    return run


def redriven_runs(node: ServedNode) -> list[str]:
    return [run for run, _ in node.door.store.view.redrives()[-1].runs]


def test_listed_runs_are_redriven_at_the_chosen_rate(
    module_pages: Pages, module_node: ServedNode
) -> None:
    run = fail_run(module_pages, module_node, "ops", "listed")
    fail_run(module_pages, module_node, "shop", "unlisted")
    at = module_pages.open(PAGE, ns="ops")
    table_of(at, "dead_letters").act("Rerun")
    at.number_input(key="dead_pace").set_value(30)
    press(at, "Rerun 1 run")
    assert redriven_runs(module_node) == [run]
    redrive = module_pages.client.redrives.list()["redrives"][0]
    assert redrive["per_minute"] == 30
    assert table_of(at, "dead_letters").ids == []
    press(table_of(at, "redrives").act("Cancel", redrive["id"]), "Cancel 1 redrive")
    assert module_pages.client.redrives.list()["redrives"][0]["state"] == "cancelled"


def test_only_the_selected_run_is_rerun_while_the_list_changes(
    module_pages: Pages, module_node: ServedNode
) -> None:
    taken, selected = (fail_run(module_pages, module_node, "moving", host) for host in "ab")
    drawn = table_of(module_pages.open(PAGE, ns="moving"), "dead_letters")
    fail_run(module_pages, module_node, "moving", "c")
    press(drawn.act("Rerun", selected), "Rerun 1 run")
    assert redriven_runs(module_node) == [selected]

    at = drawn.act("Rerun", taken)
    module_pages.client.redrives.start({"executions": [taken]})  # by a colleague
    assert "already rerun" in texts(press(at, "Rerun 1 run"))
    assert redriven_runs(module_node) == [taken]


@pytest.mark.slow
def test_target_links_to_its_dead_letters(module_pages: Pages, module_node: ServedNode) -> None:
    run = fail_run(module_pages, module_node, "default", "api")
    fail_run(module_pages, module_node, "default", "other")
    press(module_pages.open("targets.targets", target="api.example:443"), "Show dead letters")
    [(page, params)] = module_pages.went
    assert (page, params) == ("dead_letters", {"dead_target": "api.example:443"})
    at = module_pages.open(PAGE, **params)
    assert table_of(at, "dead_targets")["Target"] == ["api.example:443"]
    assert table_of(at, "dead_letters").ids == [run]


def test_rerun_all_leaves_out_the_runs_that_failed_after_it_was_chosen(
    module_pages: Pages, module_node: ServedNode
) -> None:
    run = fail_run(module_pages, module_node, "all", "a")
    assert "Rerun 1 run" in buttons(press(module_pages.open(PAGE, ns="all"), "Rerun all"))
    chosen = {"namespace": "all", "until": rfc3339(module_node.door.clock.now_us() + 1)}
    at = module_pages.open_part(PAGE, "_rerun_all", chosen)
    fail_run(module_pages, module_node, "all", "b")
    press(at, "Rerun 1 run")
    assert redriven_runs(module_node) == [run]


def test_rerun_all_does_not_start_more_runs_than_it_showed(
    module_pages: Pages, module_node: ServedNode
) -> None:
    fail_run(module_pages, module_node, "grown", "a")
    at = module_pages.open_part(PAGE, "_rerun_all", {"namespace": "grown"})
    fail_run(module_pages, module_node, "grown", "b")  # such as a job that now matches a filter
    before = len(module_node.door.store.view.redrives())
    press(at, "Rerun 1 run")
    assert len(module_node.door.store.view.redrives()) == before
    assert buttons(at) == ["Rerun 2 runs"]
