"""Benchmark of workflows on one node: latency between steps, and a large fan-out."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from statistics import quantiles
from typing import Any

from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, wait_for


def workflows(steps: int, items: int) -> Iterator[Row]:
    """Run a chain of steps, then one step over a list."""
    with tempfile.TemporaryDirectory() as folder, Sink() as sink, cluster(Path(folder), 1) as nodes:
        (node,) = nodes.nodes
        http = {"type": "http", "config": {"url": sink.url, "method": "POST"}}
        names = [f"s{index}" for index in range(steps)]
        edges = [f"{before} -> {after}" for before, after in pairwise(names)]
        states = run_workflow(node, "chain", dict.fromkeys(names, http), edges)["node_states"]
        waits = [
            _at(states[after]["started_at"]) - _at(states[before]["ended_at"])
            for before, after in pairwise(names)
        ]
        cuts = quantiles(waits, n=100)
        yield Row(
            f"{steps:,} steps in a row: from the end of one to the start of the next, p50 / p99",
            f"{cuts[49] * 1e3:.1f} / {cuts[98] * 1e3:.1f} ms",
        )
        many = {"type": "transform", "config": {"output": list(range(items))}}
        spread = http | {"each": "steps.many.output", "parallel": 500}
        run = run_workflow(node, "wide", {"many": many, "spread": spread}, ["many -> spread"])
        took = _at(run["ended_at"]) - _at(run["started_at"])
        yield Row(f"a step over a list of {items:,}, 500 at once", f"{took:.1f} s")


def run_workflow(node: Node, name: str, nodes: dict[str, Any], edges: list[str]) -> dict[str, Any]:
    """Create a workflow, run it to completion and return the run."""
    document = {"name": name, "nodes": nodes, "edges": edges}
    workflow = node.request("POST", "/api/v1/workflows", json=document)
    path = f"/api/v1/workflows/{workflow['id']}"
    run = node.request("POST", f"{path}/trigger")["id"]
    wait_for(
        lambda: node.request("GET", f"/api/v1/executions/{run}")["completed_at"], 600, "its end"
    )
    ended: dict[str, Any] = node.request("GET", f"{path}/runs/{run}")
    assert ended["status"] == "success", ended["error"]
    return ended


def _at(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()
