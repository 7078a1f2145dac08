"""Tests for the Fleet page: problems, links to member consoles, baselines and upgrades."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts, unescaped_texts
from tests.kit.fixtures.pages import RecordingClient
from tests.kit.fixtures.responses.operation import BASELINE_PLAN


def test_problems_come_first_and_links_lead_to_the_cluster(pages: Any) -> None:
    at = pages.open("fleet.fleet", cluster="eu")
    first = next(block.value for block in at.markdown if "badge" in block.value)
    assert "unreachable" in first
    assert r"no \*answer\*" in first, "what others say is text"
    link = "https://chronos.eu.example.com/job?id=default%2Forders"
    assert link in texts(at)


def test_empty_fleet_shows_an_empty_state(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["fleet"] = []
    assert "manages no other clusters" in unescaped_texts(pages.open("fleet.fleet"))


def test_a_baseline_is_pushed_as_it_was_planned(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("fleet.fleet", fleet_view="Baselines")
    assert not recorder.called("baseline_plan"), "clusters are asked once somebody wants to know"
    at = press(at, "Plan")
    assert "created policy//no-nights" in unescaped_texts(at)
    recorder.answers["baseline_plan"] = BASELINE_PLAN | {"version": 4, "plan_id": "edited"}
    press(at, "Push now")
    (((name, version), options),) = recorder.called("push_baseline")
    assert (name, version, options["plan_id"]) == ("house", 3, "planned")


def test_page_shows_the_next_cluster_to_upgrade(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("fleet.fleet", fleet_view="Upgrades", version="0.2.0")
    assert "next: **eu**" in unescaped_texts(at)
    assert recorder.called("upgrade_order") == [(("0.2.0",), {})]
