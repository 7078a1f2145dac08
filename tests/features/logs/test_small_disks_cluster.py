"""Nodes and workers write several times what their disks hold, and start again afterwards."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest

from engine.core.clock import SystemClock
from engine.logs.frames import END, Stream, encode_text
from engine.logs.space import HEADROOM_SHARE, Disk
from engine.logs.store import FOLDER, LogId, LogStore
from tests.kit.cluster import HTTP, Cluster, wait_for
from tests.kit.command_jobs import RecordedCommand, ended
from tests.kit.disks import fill, small_disk
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.external, pytest.mark.timeout(2400)]

MEGABYTES, INODES = 100, 400
LOG_BYTES = 2_000_000
ON_WORKER = {"labels": {"pool": "test"}}
TURNS = ("on-node", "on-worker", "on-worker")
"""Each turn writes a whole disk in total, so a node stores three disks and the worker two."""


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def start_nodes(tmp_path, stack):
    def start(count):
        config = tmp_path / "chronos.yaml"
        config.write_text(json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}}))
        nodes = Cluster(tmp_path, count)
        for node in nodes.nodes:
            node.flags = ("--config", str(config))
            stack.enter_context(small_disk(node.data_dir, MEGABYTES, INODES))
            (node.data_dir / "node.log").symlink_to(tmp_path / f"{node.name}.log")
        stack.callback(nodes.stop)
        nodes.start()
        return nodes

    return start


@pytest.fixture
def start_worker(tmp_path, stack):
    def start(nodes, **environment):
        stack.enter_context(small_disk(tmp_path / "w1", MEGABYTES, INODES))
        (tmp_path / "w1/worker.log").symlink_to(tmp_path / "w1.log")
        worker = WorkerProcess(tmp_path, "w1", *nodes.nodes).start(**environment)
        stack.callback(worker.stop)
        return worker

    return start


def add_job(node, name, line, **options):
    job = {"name": name, "schedule": "@manually", "concurrency": "allow", "timeout": "10m"}
    dispatch = {"type": "command", "command": {"run": line, **options}}
    node.request("POST", "/api/v1/jobs", json=job | {"dispatch": dispatch})


def run(node, name, count=1):
    """Run a job several times at once, check that the last run succeeds, and return it.

    Reading a finished run costs the node several times as much as running it.
    """
    path = f"/api/v1/jobs/default/{name}/trigger"
    for _ in range(count - 1):
        node.request("POST", path)
    last = node.request("POST", path, params={"wait": "3m"})
    assert last["status"] == "success"
    return last["id"]


def count_successes(node):
    """Count the runs that have succeeded without a warning, such as that of an incomplete log."""
    query = "SELECT count(*) FROM executions WHERE status = 'success' AND warnings IS NULL"
    return node.request("POST", "/api/v1/sql", json={"sql": query})["rows"][0][0]


def log_of(node, run_id):
    return HTTP.get(f"{node.url}/api/v1/executions/{run_id}/logs/download", timeout=60).content


def alarms(node):
    return {each["code"]: each["message"] for each in node.status()["alarm_details"]}


def restart(nodes):
    nodes.stop()
    nodes.start()
    return nodes.leader()


def test_three_times_the_bytes_of_three_nodes_and_a_worker(start_nodes, start_worker):
    nodes = start_nodes(3)
    start_worker(nodes)
    leader = nodes.leader()
    add_job(leader, "on-node", f"head -c {LOG_BYTES} /dev/urandom")
    add_job(leader, "on-worker", f"head -c {LOG_BYTES} /dev/urandom", **ON_WORKER)
    first = run(leader, "on-node")
    latest = {name: run(leader, name) for name in TURNS * (MEGABYTES * 2**20 // LOG_BYTES)}
    for node in nodes.nodes:
        for run_id in latest.values():
            wait_for(lambda node=node, run_id=run_id: len(log_of(node, run_id)) == LOG_BYTES)
    leader = restart(nodes)
    assert len(log_of(leader, run(leader, "on-worker"))) == LOG_BYTES
    assert leader.request("GET", f"/api/v1/executions/{first}/logs")["state"] == "excerpt"


def test_three_times_the_inodes(start_nodes, start_worker):
    nodes = start_nodes(1)
    start_worker(nodes)
    node = nodes.leader()
    add_job(node, "on-node", "echo done")
    add_job(node, "on-worker", "echo done", **ON_WORKER)
    first = run(node, "on-node")
    latest = {}
    for name in TURNS * (INODES // 20):
        # The node checks its disk every 2 s, in which only so small a disk can lose its headroom.
        wait_for(lambda: Disk.of(node.data_dir).free.files >= HEADROOM_SHARE * INODES)
        latest[name] = run(node, name, 20)
    wait_for(lambda: count_successes(node) == 3 * INODES + 1)
    node = restart(nodes)
    for run_id in (first, *latest.values()):
        assert node.request("GET", f"/api/v1/executions/{run_id}/logs")["state"] == "complete"
    assert count_successes(node) == 3 * INODES + 1


@pytest.mark.parametrize("size", [10, 1_000_000], ids=["inodes", "bytes"])
def test_a_node_whose_disk_the_logs_of_0_1_4_have_filled_starts(start_nodes, size):
    nodes = start_nodes(1)
    node = nodes.leader()
    add_job(node, "load", "echo done")
    kept = run(node, "load")
    nodes.stop()
    old = LogStore(node.data_dir / FOLDER, SystemClock())
    with suppress(OSError):
        for number in range(INODES):
            log = LogId(f"exe_{number:020}", 1)
            old.append(log, encode_text(os.urandom(size), 1, Stream.STDOUT) + END)
            os.utime(old.path(log), (number + 1, number + 1))
    if size > 10:
        fill(node.data_dir / "rest")
    assert 0 in old.disk().free
    nodes.start()
    assert (log_of(node, run(node, "load")), log_of(node, kept)) == (b"done\n", b"done\n")


def test_a_node_whose_disk_is_full_deletes_logs_but_no_result_to_start(start_nodes):
    nodes = start_nodes(1)
    node = nodes.leader()
    write_result = 'head -c 10000000 /dev/urandom > "$CHRONOS_FILES/big"'
    add_job(node, "load", f"head -c {LOG_BYTES} /dev/urandom; {write_result}")
    run_ids = [run(node, "load") for _ in range(3)]
    nodes.stop()
    fill(node.data_dir / "rest")
    nodes.start()
    assert "oldest logs deleted for lack of space" in node.log()
    for run_id in run_ids:
        download = HTTP.get(f"{node.url}/api/v1/executions/{run_id}/files/download?name=big")
        assert len(download.content) == 10_000_000


def test_a_worker_limits_the_logs_that_a_full_node_refuses(start_nodes, start_worker, tmp_path):
    nodes = start_nodes(1)
    start_worker(nodes)
    node, other = nodes.leader(), nodes.nodes[0].data_dir / "other"
    add_job(node, "load", f"head -c {LOG_BYTES} /dev/urandom", output=10, **ON_WORKER)
    run(node, "load")
    other.write_bytes(bytes(LogStore(node.data_dir, None).disk().free.size - (4 << 20)))
    assert "other (" in wait_for(lambda: alarms(node).get("disk_almost_full"))
    for _ in range(MEGABYTES * 2**20 // LOG_BYTES):
        run(node, "load")
    assert "the worker w1 lost" in wait_for(lambda: alarms(node).get("logs_dropped"))
    wait_for(LogStore(tmp_path / "w1", None).has_space)
    latest = run(node, "load")
    other.unlink()
    wait_for(lambda: len(log_of(node, latest)) == LOG_BYTES)


def test_a_worker_without_inodes_lets_its_command_finish(start_nodes, start_worker, tmp_path):
    nodes = start_nodes(1)
    node = nodes.leader()
    worker = start_worker(nodes, CHRONOS_SERVICE_DIRECTORY=str(tmp_path / "w1"))
    command = RecordedCommand(node, tmp_path, **ON_WORKER)
    run_id = command.start(node)
    with suppress(OSError):
        for number in range(INODES):
            (tmp_path / f"w1/other-{number}").touch()
    with ThreadPoolExecutor() as threads:
        stopping = threads.submit(worker.stop)
        wait_for(lambda: "no inodes are free" in worker.log())
        command.finish()
        assert stopping.result() == 0
    assert ended(node, run_id)["status"] == "success"
    worker.start()
    wait_for(lambda: worker.log().count("worker registered") == 2)


def test_a_node_fetches_the_logs_that_it_missed(start_nodes):
    nodes = start_nodes(3)
    leader, absent = nodes.leader(), nodes.followers()[0]
    add_job(leader, "load", "echo done")
    copies = LogStore(absent.data_dir / FOLDER, SystemClock())
    first = LogId(run(leader, "load"), 1)
    wait_for(lambda: copies.is_finished(first))
    absent.stop()
    missed = LogId(run(leader, "load"), 1)
    others = [node for node in nodes.nodes if node is not absent]
    wait_for(lambda: all(log_of(node, missed.execution_id) == b"done\n" for node in others))
    for node in others:  # a node sends the logs of the last ten minutes again
        node.stop()
        with LogStore(node.data_dir / FOLDER, SystemClock()).borrow(missed) as path:
            os.utime(path, (path.stat().st_mtime - 900,) * 2)
    nodes.start()
    wait_for(lambda: copies.is_finished(missed))
