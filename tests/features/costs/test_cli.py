"""Tests for `chronosctl insight cost`, from setting a price to calibrating it against a bill."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run


@pytest.mark.slow
def test_costs_are_shown_explained_exported_and_calibrated(
    served_api_node: ApiNode, run: Run, tmp_path: Path
) -> None:
    run(
        "job",
        "apply",
        "-f",
        "-",
        stdin="{name: orders, schedule: '@yearly', webhook: {url: 'http://127.0.0.1:9'}}",
    )
    for _ in range(4):
        begun = json.loads(run("job", "run", "default/orders", "-o", "json").output)
        served_api_node.begin(begun["id"])
        served_api_node.finish(begun["id"])
    assert served_api_node.history.wait_for(served_api_node.store.index, 60)
    assert "1 job without a price" in run("insight", "cost", "show").output
    assert "no price applies" in run("insight", "cost", "run", begun["id"]).output

    run("apply", "-f", "-", stdin="{kind: rate, name: cloud, service: aws/lambda, discount: 99}")
    assert "$0.000000" in run("insight", "cost", "run", begun["id"]).output, (
        "a tiny cost is not shown as zero"
    )

    rate = "{kind: rate, name: cloud, service: aws/lambda, egress: 1000, discount: %s}"
    run("apply", "-f", "-", stdin=rate % 0)
    assert "for 4 runs, +$0.36" in run("insight", "cost", "show").output
    assert "ran 4 times, and not at all before" in run("insight", "cost", "why").output
    assert "default/orders" in run("insight", "cost", "by", "job").output
    assert "egress" in run("insight", "cost", "run", begun["id"]).output
    assert "Lambda" in run("insight", "cost", "prices").output
    run("apply", "-f", "-", stdin="{kind: budget, name: tight, amount: 0.1}")
    assert "exceeded" in run("insight", "cost", "budgets").output
    assert run("insight", "cost", "savings").exit_code == 0

    bill = tmp_path / "bill.csv"
    run("insight", "cost", "export", "-o", str(bill))
    assert "which matches" in run("insight", "cost", "calibrate", "cloud", str(bill)).output
    run("apply", "-f", "-", stdin=rate % 50)
    result = run(
        "insight", "cost", "calibrate", "cloud", str(bill), "--where", "ResourceName=*orders", "-y"
    )
    assert "100 % too low" in result.output
    assert json.loads(run("get", "rate", "cloud", "-o", "json").output)["discount"] == 0

    bill.write_text(
        "ChargeCategory,ChargePeriodStart,ChargePeriodEnd,EffectiveCost\n"
        'Usage,03/04/2020,04/04/2090,"1,500"\n'
    )
    options = ("--dates", "dmy", "--decimal", ",", "--timezone", "Asia/Tokyo", "-y")
    assert (
        "2020-04-02 15:00"
        in run("insight", "cost", "calibrate", "cloud", str(bill), *options).output
    )
