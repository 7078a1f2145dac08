"""Importing the same history through two nodes while the leader dies."""

from __future__ import annotations

import threading
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.core.clock import rfc3339
from tests.kit.cluster import Node, cluster, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

ROWS = 3_000
BATCH = 250
FIRST_US = 1_769_850_000_000_000
MINUTE_US = 60_000_000


def executions() -> list[dict[str, Any]]:
    return [
        {
            "job_name": f"old-{number % 5}",
            "completed_at": rfc3339(FIRST_US + number * MINUTE_US),
            "status": "success",
        }
        for number in range(ROWS)
    ]


def send(node: Node, rows: list[dict[str, Any]], size: int) -> None:
    """Send the rows in batches, retrying each until it succeeds."""
    for start in range(0, len(rows), size):
        body = {"label": "old", "executions": rows[start : start + size]}

        def sent(body: dict[str, Any] = body) -> bool:
            try:
                url = f"{node.url}/api/v1/history/import"
                return httpx.post(url, json=body, timeout=30).status_code == 200
            except httpx.HTTPError:
                return False

        wait_for(sent, what=f"batch {start} is taken by {node.name}")


def stored_rows(node: Node) -> list[tuple[str, str]]:
    rows: list[tuple[str, str]] = []
    cursor = ""
    while cursor is not None:
        after = f"&cursor={cursor}" if cursor else ""
        page = node.request("GET", f"/api/v1/executions?limit=1000{after}")
        rows += [(row["id"], row["completed_at"]) for row in page["executions"]]
        cursor = page["next_cursor"]
    return rows


def test_all_nodes_store_each_imported_row_once_despite_failover(tmp_path: Path) -> None:
    with cluster(tmp_path, 3) as nodes:
        leader = nodes.leader()
        follower_a, follower_b = nodes.followers()
        rows = executions()
        senders = [
            threading.Thread(target=send, args=(follower_a, rows, BATCH)),
            threading.Thread(target=send, args=(follower_b, rows, BATCH - 37)),
        ]
        for sender in senders:
            sender.start()
        leader.kill()
        leader.start()
        for sender in senders:
            sender.join(180)
        wait_for(leader.healthy, what="the killed node is back")
        for node in nodes.nodes:
            # bound by the default
            wait_for(lambda node=node: len(stored_rows(node)) == ROWS, what=f"{node.name} has all")  # type: ignore[misc]
        first, second, third = (stored_rows(node) for node in nodes.nodes)
        assert first == second == third
        assert len({identity for identity, _ in first}) == ROWS
        for number, node in enumerate(nodes.nodes):
            body = {"label": f"new-{number}", "executions": [rows[0] | {"job_name": f"j{number}"}]}
            node.request("POST", "/api/v1/history/import", json=body)
            count = {"sql": "SELECT count(*) FROM executions"}
            result = nodes.nodes[number - 1].request("POST", "/api/v1/sql", json=count)
            assert result["rows"] == [[ROWS + number + 1]], "another node has the import at once"
