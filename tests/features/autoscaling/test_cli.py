"""Tests for the commands for capacity and autoscalers, with a job that has not run."""

from __future__ import annotations

import json

import pytest

from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode


@pytest.mark.slow
def test_commands_report_the_workers_needed_and_their_jobs(run: Run, served: ServedNode) -> None:
    webhook = {"url": f"{served.url}/echo"}
    job = {"name": "orders", "schedule": "@hourly", "webhook": webhook, "enabled": True}
    assert run("job", "create", "-f", "-", stdin=json.dumps(job)).exit_code == 0
    plan = run("insight", "capacity", "plan", "--runs-per-worker", "2").output
    assert "24 runs of 1 job:" in plan
    assert "default/orders" in plan
    assert "No run history for 1 job" in plan
    cause = "none of the jobs ran in the last 7 days; a whole day is needed"
    assert cause in run("insight", "capacity", "backtest").output
    scaler = {"name": "workers", "min_workers": 2, "price": 0.5}
    assert run("cluster", "autoscaler", "apply", "-f", "-", stdin=json.dumps(scaler)).exit_code == 0
    assert "default/workers" in run("cluster", "autoscaler", "status").output
    assert (
        json.loads(run("cluster", "autoscaler", "status", "workers", "-o", "json").output)[
            "workers"
        ]
        == 2
    )
    shown = [
        line.split(":")[0]
        for line in run("cluster", "autoscaler", "status", "workers").output.splitlines()
    ]
    assert shown[-4:] == ["needed", "applied", "applied_at", "error"]
    assert "24.00, 2 workers at most" in run("insight", "capacity", "plan", "workers").output
