"""Heartbeat monitors during failover and under load."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.cluster import HTTP, PATIENCE_S, Node, cluster, wait_for
from tests.kit.mailbox import mailbox

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def create_heartbeat(node: Node, name: str, schedule: str, **options: Any) -> Any:
    dispatch = {"type": "heartbeat", "heartbeat": options}
    document = {"name": name, "schedule": schedule, "dispatch": dispatch, "enabled": True}
    return node.request("POST", "/api/v1/jobs", json=document)


def ping(url: str) -> None:
    """Send a ping with retries, like `curl --retry`."""

    def is_accepted() -> bool:
        try:
            return HTTP.post(url, timeout=PATIENCE_S).text == "OK"
        except httpx.HTTPError:
            return False

    wait_for(is_accepted, what=f"{url} accepts a ping")


def test_an_external_run_survives_failover_and_a_missed_ping_alerts(tmp_path: Path) -> None:
    with cluster(tmp_path, 3) as nodes, mailbox() as box:
        node = nodes.followers()[0]
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": address})
        runs = create_heartbeat(node, "runs", "@every 1h")
        ping(f"{node.url}{runs['ping']}/start")
        nodes.leader().kill()
        ping(f"{node.url}{runs['ping']}")
        (run,) = wait_for(
            lambda: [run for run in node.executions() if run["completed_at"]], what="the run ends"
        )
        assert len(node.executions()) == 1
        assert (run["status"], run["attempts"]) == ("success", 1)

        silent = create_heartbeat(node, "silent", "@every 2s", grace="1s")
        wait_for(lambda: box.mails, what="its silence is reported")
        incident = node.request("GET", "/api/v1/incidents")["incidents"][0]
        assert (incident["kind"], incident["cause"]) == ("missed", "missed: no ping came within 1s")
        ping(f"{node.url}{silent['ping']}")
        wait_for(lambda: len(box.mails) > 1, what="its return is reported")


def test_no_ping_of_a_burst_is_lost(tmp_path: Path) -> None:
    pings, callers = 2_000, 50
    with cluster(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        job = create_heartbeat(node, "busy", "0 0 1 1 *")

        def call(count: int) -> list[str]:
            with httpx.Client(base_url=node.url, timeout=60) as client:
                return [client.get(job["ping"]).text for _ in range(count)]

        with ThreadPoolExecutor(callers) as pool:
            texts = [
                text for batch in pool.map(call, [pings // callers] * callers) for text in batch
            ]
        assert texts == ["OK"] * pings
        count = {"sql": "SELECT count(*) FROM executions WHERE status = 'success'"}
        wait_for(
            lambda: node.request("POST", "/api/v1/sql", json=count)["rows"][0][0] == pings,
            what="all are in the history",
        )
