"""Logs on three nodes and a worker, through a change of leader and the loss of a machine."""

import json
import shutil
import subprocess
import sys

import pytest

from engine.core.clock import SystemClock
from engine.logs.store import FOLDER, LogId, LogStore
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, wait_for
from tests.kit.command_jobs import ended
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.delivery]

WRITES = (
    "{ until [ -e finish ]; do seq 1 2000; printf 'K\\303'; sleep 0.1; printf '\\266ln \\377\\n'; "
    "done; printf end; } | tee copy"
)


@pytest.fixture
def nodes(tmp_path):
    (tmp_path / "chronos.yaml").write_text(
        json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}})
    )
    nodes = Cluster(tmp_path, 3)
    for node in nodes.nodes:
        node.flags = ("--config", str(tmp_path / "chronos.yaml"))
    try:
        nodes.start()
        wait_for(
            lambda: all(n.status()["cluster_level"] == n.status()["level"] for n in nodes.up())
        )
        yield nodes
    finally:
        nodes.stop()


class FollowedRun:
    """A run of `WRITES`, and `chronosctl run logs --follow` on it."""

    def __init__(self, nodes, folder, **options):
        folder.mkdir()
        self.folder, leader = folder, nodes.leader()
        command = {"run": WRITES, "directory": str(folder), **options}
        job = {"name": folder.name, "schedule": "@manually", "timeout": "10m"}
        leader.request(
            "POST", "/api/v1/jobs", json=job | {"dispatch": {"command": command, "type": "command"}}
        )
        self.id = leader.request("POST", f"/api/v1/jobs/default/{folder.name}/trigger")["id"]
        urls = ",".join(node.url for node in nodes.nodes)
        with (folder / "followed").open("wb") as file:
            self._follower = subprocess.Popen(
                [sys.executable, "-m", "app.cli.main", "--url", urls, "run", "logs", "-f", self.id],
                cwd=ROOT,
                stdout=file,
            )

    def wait_for_more(self):
        size = (self.folder / "followed").stat().st_size
        wait_for(lambda: (self.folder / "followed").stat().st_size > size + 20_000)

    def finish(self):
        (self.folder / "finish").touch()
        assert self._follower.wait(PATIENCE_S) == 0
        self.copy = (self.folder / "copy").read_bytes()
        assert (self.folder / "followed").read_bytes() == self.copy

    def download(self, node):
        return HTTP.get(f"{node.url}/api/v1/executions/{self.id}/logs/download", timeout=60).content


def test_a_followed_log_is_exact_and_outlives_its_machine(nodes, tmp_path):
    writer, (lost, other) = nodes.leader(), nodes.followers()
    worker = WorkerProcess(tmp_path, "w1", lost, other).start()
    try:
        on_node = FollowedRun(nodes, tmp_path / "on-node")
        on_worker = FollowedRun(nodes, tmp_path / "on-worker", labels={"pool": "test"})
        runs = on_node, on_worker
        for disturb in (
            lambda: writer.request("POST", "/api/v1/cluster/transfer", json={"to": other.name}),
            lost.kill,
            lambda: None,
        ):
            for run in runs:
                run.wait_for_more()
            disturb()
        for run in runs:
            run.finish()
        wait_for(lambda: not [*(tmp_path / "w1" / FOLDER).rglob("*.zst")])
    finally:
        for name in ("on-node", "on-worker"):
            (tmp_path / name).mkdir(exist_ok=True)
            (tmp_path / name / "finish").touch()
        worker.stop()
    lost.start()
    wait_for(lambda: lost.healthy() and nodes.settled())
    wait_for(lambda: all(run.download(other) == run.copy for run in runs))
    writer.kill()
    for run in runs:
        wait_for(lambda run=run: run.download(lost) == run.copy)


def test_nodes_with_empty_disks_fetch_the_logs_and_above_all_the_held_ones(nodes, tmp_path):
    def stored_log(name, size):
        node = nodes.leader()
        command = {"run": f"head -c {size} /dev/urandom | base64"}
        job = {"name": name, "schedule": "@manually"}
        dispatch = {"type": "command", "command": command}
        node.request("POST", "/api/v1/jobs", json=job | {"dispatch": dispatch})
        run = node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"]
        ended(node, run)
        return LogId(run, 1)

    def has(node, log):
        return LogStore(node.data_dir / FOLDER, SystemClock()).is_finished(log)

    held, _, new = (stored_log(name, 500_000) for name in ("held", "old", "new"))
    wait_for(lambda: all(has(node, new) for node in nodes.nodes))
    hold = {"name": "case", "reason": "audit", "jobs": ["default/held"]}
    nodes.leader().request("POST", "/api/v1/holds", json=hold)
    emptied = nodes.followers()[0]
    emptied.stop()
    shutil.rmtree(emptied.data_dir)
    limit = {"history": {"logs": {"disk_max": "1536KiB"}}}  # enough for two of the three
    (tmp_path / "chronos.yaml").write_text(json.dumps(limit))
    emptied.start()
    wait_for(lambda: "logs fetched from another node" in emptied.log())
    assert has(emptied, held)
    assert has(emptied, new)


def test_a_line_that_successful_runs_also_have_is_not_the_cause(nodes, tmp_path):
    node = nodes.leader()
    line = "echo ERROR: no cache; cat input; grep -q orders input"

    def cause(name, text):
        (tmp_path / "input").write_text(text)
        run = node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"]
        listed = f"/api/v1/executions?job_id=default/{name}&status=success,failed"
        wait_for(lambda: run in str(node.request("GET", listed)))
        return node.request("GET", f"/api/v1/executions/{run}")["cause_line"]

    worker = WorkerProcess(tmp_path, "w1", node).start()
    try:
        for name, options in {"on-node": {}, "on-worker": {"labels": {"pool": "test"}}}.items():
            command = {"run": line, "directory": str(tmp_path), **options}
            job = {"name": name, "schedule": "@manually", "retry_policy": {"max_attempts": 1}}
            dispatch = {"type": "command", "command": command}
            node.request("POST", "/api/v1/jobs", json=job | {"dispatch": dispatch})
            assert cause(name, "") == "ERROR: no cache"
            assert not cause(name, "12 orders")
            assert cause(name, "the input is empty") == "the input is empty"
            assert cause(name, "") == "exit status 1"
            assert cause(name, "ERROR: no cache\ncleaning up") == "ERROR: no cache"
    finally:
        worker.stop()
