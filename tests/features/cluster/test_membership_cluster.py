"""Changes of members on real processes, while jobs fire every second."""

from __future__ import annotations

import pytest

from tests.cluster.job_load import JOBS, check_nothing_missed, remove_member, start_jobs, stop_jobs
from tests.kit.cluster import Cluster, Node, cluster, free_ports, job, target, wait_for
from tests.kit.machines import open_site

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def test_grow_to_five_replace_the_leader_and_shrink_to_three(tmp_path):
    with target() as sink, open_site(tmp_path) as site:
        nodes = Cluster(tmp_path, 0)
        nodes.nodes = site.machines
        token = site.machine("n1").init().printed_token()
        at_start = job("at-start", sink.url, schedule="@reboot")  # must not run
        nodes.leader().request("POST", "/api/v1/jobs", json=at_start)
        start_jobs(nodes, sink.url)
        wait_for_fires(sink)

        for names in (("n2", "n3"), ("n4", "n5")):
            for name in names:
                site.machine(name).join(token)
            wait_for_members(nodes)
            wait_for_fires(sink)

        lost = nodes.leader()
        token = lost.create_token()
        lost.kill()
        site.machine(lost.name).join(token, "--replace")
        wait_for_members(nodes)
        wait_for_fires(sink)

        for choose in (nodes.leader, lambda: nodes.followers()[0]):
            leaving = choose()
            remove_member(leaving, leaving.name)
            leaving.wait_for_output("was removed from the cluster")
            assert leaving.stop() == 0
            wait_for_members(nodes)
            wait_for_fires(sink)

        assert len(nodes.up()) == 3
        check_runs(nodes, sink)


def test_the_released_procedure_of_editing_peers(tmp_path):
    with target() as sink, cluster(tmp_path, 3) as nodes:
        start_jobs(nodes, sink.url)
        wait_for_fires(sink)
        http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
        new = Node("n4", tmp_path / "n4", http, raft, [node.raft for node in nodes.nodes])
        old = leader_last(nodes)
        nodes.nodes.append(new.start())
        for node in old:
            restart(node, [*node.peers, new.raft])
        wait_for_members(nodes)

        leaving, *remaining = leader_last(nodes)
        for node in remaining:
            restart(node, [peer for peer in node.peers if peer != leaving.raft])
        wait_for(lambda: "was removed from the cluster" in leaving.log())
        assert leaving.stop() == 0
        wait_for_members(nodes)
        check_runs(nodes, sink)


def wait_for_fires(sink):
    count = len(sink.arrivals) + 2 * JOBS
    wait_for(lambda: len(sink.arrivals) >= count, what="more fires")


def wait_for_members(nodes):
    """Wait until each running node sees exactly the running nodes, as voters."""
    expected = {(node.raft, True) for node in nodes.up()}
    for node in nodes.up():
        wait_for(node.healthy, what=f"{node.data_dir} is healthy")
        wait_for(
            lambda n=node: {(m["address"], m["voter"]) for m in n.status()["nodes"]} == expected
        )


def check_runs(nodes, sink):
    stop_jobs(nodes)
    check_nothing_missed(sink.arrivals)
    wait_for(nodes.settled, what="all at one index")
    for node in nodes.up():
        assert {run["id"] for run in node.executions()} >= {sent.key for sent in sink.arrivals}


def leader_last(nodes):
    leader = nodes.leader()
    return [node for node in nodes.nodes if node is not leader] + [leader]


def restart(node, peers):
    assert node.stop() == 0
    node.peers = peers
    wait_for(node.start().healthy, what=f"{node.name} is back")
