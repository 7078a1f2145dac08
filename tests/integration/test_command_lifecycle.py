"""Tests that attempts of a command never overlap, and that graceful stops drain them."""

import os
import re
import signal
import subprocess
import sys
from datetime import datetime
from itertools import pairwise

import pytest

from engine.core.clock import SystemClock, to_datetime
from engine.core.system.processes import descendants, send
from tests.kit.cluster import ROOT, cluster, wait_for
from tests.kit.command_jobs import RecordedCommand, ended
from tests.kit.manual import directives, postrotate_commands
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.slow

POOL = {"pool": "test"}
IN_TURN = ["start", "terminated", "start"]


@pytest.fixture(scope="module", autouse=True)
def _commands_allowed():
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
        yield


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture(scope="module")
def three_nodes(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("cluster"), 3) as nodes:
        wait_for(lambda: nodes.leader().status()["cluster_level"] >= 4)
        yield nodes


@pytest.fixture(autouse=True)
def _commands_finish(tmp_path):
    yield
    (tmp_path / "finish").touch()


def restart(node):
    wait_for(node.start().healthy)


def test_a_cancelled_run_ends_when_its_command_has_exited(node, tmp_path):
    command = RecordedCommand(node, tmp_path)
    run = command.start(node)
    node.request("POST", f"/api/v1/executions/{run}/cancel")
    assert ended(node, run)["status"] == "cancelled"
    assert command.events == ["start", "terminated"]


def test_a_replacing_run_starts_when_the_old_command_has_exited(node, tmp_path):
    command = RecordedCommand(node, tmp_path, concurrency="replace")
    first = command.start(node)
    command.start(node)
    assert command.events == IN_TURN
    assert ended(node, first)["status"] == "cancelled"


def test_a_killed_node_repeats_a_command_only_after_it_has_ended(node, tmp_path):
    command = RecordedCommand(node, tmp_path)
    run = command.start(node)
    node.kill()
    restart(node)
    command.wait_for_starts(2)
    assert command.events == IN_TURN
    command.finish()
    assert ended(node, run)["status"] == "success"


@pytest.fixture
def worker(node, tmp_path):
    process = WorkerProcess(tmp_path, "w1", node).start("--grace", "0s")
    yield process
    (tmp_path / "finish").touch()
    process.stop()


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_a_command_finishes_once_although_its_worker_restarts(node, worker, tmp_path, ending):
    checks = {"guarantee": "at_most_once", "success_condition": "response.status == 0"}
    command = RecordedCommand(node, tmp_path, labels=POOL, **checks)
    run = command.start(node)
    for restarts in (1, 2):
        assert not getattr(worker, ending)()
        worker.start("--grace", "0s")
        wait_for(lambda n=restarts: worker.log().count("worker registered") > n)
    command.finish()
    execution = ended(node, run)
    assert (execution["status"], execution["attempts"]) == ("success", 1)
    assert execution["response"] == "finished\n" or ending == "kill"
    assert command.events == ["start", "finished"]


def test_a_service_stops_without_waiting_for_its_command(node, tmp_path):
    service = {"CHRONOS_SERVICE_DIRECTORY": str(tmp_path / "w1")}
    worker = WorkerProcess(tmp_path, "w1", node).start("--grace", "1h", **service)
    command = RecordedCommand(node, tmp_path, labels=POOL, guarantee="at_most_once")
    run = command.start(node)
    assert worker.stop() == 0
    worker.start()
    command.finish()
    assert ended(node, run)["status"] == "success"
    assert command.events == ["start", "finished"]
    worker.stop()


def test_a_worker_needs_no_installed_file_once_it_has_registered(node, tmp_path):
    """An upgrade replaces the files while the worker runs."""
    worker = WorkerProcess(tmp_path, "w1", node)
    worker.source = tmp_path  # a process of its own, not a fork that has the modules already
    worker.start("--grace", "0s", PYTHONPROFILEIMPORTTIME="1", PYTHONPATH=str(ROOT))
    wait_for(lambda: "worker registered" in worker.log())
    secret = {"name": "token", "value": "postgres://app:correct-horse@db/shop"}
    node.request("POST", "/api/v1/secrets", json=secret)
    script = 'echo "$TOKEN"; echo a=1 > "$CHRONOS_OUTPUT"; echo "KeyError: 1"; exit 1'
    command = {"run": script, "labels": POOL, "env": {"TOKEN": "${secret:token}"}}
    job = {"name": "imports", "schedule": "@yearly", "retry_policy": {"max_attempts": 1}}
    job["dispatch"] = {"type": "command", "command": command}
    job_id = node.request("POST", "/api/v1/jobs", json=job)["id"]
    run = node.request("POST", f"/api/v1/jobs/{job_id}/trigger")["id"]
    assert ended(node, run)["response"] == "***\nKeyError: 1\n"
    RecordedCommand(node, tmp_path, labels=POOL).start(node)
    worker.stop(signal.SIGINT)
    late = re.findall(r"import time:.*\| +(\S+)", worker.log().partition("worker registered")[2])
    packages = {name.split(".")[0] for name in late} - sys.stdlib_module_names
    assert packages <= {"sniffio"}  # httpcore tries it for each request, and works without it


def test_a_result_waits_for_a_worker_that_returns_late(node, worker, tmp_path):
    command = RecordedCommand(node, tmp_path, labels=POOL, guarantee="at_most_once")
    run = command.start(node)
    assert worker.stop() == 0
    command.finish()
    wait_for(lambda: [*tmp_path.glob("w1/left-commands/*.result")])
    worker.start()
    execution = ended(node, run)
    assert (execution["status"], execution["response"]) == ("success", "finished\n")


def test_a_command_that_was_taken_over_can_be_cancelled(node, worker, tmp_path):
    command = RecordedCommand(node, tmp_path, labels=POOL)
    run = command.start(node)
    worker.stop()
    node.request("POST", f"/api/v1/executions/{run}/cancel")
    worker.start()
    assert ended(node, run)["status"] == "cancelled"
    assert command.events == ["start", "terminated"]


def test_an_interrupted_worker_terminates_its_commands(node, worker, tmp_path):
    command = RecordedCommand(node, tmp_path, labels=POOL, guarantee="at_most_once")
    run = command.start(node)
    assert worker.stop(signal.SIGINT) == 0
    assert command.events == ["start", "terminated"]
    assert ended(node, run)["status"] == "unknown"
    worker.start()
    wait_for(lambda: worker.log().count("worker registered") == 2)


def test_a_replacement_repeats_a_command_only_after_it_has_ended(node, worker, tmp_path):
    command = RecordedCommand(node, tmp_path, labels=POOL)
    command.start(node)
    worker.kill()
    replacement = WorkerProcess(tmp_path / "elsewhere", "w1", node).start()
    try:
        command.wait_for_starts(2)
        assert command.events == IN_TURN
        command.finish()
    finally:
        replacement.stop()
    worker.start()
    wait_for(lambda: worker.log().count("worker registered") == 2)


def test_a_restart_of_a_worker_loses_no_fire_time(node, worker, tmp_path):
    RecordedCommand(node, tmp_path, labels=POOL).start(node)
    line = {"run": f'echo "$CHRONOS_SCHEDULED_TIME" >> {tmp_path}/fired', "labels": POOL}
    document = {"name": "each-second", "schedule": "@every 1s", "command": line}
    document |= {"as_cron": True, "concurrency": "allow", "missed_run_policy": "ignore"}
    job = node.request("POST", "/api/v1/jobs", json=document)["id"]

    def waiting():
        runs = node.request("GET", f"/api/v1/executions?job_id={job}&status=pending")
        return len(runs["executions"])

    def has_fired_each_second():
        times = sorted(map(datetime.fromisoformat, (tmp_path / "fired").read_text().split()))
        gaps = {(later - earlier).total_seconds() for earlier, later in pairwise(times)}
        return times and times[-1] > restarted and gaps == {1}

    wait_for((tmp_path / "fired").exists)
    worker.stop()
    wait_for(lambda: waiting() >= 3)
    restarted = to_datetime(SystemClock().now_us())
    worker.start()
    wait_for(has_fired_each_second)
    node.request("DELETE", f"/api/v1/jobs/{job}")


def systemctl(node, verb):
    """Signal a node and its descendants as systemd does for the shipped unit."""
    unit = directives("chronos.service")
    if verb == "reload":
        line = unit["ExecReload"].removeprefix("/bin/")  # the shell has its own `kill`
        subprocess.run(["/bin/sh", "-c", line], env={"MAINPID": str(node.pid)}, check=True)
        return
    number = {"kill": signal.SIGHUP, "stop": signal.SIGTERM}[verb]
    if verb == "kill" or unit.get("KillMode", "control-group") == "control-group":
        send(descendants(node.pid), number)
    os.kill(node.pid, number)


def test_log_rotation_does_not_disturb_a_running_command(node, tmp_path):
    command = RecordedCommand(node, tmp_path)
    run = command.start(node)
    (line,) = postrotate_commands()
    systemctl(node, line.split()[1])
    wait_for(lambda: "log file reopened" in node.log())
    command.finish()
    execution = ended(node, run)
    assert (execution["status"], execution["attempts"]) == ("success", 1)
    assert command.events == ["start", "finished"]


def test_a_stopping_node_waits_for_its_commands(node, tmp_path):
    command = RecordedCommand(node, tmp_path, guarantee="at_most_once")
    run = command.start(node)
    systemctl(node, "stop")
    wait_for(lambda: "waiting for running commands" in node.log())
    command.finish()
    assert node.stop() == 0
    restart(node)
    assert ended(node, run)["status"] == "success"


def test_a_command_that_outlasts_the_drain_timeout_is_terminated(node, tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__DRAIN_TIMEOUT", "0s")
    node.stop()
    restart(node)
    command = RecordedCommand(node, tmp_path, guarantee="at_most_once")
    run = command.start(node)
    assert node.stop() == 0
    assert command.events == ["start", "terminated"]
    monkeypatch.undo()
    restart(node)
    execution = ended(node, run)
    assert execution["status"] == "unknown"
    assert f"the node {node.name} stopped" in execution["reason"]


@pytest.mark.cluster
def test_a_command_finishes_once_when_leadership_is_transferred(three_nodes, tmp_path):
    former = three_nodes.leader()
    command = RecordedCommand(former, tmp_path)
    run = command.start(former)

    def is_transferred():
        former.request("POST", "/api/v1/cluster/transfer", json={"to": None})
        return three_nodes.leader() is not former

    wait_for(is_transferred)
    # The new leader runs other commands only after it has recovered the open attempts.
    (tmp_path / "other").mkdir()
    other = RecordedCommand(former, tmp_path / "other")
    other.finish()
    other.start(former)
    command.finish()
    execution = ended(former, run)
    assert (execution["status"], execution["attempts"]) == ("success", 1)
    assert command.events == ["start", "finished"]


@pytest.mark.cluster
def test_the_command_of_a_frozen_leader_ends_before_it_is_repeated(three_nodes, tmp_path):
    leader = three_nodes.leader()
    command = RecordedCommand(leader, tmp_path)
    command.start(leader)
    os.kill(leader.pid, signal.SIGSTOP)
    try:
        command.wait_for_starts(2)
    finally:
        os.kill(leader.pid, signal.SIGCONT)
    assert command.events == IN_TURN


@pytest.mark.cluster
def test_a_leader_without_a_majority_terminates_its_command(three_nodes, tmp_path):
    wait_for(three_nodes.settled)
    leader, followers = three_nodes.leader(), three_nodes.followers()
    command = RecordedCommand(leader, tmp_path)
    command.start(leader)
    for follower in followers:
        os.kill(follower.pid, signal.SIGSTOP)
    try:
        wait_for(lambda: "terminated" in command.events)
    finally:
        for follower in followers:
            os.kill(follower.pid, signal.SIGCONT)
    command.wait_for_starts(2)
    assert command.events == IN_TURN


def test_a_node_runs_a_command_only_if_its_namespace_lists_the_nodes(node, tmp_path):
    def outcome(path, **body):
        started = node.request("POST", f"/api/v1/{path}", json=body)
        return ended(node, started.get("replay_execution_id") or started["id"])

    command = RecordedCommand(node, tmp_path, namespace="shop")
    command.finish()
    engine = {"type": "container", "container": {"image": "alpine"}}
    container = {"name": "container", "namespace": "shop", "schedule": "@yearly"}
    node.request("POST", "/api/v1/jobs", json=container | {"dispatch": engine})
    namespace = {"name": "shop", "allowed_machines": [{"type": "own_workers"}]}
    node.request("POST", "/api/v1/namespaces", json=namespace)

    run = outcome(f"jobs/{command.job}/trigger")
    # Labels in an override do not move a run, so it would still start on the node.
    rerun = outcome(f"executions/{run['id']}/replay", change={"options": {"labels": POOL}})
    for refused in (run, rerun, outcome("jobs/shop/container/trigger")):
        assert refused["status"] == "failed"
        assert "the namespace shop does not allow commands on the nodes" in refused["error"]
    assert command.events == []

    node.request("PATCH", "/api/v1/namespaces/shop", json={"allowed_machines": [{"type": "nodes"}]})
    assert outcome(f"jobs/{command.job}/trigger")["status"] == "success"
