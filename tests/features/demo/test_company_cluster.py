"""Tests loading and clearing the demo company on three nodes that require API keys."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.kit.access import ADMIN, bearer
from tests.kit.cluster import HTTP, Cluster, Node, wait_for

pytestmark = pytest.mark.slow

LOAD = "demo?company=true&history=1d"


def call(node: Node, method: str, path: str, **how: Any) -> Any:
    return node.request(method, f"/api/v1/{path}", headers=bearer(ADMIN), **how)


def assert_shows_failed_pipeline(node: Node) -> None:
    path = "workflows/demo-data/sales/runs"
    (run,) = wait_for(lambda: call(node, "GET", path)["runs"])
    step = call(node, "GET", f"{path}/{run['id']}")["node_states"]["hourly"]["execution_id"]
    assert call(node, "GET", f"executions/{step}/logs")["state"] == "complete"
    assert call(node, "GET", f"executions/{step}/files/stack")["exceptions"]
    assert call(node, "GET", f"executions/{run['id']}/files/table?name=orders/orders.parquet")[
        "rows"
    ]
    assert call(node, "GET", "jobs/demo-data/sales/code/changes?from_version=1")["files"]


def test_the_company_is_loaded_resumed_cleared_and_loaded_again(tmp_path: Path) -> None:
    config = tmp_path / "config.json"
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    config.write_text(json.dumps({"auth": auth}))
    nodes = Cluster(tmp_path, 3)
    try:
        for node in nodes.nodes:
            node.flags = ("--config", str(config))
            node.start()
        for node in nodes.nodes:
            wait_for(node.healthy)
        first, second = [
            node for node in nodes.nodes if not call(node, "GET", "cluster/status")["is_leader"]
        ][:2]
        loaded = call(first, "POST", LOAD)
        assert loaded["history"]["imported"] == loaded["history"]["executions"] > 0

        for node in nodes.nodes:
            assert_shows_failed_pipeline(node)

        call(first, "DELETE", "jobs/demo-shop/cache-warm")
        call(first, "DELETE", "budgets/demo-company")
        resumed = call(second, "POST", LOAD)
        assert (resumed["created"], resumed["history"]["imported"]) == (1, 0)
        assert call(second, "GET", "budgets/demo-company")["updated_by"].endswith("root")
        assert call(second, "GET", "backfills")["total"] == 1
        assert_shows_failed_pipeline(second)
        assert call(second, "GET", "cluster/status")["alarms"] == []

        key = call(second, "POST", "keys", json={"name": "operator", "roles": ["operator"]})
        refused = HTTP.delete(f"{second.url}/api/v1/demo", headers=bearer(key["secret"]))
        assert refused.status_code == 403
        cleared = call(first, "DELETE", "demo")
        assert (cleared["deleted"], cleared["in_use"]) == (loaded["created"], [])

        again = call(second, "POST", LOAD)
        assert again["created"] == loaded["created"]
        assert again["history"]["label"] != loaded["history"]["label"]
        call(second, "DELETE", "demo")
    finally:
        nodes.stop()
