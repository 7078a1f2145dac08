"""Tests of the explanations that need a real scheduler and dispatcher."""

import json
import socket

import pytest

from tests.kit.cluster import Cluster, wait_for

pytestmark = pytest.mark.cluster


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("why")
    config = folder / "config.json"
    config.write_text(json.dumps({"dispatcher": {"concurrency": {"max_concurrent_jobs": 2}}}))
    cluster = Cluster(folder, 3)
    for node in cluster.nodes:
        node.flags = ("--config", str(config))
    try:
        cluster.start()
        yield cluster.nodes
    finally:
        for node in cluster.nodes:
            node.stop()


def create(node, name, schedule, url, **fields):
    job = {"name": name, "schedule": schedule, "enabled": True, "retry_policy": {"max_attempts": 1}}
    return node.request("POST", "/api/v1/jobs", json=job | {"webhook": {"url": url}} | fields)["id"]


def test_troubleshooting_names_the_failed_dependency(nodes):
    node, often = nodes[0], "*/2 * * * * *"
    extract = create(node, "extract", often, f"{node.url}/api/v1/missing")
    load = create(node, "load", often, f"{node.url}/live", depends_on=["extract"])

    def suggestions():
        diagnosis = node.request("POST", "/api/v1/assistant/troubleshoot", json={"job_id": load})
        return diagnosis["suggestions"]

    (suggestion,) = wait_for(suggestions)
    for job in (load, extract):
        node.request("DELETE", f"/api/v1/jobs/{job}")
    assert suggestion["title"] == "Repair the job that it depends on"
    assert "default/extract" in suggestion["description"]


def test_every_node_reports_the_wait_for_a_slot(nodes):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}/"
        jobs = [
            create(nodes[0], name, "*/2 * * * * *", url, concurrency="forbid") for name in "abc"
        ]

        def explanations(node):
            runs = node.request("GET", "/api/v1/executions?status=running")["executions"]
            paths = (
                f"{run['job_id']}/why?at={run['scheduled_time']}"
                for run in runs
                if run["job_id"] in jobs
            )
            return sorted(
                node.request("GET", f"/api/v1/jobs/{path}")["summary"][:16] for path in paths
            )

        expected = ["Running: attempt", "Running: attempt", "Waits for a slot"]
        wait_for(lambda: all(explanations(node) == expected for node in nodes))
