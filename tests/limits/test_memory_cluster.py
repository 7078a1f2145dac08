"""In 2 GiB, one team fills every queue with the largest items, and the other's jobs keep firing."""

# ruff: noqa: T201  # pytest -s shows the measurements

import base64
import json
import os
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial

import httpx
import pytest

from engine.core import limits
from tests.cluster.two_teams.setup import CONFIG
from tests.kit.cluster import Cluster, target, wait_for
from tests.limits.memory_cap import MemoryCap
from tests.limits.node import SharedNode

pytestmark = [pytest.mark.slow, pytest.mark.cluster]

LIMIT = 2 << 30
SORT = "SELECT repeat(md5(range::TEXT), 16) AS m FROM range(300000) ORDER BY m"
"""A query that needs over 400 MB. Wide rows take less CPU time for that than many rows."""
FILE = [{"name": "file", "type": "string", "default": ""}]


@pytest.fixture
def capped(tmp_path):
    (node,) = Cluster(tmp_path, 1).nodes
    with target() as server, MemoryCap(node, LIMIT) as cap:
        settings = {"dispatcher": {"commands": {"modes": ["host"]}}}
        if not cap.cgroup:
            settings["cluster"] = {"memory_limit": LIMIT}
        (tmp_path / "config.yaml").write_text(json.dumps(CONFIG | settings))
        node.flags = ("--config", str(tmp_path / "config.yaml"))
        cap.start_node()
        teams = SharedNode(node, server)
        tick = teams.job(namespace="quiet", schedule="@every 1s", enabled=True)
        teams.ok("jobs", tick | {"webhook": {"url": f"{server.url}/tick"}}, by="quiet")
        yield teams, cap
        print(f"cgroup: {bool(cap.cgroup)}, peak: {cap.peak >> 20} MiB")
        cap.assert_nothing_was_killed()


def text(size):
    return base64.b64encode(os.urandom(size * 3 // 4 - 1_000)).decode()


def fill(teams, path, body):
    """Repeat a request until it gets 429, and return the accepted responses."""
    accepted = []
    while (response := teams.send(path, body())).is_success:
        accepted.append(response.json()["data"])
    assert response.status_code == 429, response.text[:500]
    return accepted


def export(teams, by="greedy"):
    try:
        return teams.send("sql", {"sql": SORT}, by=by, Accept="text/csv").status_code
    except httpx.RemoteProtocolError:  # it was stopped after its first rows
        return 429


def assert_quiet_team_missed_nothing(teams):
    def ticks():
        arrivals = [arrival for arrival in teams.server.arrivals if arrival.path == "/tick"]
        return {datetime.fromisoformat(tick.scheduled).timestamp(): tick.at for tick in arrivals}

    teams.assert_quiet_team_works()
    before = len(ticks())
    wait_for(lambda: len(ticks()) >= before + 3, what="the other team's job fires")
    fired = ticks()
    delays = sorted(at - due for due, at in fired.items())
    print(
        f"{len(fired)} fires, median delay {delays[len(fired) // 2]:.2f} s, most {delays[-1]:.2f} s"
    )
    assert len(fired) == round(max(fired) - min(fired)) + 1


def fill_transient_queues(teams, report, log):
    with ThreadPoolExecutor(60) as pool:
        exports = [pool.submit(export, teams) for _ in range(4)]
        others = [pool.submit(teams.send, "sql", {"sql": SORT}) for _ in range(8)]
        others += [pool.submit(teams.send, f"jobs/{report}/trigger") for _ in range(20)]
        others += [pool.submit(teams.get, "reports/weekly?format=pdf") for _ in range(3)]
        others += [pool.submit(teams.get, f"executions/{log}/logs/bytes") for _ in range(40)]
    assert {export.result() for export in exports} <= {200, 429}
    for response in (other.result() for other in others):
        assert response.status_code in (200, 202, 429) or "longer than" in response.text


@pytest.mark.timeout(1200)
@pytest.mark.parametrize(
    ("size", "transient_work"), [(2_000_000, "last"), (limits.INPUT_VALUES.maximum, "first")]
)
def test_one_team_fills_every_queue(capped, size, transient_work):
    """Idle workers must make room for the largest values. Small ones leave new work the least."""
    teams, cap = capped
    report = teams.new_job(webhook=None, dispatch={"type": "report", "report": {"kind": "weekly"}})
    command = {"type": "command", "command": {"run": "seq 1000000"}}
    noisy = teams.ok("jobs", teams.job(webhook=None, dispatch=command), by="root")["id"]
    log = teams.ok(f"jobs/{noisy}/trigger", by="root")["id"]
    teams.server.failures["/busy"] = 1_000_000
    retry = {"max_attempts": 2, "initial_interval": "1h", "max_interval": "1h"}
    busy = {"url": f"{teams.server.url}/busy"}
    job = teams.new_job(name="convert", inputs=FILE, webhook=busy, retry_policy=retry)
    teams.ok(
        "triggers", teams.named(job="convert", event_types=["file"], debounce="1h", key="event.id")
    )
    if transient_work == "first":
        fill_transient_queues(teams, report, log)

    events = fill(
        teams, "events", lambda: {"type": "file", "data": text(limits.EVENT_SIZE.maximum)}
    )
    runs = fill(teams, f"jobs/{job}/trigger", lambda: {"inputs": {"file": text(size)}})
    print(f"accepted {len(events)} events and {len(runs)} runs")
    assert len(runs) * size > 150 << 20
    assert "greedy has used its share" in teams.send("cluster/status", by="root", method="GET").text
    assert "greedy has" not in teams.send("cluster/status", by="quiet", method="GET").text
    if transient_work == "last":
        fill_transient_queues(teams, report, log)
    assert_quiet_team_missed_nothing(teams)

    for _ in range(2):
        cap.node.kill()
        cap.start_node()
        teams.assert_quiet_team_works()
        teams.server.arrivals.clear()
        runs += fill(teams, f"jobs/{job}/trigger", lambda: {"inputs": {"file": text(size)}})
        wait_for_snapshot(cap.node)
        assert_quiet_team_missed_nothing(teams)

    print(f"cancelling {len(runs)} runs")
    for run in runs:  # only an open run can be cancelled, so none was dropped
        response = teams.send(f"executions/{run['id']}/cancel")
        assert response.is_success, response.text
    count = {"sql": "SELECT count(*) FROM executions WHERE status = 'cancelled'"}
    wait_for(lambda: teams.ok("sql", count)["rows"] == [[len(runs)]], what="the history has them")
    teams.ok(f"jobs/{job}/trigger", {"inputs": {"file": text(size)}})
    assert_quiet_team_missed_nothing(teams)


def wait_for_snapshot(node):
    def written():
        return [path.stat().st_mtime_ns for path in (node.data_dir / "raft").glob("*snapshot")]

    before = written()
    wait_for(lambda: written() != before, 300, what="a snapshot is written")


def test_large_exports_of_several_teams_wait_or_are_refused(capped):
    teams, _ = capped
    callers = ["greedy", "quiet", teams.add_key("third", "third"), "root"] * 2
    with ThreadPoolExecutor(8) as pool:
        statuses = list(pool.map(lambda by: export(teams, by), callers))
    print(statuses)
    assert set(statuses) <= {200, 429}
    assert statuses.count(200) >= 3
    assert_quiet_team_missed_nothing(teams)


@pytest.mark.parametrize("source", ["input", "output"])
def test_scheduled_runs_do_not_outgrow_the_budget(tmp_path, source):
    (config := tmp_path / "node.yaml").write_text(
        "{cluster: {memory_limit: 256MiB}, dispatcher: {commands: {modes: [host]}}}"
    )
    nodes = Cluster(tmp_path, 1)
    nodes.nodes[0].flags = ("--config", str(config))
    fields = {"schedule": "@every 1s", "concurrency": "allow", "enabled": True}
    try:
        node = nodes.start().leader()
        if source == "input":
            path = "jobs"
            fields |= {
                "inputs": [{"name": "file", "default": "x" * 800_000}],
                "webhook": {
                    "url": "http://127.0.0.1:9",
                    "method": "POST",
                    "body": "${{ inputs.file }}",
                },
                "retry_policy": {"initial_interval": "1h", "max_interval": "1h"},
            }
        else:
            path = "workflows"
            read = {"type": "condition", "config": {"expression": "steps.make.output != ''"}}
            fields["nodes"] = {
                "make": {"type": "command", "config": {"run": "seq 120000"}},
                "check": read,
                "sign": {"type": "approval", "config": {"message": "Continue?"}},
                "use": read,
            }
            fields["edges"] = ["make -> check", "check -> sign: true", "sign -> use"]
        for name in "abcd":
            node.request("POST", f"/api/v1/{path}", json=fields | {"name": name})
        failures = partial(node.request, "GET", "/api/v1/executions?status=failed")
        wait_for(lambda: "has used its share" in str(failures()))
    finally:
        nodes.stop()
