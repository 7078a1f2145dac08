"""Tests for `chronosctl cluster fleet` and `baseline`, on a cluster that manages itself."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.features.fleet.states import ClusterState, fleet_states
from engine.core.clock import SECOND_US
from tests.kit.features.fleet import HEALTH
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode

BASELINE_YAML = """
name: house
documents: [{kind: semaphore, name: disk, permits: 2}]
"""


@pytest.fixture(autouse=True)
def eu(run: Run, served: ServedNode) -> None:
    assert run("config", "connection", "set", "eu", "--url", served.url).exit_code == 0
    options = ("--connection", "eu", "--label", "region=eu", "--wave", "3")
    assert run("cluster", "fleet", "set", "eu", *options).output == "eu is part of the fleet\n"


def test_fleet_next_reports_the_cluster_to_upgrade(run: Run, served: ServedNode) -> None:
    assert "region=eu" in run("cluster", "fleet", "list").output
    waits = run("cluster", "fleet", "next")
    assert waits.exit_code == 1
    assert "it is new" in waits.output
    states, now = served.api_node.context.get(fleet_states), served.api_node.clock.now_us()
    states.by_name["eu"] = ClusterState(0, 0)
    states.record_response("eu", HEALTH)
    assert "3/3" in run("cluster", "fleet", "status").output
    assert run("cluster", "fleet", "next", "--version", "99").output == "eu\n"
    proving = run("cluster", "fleet", "next")
    assert proving.exit_code == 1
    assert "must stay healthy for another 59m" in proving.output
    states.by_name["eu"].well_us = now - 3600 * SECOND_US
    done = run("cluster", "fleet", "next")
    assert (done.exit_code, done.output) == (0, "")
    assert "done" in run("cluster", "fleet", "order").output


def test_a_baseline_is_planned_and_pushed(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "house.yaml"
    file.write_text(BASELINE_YAML)
    assert run("cluster", "baseline", "apply", "-f", str(file)).exit_code == 0
    assert "semaphore/default/disk" in run("cluster", "baseline", "plan", "house").output
    assert run("cluster", "baseline", "push", "house", stdin="n\n").exit_code == 1
    assert "unpushed" in run("cluster", "baseline", "status", "house").output
    assert "house pushed" in run("cluster", "baseline", "push", "house", "--yes").output
    assert "waiting" in run("cluster", "baseline", "status", "house").output, (
        "nobody looks after it here"
    )
