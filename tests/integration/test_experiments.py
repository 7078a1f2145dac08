"""Faults on purpose: they act where they should, end by themselves, and have a verdict."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

import pytest

from tests.kit.cluster import Cluster, Node, Target, job, target, wait_for

pytestmark = pytest.mark.slow

SOON = {"initial_interval": "50ms", "multiplier": 1, "max_attempts": 20}
"""Of attempts of which half fail, so many in a row never do."""


@pytest.fixture(scope="module")
def sink() -> Iterator[Target]:
    with target() as found:
        yield found


@pytest.fixture(scope="module")
def node(sink: Target, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    cluster = Cluster(tmp_path_factory.mktemp("experiments"), 1).start()
    (node,) = cluster.nodes
    for name in ("load-a", "load-b", "other"):
        document = job(name, f"{sink.url}/{name}", retry_policy=SOON, concurrency="allow")
        node.request("POST", "/api/v1/jobs", json=document)
    wait_for(lambda: len(sink.arrivals) > 5, what="the jobs run")
    yield node
    cluster.stop()


def begun(node: Node, **spec: Any) -> str:
    """Make an experiment and begin it; its name."""
    name = f"e{time.monotonic_ns()}"
    document = {"name": name, "jobs": ["load-*"], "lateness": "1h", **spec}
    node.request("POST", "/api/v1/experiments", json=document)
    node.request("POST", f"/api/v1/experiments/{name}/-/run", json={})
    wait_for(lambda: status(node, name)["begun_at"], what="it begins")
    return name


def status(node: Node, name: str) -> Any:
    return node.request("GET", f"/api/v1/experiments/{name}/-/status")


def over(node: Node, name: str) -> Any:
    """How it went, once it is over."""
    wait_for(lambda: status(node, name)["state"] != "running", what="it is over")
    return status(node, name)


def test_runs_that_are_tried_again_bear_some_errors(node: Node, sink: Target) -> None:
    found = over(node, begun(node, fault="fails", percent=50, duration="6s"))
    assert found["state"] == "held", found
    assert found["during"]["retried"] > 0
    assert (found["during"]["failed"], found["during"]["missed"]) == (0, 0)


def test_one_switch_ends_all_and_what_hangs_is_sent(node: Node, sink: Target) -> None:
    """Runs before any run has failed: an experiment does not start while its jobs are failing."""
    name = begun(node, fault="hangs", duration="10m")
    assert status(node, name)["state"] == "running"
    wait_for(lambda: node.status()["dispatch"]["in_flight"] > 2, what="some hang")
    seen = len(sink.arrivals)
    node.request("POST", "/api/v1/experiments/-/stop-all", json={})
    assert over(node, name)["state"] == "stopped"
    wait_for(lambda: any("load" in one.path for one in sink.arrivals[seen:]), what="they are sent")


def test_what_breaks_too_much_ends_early_and_disturbs_nobody_else(node: Node, sink: Target) -> None:
    name = begun(node, fault="fails", duration="10m")
    began, seen = time.monotonic(), len(sink.arrivals)
    wait_for(lambda: any(one.path == "/other" for one in sink.arrivals[seen:]))
    found = over(node, name)
    assert found["state"] == "broken"
    assert "ended early" in found["notes"][-1]["text"]
    assert time.monotonic() - began < 500
    after = len(sink.arrivals)
    wait_for(lambda: any("load" in one.path for one in sink.arrivals[after:]), what="all is well")


def test_what_disturbs_nobody_has_no_verdict(node: Node) -> None:
    found = over(node, begun(node, fault="slow", jobs=["nobody-*"]))
    assert (found["state"], found["notes"][-1]["text"]) == (
        "stopped",
        "not begun: there is no such job",
    )
