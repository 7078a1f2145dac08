"""A follower that is behind the compacted log catches up with its full history."""

from __future__ import annotations

import gzip
import shutil
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from engine.core.clock import SystemClock
from engine.history.store import History
from tests.kit.cluster import Cluster, Node, Target, cluster, job, target, wait_for
from tests.kit.cluster_runs import BATCH, import_batch
from tests.kit.history_hash import content_hash

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

RUNS = 3_000


def generate_load(nodes: Cluster, sink: Target) -> None:
    """Create many jobs and thousands of runs, far more than the log retains."""
    leader = nodes.leader()
    for number in range(40):
        leader.request(
            "POST", "/api/v1/jobs", json=job(f"j{number}", sink.url, concurrency="allow")
        )
    for start in range(0, RUNS, BATCH):
        leader.request("POST", "/api/v1/history/import", json=import_batch(start))
    wait_for(lambda: len(sink.arrivals) > 400, what="runs of the jobs themselves")
    for number in range(40):
        leader.request("POST", f"/api/v1/jobs/default%2Fj{number}/disable")
    wait_for(lambda: leader.status()["running"] == 0, what="the last runs end")


def compacted_past(nodes: Cluster, index: int) -> bool:
    marks = [node.status() for node in nodes.up()]
    return all(mark["applied_index"] - mark["log_entries"] > index for mark in marks)


@dataclass(frozen=True)
class LaggingCluster:
    """A cluster, and its node that lacks entries which the others have compacted."""

    nodes: Cluster
    sleeper: Node

    @property
    def peers(self) -> list[Node]:
        return [node for node in self.nodes.nodes if node is not self.sleeper]


@pytest.fixture(scope="module")
def kept(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LaggingCluster]:
    """A stopped cluster, with a copy of each data directory beside the original."""
    folder = tmp_path_factory.mktemp("slept")
    with target() as sink, cluster(folder, 3, snapshot_threshold=50) as nodes:
        sleeper = nodes.followers()[0]
        nodes.leader().request("POST", "/api/v1/jobs", json=job("first", sink.url, enabled=False))
        wait_for(nodes.settled, what="all at one index")
        applied_index = sleeper.status()["applied_index"]
        assert sleeper.stop() == 0
        generate_load(nodes, sink)
        wait_for(
            lambda: compacted_past(nodes, applied_index),
            what="the log no longer holds what it lacks",
        )
        for node in nodes.up():
            assert node.stop() == 0
        for node in nodes.nodes:
            shutil.copytree(node.data_dir, copy_of(node))
        yield LaggingCluster(nodes, sleeper)


@pytest.fixture
def slept(kept: LaggingCluster) -> Iterator[LaggingCluster]:
    """The cluster reset to its saved state, with all but the lagging node running."""
    for node in kept.nodes.nodes:
        shutil.rmtree(node.data_dir)
        shutil.copytree(copy_of(node), node.data_dir)
    for peer in kept.peers:
        peer.start()
    for peer in kept.peers:
        wait_for(peer.healthy, what=f"{peer.name} is healthy: {peer.data_dir}")
    yield kept
    for node in kept.nodes.up():
        node.stop()


def copy_of(node: Node) -> Path:
    return node.data_dir.with_suffix(".kept")


def test_a_follower_behind_the_compacted_log_recovers_every_row(slept: LaggingCluster) -> None:
    slept.sleeper.start()
    wait_for(slept.sleeper.healthy, what="it is back")
    wait_for(slept.nodes.settled, what="it has all")
    assert "history filled from a peer" in slept.sleeper.log()
    for node in slept.nodes.nodes:  # a snapshot has the jobs, but none of the imported runs
        snapshot = gzip.decompress((node.data_dir / "raft" / "raft.snapshot").read_bytes())
        assert b'"first"' in snapshot
        assert b"old-" not in snapshot
    assert_same_history(slept.nodes)


def test_history_is_complete_even_if_the_peer_dies_during_the_fetch(slept: LaggingCluster) -> None:
    slept.sleeper.start()
    wait_for(lambda: "history lacks entries" in slept.sleeper.log(), what="it asks for rows")
    for peer in slept.peers:  # either may be the source, so restart both in turn
        kill_and_restart(peer, slept.peers)
    wait_for(slept.sleeper.healthy, what="it is back")
    wait_for(slept.nodes.settled, what="it has all")
    assert_same_history(slept.nodes)


def kill_and_restart(peer: Node, peers: list[Node]) -> None:
    peer.kill()
    threading.Event().wait(0.5)
    peer.start()
    for node in peers:
        wait_for(node.healthy, what=f"{node.name} is back")


def assert_same_history(nodes: Cluster) -> None:
    """Assert that all nodes have identical rows in every table."""
    first, *others = [node.executions() for node in nodes.nodes]
    assert len(first) > RUNS + 400
    assert all(history == first for history in others), "the histories differ"
    upto = nodes.leader().status()["history"]["watermark"]
    for node in nodes.nodes:
        assert node.stop() == 0
    assert len({digest(node, upto) for node in nodes.nodes}) == 1


def digest(node: Node, upto: int) -> str:
    """Return a hash of a stopped node's history."""
    history = History(node.data_dir, node=node.name, clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        assert history.watermark >= upto
        return content_hash(history, upto)
    finally:
        history.stop()
