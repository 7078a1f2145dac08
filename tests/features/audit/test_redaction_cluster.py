"""A leaked password is redacted on three nodes, of which one is down at the time."""

import json
import subprocess
import sys

import pytest

from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, wait_for

pytestmark = pytest.mark.cluster


@pytest.fixture
def nodes(tmp_path):
    settings = tmp_path / "chronos.yaml"
    settings.write_text(json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}}))
    nodes = Cluster(tmp_path, 3)
    for node in nodes.nodes:
        node.flags = ("--config", str(settings))
    try:
        nodes.start()
        wait_for(
            lambda: all(n.status()["cluster_level"] == n.status()["level"] for n in nodes.up())
        )
        yield nodes
    finally:
        nodes.stop()


def test_a_node_that_was_down_redacts_its_copies(nodes, tmp_path):
    leader, (down, other) = nodes.leader(), nodes.followers()
    (tmp_path / "leak").write_text("hunter7horse")
    command = f'p=$(cat {tmp_path}/leak); echo "dsn=$p" > $CHRONOS_OUTPUT; echo "ERROR: $p"; exit 1'
    documents = [
        {"name": "load", "schedule": "@manually", "command": command},
        {"kind": "channel", "name": "ops", "address": f"{leader.url}/health"},
        {"kind": "rule", "name": "all", "channels": ["ops"]},
    ]
    leader.request("POST", "/api/v1/apply", json={"documents": documents})
    run = leader.request("POST", "/api/v1/jobs/default/load/trigger")["id"]
    paths = [f"executions/{run}", f"executions/{run}/logs", "incidents"]

    def leaks(node):
        responses = [HTTP.get(f"{node.url}/api/v1/{path}").raise_for_status() for path in paths]
        query = {"sql": "SELECT r::VARCHAR FROM runs r UNION SELECT i::VARCHAR FROM incidents i"}
        rows = node.request("POST", "/api/v1/sql", json=query)
        return ["hunter" in text for text in (*(item.text for item in responses), str(rows))]

    def redact(*flags):
        arguments = ["--url", other.url, "access", "audit", "redact", "--job", "load", *flags]
        return subprocess.run(
            [sys.executable, "-m", "app.cli.main", *arguments],
            input="hunter7horse\n",
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=True,
        ).stdout

    wait_for(lambda: all(all(leaks(node)) for node in nodes.nodes))
    down.kill()
    assert "ERROR: ***" in redact("--dry-run")
    assert all(leaks(other))
    assert "The output of 1 run was changed." in redact()
    wait_for(lambda: not any(leaks(leader) + leaks(other)))
    down.start()
    wait_for(lambda: down.healthy() and nodes.settled())
    wait_for(lambda: not any(leaks(down)))
    for node in nodes.nodes:
        assert node.request("GET", "/api/v1/audit/status?thorough=true")["verified"] is not False
        assert "hunter" not in node.log()
