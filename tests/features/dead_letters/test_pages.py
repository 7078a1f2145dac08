"""Tests for the Dead letters page: filtering by target and starting redrives."""

from __future__ import annotations

import pytest

from engine.model.runs.execution import AttemptOutcome
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode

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
    assert list(at.dataframe[1].value["job"]) == ["ops/listed"]
    at.number_input(key="dead_pace").set_value(30)
    at.button(key="dead_start").click().run()
    assert redriven_runs(module_node) == [run]
    redrive = module_pages.client.redrives.list()["redrives"][0]
    assert redrive["per_minute"] == 30
    assert "No dead letters" in texts(at)
    assert f"Cancel {redrive['id']} now" in [button.label for button in at.button]


@pytest.mark.slow
def test_target_links_to_its_dead_letters(module_pages: Pages, module_node: ServedNode) -> None:
    run = fail_run(module_pages, module_node, "default", "api")
    fail_run(module_pages, module_node, "default", "other")
    press(module_pages.open("targets.targets", target="api.example:443"), "Show dead letters")
    [(page, params)] = module_pages.went
    assert (page, params) == ("dead_letters", {"dead_target": "api.example:443"})
    at = module_pages.open(PAGE, **params)
    assert list(at.dataframe[0].value["target"]) == ["api.example:443"]
    at.button(key="dead_start").click().run()
    assert redriven_runs(module_node) == [run]
