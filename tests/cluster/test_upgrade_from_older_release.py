"""A cluster of a release that cannot run beside this one: it is refused, or upgraded as a whole."""

import pytest

from engine.core.version import LEVEL, OLDEST_LEVEL
from tests.cluster.job_load import start_jobs, wait_until_caught_up
from tests.cluster.tenant_limits import check_limits, create_limits, release_permit
from tests.kit.cluster import HTTP, ROOT, Cluster, target, wait_for
from tests.kit.releases import check_out

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]


@pytest.fixture
def nodes(tmp_path):
    nodes, source = Cluster(tmp_path, 3), check_out("0.1.4", tmp_path / "release")
    for node in nodes.nodes:
        node.source = source
    try:
        nodes.start()
        wait_for(lambda: all(node.status()["cluster_level"] == 6 for node in nodes.nodes))
        yield nodes
    finally:
        nodes.stop()


def wait_for_fires(sink):
    before = len(sink.arrivals)
    wait_for(lambda: len(sink.arrivals) > before + 1, what="jobs fire")


def test_older_nodes_are_refused_until_all_have_been_upgraded(nodes):
    first, second, last = nodes.nodes
    with target() as sink:
        start_jobs(nodes, sink.url, jobs=1)

        # One upgraded node says what to do, and leaves the others running.
        first.stop()
        first.source = ROOT
        first.start()
        wait_for(lambda: "stop all nodes, upgrade them" in first.log(), what="the refusal")
        wait_for(lambda: "node started" in first.log().rpartition("node is stopping")[2])
        wait_for_fires(sink)
        assert "older than 0.2.0" in HTTP.get(f"{first.url}/api/v1/jobs").text
        assert [node.status()["cluster_level"] for node in (second, last)] == [6, 6]

        # An upgraded majority runs the cluster, and ignores a node that was forgotten.
        nodes.stop()
        second.source = ROOT
        first.start()
        second.start()
        wait_for(lambda: first.healthy() and second.healthy())
        wait_for_fires(sink)
        last.start()
        refusal = f"{last.raft} runs a release older than 0.2.0"
        wait_for(lambda: refusal in str(first.status()["alarms"]), what="the alarm")
        assert first.status()["cluster_level"] == OLDEST_LEVEL

        last.stop()
        last.source = ROOT
        wait_until_caught_up(nodes, last.start())
        wait_for(lambda: all(node.status()["cluster_level"] == LEVEL for node in nodes.nodes))
        wait_for(lambda: refusal not in str(first.status()["alarms"]), what="the alarm ends")

        runs = create_limits(first)
        nodes.stop()
        nodes.start()
        for node in nodes.nodes:
            check_limits(node, runs)
        release_permit(nodes, runs)
        first.request("POST", "/api/v1/jobs/default/j0/disable")
        wait_for(nodes.settled, what="all at one index")
        histories = [node.executions() for node in nodes.nodes]
        assert histories == [histories[0]] * 3
