"""Tests for the Costs page: empty states, and calibration against a bill."""

from __future__ import annotations

from tests.app.pages.test_pages import press, unescaped_texts
from tests.kit.door import Door
from tests.kit.fixtures.pages import Pages

BILL = """\
ChargeCategory,ChargePeriodStart,ChargePeriodEnd,BillingCurrency,BilledCost,EffectiveCost
Usage,2020-01-01T00:00:00Z,2100-01-01T00:00:00Z,USD,{billed},{billed}
"""


def finish_a_run(pages: Pages, door: Door) -> None:
    job = pages.client.api.jobs.create(
        {"name": "orders", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
    )
    run = pages.client.api.jobs.trigger(job["id"])
    door.begin(run["id"])
    door.finish(run["id"])
    assert door.history.wait_for(door.store.index, 60)


def test_first_price_is_requested_once_a_job_has_run(real_pages: Pages, served_door: Door) -> None:
    at = real_pages.open("costs.costs")
    assert not at.exception
    assert [toggle.label for toggle in at.toggle] == ["Look for savings"], "no change to explain"

    finish_a_run(real_pages, served_door)
    assert "No prices are set yet" in unescaped_texts(at.run())
    at.selectbox[0].set_value("Lambda, x86, us-east-1")
    press(at, "Use these prices")
    (rate,) = real_pages.client.api.rates.list()
    assert (rate["name"], rate["service"], rate["jobs"]) == ("all", "aws/lambda", [])
    assert (rate["cpus"], rate["memory"]) == (1.0, 512)


def test_price_is_calibrated_against_an_uploaded_bill(real_pages: Pages, served_door: Door) -> None:
    finish_a_run(real_pages, served_door)
    real_pages.client.api.rates.create({"name": "cloud", "service": "aws/lambda", "egress": 1000})
    bill = BILL.format(billed=real_pages.client.api.cost.summary()["total_cost"] * 0.875)
    at = real_pages.open("costs.costs")
    at.file_uploader[0].set_value(("bill.csv", b"a,b\n1,2\n", "text/csv")).run()
    assert "does not have the columns of a bill" in at.error[0].value
    at.file_uploader[0].set_value(("bill.csv", bill.encode(), "text/csv")).run()
    assert "2020-01-01 to 2100-01-01: $0.07875 were billed" in unescaped_texts(at)
    press(at, "Set a discount of 12.5 %")
    assert real_pages.client.api.rates.read("cloud")["discount"] == 12.5
