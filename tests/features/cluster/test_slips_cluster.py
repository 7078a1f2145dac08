"""An operator's slips with data directories and peers. Each is refused or harmless.

Slips with join tokens are in `tests/features/setup`.
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from dataclasses import replace

import pytest

from engine.raft.membership import read_membership
from tests.cluster.job_load import check_nothing_missed, remove_member, start_jobs
from tests.kit.cluster import PATIENCE_S, ROOT, Cluster, free_ports, job, target, wait_for
from tests.kit.cluster_runs import wait_for_refusal
from tests.kit.releases import check_out

WITHOUT_CLUSTER_IDS = "0.1.2"

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture
def sink():
    with target() as server:
        yield server


@pytest.fixture
def machines(tmp_path):
    """Three nodes that list each other, and have not started."""
    nodes = Cluster(tmp_path, 3, secret="sixteen characters")
    yield nodes
    for node in nodes.up():
        node.kill()


@pytest.fixture
def nodes(machines, sink):
    """Three running nodes, with a job that fires every second."""
    machines.start()
    start_jobs(machines, sink.url, 1)
    for node in machines.nodes:
        wait_for(lambda node=node: read_membership(node.data_dir / "raft").membership.is_confirmed)
        wait_for(lambda node=node: job_names(node) == {"j0"})
    return machines


def chronos(node, *arguments):
    """Run a command on a node's data directory. The result's `stderr` has all of its output."""
    arguments = [str(argument) for argument in (*arguments, "--data-dir", node.data_dir)]
    output = node.data_dir.with_suffix(".output")
    with output.open("wb") as log:
        code = node.forks.start("app.cli.serve", arguments, log).wait(PATIENCE_S)
    return subprocess.CompletedProcess(arguments, code, stderr=output.read_text())


def back_up(node):
    node.stop()
    archive = node.data_dir.with_suffix(".tar.gz")
    chronos(node, "backup", archive).check_returncode()
    return archive


def job_names(node):
    return {item["name"] for item in node.request("GET", "/api/v1/jobs")["jobs"]}


def wait_for_alarm(node, text):
    wait_for(lambda: any(text in alarm for alarm in node.status()["alarms"]), what=text)


def wait_for_voters(node, count):
    wait_for(node.healthy, what=f"{node.data_dir} is healthy")
    wait_for(lambda: [member["voter"] for member in node.status()["nodes"]] == [True] * count)


def check_does_not_start(node, text):
    before = {path: path.read_bytes() for path in node.data_dir.glob("raft/*")}
    assert node.start().process.wait(PATIENCE_S) == 1
    node.process = None
    assert text in node.log()
    assert {path: path.read_bytes() for path in node.data_dir.glob("raft/*")} == before


def check_keeps_firing(sink):
    count = len(sink.arrivals) + 2
    wait_for(lambda: len(sink.arrivals) >= count, what="more fires")
    check_nothing_missed(sink.arrivals, 1)


def start_alone(node):
    peers, node.peers = node.peers, []
    wait_for(node.start().healthy)
    node.peers = peers


def test_one_node_grows_to_three_by_editing_peers(machines, sink):
    first, *empty = machines.nodes
    start_alone(first)
    start_jobs(machines, sink.url, 1)
    for node in empty:
        wait_for_refusal(node.start(), "is waiting to be added")
    first.stop()
    wait_for_voters(first.start(), 3)
    assert [job_names(node) for node in empty] == [{"j0"}] * 2
    check_keeps_firing(sink)


def test_empty_peers_have_already_formed_their_own_cluster(machines, sink):
    first, *empty = machines.nodes
    start_alone(first)
    start_jobs(machines, sink.url, 1)
    first.stop()
    for node in empty:
        node.start()
    wait_for(lambda: all(node.healthy() for node in empty))
    wait_for_refusal(first.start(), "to keep this node's data")
    wait_for_alarm(empty[0], "belongs to another cluster")
    for node in machines.nodes:
        node.kill()
    start_alone(first)
    assert job_names(first) == {"j0"}


@pytest.mark.external
def test_a_single_node_is_upgraded_and_given_two_peers_at_once(machines, sink, tmp_path):
    first = machines.nodes[0]
    first.source = check_out(WITHOUT_CLUSTER_IDS, tmp_path / "release")
    start_alone(first)
    start_jobs(machines, sink.url, 1)
    wait_for(lambda: first.status()["nodes"][0]["http_address"], what="it has registered")
    first.stop()
    first.name = "renamed"  # the log keeps both names
    start_alone(first)
    wait_for(lambda: first.status()["nodes"][0]["http_address"], what="it has registered again")
    first.stop()
    first.source = ROOT
    assert first.start().process.wait(PATIENCE_S) == 1
    assert "start it once without the new ones" in first.log()
    start_alone(first)
    assert job_names(first) == {"j0"}


def test_a_member_is_started_in_wrong_ways(nodes, sink, tmp_path):
    follower, other = nodes.followers()
    follower.stop()
    unused = f"127.0.0.1:{free_ports(1)[0]}"
    check_does_not_start(replace(follower, flags=("--standby",)), "cannot be started on standby")
    copy = shutil.copytree(follower.data_dir, tmp_path / "copy")
    check_does_not_start(replace(follower, data_dir=copy, raft=unused), f"started at {unused}")
    assert "may still have a majority" in chronos(follower, "recover").stderr
    for peers in ([], [other.raft], [other.raft, unused]):
        follower.peers = peers
        wait_for_voters(follower.start(), 3)
        check_keeps_firing(sink)
        wait_for_voters(other, 3)
        follower.stop()


def test_a_member_returns_with_an_old_copy_of_its_disk(nodes, sink, tmp_path):
    follower = nodes.followers()[0]
    follower.stop()
    copy = shutil.copytree(follower.data_dir, tmp_path / "copy")
    wait_for(follower.start().healthy)
    follower.request("POST", "/api/v1/jobs", json=job("new", sink.url, enabled=False))
    follower.stop()
    follower.data_dir = copy
    wait_for(follower.start().healthy)
    assert job_names(follower) == {"j0", "new"}
    check_keeps_firing(sink)


def test_a_majority_returns_with_old_copies_of_its_disks(nodes, sink, tmp_path):
    *reverted, intact = nodes.nodes
    copies = []
    for node in reverted:
        node.stop()
        copies.append(shutil.copytree(node.data_dir, tmp_path / f"old-{node.name}"))
        wait_for(node.start().healthy)
    intact.request("POST", "/api/v1/jobs", json=job("lost", sink.url, enabled=False))
    for node in nodes.nodes:
        node.stop()
    for node, copy in zip(reverted, copies, strict=True):
        node.data_dir = copy
        node.start()
    wait_for(reverted[0].healthy)
    reverted[0].request("POST", "/api/v1/jobs", json=job("new", sink.url, enabled=False))
    wait_for_refusal(intact.start(), "older copies of their disks")
    wait_for_alarm(reverted[0], "has applied other changes")
    assert job_names(reverted[0]) == {"j0", "new"}

    # A recovery wins, although the other nodes are running.
    intact.stop()
    chronos(intact, "recover", "--force").check_returncode()
    wait_for(intact.start().healthy)
    assert job_names(intact) == {"j0", "lost"}
    for node in reverted:
        wait_for_refusal(node, "a restore or recovery has replaced")


def test_a_replaced_machine_returns(nodes, tmp_path):
    follower = nodes.followers()[0]
    follower.stop()
    original, follower.data_dir = follower.data_dir, tmp_path / "replacement"
    wait_for(follower.start().healthy)
    wait_for(lambda: not read_membership(follower.data_dir / "raft").is_replacement)
    follower.stop()
    follower.data_dir = original
    wait_for_refusal(follower.start(), "was replaced by another machine")


@pytest.mark.parametrize("count", [1, 3])
def test_members_change_their_addresses(nodes, sink, count):
    cluster_id, moving = nodes.leader().status()["cluster_id"], nodes.nodes[:count]
    for node, port in zip(moving, free_ports(count), strict=True):
        node.stop()
        node.raft = f"127.0.0.1:{port}"
    for node in moving:
        node.peers = [other.raft for other in nodes.nodes if other is not node]
        node.start()
    for node in nodes.nodes:
        wait_for_voters(node, 3)
        assert (node.status()["cluster_id"], job_names(node)) == (cluster_id, {"j0"})
    nodes.nodes[1].kill()
    moving[0].request("POST", "/api/v1/jobs", json=job("new", sink.url, enabled=False))


def test_a_disk_from_before_the_cluster_grew_returns(machines, tmp_path):
    first = machines.nodes[0]
    start_alone(first)
    first.stop()
    copy = shutil.copytree(first.data_dir, tmp_path / "copy")
    wait_for_refusal(first.start(), "has not reached its new peers")
    for node in machines.nodes[1:]:
        wait_for(node.start().healthy)
    wait_for_voters(first, 3)
    first.stop()
    first.data_dir = copy
    wait_for_refusal(first.start(), "outdated copy of its data")
    assert machines.leader() is not first


def test_old_nodes_return_after_a_restore(nodes, sink):
    restored, *old = nodes.nodes
    archive = back_up(restored)
    nodes.stop()
    chronos(restored, "restore", archive, "--replace").check_returncode()
    chronos(restored, "recover").check_returncode()  # needless, and gives it yet another ID
    start_alone(restored)
    restored.request("POST", "/api/v1/jobs", json=job("new", sink.url, enabled=False))
    for node in old:
        wait_for_refusal(node.start(), "a restore or recovery has replaced")
    wait_for_alarm(restored, "belongs to another cluster")
    assert job_names(restored) == {"j0", "new"}
    for node in nodes.nodes:
        node.kill()
    for node in old:  # they remember it
        wait_for_refusal(node.start(), "a restore or recovery has replaced")


def test_a_backup_from_before_the_growth_is_restored_on_a_member(machines, sink):
    first = machines.nodes[0]
    start_alone(first)
    archive = back_up(first)
    wait_for_refusal(first.start(), "has not reached its new peers")
    for node in machines.nodes[1:]:
        wait_for(node.start().healthy)
    wait_for_voters(first, 3)
    start_jobs(machines, sink.url, 1)
    first.stop()
    chronos(first, "restore", archive, "--replace").check_returncode()
    first.peers = []
    wait_for_refusal(first.start(), "to keep this node's data")
    check_keeps_firing(sink)
    for node in machines.nodes:  # after a power failure, the refused node starts first
        node.kill()
    wait_for_refusal(first.start(), "run chronos recover here")


def test_old_nodes_return_after_a_second_restore_of_one_backup(machines):
    first, *others = machines.nodes
    start_alone(first)
    archive = back_up(first)
    chronos(first, "restore", archive, "--replace").check_returncode()
    wait_for_refusal(first.start(), "has not reached its new peers")
    for node in others:
        wait_for(node.start().healthy)
    wait_for_voters(first, 3)
    machines.stop()
    chronos(first, "restore", archive, "--replace").check_returncode()
    start_alone(first)
    for node in others:
        wait_for_refusal(node.start(), "a restore or recovery has replaced")


def test_a_member_loses_its_disk_and_has_no_peers_in_its_settings(nodes, sink):
    follower = nodes.followers()[0]
    follower.stop()
    shutil.rmtree(follower.data_dir)
    follower.peers = []
    wait_for_refusal(follower.start(), "but not that member's data")
    check_keeps_firing(sink)


@pytest.mark.external
def test_a_member_of_an_older_release_is_upgraded_without_its_peers(machines, tmp_path):
    source = check_out(WITHOUT_CLUSTER_IDS, tmp_path / "release")
    for node in machines.nodes:
        node.source = source
    machines.start()
    follower = machines.followers()[0]
    wait_for(lambda: all(node["http_address"] for node in follower.status()["nodes"]))
    machines.stop()
    alone = replace(follower, source=ROOT, peers=[])
    assert alone.start().process.wait(PATIENCE_S) == 1
    alone.process = None
    assert "start it with its former settings" in alone.log()
    refused = chronos(alone, "init", "--no-start", "--http", alone.http, "--raft", alone.raft)
    assert "start it with its former settings" in refused.stderr
    chronos(alone, "recover").check_returncode()
    wait_for(alone.start().healthy)
    alone.stop()


def test_two_restores_at_once_become_one_cluster(nodes):
    first, second, third = nodes.nodes
    archive = back_up(first)
    nodes.stop()
    for node in (first, second):
        chronos(node, "restore", archive, "--replace").check_returncode()
    shutil.rmtree(third.data_dir)
    first.start()
    second.start()
    wait_for_voters(first, 2)
    wait_for_voters(third.start(), 3)
    assert len({node.status()["cluster_id"] for node in nodes.nodes}) == 1
    assert job_names(third) == {"j0"}


def test_one_member_is_restored_while_its_cluster_runs(nodes, sink):
    follower = nodes.followers()[0]
    identifier = follower.status()["cluster_id"]
    chronos(follower, "restore", back_up(follower), "--replace").check_returncode()
    wait_for_voters(follower.start(), 3)
    assert follower.status()["cluster_id"] == identifier
    check_keeps_firing(sink)


def test_a_restored_member_is_first_tried_at_another_address(nodes):
    follower = nodes.followers()[0]
    chronos(follower, "restore", back_up(follower), "--replace").check_returncode()
    follower.peers, address = [], follower.raft
    follower.raft = f"127.0.0.1:{free_ports(1)[0]}"
    wait_for(follower.start().healthy)
    follower.stop()
    follower.raft = address
    wait_for_refusal(follower.start(), "to keep this node's data")
    assert sum(node.healthy() for node in nodes.nodes) == 2


def test_an_older_archive_is_restored_beside_empty_peers(machines, sink):
    first, *empty = machines.nodes
    start_alone(first)
    start_jobs(machines, sink.url, 1)
    first.stop()
    (first.data_dir / "raft/membership.json").unlink()
    archive = first.data_dir.with_suffix(".tar.gz")
    chronos(first, "backup", archive).check_returncode()
    chronos(first, "restore", archive, "--replace").check_returncode()
    for node in empty:
        node.start()
    wait_for(lambda: all(node.healthy() for node in empty))
    wait_for_refusal(first.start(), "to keep this node's data")
    for node in machines.nodes:
        node.kill()
    chronos(first, "recover").check_returncode()
    start_alone(first)
    assert job_names(first) == {"j0"}


def test_a_removal_that_loses_the_quorum_and_a_removed_node_that_returns(nodes, sink):
    dead, alive = nodes.followers()
    os.kill(dead.pid, signal.SIGSTOP)  # its links stay open
    with pytest.raises(AssertionError, match="would lose its quorum"):
        alive.request("DELETE", f"/api/v1/cluster/members/{alive.name}")
    dead.kill()
    remove_member(alive, dead.name)
    wait_for_refusal(dead.start(), "was removed from the cluster")
    check_keeps_firing(sink)
    wait_for_voters(alive, 2)

    dead.kill()
    shutil.rmtree(dead.data_dir)
    dead.name = alive.name
    wait_for_refusal(dead.start(), "is waiting to be added")
    wait_for_alarm(alive, "has the same node ID as")


def test_one_survivor_recovers_and_the_others_join(nodes):
    survivor, *lost = nodes.nodes
    identifier = survivor.status()["cluster_id"]
    for node in lost:
        node.kill()
        shutil.rmtree(node.data_dir)
    wait_for_refusal(survivor, "knows no leader")
    survivor.kill()
    chronos(survivor, "recover").check_returncode()
    wait_for_voters(survivor.start(), 1)
    with pytest.raises(AssertionError, match="last node cannot be removed"):
        survivor.request("DELETE", f"/api/v1/cluster/members/{survivor.name}")
    for node in lost:
        wait_for(node.start().healthy)
        assert job_names(node) == {"j0"}
    wait_for_voters(survivor, 3)
    assert survivor.status()["cluster_id"] not in ("", identifier)
