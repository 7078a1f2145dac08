"""Tests for region alarms and metrics."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import httpx

from app.features.regions.health import region_alarms
from app.features.regions.wiring import coordinator
from engine.federation.members import Member
from tests.features.regions.lost_region import lose_region
from tests.kit.api_node import ApiNode
from tests.kit.features.jobs import document


async def test_a_lost_region_raises_an_alarm_and_its_jobs_count_elsewhere(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    assert [*region_alarms(api_node.store.view, None)] == []
    documents = [
        {"kind": "region", "name": "eu"},
        {"kind": "placement", "name": "all", "mode": "failover", "regions": ["us", "eu"]},
    ]
    await client.post("/api/v1/apply", json={"documents": documents})
    await client.post("/api/v1/jobs", json=document(enabled=True))
    lose_region(api_node)
    (alarm,) = region_alarms(api_node.store.view, None)
    assert "the region us is away" in alarm.message
    metrics = (await client.get("/metrics")).text
    assert 'chronos_region_up{region="us"} 0.0' in metrics
    assert 'chronos_region_jobs{region="eu"} 1.0' in metrics


async def test_an_unresponsive_region_is_down_even_without_a_majority(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    lose_region(api_node, (Member(name="eu"), Member(name="us")))
    api_node.context.get(coordinator)._turns.peer = SimpleNamespace(
        name="eu", silence_us=lambda _: 75_000_000
    )
    metrics = (await client.get("/metrics")).text
    assert 'chronos_region_up{region="us"} 0.0' in metrics
    assert 'chronos_region_up{region="eu"} 1.0' in metrics


def test_alarms_without_a_majority_state_which_jobs_do_not_run(api_node: ApiNode) -> None:
    lose_region(api_node, (Member(name="eu"), Member(name="us")))

    def alarms(silence_us: int, *, holds: bool) -> list[str]:
        peer: Any = SimpleNamespace(name="eu", holds=holds, silence_us=lambda _: silence_us)
        return [alarm.message for alarm in region_alarms(api_node.store.view, peer)]

    assert alarms(10_000_000, holds=False) == [], "it has only begun"
    assert "cannot fail over" in alarms(20_000_000, holds=True)[0]
    assert "shared jobs do not run here" in alarms(20_000_000, holds=False)[0]
