"""Tests that selecting a workflow by name or tag also selects its steps."""

from __future__ import annotations

import pytest

from engine.history.queries.costs import versions_run_in
from engine.model.kinds.budget import BudgetSpec
from engine.model.kinds.rule import RuleSpec
from tests.kit.steps import HTTP, advance, create, create_nightly, start_nightly

HTTPS_ONLY = {"not": {"field": "webhook.url", "operator": "starts_with", "value": "http://"}}


def policy(type_):
    rules = [{"name": "https-only", "condition": HTTPS_ONLY}]
    return {"name": "tls", "type": type_, "action": "deny", "tags": ["team:etl"], "rules": rules}


@pytest.mark.parametrize("selector", [{"jobs": ("nightly",)}, {"tags": ("team:etl",)}])
async def test_alert_rules_and_budgets_cover_a_workflows_own_steps(api_node, client, selector):
    await create_nightly(client)
    rule = RuleSpec.model_construct(**selector)
    budget = BudgetSpec.model_construct(**selector)
    for name, is_selected in {"nightly.load": True, "inner.deep": False}.items():
        job = api_node.store.view.job(f"default/{name}")
        assert rule.covers(job) == is_selected
        assert budget.covers(job.id, f"default/{name}", job.spec.tags, "") == is_selected


async def test_the_costs_of_a_workflow_include_its_steps_under_its_tags(api_node, client):
    await create_nightly(client)
    _, requests = await start_nightly(api_node, client)
    for request in requests:
        api_node.finish(request.execution.id)
    assert api_node.history.wait_for(api_node.store.index, 60)
    ran = versions_run_in(
        api_node.history, 0, 1 << 60, [api_node.store.view.job("default/nightly").id]
    )
    assert {version.name: (version.runs, version.tags) for version in ran} == {
        "nightly.fan": (2, {"team": "etl"}),
        "nightly.load": (1, {"team": "etl"}),
    }


@pytest.mark.slow
async def test_budgets_and_reports_count_each_run_of_a_workflow_once(api_node, client):
    await create_nightly(client)
    foreign = {"name": "pay", "namespace": "bank", "schedule": "@manually"}
    await create(client, "jobs", foreign | {"webhook": HTTP["config"]})
    nodes = {
        "pay": {"type": "job", "config": {"job": "bank/pay"}},
        "sub": {"type": "sub_workflow", "config": {"workflow": "nightly"}},
    }
    outer = await create(client, "workflows", {"name": "outer", "nodes": nodes})
    await create(client, "rates", {"name": "all", "call": 1})
    selectors = {"outer": ["outer"], "both": ["outer", "nightly", "plain"], "job": ["plain"]}
    for name, jobs in selectors.items():
        await create(client, "budgets", {"name": name, "amount": 99, "jobs": jobs})
    for path in ("jobs/default/plain/trigger", "workflows/default/outer/trigger"):
        await create(client, path, {})
        while requests := advance(api_node):
            for request in requests:
                api_node.finish(request.execution.id)
    assert api_node.history.wait_for(api_node.store.index, 60)

    async def cost(path):
        return (await client.get(f"/api/v1/cost/{path}")).json()["data"]

    spent = {
        budget["name"]: budget["current_spend"] for budget in (await cost("budgets"))["budgets"]
    }
    assert spent == {"outer": 5, "both": 6, "job": 2}
    for workflow in (outer["id"], api_node.store.view.job("default/nightly").id):
        assert (await cost(f"jobs/{workflow}/report"))["total_cost"] == 5
    assert (await cost("summary"))["total_cost"] == 7


async def test_a_policy_for_a_tag_checks_steps_when_they_are_written(client):
    await create(client, "policies", policy("job"))
    nodes = {"load": {"type": "http", "config": {"url": "http://h/"}}}
    workflow = {"name": "nightly", "nodes": nodes, "tags": {"team": "etl"}}
    refused = await client.post("/api/v1/workflows", json=workflow)
    assert refused.status_code == 403
    assert refused.json()["error"]["details"][0]["field"].startswith("nodes.load.")


async def test_a_policy_for_runs_checks_steps_and_an_exception_covers_them(api_node, client):
    await create_nightly(client)
    await create(client, "policies", policy("execution"))
    view, now_us = api_node.store.view, api_node.clock.now_us()
    refused = await client.post("/api/v1/workflows/default/nightly/trigger")
    assert refused.status_code == 403
    assert view.held_at(view.job("default/nightly"), now_us + 60_000_000)
    exception = {"name": "old", "policy": "tls", "about": ["nightly"], "reason": "Old."}
    await create(
        client, "exceptions", exception | {"owner": "ann", "until": "2099-01-01T00:00:00Z"}
    )
    await create(client, "exceptions/default/old/-/approve", {})
    await start_nightly(api_node, client)


@pytest.mark.parametrize(("namespace", "sent"), [("default", []), ("bank", ["deep.load", "plain"])])
async def test_a_policy_for_a_workflow_checks_what_it_runs_in_its_namespace(
    api_node, client, namespace, sent
):
    def runs(name):
        return {"type": "sub_workflow", "config": {"workflow": f"{namespace}/{name}"}}

    plain = {"name": "plain", "schedule": "@manually", "webhook": HTTP["config"]}
    await create(client, "jobs", plain | {"namespace": namespace})
    other = {"type": "job", "config": {"job": "plain"}}
    for name, nodes in {"deep": {"load": HTTP}, "inner": {"a": other, "b": runs("deep")}}.items():
        await create(client, "workflows", {"name": name, "namespace": namespace, "nodes": nodes})
    workflow = {"name": "nightly", "nodes": {"sub": runs("inner")}, "tags": {"team": "etl"}}
    await create(client, "workflows", workflow)
    await create(client, "policies", policy("execution"))
    run = await create(client, "workflows/default/nightly/trigger", {})
    assert [request.job.name for request in advance(api_node)] == sent
    response = await client.get(f"/api/v1/workflows/default/nightly/runs/{run['id']}")
    assert ("policy tls: https-only" in response.text) == (not sent)
