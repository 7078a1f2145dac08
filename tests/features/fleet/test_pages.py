"""Tests for the Fleet page: problems, links to member consoles, baselines and upgrades."""

from __future__ import annotations

import pytest

from app.features.fleet.states import ClusterState, fleet_states
from tests.kit.features.fleet import HEALTH
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.served import ServedNode

CONSOLE = "https://chronos.eu.example.com"


@pytest.fixture(scope="module", autouse=True)
def members(module_node: ServedNode) -> None:
    """Add a healthy member `eu` and an unreachable member `us`. Both are really the node itself."""
    cluster = {"kind": "cluster", "connection": "self"}
    documents = [
        {"kind": "connection", "name": "self", "url": module_node.url},
        cluster | {"name": "eu", "labels": {"region": "eu"}, "console": CONSOLE},
        cluster | {"name": "us"},
    ]
    with pages_of(module_node.url) as pages:
        pages.client.apply_documents({"documents": documents})
    states = module_node.api_node.context.get(fleet_states)
    states.by_name |= {"eu": ClusterState(0, 0), "us": ClusterState(0, 0)}
    states.record_response("eu", HEALTH)
    states.record_failure("us", "no *answer*")


def test_problems_come_first_and_links_lead_to_the_cluster(module_pages: Pages) -> None:
    at = module_pages.open("fleet.fleet", cluster="eu")
    first = next(block.value for block in at.markdown if "badge" in block.value)
    assert "unreachable" in first
    assert r"no \*answer\*" in first, "errors from other clusters are not Markdown"
    assert f"{CONSOLE}/job?id=default%2Fa" in texts(at)


def test_empty_fleet_shows_an_empty_state(pages: Pages) -> None:
    assert "manages no other clusters" in unescaped_texts(pages.open("fleet.fleet"))


@pytest.mark.slow
def test_a_baseline_is_pushed_as_it_was_planned(module_pages: Pages) -> None:
    baselines = module_pages.client.baselines
    disk = {"kind": "semaphore", "name": "disk", "permits": 2}
    baselines.create({"name": "house", "clusters": {"region": "eu"}, "documents": [disk]})
    change = "created semaphore/default/disk"
    at = module_pages.open("fleet.fleet", fleet_view="Baselines")
    assert change not in unescaped_texts(at), "the clusters are only queried on request"
    assert change in unescaped_texts(press(at, "Preview push"))
    baselines.patch("house", {"documents": [disk | {"permits": 3}]})
    assert "plan again" in unescaped_texts(press(at, "Push now"))
    assert baselines.status("house")["pushed_version"] is None
    press(press(at, "Preview push"), "Push now")
    assert baselines.status("house")["pushed_version"] == 2


def test_page_shows_the_next_cluster_to_upgrade(module_pages: Pages) -> None:
    at = module_pages.open("fleet.fleet", fleet_view="Upgrades", version="99")
    assert "to **99** next: **eu**" in unescaped_texts(at)
