"""Whatever selects a workflow, by its name or by a tag, also selects its steps."""

from __future__ import annotations

import pytest

from engine.history.costs import ran_in
from engine.model.kinds.budget import BudgetSpec
from engine.model.kinds.rule import RuleSpec
from tests.kit.steps import create, create_nightly, start_nightly

HTTPS_ONLY = {"not": {"field": "webhook.url", "operator": "starts_with", "value": "http://"}}


def policy(type_):
    rules = [{"name": "https-only", "condition": HTTPS_ONLY}]
    return {"name": "tls", "type": type_, "action": "deny", "tags": ["team:etl"], "rules": rules}


@pytest.mark.parametrize("selector", [{"jobs": ("nightly",)}, {"tags": ("team:etl",)}])
async def test_alert_rules_and_budgets(door, client, selector):
    await create_nightly(client)
    rule = RuleSpec.model_construct(**selector)
    budget = BudgetSpec.model_construct(**selector)
    for name, is_selected in {"nightly.load": True, "inner.deep": False}.items():
        job = door.store.view.job(f"default/{name}")
        assert rule.covers(job) == is_selected
        assert budget.covers(job.id, f"default/{name}", job.spec.tags, "") == is_selected


async def test_the_costs_of_a_workflow_include_its_steps_under_its_tags(door, client):
    await create_nightly(client)
    _, requests = await start_nightly(door, client)
    for request in requests:
        door.finish(request.execution.id)
    assert door.history.wait_for(door.store.index, 60)
    ran = ran_in(door.history, 0, 1 << 60, [door.store.view.job("default/nightly").id])
    assert {version.name: (version.runs, version.tags) for version in ran} == {
        "nightly.fan": (2, {"team": "etl"}),
        "nightly.load": (1, {"team": "etl"}),
    }


async def test_a_policy_for_a_tag_checks_steps_when_they_are_written(client):
    await create(client, "policies", policy("job"))
    nodes = {"load": {"type": "http", "config": {"url": "http://h/"}}}
    workflow = {"name": "nightly", "nodes": nodes, "tags": {"team": "etl"}}
    refused = await client.post("/api/v1/workflows", json=workflow)
    assert refused.status_code == 403
    assert refused.json()["error"]["details"][0]["field"].startswith("nodes.load.")


async def test_a_policy_for_runs_checks_steps_and_an_exception_covers_them(door, client):
    await create_nightly(client)
    await create(client, "policies", policy("execution"))
    view, now_us = door.store.view, door.clock.now_us()
    refused = await client.post("/api/v1/workflows/default/nightly/trigger")
    assert refused.status_code == 403
    assert view.held_at(view.job("default/nightly"), now_us + 60_000_000)
    exception = {"name": "old", "policy": "tls", "about": ["nightly"], "reason": "Old."}
    await create(
        client, "exceptions", exception | {"owner": "ann", "until": "2099-01-01T00:00:00Z"}
    )
    await create(client, "exceptions/default/old/-/approve", {})
    await start_nightly(door, client)
