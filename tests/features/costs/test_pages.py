"""Tests for the Costs page: empty states, and calibration against a bill."""

from __future__ import annotations

import pytest

from tests.kit.api_node import ApiNode
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, unescaped_texts
from tests.kit.tables import table_of

BILL = """\
ChargeCategory,ChargePeriodStart,ChargePeriodEnd,BillingCurrency,BilledCost,EffectiveCost
Usage,2020-01-01T00:00:00Z,2100-01-01T00:00:00Z,USD,{billed},{billed}
"""


def finish_a_run(pages: Pages, api_node: ApiNode, namespace: str = "default") -> None:
    job = pages.client.jobs.create(
        {
            "name": "orders",
            "namespace": namespace,
            "schedule": "@yearly",
            "webhook": {"url": "http://127.0.0.1:9/"},
        }
    )
    run = pages.client.jobs.trigger(job["id"])
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)


def test_first_price_is_requested_once_a_job_has_run(
    pages: Pages, served_api_node: ApiNode
) -> None:
    at = pages.open("costs.costs")
    assert not at.exception
    assert [toggle.label for toggle in at.toggle] == ["Look for savings"], "no change to explain"

    finish_a_run(pages, served_api_node)
    assert "No prices are set yet" in unescaped_texts(at.run())
    at.selectbox[0].set_value("Lambda, x86, us-east-1")
    pages.client.rates.create({"name": "all", "service": "aws/lambda", "cpus": 4})
    press(at, "Use these prices")
    assert pages.client.rates.read("all")["cpus"] == 4
    pages.client.rates.delete("all")
    at.run().selectbox[0].set_value("Lambda, x86, us-east-1")
    press(at, "Use these prices")
    (rate,) = pages.client.rates.list()
    assert (rate["name"], rate["service"], rate["jobs"]) == ("all", "aws/lambda", [])
    assert (rate["cpus"], rate["memory"]) == (1.0, 512)


@pytest.mark.slow
def test_price_is_calibrated_against_an_uploaded_bill(
    pages: Pages, served_api_node: ApiNode
) -> None:
    finish_a_run(pages, served_api_node)
    pages.client.rates.create({"name": "cloud", "service": "aws/lambda", "egress": 1000})
    bill = BILL.format(billed=pages.client.cost.summary()["total_cost"] * 0.875)
    at = pages.open("costs.costs")
    at.file_uploader[0].set_value(("bill.csv", b"a,b\n1,2\n", "text/csv")).run()
    assert "does not have the columns of a cloud" in at.error[0].value
    at.file_uploader[0].set_value(("bill.csv", bill.encode(), "text/csv")).run()
    assert "2020-01-01 to 2100-01-01: $0.07875 was billed" in unescaped_texts(at)
    pages.client.rates.patch("cloud", {"egress": 2000})
    press(at, "Set a discount of 12.5 %")
    assert not pages.client.rates.read("cloud")["discount"]
    pages.client.rates.patch("cloud", {"egress": 1000})
    press(at.run(), "Set a discount of 12.5 %")
    assert pages.client.rates.read("cloud")["discount"] == 12.5


@pytest.mark.slow
def test_costs_are_listed_by_job_until_there_are_teams_and_follow_the_namespace(
    pages: Pages, served_api_node: ApiNode
) -> None:
    for namespace in ("default", "shop"):
        finish_a_run(pages, served_api_node, namespace)
    pages.client.rates.create({"name": "cloud", "service": "aws/lambda", "egress": 1000})
    table = table_of(pages.open("costs.costs"), "cost_table")
    assert sorted(table["Job"]) == ["default/orders", "shop/orders"]

    at = pages.open("costs.costs", ns="shop")
    assert table_of(at, "cost_table").links("Job") == [("job", {"id": "shop/orders"})]
    summary = pages.client.cost.summary(namespace="shop")
    assert summary["execution_count"] == 1
    assert sum(day["cost"] for day in summary["trend"]["days"]) == summary["total_cost"] > 0

    team = {"name": "sales", "namespaces": ["shop"]}
    pages.client.request("POST", "/api/v1/teams", document=team)
    assert sorted(table_of(pages.open("costs.costs"), "cost_table")["Team"]) == [
        "No team",
        "sales",
    ]
