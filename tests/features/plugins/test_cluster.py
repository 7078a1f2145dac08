"""Plugin distribution, failover and isolation in a three-node cluster."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from typing import Any

import pytest

from tests.kit.cluster import HTTP, Cluster, Node, Target, job, target, wait_for
from tests.kit.features.plugins import add_plugin, run_job, state
from tests.kit.modules import constant_plugin, plugin

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture(scope="module")
def sink() -> Iterator[Target]:
    with target() as server:
        yield server


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    nodes = Cluster(tmp_path_factory.mktemp("plugins"), 3).start()
    yield nodes
    nodes.stop()


def create_job(node: Node, name: str, url: str, **fields: Any) -> None:
    document = job(name, url, schedule="0 0 1 1 *", retry_policy={"max_attempts": 1}, **fields)
    node.request("POST", "/api/v1/jobs", json=document)


def test_a_plugin_survives_failover_and_is_fetched_by_nodes_that_lack_it(
    nodes: Cluster, sink: Target
) -> None:
    follower = nodes.followers()[0]
    output = json.dumps({"request": {"url": f"{sink.url}/changed"}, "count": {"sent": 1}})
    digest = add_plugin(follower, "elsewhere", constant_plugin(output, "request"), jobs=["moved"])
    create_job(follower, "moved", f"{sink.url}/as-written")
    assert run_job(follower, "moved")["status"] == "success"
    assert sink.arrivals[-1].path == "/changed"

    follower.kill()
    shutil.rmtree(follower.data_dir / "plugins")
    follower.start()
    wait_for((follower.data_dir / "plugins" / f"{digest}.wasm").exists, what="it is fetched")
    wait_for(
        lambda: len(state(follower, "elsewhere")["ready_on"]) == 3, what="all have compiled it"
    )

    nodes.leader().kill()
    assert run_job(nodes.leader(), "moved")["status"] == "success"
    assert sink.arrivals[-1].path == "/changed"
    next(node for node in nodes.nodes if node.process is None).start()


def test_a_hanging_plugin_blocks_no_other_job_and_is_suspended(
    nodes: Cluster, sink: Target
) -> None:
    node = nodes.leader()
    endless = plugin("(loop $on (br $on)) unreachable", hook="before")
    add_plugin(node, "endless", endless, jobs=["stuck-*"], timeout="200ms", on_error="fail")
    create_job(node, "free", f"{sink.url}/free")
    for number in range(8):
        create_job(node, f"stuck-{number}", f"{sink.url}/stuck")
        node.request("POST", f"/api/v1/jobs/default/stuck-{number}/trigger", json={})
    assert run_job(node, "free")["status"] == "success"
    status = wait_for(
        lambda: (current := state(node, "endless"))["state"] == "resting" and current,
        what="it rests",
    )
    assert "did not finish within 200 ms" in status["error"]
    # On a busy machine the first pause can be over already. The next failure starts a longer one.
    wait_for(lambda: "temporarily paused" in run_job(node, "stuck-0")["error"], what="a pause")
    node.request("PATCH", "/api/v1/plugins/endless", json={"on_error": "ignore"})
    assert run_job(node, "stuck-0")["status"] == "success"
    assert sink.arrivals[-1].path == "/stuck"


def test_a_module_that_no_node_has_is_refused(nodes: Cluster) -> None:
    document = {"name": "lost", "module": "0" * 64}
    response = HTTP.post(f"{nodes.leader().url}/api/v1/plugins", json=document)
    assert response.status_code == 400
    assert "was not found on any reachable node" in response.text
