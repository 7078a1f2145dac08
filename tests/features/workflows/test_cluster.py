"""Workflow runs during leader failover."""

from __future__ import annotations

import itertools
from pathlib import Path
from typing import Any

import pytest

from tests.kit.cluster import Cluster, Target, cluster, target, wait_for
from tests.kit.features.expressions import LARGE_STRING

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

CHAIN = 40
ITEMS = 200


def document(url: str) -> dict[str, Any]:
    """Return a workflow with a chain of steps, followed by a fan-out over a list."""
    http = {"type": "http", "config": {"url": url, "method": "POST"}}
    chain = [f"s{index}" for index in range(CHAIN)]
    many = {"type": "transform", "config": {"output": list(range(ITEMS))}}
    spread = http | {"each": "steps.many.output", "parallel": 20}
    nodes = dict.fromkeys(chain, http) | {"many": many, "spread": spread, "end": http}
    edges = [f"{a} -> {b}" for a, b in itertools.pairwise([*chain, "many", "spread", "end"])]
    return {"name": "nightly", "nodes": nodes, "edges": edges}


def _kill_leader(nodes: Cluster, sink: Target, after: int) -> None:
    wait_for(lambda: len(sink.arrivals) >= after, what=f"{after} steps were sent")
    leader = nodes.leader()
    leader.kill()
    leader.start()


def test_a_step_whose_expression_needs_too_much_memory_fails(tmp_path: Path) -> None:
    # Smaller than the full expression, in case the node evaluates it without a limit.
    expression = LARGE_STRING.replace("a" * 180, "a" * 85)
    step = {"type": "condition", "config": {"expression": expression}}
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        created = node.request(
            "POST", "/api/v1/workflows", json={"name": "w", "nodes": {"a": step}}
        )
        path = f"/api/v1/workflows/{created['id']}"
        run = node.request("POST", f"{path}/trigger")
        error = wait_for(lambda: node.request("GET", f"{path}/runs/{run['id']}")["error"])
        assert "exceeds the limit of 128 MiB for the memory" in error


def test_each_step_runs_once_across_failovers(tmp_path: Path) -> None:
    with cluster(tmp_path, 3) as nodes, target() as sink:
        node = nodes.leader()
        created = node.request("POST", "/api/v1/workflows", json=document(sink.url))
        path = f"/api/v1/workflows/{created['id']}"
        run = node.request("POST", f"{path}/trigger")
        _kill_leader(nodes, sink, CHAIN // 2)
        _kill_leader(nodes, sink, CHAIN + ITEMS // 2)

        def ended() -> Any:
            current = nodes.leader().request("GET", f"{path}/runs/{run['id']}")
            return current if current["ended_at"] else None

        end = wait_for(ended, what="the run is over")
        assert end["status"] == "success", end["error"]
        states = end["node_states"]
        assert {state["status"] for state in states.values()} == {"success"}
        assert states["spread"]["items"]["succeeded"] == ITEMS
        # Steps in flight when a leader died are resent with the same idempotency key.
        assert len({arrival.key for arrival in sink.arrivals}) == CHAIN + ITEMS + 1
        runs = [
            execution
            for execution in nodes.leader().executions()
            if execution["trigger"] == "workflow"
        ]
        assert len(runs) == CHAIN + ITEMS + 1
