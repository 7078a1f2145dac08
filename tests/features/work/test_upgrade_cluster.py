"""Rolling upgrades with outstanding work, an open repair and an open backfill."""

from collections import Counter

import pytest

from engine.core.version import LEVEL
from tests.cluster.job_load import wait_until_caught_up
from tests.kit.cluster import ROOT, job, target, wait_for
from tests.kit.releases import check_out
from tests.kit.stepped_cluster import stepped_cluster

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]

MISSED_RANGE = ["poll 11T08", "poll 11T09", "poll 11T10"]
SKIPPED = ["load 11T02", "report 11T02", "load 12T02", "report 12T02"]
WAITING = ["close 12T02", "archive 12T02"]


def create_jobs(nodes, url):
    approval = {"type": "approval", "config": {"message": "Close the books?"}}
    steps = {"sign": approval, "send": {"type": "http", "config": {"url": f"{url}/close"}}}
    close = {"name": "close", "schedule": "0 2 12 * *", "enabled": True, "edges": ["sign -> send"]}
    nodes.call("workflows", close | {"nodes": steps})
    nightly = {"schedule": "0 2 * * *", "retry_policy": {"max_attempts": 1}}
    for name, fields in {
        "extract": {},
        "load": {"dependencies": ["extract"]},
        "report": {"dependencies": ["load"]},
        "archive": {"dependencies": ["close"], "schedule": close["schedule"]},
        "poll": {"schedule": "0 8-10 11 * *", "catch_up_window": "1h"},
    }.items():
        nodes.call("jobs", job(name, f"{url}/{name}", **nightly | fields))


def wait_for_runs(nodes, name, status, count=1):
    path = f"jobs/default/{name}/executions?status={status}"
    wait_for(lambda: len(nodes.call(path)["executions"]) >= count, what=f"{count} of {path}")
    return nodes.call(path)["executions"][0]["id"]


def received(sink):
    return [f"{request.path[1:]} {request.scheduled[8:13]}" for request in sink.arrivals]


def listed_work(node):
    return sorted(
        (
            f"{work['job'].partition('/')[2]} {work['fire_time'][8:13]}",
            work["outcome"],
            work["fires"],
        )
        for work in node.request("GET", "/api/v1/work")["work"]
    )


def grid_counts(node):
    grid = node.request("GET", "/api/v1/work/grid?days=2")
    assert grid["days"] == ["2027-03-11", "2027-03-12"]
    return {
        row["job"].partition("/")[2]: [grid["cells"][index]["counts"] for index in row["cells"]]
        for row in grid["jobs"]
    }


def fail_two_nights(nodes, sink):
    """Let `extract` fail twice, and rerun its first night."""
    sink.failures["/extract"] = 1
    nodes.step_to("11 01:59:55")  # the step can cause an election, which must not interrupt a run
    wait_for_runs(nodes, "report", "skipped")
    nodes.call(f"executions/{wait_for_runs(nodes, 'extract', 'failed')}/replay", {})
    wait_for_runs(nodes, "extract", "success")
    sink.failures["/extract"] = 1
    nodes.step_to("12 01:59:55")
    wait_for_runs(nodes, "report", "skipped", 2)
    wait_for_runs(nodes, "poll", "skipped")
    wait_for_runs(nodes, "archive", "pending")
    assert received(sink) == ["extract 11T02", "extract 11T02", "extract 12T02"]
    sink.arrivals.clear()


def check_outstanding_work(node):
    assert listed_work(node) == sorted(
        [
            ("extract 11T02", "succeeded", 1),
            ("extract 12T02", "failed", 1),
            (MISSED_RANGE[0], "missed", 3),
            *((work, "missed", 1) for work in SKIPPED),
            *((work, "open", 1) for work in WAITING),
        ]
    )
    assert grid_counts(node) == {
        "extract": [{"repaired": 1}, {"failed": 1}],
        "load": [{"missed": 1}] * 2,
        "report": [{"missed": 1}] * 2,
        "poll": [{"missed": 3}, {}],
        "close": [{}, {"open": 1}],
        "archive": [{}, {"open": 1}],
    }


def repair_across_a_failover(nodes, sink):
    """Kill the leader while a pause holds the repair halfway, with no request in doubt."""
    pause = nodes.call("pauses", {"scope": "job:default/load"})["id"]
    request = {"jobs": ["extract", "poll"], "downstream": True}
    path = f"repairs/{nodes.call('repairs', request)['id']}"
    wait_for(lambda: nodes.call(path)["counts"] == {"succeeded": 3, "waiting": 5})
    nodes.leader().kill()
    nodes.leader().request("DELETE", f"/api/v1/pauses/{pause}")
    wait_for(lambda: nodes.call(path)["ended_at"], what="the repair ends")
    order = received(sink)
    assert Counter(order) == Counter(["extract 12T02", *MISSED_RANGE, *SKIPPED])
    for night in ("11T02", "12T02"):
        assert order.index(f"load {night}") < order.index(f"report {night}")
    assert nodes.call("repairs", request)["items"] == []
    sink.arrivals.clear()


def upgrade(nodes):
    for node in nodes.nodes:
        assert node.stop() == 0
        node.source = ROOT
        wait_until_caught_up(nodes, node.start())
    wait_for(lambda: all(node.status()["cluster_level"] == LEVEL for node in nodes.nodes))


def test_outstanding_work_is_neither_lost_nor_repeated(tmp_path):
    release = check_out("0.1.3", tmp_path / "release")
    with target() as sink, stepped_cluster(tmp_path, 3, release) as nodes:
        wait_for(lambda: all(node.status()["cluster_level"] == 5 for node in nodes.nodes))
        create_jobs(nodes, sink.url)
        fail_two_nights(nodes, sink)

        upgrade(nodes)
        for node in nodes.nodes:
            check_outstanding_work(node)
        assert received(sink) == []

        repair_across_a_failover(nodes, sink)
        close = wait_for_runs(nodes, "close", "running")
        nodes.call(f"workflows/default/close/runs/{close}/nodes/sign/approve", {})
        wait_for_runs(nodes, "archive", "success")
        assert {outcome for _, outcome, _ in listed_work(nodes.leader())} == {"succeeded"}
        assert {job["health"] for job in nodes.call("jobs")["jobs"]} == {"healthy"}

        nodes.step_to("13 01:59:55")
        wait_for_runs(nodes, "report", "success", 3)
        assert received(sink) == [*WAITING, "extract 13T02", "load 13T02", "report 13T02"]


def test_an_open_repair_and_an_open_backfill_of_0_1_4_finish_after_the_upgrade(tmp_path):
    release = check_out("0.1.4", tmp_path / "release")
    nights = [f"{day:02}T02" for day in (8, 9, 10)]
    with target() as sink, stepped_cluster(tmp_path, 3, release) as nodes:
        wait_for(lambda: all(node.status()["cluster_level"] == 6 for node in nodes.nodes))
        for name, fields in {"extract": {}, "load": {"dependencies": ["extract"]}}.items():
            nodes.call("jobs", job(name, f"{sink.url}/{name}", schedule="0 2 * * *", **fields))
        approval = {"type": "approval", "config": {"message": "Close the books?"}}
        steps = {"sign": approval, "send": {"type": "http", "config": {"url": f"{sink.url}/close"}}}
        close = {"name": "close", "schedule": "0 2 * * *", "edges": ["sign -> send"]}
        nodes.call("workflows", close | {"nodes": steps, "enabled": True})

        # A pause holds the repair halfway, and an approval the backfill.
        pause = nodes.call("pauses", {"scope": "job:default/load"})["id"]
        request = {"jobs": ["extract"], "since": "2027-03-08", "which": "all", "downstream": True}
        repair = f"repairs/{nodes.call('repairs', request)['id']}"
        wait_for(lambda: nodes.call(repair)["counts"] == {"succeeded": 3, "waiting": 3})
        nodes.call("jobs/default/close/backfill", {"from": "2027-03-08T00:00:00Z", "which": "all"})
        wait_for_runs(nodes, "close", "running")

        upgrade(nodes)
        nodes.leader().request("DELETE", f"/api/v1/pauses/{pause}")
        wait_for(lambda: nodes.call(repair)["state"] == "succeeded")
        for count in range(1, len(nights) + 1):
            run = wait_for_runs(nodes, "close", "running")
            run_path = f"workflows/default/close/runs/{run}"
            wait_for(lambda path=run_path: "waiting" in str(nodes.call(path)), what="the approval")
            nodes.call(f"{run_path}/nodes/sign/approve", {})
            wait_for_runs(nodes, "close", "success", count)
        jobs = ("extract", "load", "close")
        assert received(sink) == [f"{name} {night}" for name in jobs for night in nights]
        assert nodes.call("work?outstanding=true")["work"] == []
