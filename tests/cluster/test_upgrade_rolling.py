"""A rolling upgrade of three nodes while jobs are firing.

New features become available as soon as all nodes are upgraded, and survive a full restart.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from engine.core.version import LEVEL, RELEASED_LEVEL, VERSION
from tests.cluster.job_load import check_nothing_missed, start_jobs, stop_jobs, wait_until_caught_up
from tests.cluster.tenant_limits import check_limits, create_limits, release_permit
from tests.kit.cluster import Cluster, cluster, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

OLDER_NODE = ("tests.cluster.older_node",)
CANARY = "/api/v1/jobs/default%2Fj0/canary"
CANARY_REQUEST = {"changes": {"timeout": "29s"}, "steps": [50]}


def levels(nodes: Cluster) -> tuple[list[int], set[int]]:
    """Return each node's log format level, and the cluster levels that they report."""
    marks = [node.status() for node in nodes.nodes]
    return [mark["level"] for mark in marks], {mark["cluster_level"] for mark in marks}


def test_nodes_of_two_builds_run_together_and_are_upgraded_one_by_one(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3, OLDER_NODE) as nodes:
        assert levels(nodes) == ([RELEASED_LEVEL] * 3, {RELEASED_LEVEL})
        start_jobs(nodes, sink.url)
        current_program = nodes.nodes[0].program = ("app.cli.serve",)
        for done, node in enumerate(nodes.nodes, start=1):
            assert node.stop() == 0
            if done == 1:
                shutil.rmtree(node.data_dir)  # one node has a new disk and knows no peer yet
            node.program = current_program
            node.start()
            wait_until_caught_up(nodes, node)
            node_levels = [LEVEL] * done + [RELEASED_LEVEL] * (3 - done)
            least = LEVEL if done == 3 else RELEASED_LEVEL
            # bound by the default
            wait_for(lambda own=node_levels, least=least: levels(nodes) == (own, {least}))  # type: ignore[misc]
            versions = sorted(row["version"] for row in node.status()["nodes"])
            assert versions == ["0.1.0"] * (3 - done) + [VERSION] * done
            wait_for(lambda n=node, done=done: bool(n.status()["cluster_id"]) == (done == 3))
            if done < 3:
                with pytest.raises(AssertionError, match="canaries"):
                    node.request("POST", CANARY, json=CANARY_REQUEST)
            begun = len(sink.arrivals)
            # as above
            wait_for(lambda begun=begun: len(sink.arrivals) > begun, what="jobs fire")  # type: ignore[misc]
        nodes.nodes[0].request("POST", CANARY, json=CANARY_REQUEST)
        runs = create_limits(nodes.nodes[0])
        nodes.stop()
        nodes.start()
        for node in nodes.nodes:
            check_limits(node, runs)
            assert node.request("GET", "/api/v1/jobs/default%2Fj0")["canary"]["percent"] == 50
        release_permit(nodes, runs)
        stop_jobs(nodes)
        check_nothing_missed(sink.arrivals)
        wait_for(nodes.settled, what="all at one index")
        first, *others = [node.executions() for node in nodes.nodes]
        assert all(history == first for history in others)
