"""Tests for the Costs page: empty states, and calibration against a bill."""

from __future__ import annotations

from typing import Any

from tests.app.formats.test_cloud_bills import FOCUS
from tests.app.pages.test_pages import press, unescaped_texts
from tests.kit.fixtures.responses.costs import SUMMARY

EMPTY_SUMMARY = SUMMARY | {
    "total_cost": 0.0,
    "execution_count": 0,
    "breakdown": dict.fromkeys(SUMMARY["breakdown"], 0.0),
    "trend": SUMMARY["trend"] | {"change": 0.0, "days": []},
}


def test_first_price_applies_to_all_jobs(pages: Any, recorder: Any) -> None:
    recorder.answers["cost_summary"] = EMPTY_SUMMARY
    at = pages.open("costs.costs")
    assert "No prices are set yet" in unescaped_texts(at)
    press(at, "Use these prices")
    ((kind, document), _), *_ = recorder.called("save_resource")
    assert (kind, document) == (
        "rates",
        {"name": "all", "service": "aws/lambda", "cpus": 1.0, "memory": 512},
    )


def test_page_without_runs_offers_no_explanation(pages: Any, recorder: Any) -> None:
    recorder.answers["cost_summary"] = EMPTY_SUMMARY | {
        "unpriced_jobs": 0,
        "unpriced_executions": 0,
    }
    recorder.answers["chargeback"] = {"entries": []}
    recorder.answers["budget_states"] = []
    at = pages.open("costs.costs")
    assert not at.exception
    assert [toggle.label for toggle in at.toggle] == ["Look for savings"]


def test_price_is_calibrated_against_an_uploaded_bill(pages: Any, recorder: Any) -> None:
    at = pages.open("costs.costs")
    at = at.file_uploader[0].set_value(("bill.csv", b"a,b\n1,2\n", "text/csv")).run(timeout=30)
    assert "does not have the columns of a bill" in at.error[0].value
    at = at.file_uploader[0].set_value(("bill.csv", FOCUS.encode(), "text/csv")).run(timeout=30)
    assert "2026-10-01 to 2026-12-01: $7.00 were billed" in unescaped_texts(at).replace("\\", "")
    press(at, "Set a discount of 12.5 %")
    ((kind, name, changes), _), *_ = recorder.called("patch_resource")
    assert (kind, name, changes) == ("rates", "cloud", {"discount": 12.5})
