"""Any leader can send a secret, and no data file contains it in plain text."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.kit.cluster import cluster, job, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

VALUE = "xoxb-s3cret"


def test_the_next_leader_sends_the_same_secret(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        secret = {"name": "hook", "value": VALUE}
        nodes.followers()[0].request("POST", "/api/v1/secrets", json=secret)
        document = job("a", f"{sink.url}/${{secret:hook}}")
        nodes.followers()[0].request("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: sink.arrivals, what="the first leader sends it")
        nodes.leader().kill()
        arrived = len(sink.arrivals)
        nodes.leader()
        wait_for(lambda: len(sink.arrivals) > arrived + 1, what="the next leader sends it")
        assert {arrival.path for arrival in sink.arrivals} == {f"/{VALUE}"}
    files = [path for path in tmp_path.rglob("*") if path.is_file() and path.name != "secrets.key"]
    assert [path for path in files if VALUE.encode() in path.read_bytes()] == []


def test_a_node_that_was_down_during_a_rotation_needs_only_the_new_key(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        follower, absent = nodes.followers()
        follower.request("POST", "/api/v1/secrets", json={"name": "hook", "value": VALUE})
        document = job("a", f"{sink.url}/${{secret:hook}}", enabled=False)
        follower.request("POST", "/api/v1/jobs", json=document)
        wait_for(nodes.settled, what="all nodes have registered")
        absent.kill()
        name = follower.request("POST", "/api/v1/secrets/-/rotate-key", json={})["key"]
        absent.start()
        file = absent.data_dir / "secrets.key"
        wait_for(lambda: file.exists() and name in file.read_text(), what="it fetches the key")
        new_key = json.dumps({name: json.loads(file.read_text())[name]})
        for node in nodes.nodes:
            node.kill()
        for node in (follower, absent):
            (node.data_dir / "secrets.key").write_text(new_key)
            node.start()
        nodes.leader().request("POST", "/api/v1/jobs/default%2Fa/trigger?wait=60s")
        assert {arrival.path for arrival in sink.arrivals} == {f"/{VALUE}"}
