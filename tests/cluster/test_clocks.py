"""Leadership and scheduling when the clocks of running nodes are stepped."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.cluster import job, target, wait_for
from tests.kit.forks import NODE_MODULES, Forks
from tests.kit.programs import require
from tests.torture.network import Loopback, find_libfaketime
from tests.torture.nodes import Group, Node, faketime_environment

pytestmark = [pytest.mark.cluster, pytest.mark.external]

CLOCK_STEP_S = 3_600
LIBRARY = find_libfaketime()


@pytest.fixture(scope="module")
def faketime_forks(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Forks]:
    """A fork server that starts nodes with libfaketime loaded."""
    require(LIBRARY is not None, "libfaketime (apt-get install libfaketime)")
    clock_file = tmp_path_factory.mktemp("faketime") / "clock"
    clock_file.write_text("+0\n")
    environment = faketime_environment(LIBRARY, clock_file)
    with closing(
        Forks(*NODE_MODULES, servers=1, environment=environment, new_session=True)
    ) as forks:
        yield forks


@contextmanager
def running_group(folder: Path, forks: Forks) -> Iterator[Group]:
    """Start three nodes, each with an adjustable clock."""
    ground = Loopback(3)
    nodes = [
        Node(k, ground, 3, folder / f"n{k + 1}", libfaketime=LIBRARY, forks=forks) for k in range(3)
    ]
    group = Group(nodes)
    try:
        group.start()
        wait_for(lambda: all(node.status() for node in nodes), what="all nodes answer")
        yield group
    finally:
        group.close()


@pytest.fixture
def own_group(tmp_path: Path, faketime_forks: Forks) -> Iterator[Group]:
    """A private cluster, for tests that change every node's clock."""
    with running_group(tmp_path, faketime_forks) as group:
        yield group


@pytest.fixture(scope="module")
def lasting(tmp_path_factory: pytest.TempPathFactory, faketime_forks: Forks) -> Iterator[Group]:
    with running_group(tmp_path_factory.mktemp("clocks"), faketime_forks) as group:
        yield group


@pytest.fixture
def group(lasting: Group) -> Iterator[Group]:
    """A shared cluster, for tests that change one clock only. It is reset after each test."""
    yield lasting
    for node in lasting.nodes:
        node.step_clock(0)
    leader = _leader(lasting)
    for document in leader.ask("GET", "/api/v1/jobs")["jobs"]:
        leader.ask("DELETE", f"/api/v1/jobs/{document['id']}")
    wait_for(lambda: all(_clocks(_leader(lasting)).values()), what="all clocks agree again")


def _leader(group: Group) -> Node:
    leader: Node = wait_for(group.leader, what="a leader")
    return leader


def _clocks(node: Node) -> dict[str, Any]:
    status = node.status()
    return {row["node_id"]: row["clock_agrees"] for row in status["nodes"]} if status else {}


def _seconds(moment: str) -> float:
    return datetime.fromisoformat(moment).timestamp()


def test_a_leader_whose_clock_jumps_hands_over_leadership(group: Group) -> None:
    with target() as sink:
        former = _leader(group)
        document = job("tick", f"{sink.url}/tick", concurrency="allow")
        former.ask("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: len(sink.arrivals) > 1, what="the first fires")
        former.step_clock(CLOCK_STEP_S)
        wait_for(lambda: group.leader() not in (None, former), what="another leader")
        leader = _leader(group)
        wait_for(lambda: _clocks(leader).get(former.name) is False, what="the alarm, at the leader")
        wait_for(lambda: _clocks(former).get(former.name) is False, what="the alarm, at the node")
        assert f"the clock of {former.name} is +3" in str(leader.status())
        with pytest.raises(httpx.HTTPStatusError) as refused:
            leader.ask("POST", "/api/v1/cluster/transfer", json={"to": former.name})
        assert refused.value.response.status_code == 409
        assert "off the cluster's time" in refused.value.response.text
        former.step_clock(0)
        wait_for(lambda: all(_clocks(leader).values()), what="all clocks agree again")
        runs = leader.ask("GET", "/api/v1/executions?limit=1000")["executions"]
        assert all(_seconds(run["scheduled_time"]) < time.time() for run in runs)
        assert not [run for run in runs if run["status"] == "skipped"]


@pytest.mark.parametrize("far_s", [CLOCK_STEP_S, -CLOCK_STEP_S])
def test_a_job_created_through_a_node_with_a_wrong_clock_fires_on_time(
    group: Group, far_s: int
) -> None:
    with target() as sink:
        leader = _leader(group)
        skewed = next(node for node in group.nodes if node is not leader)
        skewed.step_clock(far_s)
        wait_for(lambda: not all(_clocks(leader).values()), what="the wrong clock is noticed")
        tick = job("tick", f"{sink.url}/tick", concurrency="allow")  # a manual run may overlap
        created = skewed.ask("POST", "/api/v1/jobs", json=tick)
        assert abs(_seconds(created["created_at"]) - time.time()) < CLOCK_STEP_S / 2
        wait_for(lambda: len(sink.arrivals) > 1, what="the first fires")
        skewed.ask("POST", "/api/v1/jobs/default/tick/disable")
        run = skewed.ask("POST", "/api/v1/jobs/default/tick/trigger")
        wait_for(lambda: _ended(leader, run["id"]), what="the run by hand")


def _ended(node: Node, execution: str) -> bool:
    run: dict[str, Any] = node.ask("GET", f"/api/v1/executions/{execution}", seconds=60)
    return run["status"] == "success"


@pytest.mark.parametrize("far_s", [CLOCK_STEP_S, 10 * 365 * 24 * 3_600, -60])
def test_jobs_keep_firing_after_all_clocks_were_briefly_wrong(own_group: Group, far_s: int) -> None:
    with target() as sink:
        leader = _leader(own_group)
        leader.ask("POST", "/api/v1/jobs", json=job("old", f"{sink.url}/old", schedule="@every 2s"))
        wait_for(lambda: len(sink.arrivals) > 1, what="the first fires")
        for node in own_group.nodes:
            node.step_clock(far_s)
        time.sleep(4)
        _leader(own_group).ask(
            "POST", "/api/v1/jobs", json=job("new", f"{sink.url}/new", schedule="@every 2s")
        )
        time.sleep(2)
        for node in own_group.nodes:
            node.step_clock(0)
        arrived = len(sink.arrivals)
        wait_for(lambda: len(sink.arrivals) > arrived + 4, what="both jobs go on")
        leader = _leader(own_group)
        runs = leader.ask("GET", "/api/v1/executions?limit=1000")["executions"]
        assert len({run["id"] for run in runs}) == len(runs)
        fired = [(run["job_name"], run["scheduled_time"]) for run in runs if run["started_at"]]
        assert len(set(fired)) == len(fired)
        for name in ("old", "new"):
            document = leader.ask("GET", f"/api/v1/jobs/default%2F{name}")
            assert _seconds(document["next_run"]) < time.time() + 5


def test_a_node_that_starts_with_a_wrong_clock_uses_cluster_time(group: Group) -> None:
    leader = _leader(group)
    late = next(node for node in group.nodes if node is not leader)
    late.kill()
    late.step_clock(CLOCK_STEP_S)
    late.start()
    wait_for(late.status, what="it answers")
    paused = late.ask("POST", "/api/v1/pauses", json={"scope": "all", "for": "1m"}, seconds=30)
    assert abs(_seconds(paused["from"]) - time.time()) < CLOCK_STEP_S / 2
    wait_for(lambda: _clocks(late).get(late.name) is False, what="it knows that its clock is wrong")
