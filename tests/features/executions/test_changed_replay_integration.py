"""Tests for replaying a failed run with changes on a real node, across a restart."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from tests.kit.cluster import Node, cluster, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("replay"), 1) as nodes:
        yield nodes.nodes[0]


def failed_run(node: Node, name: str) -> tuple[str, str]:
    document = {
        "name": name,
        "schedule": "@yearly",
        "concurrency": "allow",
        "webhook": {
            "url": f"{node.url}/echo?status=503&token=hunter",
            "method": "POST",
            "body": '{"day": 1, "password": "hunter"}',
        },
        "retry_policy": {"max_attempts": 1},
    }
    job = node.request("POST", "/api/v1/jobs", json=document)
    run = node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "60s"})
    assert run["status"] == "failed"
    return job["id"], run["id"]


def test_a_failed_run_succeeds_with_another_url_and_body(node: Node) -> None:
    job, original = failed_run(node, "changed")
    change = {"url": f"{node.url}/echo?token=***", "body": '{"day": 2, "password": "***"}'}
    path = f"/api/v1/executions/{original}/replay"
    preview = node.request("POST", path, json={"change": change}, params={"dry_run": "true"})
    assert [difference["field"] for difference in preview["differences"]] == ["url", "body"]
    assert not preview["replay_execution_id"]
    replay = node.request("POST", path, json={"change": change})["replay_execution_id"]
    run = wait_for(lambda: ended(node, replay))
    assert run["status"] == "success"
    assert run["change"] == change
    assert run["request"]["body"] == '{"day": 2, "password": "***"}'
    assert run["differences"] == preview["differences"]
    # A plain word may be ordinary data, so it is not redacted from responses.
    responses = [run.pop("response"), run.pop("attempts_detail")]
    assert str(responses).count("hunter") == 4, "the target got both, and said so twice"
    assert "hunter" not in str(run)
    assert [item["id"] for item in node.request("GET", f"/api/v1/executions/{original}")["replays"]]
    assert "503" in node.request("GET", f"/api/v1/jobs/{job}")["webhook"]["url"]


def test_a_change_survives_a_restart(node: Node) -> None:
    job, original = failed_run(node, "restarted")
    update = node.request("GET", f"/api/v1/jobs/{job}")
    update["retry_policy"] = {
        "max_attempts": 2,
        "initial_interval": "1h",
        "max_interval": "1h",
    }
    node.request("PUT", f"/api/v1/jobs/{job}", json=update)
    change = {"url": f"{node.url}/echo?status=500", "timeout": "7s"}
    path = f"/api/v1/executions/{original}/replay"
    replay = node.request("POST", path, json={"change": change})["replay_execution_id"]
    wait_for(lambda: "waits" in read(node, replay)["reason"])
    node.stop()
    node.start()
    wait_for(node.healthy)
    restored = wait_for(lambda: read(node, replay))
    assert restored["change"] == change
    assert {difference["field"] for difference in restored["differences"]} == {"url", "timeout"}


def test_an_invalid_change_names_its_field(node: Node) -> None:
    _, original = failed_run(node, "invalid")
    response = httpx.post(
        f"{node.url}/api/v1/executions/{original}/replay", json={"change": {"url": "nowhere"}}
    )
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "change.url"


def read(node: Node, execution: str) -> Any:
    return node.request("GET", f"/api/v1/executions/{execution}")


def ended(node: Node, execution: str) -> Any:
    run = read(node, execution)
    return run if run["completed_at"] else None
