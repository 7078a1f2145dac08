"""Tests for resolving a conflict between concurrent edits of a job in two regions."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import Page, expect

from tests.features.regions.federated import federated
from tests.kit.api_node import ApiNode
from tests.kit.browser import accessibility_violations
from tests.kit.cluster import wait_for
from tests.kit.console import console_of, idle
from tests.kit.served import ServedNode

pytestmark = pytest.mark.browser
JOB = {"name": "orders", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:1/"}}
PATH = "jobs/default/orders"


@pytest.fixture
def served(tmp_path: Path) -> Iterator[list[ServedNode]]:
    """Two regions that edited the same job while they were disconnected."""
    regions: list[ServedNode] = []

    @asynccontextmanager
    async def opened(folder: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
        regions.append(ServedNode(folder))
        async with httpx.AsyncClient(base_url=regions[-1].url, timeout=60) as client:
            yield regions[-1].api_node, client

    async def edit() -> None:
        async with federated(tmp_path, opened=opened) as (eu, us):
            await eu.write("POST", "jobs", JOB)
            await us.until(PATH, bool)
            eu.is_cut = us.is_cut = True
            for region in (eu, us):
                await region.write("PATCH", PATH, {"description": f"by {region.name}"})
            eu.is_cut = us.is_cut = False
            await eu.until("regions/-/conflicts", lambda conflicts: conflicts["total"])
            await eu.until(PATH, lambda job: job["description"] == "by us")

    try:
        with ThreadPoolExecutor(1) as apart:  # separate from the browser's event loop
            apart.submit(lambda: asyncio.run(edit())).result()
        yield regions
    finally:
        for server in regions:
            server.stop()


def test_user_resolves_a_conflict_with_the_overruled_edit(
    served: list[ServedNode], tmp_path: Path, page: Page
) -> None:
    eu = served[0]

    def description() -> str:
        text: str = httpx.get(f"{eu.url}/api/v1/{PATH}").json()["data"]["description"]
        return text

    assert description() == "by us"
    with console_of(eu, tmp_path) as console:
        page.goto(f"{console.url}/regions?tab=conflicts")
        idle(page)
        expect(page.get_by_text("job default/orders")).to_be_visible()
        assert not accessibility_violations(page)
        page.get_by_role("button", name="Apply the edit in eu").click()
        wait_for(lambda: description() == "by eu", what="the edit holds")
