"""Tests that the regions page shows a lost region and where its jobs now run."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Page, expect

from engine.federation.members import Member
from tests.features.regions.lost_region import MEMBERS, lose_region
from tests.kit.browser import accessibility_violations
from tests.kit.console import console_of, idle
from tests.kit.served import ServedNode

pytestmark = pytest.mark.browser


@pytest.fixture
def served(tmp_path: Path) -> Iterator[ServedNode]:
    served = ServedNode(tmp_path / "node")
    webhook = {"url": f"{served.url}/echo"}
    documents = [
        {"kind": "region", "name": "eu", "country": "DE"},
        {"kind": "placement", "name": "all", "mode": "failover", "regions": ["us", "eu"]},
        {"kind": "job", "name": "orders", "schedule": "@daily", "webhook": webhook}
        | {"enabled": True},
    ]
    response = httpx.post(f"{served.url}/api/v1/apply", json={"documents": documents}, timeout=60)
    assert response.status_code == 200, response.text
    yield served
    served.stop()


def test_lost_region_is_shown_without_a_reload(
    served: ServedNode, tmp_path: Path, page: Page
) -> None:
    lose_region(
        served.api_node,
        tuple(Member(name=member.name, country=member.country) for member in MEMBERS),
    )
    with console_of(served, tmp_path) as console:
        page.goto(f"{console.url}/regions")
        idle(page)
        taken_over = page.get_by_text("eu runs 1 of its jobs")
        expect(page.get_by_text("us · 1")).to_be_visible()  # on the map
        expect(taken_over).to_have_count(0)
        lose_region(served.api_node)
        expect(taken_over).to_be_visible()  # without any interaction
        assert not accessibility_violations(page)
        page.get_by_role("button", name="Show jobs").click()
        page.wait_for_url("**/regions?regions_of=us")
