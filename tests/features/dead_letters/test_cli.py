"""Tests for listing, counting and redriving runs with `chronosctl run dead-letter`."""

from __future__ import annotations

import json
from pathlib import Path

from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run

JOB = {
    "name": "a",
    "schedule": "@yearly",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "https://one.test/a"},
}


def test_failed_run_is_listed_and_redriven(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    (tmp_path / "job.json").write_text(json.dumps(JOB))
    created = run("job", "create", "-f", str(tmp_path / "job.json"))
    assert created.exit_code == 0, created.output
    assert run("job", "run", "default/a").exit_code == 0
    [execution] = served_api_node.store.view.open_executions()
    served_api_node.begin(execution.id)
    served_api_node.finish(execution.id, AttemptOutcome.FAILED)
    letters = json.loads(run("run", "dead-letter", "list", "--output", "json").output)
    assert [letter["execution_id"] for letter in letters] == [execution.id]
    counted = run("run", "dead-letter", "list", "--by-target").output
    assert "one.test:443" in counted
    dry_run = run("run", "dead-letter", "redrive", "--target", "one.test:443", "--dry-run")
    assert dry_run.output == "1 run, in 1s\n"
    assert run("run", "dead-letter", "redrive", execution.id, "--note", "fixed").exit_code == 0
    redrives = json.loads(run("run", "dead-letter", "redrives", "--output", "json").output)
    assert [redrive["note"] for redrive in redrives] == ["fixed"]
    cancelled = run("run", "dead-letter", "cancel", redrives[0]["id"], "--output", "json")
    assert json.loads(cancelled.output)["state"] == "cancelled"
    refused = run("run", "dead-letter", "redrive")
    assert refused.exit_code == 1
