"""A rolling upgrade from release 0.1.3, whose members have no IDs and share no settings."""

import json
import shutil
from contextlib import suppress

import httpx
import pytest

from engine.core.version import LEVEL
from engine.raft.membership import read_membership
from tests.cluster.job_load import check_nothing_missed, start_jobs, wait_until_caught_up
from tests.kit.cluster import ROOT, Cluster, job, target, wait_for
from tests.kit.cluster_runs import wait_for_refusal
from tests.kit.features.setup import ROTATION, control, generated
from tests.kit.machines import open_site
from tests.kit.releases import check_out

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]

KEY = "a-key-from-the-configuration-file"
SETTINGS = "/api/v1/cluster/settings"
CHANGE = {"settings": {"scheduler.execution_timeout": "20m"}}


@pytest.fixture
def nodes(tmp_path):
    source, nodes = check_out("0.1.3", tmp_path / "release"), Cluster(tmp_path, 0)
    with open_site(tmp_path) as site:
        nodes.nodes = [site.machine(name) for name in ("n1", "n2", "n3")]
        for node in nodes.nodes:
            node.source = source
            node.home.mkdir()
        yield nodes


def configure(node, timeout, **sections):
    file = node.home / "node.yaml"
    earlier = json.loads(file.read_text()) if file.exists() else {}
    file.write_text(json.dumps(earlier | sections | {"scheduler": {"execution_timeout": timeout}}))
    return "--config", str(file)


def default_timeouts(nodes):
    def timeout_on(node):
        document = job("probe", "http://127.0.0.1:1", enabled=False)
        saved = node.request("POST", "/api/v1/jobs", json=document)
        node.request("DELETE", f"/api/v1/jobs/{saved['id']}")
        return saved["timeout"]

    return [timeout_on(node) for node in nodes.nodes]


def stored(node):
    return read_membership(node.data_dir / "raft")


def wait_for_level(nodes, level):
    wait_for(lambda: all(node.status()["cluster_level"] == level for node in nodes.nodes))


def lead_from(nodes, node):
    def leads():
        nodes.leader().request("POST", "/api/v1/cluster/transfer", json={"to": node.name})
        return node.status()["is_leader"]

    wait_for(lambda: node.status()["is_leader"] or leads())


def upgrade(nodes, timeouts, while_mixed=lambda: None):
    """Upgrade each node while it leads. Every pair of nodes must run jobs without the third."""
    first, _, last = nodes.nodes
    wait_for_level(nodes, 5)
    wait_for(lambda: len(first.voters()) == 3 and stored(last).membership.is_confirmed)
    cluster_id = first.status()["cluster_id"]
    with target() as sink:

        def wait_for_run():
            count = len(sink.arrivals)
            wait_for(lambda: len(sink.arrivals) > count)

        start_jobs(nodes, sink.url, jobs=1)
        for node in nodes.nodes:
            assert default_timeouts(nodes) == timeouts
            lead_from(nodes, node)
            assert node.stop() == 0
            wait_for_run()
            node.source = ROOT
            wait_until_caught_up(nodes, node.start().wait_until_healthy())
            lead_from(nodes, node)
            wait_for_run()
            if node is first:
                for method, path, body in (("PATCH", SETTINGS, CHANGE), ("POST", ROTATION, None)):
                    with pytest.raises(AssertionError, match="upgrade all nodes first"):
                        node.request(method, path, json=body)
                while_mixed()
        wait_for_level(nodes, LEVEL)
        first.request("DELETE", "/api/v1/jobs/default/j0")
        check_nothing_missed(sink.arrivals, jobs=1)
    assert default_timeouts(nodes) == timeouts
    ids = {stored(node).member_id for node in nodes.nodes}
    assert len(ids) == 3
    for node in nodes.nodes:
        wait_for(lambda node=node: {m.id for m in stored(node).membership.members} == ids)
        assert node.status()["cluster_id"] == cluster_id


def test_a_cluster_that_is_configured_by_hand(nodes):
    first, second, third = nodes.nodes
    raft = {"peers": [node.raft for node in nodes.nodes], "secret": "the operator's own secret"}
    auth = {"type": "api_key", "keys": [{"name": "ops", "key": KEY}]}
    timeouts = ["7m", "8m", "9m"]
    for node, timeout in zip(nodes.nodes, timeouts, strict=True):
        node.scheme, node.headers["Authorization"] = "http", f"Bearer {KEY}"
        flags = configure(node, timeout, cluster={"raft": raft}, auth=auth)
        node.run("serve", *node.identity(), *flags)
    for node in nodes.nodes:
        node.wait_until_healthy()

    def replace_a_disk_of_each_release():
        for node in (second, first):
            node.stop()
            node.data_dir.rename(node.home / "old-disk")
            wait_until_caught_up(nodes, node.start())

    upgrade(nodes, timeouts, replace_a_disk_of_each_release)

    first.request("PATCH", SETTINGS, json=CHANGE)
    configure(third, "11m")
    third.stop()
    wait_until_caught_up(nodes, third.start())
    assert default_timeouts(nodes) == ["7m", "8m", "11m"]

    first.stop()
    shutil.rmtree(first.data_dir)
    (first.home / "old-disk").rename(first.data_dir)
    wait_for_refusal(first.start(), "was replaced by another machine")


def test_a_cluster_from_init_and_join(nodes):
    first, second, third = nodes.nodes
    token = first.init(*configure(first, "7m")).printed_token()
    second.join(token).wait_until_healthy()
    third.join(token, *configure(third, "9m")).wait_until_healthy()

    def replace_a_node_with_the_earlier_release():
        third.stop()
        shutil.rmtree(third.data_dir)
        wait_until_caught_up(nodes, third.join(token, "--replace", *configure(third, "9m")))
        wait_for(lambda: len(first.voters()) == 3)

    upgrade(nodes, ["7m", "7m", "9m"], replace_a_node_with_the_earlier_release)

    assert "was rotated" in control(first, "rotate-secret")
    first.request("PATCH", SETTINGS, json=CHANGE)
    wait_for(lambda: "scheduler.execution_timeout" in generated(second))
    second.stop()
    wait_until_caught_up(nodes, second.start())

    def uses_the_new_setting():
        with suppress(httpx.TransportError):  # the node may restart once more to apply it
            return default_timeouts(nodes) == ["7m", "20m", "9m"]

    wait_for(uses_the_new_setting)
