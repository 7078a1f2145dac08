"""Tests that attempts of a command never overlap, and that graceful stops drain them."""

import os
import signal
import subprocess

import pytest

from engine.core.system.processes import descendants, send
from tests.docs.test_systemd import directives, postrotate_commands
from tests.kit.cluster import cluster, wait_for
from tests.kit.command_jobs import RecordedCommand, ended
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.slow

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


def test_a_killed_worker_repeats_a_command_only_after_it_has_ended(node, tmp_path):
    worker = WorkerProcess(tmp_path, "w1", node).start()
    try:
        command = RecordedCommand(node, tmp_path, labels={"pool": "test"})
        command.start(node)
        worker.kill()
        worker.start()
        command.wait_for_starts(2)
        assert command.events == IN_TURN
        command.finish()
    finally:
        worker.stop()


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
