"""A leaked password is redacted on three nodes, on one that was down, and after a restore."""

import json
import shutil
import subprocess
import sys

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from app.node.datadir import KEYS
from engine.core.clock import SystemClock
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, Node, wait_for

pytestmark = pytest.mark.cluster


@pytest.fixture
def nodes(tmp_path):
    settings = tmp_path / "chronos.yaml"
    raft = {"snapshot_threshold": 20, "snapshot_interval": "1s"}
    cluster = {"raft": raft, "backup_folders": [str(tmp_path)]}
    commands = {"commands": {"modes": ["host"]}}
    settings.write_text(json.dumps({"cluster": cluster, "dispatcher": commands}))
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


def test_a_redaction_reaches_a_node_that_was_down_and_a_restored_one(nodes, tmp_path):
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
    backups = tmp_path / "backups"

    def leaks(node):
        urls = [f"{node.url}/api/v1/{path}" for path in paths]
        responses = [HTTP.get(url, timeout=PATIENCE_S).raise_for_status() for url in urls]
        query = {"sql": "SELECT r::VARCHAR FROM runs r UNION SELECT i::VARCHAR FROM incidents i"}
        rows = node.request("POST", "/api/v1/sql", json=query)
        return ["hunter" in text for text in (*(item.text for item in responses), str(rows))]

    def backup_status():
        return leader.request("GET", "/api/v1/backups/night/-/status")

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
    leader.request("POST", "/api/v1/backups", json={"name": "night", "place": str(backups)})
    wait_for(lambda: backup_status()["checked_at"])
    before_us = SystemClock().now_us()
    down.kill()
    assert "ERROR: ***" in redact("--dry-run")
    assert all(leaks(other))
    assert "The output of 1 run was changed." in redact()
    wait_for(lambda: not any(leaks(leader) + leaks(other)))
    for number in range(100):  # the leader compacts its log
        leader.request("POST", "/api/v1/teams", json={"name": f"team-{number}"})
    checked_at = backup_status()["checked_at"]
    leader.request("POST", "/api/v1/backups/night/-/run", json={})
    wait_for(lambda: backup_status()["checked_at"] != checked_at)
    down.start()
    wait_for(lambda: down.healthy() and nodes.settled())
    wait_for(lambda: not any(leaks(down)))
    assert "a snapshot skipped" in down.log()
    for node in nodes.nodes:
        assert node.request("GET", "/api/v1/audit/status?thorough=true")["verified"] is not False
        assert "hunter" not in node.log()

    nodes.stop()
    for name, until_us in (("earlier", before_us), ("latest", None)):
        node = Node(leader.name, tmp_path / name, leader.http, leader.raft, flags=("--standby",))
        restore(Storage(StorageLocation(path=str(backups)), tmp_path), node.data_dir, until_us)
        shutil.copy(leader.data_dir / KEYS, node.data_dir)
        nodes.nodes = [node.start()]
        wait_for(node.healthy)
        wait_for(lambda: set(leaks(node)) == {name == "earlier"})  # noqa: B023  # called at once
        node.stop()
