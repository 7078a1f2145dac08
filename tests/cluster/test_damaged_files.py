"""Recovery from corrupt data files, without ever serving corrupt data."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.kit.cluster import Cluster, Node, cluster, job, target, wait_for
from tests.kit.damage import CORRUPTIONS

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

RUNS = 40


# A sample of files and kinds of damage. The Raft backend's own tests cover every kind.
DAMAGES = (
    ("raft/raft.journal", "flipped"),
    ("raft/raft.journal", "deleted"),
    ("raft/raft.snapshot", "halved"),
    ("raft/raft.snapshot", "deleted"),
    ("history.duckdb", "flipped"),
    ("history.duckdb", "emptied"),
)


def populate(nodes: Cluster, url: str) -> None:
    """Create jobs, runs and snapshots, and wait until all nodes are idle at one index."""
    leader = nodes.leader()
    leader.request("POST", "/api/v1/jobs", json=job("beat", url, concurrency="allow"))
    for number in range(RUNS):
        leader.request("POST", "/api/v1/jobs/default%2Fbeat/trigger")
        leader.request("POST", "/api/v1/jobs", json=job(f"j{number}", url, enabled=False))
    leader.request("POST", "/api/v1/jobs/default%2Fbeat/disable")
    for node in nodes.nodes:
        wait_for((node.data_dir / "raft" / "raft.snapshot").exists, what="a snapshot")
    wait_for(lambda: leader.status()["running"] == leader.status()["pending"] == 0)
    wait_for(nodes.settled, what="all at one index")

    def is_recorded() -> bool:
        counts = (
            sum(run["trigger"] == "manual" and bool(run["completed_at"]) for run in runs)
            for runs in map(Node.executions, nodes.nodes)
        )
        return all(count == RUNS for count in counts)

    wait_for(is_recorded, what="every node's history has all runs")


def refuses_to_start(node: Node) -> bool:
    """Start the node, and return whether it exits because it cannot trust its data."""
    node.start()
    process = node.process
    assert process is not None
    wait_for(lambda: process.poll() is not None or node.healthy(), what=f"{node.data_dir} starts")
    if process.poll() is None:
        return False
    node.process = None
    assert process.returncode == 1
    return True


def test_a_damaged_file_is_quarantined_and_rebuilt_from_peers(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3, snapshot_threshold=60) as nodes:
        populate(nodes, sink.url)
        node = nodes.followers()[0]
        for file, way in DAMAGES:
            assert node.stop() == 0
            path = node.data_dir / file
            CORRUPTIONS[way](path)
            node.start()
            wait_for(node.healthy, what=f"{file} {way}: {node.data_dir}")
            wait_for(nodes.settled, what=f"{file} {way}: it has caught up")
            aside = list(path.parent.glob(f"{path.name}.corrupt-*"))
            status = node.status()
            # Deleting the journal quarantines the snapshot, and vice versa.
            alarms = [alarm for alarm in status["alarms"] if f"quarantined on {node.name}" in alarm]
            assert bool(aside) == bool(alarms) or way in ("deleted", "emptied"), (file, way)
            assert node.executions() == nodes.leader().executions(), (file, way)
            jobs = node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]
            assert len(jobs) == RUNS + 1, (file, way)
            for old in node.data_dir.rglob("*.corrupt-*"):
                old.unlink()
        assert node.stop() == 0
        shutil.rmtree(node.data_dir)  # simulates a replaced disk
        node.start()
        wait_for(node.healthy, what="a node whose disk is gone")
        wait_for(nodes.settled, what="it has caught up")
        assert node.executions() == nodes.leader().executions()


def test_a_single_node_refuses_to_start_on_unrecoverable_damage(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 1, snapshot_threshold=60) as nodes:
        populate(nodes, sink.url)
        (node,) = nodes.nodes
        before = node.executions()
        assert node.stop() == 0
        original = tmp_path / "kept"
        shutil.copytree(node.data_dir, original)
        for file, way in DAMAGES:
            path = node.data_dir / file
            CORRUPTIONS[way](path)
            if refuses_to_start(node):
                assert "chronos restore" in node.log(), (file, way)
            else:  # half a journal may contain every entry after the snapshot
                assert node.executions() == before, (file, way)
                assert node.stop() == 0
            (node.data_dir / "node.log").unlink()
            assert not list(node.data_dir.rglob("*.corrupt-*")), "refused, and left alone"
            shutil.rmtree(node.data_dir)
            shutil.copytree(original, node.data_dir)
        node.start()
        wait_for(node.healthy, what="the whole files")
        assert node.executions() == before
        assert node.stop() == 0
        for path in node.data_dir.glob("history.duckdb*"):
            path.unlink()
        node.start()
        wait_for(node.healthy, what="a history that was taken away")

        def told_or_whole() -> bool:
            reported = any("no other node has them" in alarm for alarm in node.status()["alarms"])
            return reported or node.executions() == before

        wait_for(told_or_whole, what="what the log no longer holds is told of")
        assert len(node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]) == RUNS + 1
        node.request("POST", "/api/v1/jobs/default%2Fbeat/trigger")
        wait_for(
            lambda: any(row["status"] == "success" for row in node.executions()), what="it goes on"
        )
