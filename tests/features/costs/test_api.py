"""Tests for the cost API."""

from __future__ import annotations

from pathlib import Path

import httpx
import pytest

from app.features.costs.budget_monitor import BudgetMonitor
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node

JOB = {"name": "orders", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/run"}}


async def get_cost(client: httpx.AsyncClient, path: str, **params: str) -> dict:
    response = await client.get(f"/api/v1/cost/{path}", params=params)
    assert response.is_success, response.text
    return response.json()["data"]


async def post_ok(client: httpx.AsyncClient, path: str, body: dict) -> dict:
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.is_success, response.text
    return response.json()["data"]


async def test_runs_have_no_cost_until_a_price_covers_them(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await post_ok(client, "jobs", JOB)
    for _ in range(3):
        run = await post_ok(client, f"jobs/{job['id']}/trigger", {})
        api_node.begin(run["id"])
        api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)
    summary = await get_cost(client, "summary")
    assert (summary["total_cost"], summary["unpriced_jobs"], summary["unpriced_executions"]) == (
        0,
        1,
        3,
    )

    await post_ok(client, "rates", {"name": "all", "call": 0.25})
    summary = await get_cost(client, "summary")
    assert (summary["total_cost"], summary["execution_count"], summary["unpriced_jobs"]) == (
        0.75,
        3,
        0,
    )
    assert sum(day["cost"] for day in summary["trend"]["days"]) == 0.75

    await post_ok(client, "namespaces", {"name": "default", "labels": {}})
    for group, name in (("job", "default/orders"), ("target", "127.0.0.1:9"), ("team", "(none)")):
        (entry,) = (await get_cost(client, "chargeback", group_by=group))["entries"]
        assert (entry["name"], entry["cost"], entry["percentage"]) == (name, 0.75, 100)

    (reason,) = (await get_cost(client, "reasons"))["reasons"]
    assert (reason["change"], reason["summary"]) == (0.75, "ran 3 times, and not at all before")

    await post_ok(client, "budgets", {"name": "tight", "amount": 0.5, "jobs": ["orders"]})
    (budget,) = (await get_cost(client, "budgets"))["budgets"]
    assert (budget["state"], budget["current_spend"], budget["percent_used"]) == (
        "exceeded",
        0.75,
        150,
    )
    (alert,) = BudgetMonitor(api_node.store.view, api_node.history, api_node.clock).current_alerts()
    assert (alert.title, alert.cause.startswith("$0.75 of $0.50 are spent")) == (
        "The budget tight is exceeded",
        True,
    )
    run_cost = await get_cost(client, f"executions/{run['id']}")
    assert (run_cost["total_cost"], run_cost["rate"], run_cost["breakdown"]["invocations"]) == (
        0.25,
        "all",
        0.25,
    )

    report = await get_cost(client, f"jobs/{job['id']}/report")
    assert (report["total_cost"], report["breakdown"]["invocations"]) == (0.75, 0.75)
    assert (await get_cost(client, "alerts"))["alerts"] == []

    seldom = {"jobs": [JOB | {"schedule": "@yearly", "enabled": True}]}
    plan = await client.post(
        "/api/v1/jobs/apply", json=seldom, params={"dry_run": True, "detail": True}
    )
    (change,) = plan.json()["data"]["jobs"]
    assert change["cost"]["after"] <= 0.25
    asked_for = {"document": {"schedule": "@yearly", "enabled": True}, "job": job["id"]}
    plan = await client.post("/api/v1/assistant/plan", json=asked_for)
    assert plan.json()["data"]["cost"] == change["cost"]
    file = await client.get("/api/v1/cost/export")
    header, row = file.text.splitlines()
    assert (header.startswith("AvailabilityZone,BilledCost"), row.startswith(",0.75,")) == (
        True,
        True,
    )
    assert (await get_cost(client, "savings"))["savings"] == []


@pytest.mark.parametrize("wrong", [{"period": "soon"}, {"period": "2026-13"}, {"timezone": "Mars"}])
async def test_invalid_period_is_rejected(client: httpx.AsyncClient, wrong: dict) -> None:
    response = await client.get("/api/v1/cost/summary", params=wrong)
    assert response.status_code == 400, response.text


async def test_empty_negative_or_overlapping_price_is_rejected(client: httpx.AsyncClient) -> None:
    for wrong in ({}, {"machine_hour": 1, "cpu_hour": 1}, {"call": -1}, {"service": "aws"}):
        response = await client.post("/api/v1/rates", json={"name": "wrong"} | wrong)
        assert response.status_code == 400, response.text


async def test_caller_sees_only_the_costs_of_runs_that_they_may_read(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        await post_ok(client, "rates", {"name": "all", "call": 1, "machine_hour": 0.5})
        for namespace in ("shop", "mine"):
            job = await post_ok(client, "jobs", JOB | {"namespace": namespace})
            run = await post_ok(client, f"jobs/{job['id']}/trigger", {})
            api_node.begin(run["id"])
            api_node.finish(run["id"])
        assert api_node.history.wait_for(api_node.store.index, 60)
        chargeback = await get_cost(client, "chargeback", group_by="namespace")
        assert {row["name"] for row in chargeback["entries"]} == {
            *("shop", "mine", "machines without work: all")
        }
        client.headers.update(await issue_key(client, "ann", ["viewer"], "mine"))
        (entry,) = (await get_cost(client, "chargeback", group_by="namespace"))["entries"]
        assert (entry["name"], entry["breakdown"]["invocations"]) == ("mine", 1)
        assert (await client.get("/api/v1/cost/budgets")).status_code == 403


@pytest.mark.slow
async def test_price_is_calibrated_against_a_bill(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await post_ok(
        client, "rates", {"name": "cloud", "service": "aws/lambda", "egress": 1000, "discount": 10}
    )
    job = await post_ok(client, "jobs", JOB)
    run = await post_ok(client, f"jobs/{job['id']}/trigger", {})
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)
    computed = (await get_cost(client, "summary"))["total_cost"]
    span = {"since": "2020-01-01T00:00:00Z", "until": "2100-01-01T00:00:00Z"}

    async def beside(billed: float, rate: str = "cloud") -> dict:
        return await get_cost(client, "calibration", rate=rate, billed=str(billed), **span)

    calibration = await beside(computed * 1.5)
    assert calibration["summary"].endswith("50 % too low")
    assert calibration["suggested_discount"] == pytest.approx(-35)
    changed = await client.patch("/api/v1/rates/cloud", json={"discount": -35})
    assert changed.is_success, changed.text
    assert (await beside(computed * 1.5))["suggested_discount"] is None
    assert (await beside(1e9))["suggested_discount"] is None, "it is about more than these runs"
    await post_ok(client, "rates", {"name": "idle", "jobs": ["none"], "call": 1})
    params = {"rate": "idle", "billed": "1", **span}
    refused = await client.get("/api/v1/cost/calibration", params=params)
    assert refused.status_code == 400


async def test_a_budget_that_would_round_to_zero_is_rejected(client: httpx.AsyncClient) -> None:
    response = await client.post("/api/v1/budgets", json={"name": "tiny", "amount": 1e-16})
    assert response.status_code == 400
    assert "at least 1e-15 dollars" in response.text


@pytest.mark.slow
async def test_a_stored_budget_that_rounds_to_zero_is_still_evaluated(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    stored = Draft(kind="budget", namespace="", name="tiny", body={"amount": 1e-16, "jobs": ["x"]})
    api_node.store.apply(ApplyResources(save=(stored,)))
    await post_ok(client, "rates", {"name": "all", "call": 1})
    await post_ok(client, "budgets", {"name": "tight", "amount": 0.5})
    job = await post_ok(client, "jobs", JOB)
    run = await post_ok(client, f"jobs/{job['id']}/trigger", {})
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)

    (alert,) = BudgetMonitor(api_node.store.view, api_node.history, api_node.clock).current_alerts()
    assert alert.title == "The budget tight is exceeded"
    budgets = (await get_cost(client, "budgets"))["budgets"]
    assert {b["name"]: b["state"] for b in budgets} == {"tiny": "kept", "tight": "exceeded"}
    assert (await client.get("/api/v1/budgets/tiny")).json()["data"]["amount"] == 1e-16
    assert (await client.delete("/api/v1/budgets/tiny")).is_success
