"""Tests for `chronosctl cluster region` and `placement` while the other region is down."""

from __future__ import annotations

import json

import pytest

from tests.features.regions.lost_region import lose_region
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode


@pytest.fixture(autouse=True)
def regions(run: Run, served: ServedNode) -> None:
    assert (
        run("cluster", "region", "set", "eu", "--country", "DE", "--latitude", "50.1").exit_code
        == 1
    )
    options = ("--country", "DE", "--latitude", "50.1", "--longitude", "-8.7")
    assert "eu saved" in run("cluster", "region", "set", "eu", *options).output
    assert (
        run("cluster", "placement", "set", "all", "--mode", "failover", "--region", "us").exit_code
        == 0
    )
    lose_region(served.api_node)


def test_status_and_jobs_show_the_takeover_and_placement_reasons(
    run: Run, served: ServedNode
) -> None:
    webhook = {"url": f"{served.url}/echo"}
    document = {"name": "orders", "schedule": "@daily", "webhook": webhook, "enabled": True}
    assert run("job", "create", "-f", "-", stdin=json.dumps(document)).exit_code == 0
    assert "1 job runs nowhere" in run("cluster", "region", "status").output
    assert "only us may run it" in run("cluster", "region", "jobs", "--in", "-", "-q", "ORD").output
    assert (
        run("cluster", "placement", "set", "all", "--region", "us", "--region", "eu").exit_code == 0
    )
    assert "eu=1" in run("cluster", "region", "status").output
    assert "us is away" in run("cluster", "region", "jobs", "--of", "us").output
    assert run("cluster", "region", "jobs", "default/orders", "--in", "us").output == "(none)\n"
