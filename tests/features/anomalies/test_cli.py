"""Tests for `chronosctl insight anomaly` against a real server."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run

JOB = "{name: a, schedule: '@hourly', webhook: {url: 'http://127.0.0.1:9/'}}"


def test_anomaly_is_shown_by_id(run: Run, served_api_node: ApiNode) -> None:
    run("job", "create", "-f", "-", stdin=JOB)
    (job,) = json.loads(run("job", "list", "-o", "json").stdout)
    anomaly = replace(make_finding(), job_id=job["id"])
    served_api_node.store.apply(RecordFindings(findings=(anomaly,)))
    result = run("insight", "anomaly", "show", anomaly.id)
    assert result.exit_code == 0, result.output
    assert f"id: {anomaly.id}" in result.stdout
    assert (
        json.loads(run("insight", "anomaly", "show", anomaly.id, "-o", "json").stdout)["state"]
        == "open"
    )
    assert "state: open" in run("insight", "anomaly", "show", anomaly.id, "-o", "table").stdout


def test_error_names_an_unknown_anomaly(run: Run) -> None:
    result = run("insight", "anomaly", "show", "fin_0")
    assert result.exit_code == 1
    assert "fin_0" in result.output


@pytest.mark.slow
def test_feedback_is_given_listed_and_counted(run: Run, served_api_node: ApiNode) -> None:
    run("job", "create", "-f", "-", stdin=JOB)
    (job,) = json.loads(run("job", "list", "-o", "json").stdout)
    anomaly = make_finding(job_id=job["id"], last_us=served_api_node.clock.now_us())
    served_api_node.store.apply(RecordFindings(findings=(anomaly,)))
    assert run("insight", "anomaly", "expected", anomaly.id, "--repeats", "weekly").exit_code == 0
    listed = run("insight", "anomaly", "list", "--feedback", "expected", "-o", "json")
    assert json.loads(listed.stdout)[0]["repeats"] == "weekly"
    assert run("insight", "anomaly", "false-positive", anomaly.id).exit_code == 0
    assert run("insight", "anomaly", "precision").stdout.split()[-5:] == [
        "default/a",
        "1",
        "1",
        "0",
        "0%",
    ]
    assert "not enough history" in run("insight", "accuracy", "default/a").stdout
